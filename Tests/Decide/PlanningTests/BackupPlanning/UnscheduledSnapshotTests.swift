import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Snapshots outside the schedule")
struct UnscheduledSnapshotTests {
    private static func play(_ change: (inout BackupSpec) -> Void) -> Play {
        var backup = BackupSpec()
        backup.schedule = "0 0 1 1 *"
        backup.verification = nil
        change(&backup)
        var play = Play(replicas: 1) { $0.backup = backup }
        #expect(play.run { $0.isSettled })
        play.step(for: .seconds(10))
        return play
    }

    @Test(
        "A suspended cluster's WAL archive gets a first snapshot, and one after each week with writes",
        arguments: [true, false])
    func suspended(hasArchive: Bool) {
        var play = Self.play { backup in
            backup.suspend = true
            backup.schedule = "* * * * *"
            if !hasArchive { backup.archive = nil }
        }
        var counts = [play.model.snapshots.count]
        for (days, isWritten) in [(6, true), (1, false), (30, false)] {
            if isWritten { play.model.put() }
            play.now = play.now + .seconds(days * 86_400)
            play.step(for: .seconds(10))
            counts.append(play.model.snapshots.count)
        }
        #expect(counts == (hasArchive ? [1, 1, 2, 2] : [0, 0, 0, 0]))
        #expect(play.model.snapshots.allSatisfy { $0.labels.isByDefaultSchedule })
    }

    @Test("Without a schedule, only the default WAL archive gets a weekly snapshot", arguments: [true, false])
    func disabled(isArchiveStated: Bool) {
        var play = Self.play { backup in
            backup.schedule = nil
            if isArchiveStated { backup.archive = ArchiveSpec() }
        }
        play.model.put()
        play.now = play.now + .seconds(7 * 86_400)
        play.step(for: .seconds(10))
        #expect(play.model.snapshots.map(\.labels.isByDefaultSchedule) == (isArchiveStated ? [false] : [true, true]))
    }

    @Test("A failed snapshot is repeated ever less often, and its finding ends with its cause")
    func failed() {
        var play = Self.play { $0.archive = nil }
        play.failing = [.takeSnapshot]
        play.requestSnapshot("a")
        play.step(for: .seconds(1800))
        #expect(play.status.conditions[.backupReady]?.reason == "SnapshotFailed")
        #expect(play.actionNames.count { $0 == "TakeSnapshot" } < 25)
        play.failing = []
        play.step(for: .seconds(1000))
        #expect(play.status.conditions[.backupReady]?.status == .true && play.model.snapshots.count == 2)
    }
}
