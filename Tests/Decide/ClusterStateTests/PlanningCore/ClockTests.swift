import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A clock that was set")
struct ClockTests {
    private static let year = Duration.seconds(365 * 86_400)

    /// Takes turns for a while, with writes in between.
    private static func pass(_ duration: Duration, _ play: inout Play) {
        let end = play.now + duration
        while play.now < end {
            play.model.put()
            play.step()
        }
    }

    @Test("Once it is right again snapshots go on at their times, and the new ones are kept")
    func snapshots() {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.schedule = "* * * * *"
            spec.backup?.retention.keepLast = 3
        }
        play.set(by: Self.year)
        Self.pass(.seconds(360), &play)
        #expect(play.model.snapshots.count == 3)
        play.set(by: .zero - Self.year)
        let right = play.now
        Self.pass(.seconds(210), &play)
        #expect(play.model.snapshots.count == 3)
        #expect(play.model.snapshots.allSatisfy { (right...play.now).contains($0.labels.takenAt) })
        #expect(play.status.backup.lastSnapshot == play.model.snapshots.last?.artifact)
    }

    @Test("A shorter retention removes all that is too old in one turn, oldest first")
    func shorterRetention() throws {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.schedule = "* * * * *"
            spec.backup?.retention.keepLast = 100
        }
        Self.pass(.seconds(1800), &play)
        // One more is due just now, and comes first.
        play.step()
        #expect(play.run { $0.requests.snapshots.isEmpty })
        let before = play.model.snapshots
        #expect(before.count >= 29)
        play.actions = []
        play.cluster.spec.backup?.retention.keepLast = 3
        play.step()
        #expect(play.actions == [.removeSnapshots(before.dropLast(3))])
        #expect(play.model.snapshots == before.suffix(3))
        #expect(throws: ActionError.self) {
            try play.model.perform(.removeSnapshots(play.model.snapshots), now: play.now)
        }
        #expect(play.model.snapshots == before.suffix(1))
    }

    @Test("Set back by minutes, it runs through the same times once more, and each takes a snapshot")
    func sameTimes() {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.schedule = "* * * * *"
            spec.backup?.retention.keepLast = 100
        }
        Self.pass(.seconds(300), &play)
        let before = play.model.snapshots.count
        play.set(by: .seconds(-240))
        Self.pass(.seconds(240), &play)
        #expect(play.model.snapshots.count >= before + 3)
        #expect(Set(play.model.snapshots.map(\.name)).count == play.model.snapshots.count)
    }

    @Test("Once it is right again compaction and defragmentation go on")
    func maintenance() {
        var play = Play(replicas: 1) { spec in
            spec.maintenance.compaction = .periodic(retention: .seconds(60))
            spec.maintenance.defragmentation = DefragmentationSpec()
            spec.maintenance.defragmentation?.schedule = "* * * * *"
        }
        play.set(by: Self.year)
        func fragment() { play.model.change("orders-1") { ($0.dbSize, $0.dbSizeInUse) = (1 << 30, 1 << 28) } }
        #expect(play.run { $0.isSettled })
        fragment()
        Self.pass(.seconds(150), &play)
        #expect(play.actionNames.contains("Compact") && play.actionNames.contains("Defragment"))
        play.set(by: .zero - Self.year)
        play.actions = []
        fragment()
        Self.pass(.seconds(150), &play)
        #expect(play.actionNames.contains("Compact") && play.actionNames.contains("Defragment"))
    }

    @Test("After a pause of months a dense schedule takes one snapshot")
    func pause() {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.schedule = "* * * * *"
        }
        Self.pass(.seconds(90), &play)
        let before = play.model.snapshots.count
        play.now = play.now + Self.year
        Self.pass(.seconds(20), &play)
        #expect(play.model.snapshots.count <= before + 2)
        #expect(play.status.backup.lastScheduledTime.map { play.now - $0 < .seconds(60) } == true)
        #expect(play.status.backup.missedRuns >= 10_000)
    }

    @Test("Set forward, it makes no member late and no quorum lost for long")
    func forward() {
        var play = Play(replicas: 3) { $0.recovery.quorumLossMode = .automatic }
        #expect(play.run { $0.isSettled })
        play.model.change("orders-1") { $0.isHung = true }
        play.step()
        play.set(by: Self.year)
        play.actions = []
        Self.pass(.seconds(10), &play)
        #expect(play.actions.isEmpty)
        play.model.change("orders-2") { $0.isHung = true }
        play.step()
        play.set(by: Self.year)
        Self.pass(.seconds(10), &play)
        #expect(play.actions.isEmpty && play.requests.restores.isEmpty && play.status.phase != .quorumLost)
    }

    @Test("Set back, it does not keep a member from being started again")
    func back() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.actions = []
        play.model.change("orders-1") { $0.pid = nil }
        #expect(play.run { $0.actionNames == ["Start"] })
        // It ends once more before it was seen to be healthy.
        play.model.change("orders-1") { $0.pid = nil }
        play.set(by: .zero - Self.year)
        Self.pass(.seconds(10), &play)
        #expect(play.actionNames == ["Start", "Start"])
    }
}
