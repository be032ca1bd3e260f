import Backups
import EtcdWire
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite struct CheckpointTests {
    private static let gibibyte: Int64 = 1 << 30

    /// A cluster whose first snapshot is two minutes old.
    private static func play(_ change: (inout BackupSpec) -> Void = { _ in }) -> Play {
        var backup = BackupSpec.onRequest
        backup.archive = ArchiveSpec()
        change(&backup)
        var play = Play(replicas: 1) { $0.backup = backup }
        play.model.walBytes = 0
        #expect(play.run { $0.isSettled && $0.model.snapshots.count == 1 })
        play.step(for: .seconds(120))
        return play
    }

    @Test(
        "A checkpoint is taken once the WAL exceeds both the database and the minimum",
        arguments: [(20_480, 20_480, 256 << 20), (1 << 30, 900 << 20, 900 << 20), (1 << 30, 1 << 20, 1 << 29)]
            as [(Int64, Int64, Int64)])
    func threshold(databaseBytes: Int64, bytesInUse: Int64, limit: Int64) {
        var play = Self.play()
        play.model.nodes[0].dbSize = databaseBytes
        play.model.nodes[0].dbSizeInUse = bytesInUse
        play.model.walBytes = limit
        play.step(for: .seconds(120))
        #expect(play.checkpoints.isEmpty)
        play.model.walBytes = limit + 1
        play.step(for: .seconds(5))
        #expect(play.checkpoints.count == 1)
        play.step(for: .seconds(120))
        #expect(play.checkpoints.count == 1 && play.status.blocked.isEmpty)
    }

    @Test("One follows a NOSPACE alarm of etcd members with authentication", arguments: [true, false], [true, false])
    func afterSpaceAlarm(isEtcd: Bool, hasUsers: Bool) {
        var play = Self.play()
        var input = play.input
        input.cluster.spec.engine.type = isEtcd ? .etcd : .native
        input.observed.isAuthEnabled = hasUsers
        input.observed.alarms = [AlarmMember(memberID: play.voters[0].id, alarm: .noSpace)]
        let decision = decide(input)
        #expect(decision.snapshots.isEmpty)
        play.memory.snapshotAtSpaceAlarm = decision.memory.snapshotAtSpaceAlarm
        play.step(for: .seconds(300))
        #expect(play.checkpoints.count == (isEtcd && hasUsers ? 1 : 0))
    }

    @Test("At any write rate there is at most one a minute, and they displace no other snapshot")
    func retention() {
        var play = Self.play { $0.retention.keepLast = 1 }
        let first = play.model.snapshots[0]
        for _ in 0..<120 {
            play.model.walBytes = Self.gibibyte
            play.step(for: .seconds(5))
        }
        #expect((8...12).contains(play.checkpoints.count))
        play.model.walBytes = 0
        play.step(for: .seconds(5))
        #expect(play.model.snapshots.map(\.name) == [first.name] + play.checkpoints.suffix(2))
        #expect(
            BackupAccount.report(play.input).snapshots.map(\.keptBy) == [
                ["newest", "keepLast"], ["checkpoint"], ["checkpoint"],
            ])
    }

    @Test("Checkpoints that do not shorten the WAL to replay are repeated with a backoff, which the status reports")
    func backoff() {
        var play = Self.play()
        let end = play.now + .seconds(3600)
        while play.now < end {
            play.model.walBytes = Self.gibibyte
            if play.step().requeueAfter >= .seconds(2) { play.now = play.now + .seconds(20) }
        }
        // After 0, 1, 3, 7, 15, 30 and 45 minutes.
        #expect(play.checkpoints.count == 7)
        #expect(play.status.blocked.map(\.action) == ["Checkpoint"])
        play.cluster.metadata.generation += 1
        play.step(for: .seconds(5))
        #expect(play.checkpoints.count == 8)
    }

    @Test("While retention removes nothing, checkpoints do not pile up")
    func stalledRetention() {
        var play = Self.play()
        play.slowJobs = [.retention]
        for _ in 0..<8 {
            play.model.walBytes = Self.gibibyte
            play.step(for: .seconds(70))
        }
        #expect(play.checkpoints.count == 4 && play.status.blocked.contains { $0.action == "Checkpoint" })
    }

    @Test("None is taken while backups are suspended")
    func suspended() {
        var play = Self.play()
        play.cluster.spec.backup?.suspend = true
        play.model.walBytes = Self.gibibyte
        play.step(for: .seconds(120))
        #expect(play.checkpoints.isEmpty)
    }

    @Test("None outdates the plan of a restore in its first ten minutes")
    func restorePlan() {
        var play = Self.play()
        var restore = EtcdRestore(metadata: ObjectMeta(name: "plan"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.metadata.creationTimestamp = play.now
        restore.spec.expires = play.now + .seconds(86_400)
        play.requests.restores = [restore]
        play.model.walBytes = Self.gibibyte
        play.step(for: .seconds(590))
        #expect(play.checkpoints.isEmpty && play.requests.restores[0].isPlan)
        play.step(for: .seconds(20))
        #expect(play.checkpoints.count == 1)
    }

    @Test("BackupVerified does not lapse when checkpoints are removed")
    func verification() {
        var play = Self.play()
        play.model.walBytes = Self.gibibyte
        play.step(for: .seconds(5))
        play.cluster.spec.backup?.verification = VerificationSpec(schedule: "0 5 * * *")
        play.now = play.now + .seconds(86_400)
        play.step(for: .seconds(5))
        for _ in 0..<3 {
            play.model.walBytes = Self.gibibyte
            play.step(for: .seconds(70))
        }
        #expect(play.checkpoints.count == 4)
        #expect(play.status.conditions.first { $0.type == "BackupVerified" }?.status == .true)
    }
}

extension Play {
    /// The names of the checkpoints that were taken, oldest first.
    fileprivate var checkpoints: [String] {
        self.actions.compactMap { action in
            guard case .takeSnapshot(let name, let labels, _) = action, labels.isCheckpoint else { return nil }
            return name
        }
    }
}
