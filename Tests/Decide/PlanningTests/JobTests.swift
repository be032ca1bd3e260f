import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Rules for background jobs")
struct JobTests {
    private static func play(replicas: Int = 3, slow: JobKind) -> Play {
        var play = Play(replicas: replicas) { $0.backup = BackupSpec.onRequest }
        play.requestSnapshot("first")
        #expect(play.run { $0.isSettled && $0.requests.snapshots.isEmpty })
        play.slowJobs = [slow]
        play.actions = []
        return play
    }

    private static func defragmenting(replicas: Int) throws -> (play: Play, member: String) {
        var play = Self.play(replicas: replicas, slow: .defragmentation)
        play.cluster.spec.maintenance.defragmentation = DefragmentationSpec()
        for node in play.model.nodes { play.model.change(node.place.name) { $0.dbSize = 1 << 30 } }
        #expect(play.run { $0.jobs[.defragmentation] != nil })
        play.actions = []
        return (play, try #require(play.jobs.defragmentingMember))
    }

    private static func restore(_ name: String, approved: Bool) -> EtcdRestore {
        var restore = EtcdRestore(metadata: ObjectMeta(name: name), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.approved = approved
        return restore
    }

    @Test("A snapshot that outlasts its period starves neither compaction nor retention")
    func slowSnapshot() {
        var play = Self.play(slow: .snapshot)
        play.requestSnapshot("second")
        #expect(play.run { $0.jobs[.snapshot] != nil })
        play.finishJob(.snapshot)
        play.cluster.spec.backup?.schedule = "* * * * *"
        #expect(play.run { $0.jobs[.snapshot] != nil })
        play.cluster.spec.backup?.retention.keepLast = 1
        play.cluster.spec.maintenance.compaction = .revision(retention: 10)
        for _ in 0..<50 { play.model.put() }
        play.actions = []
        play.step(for: .seconds(90))
        #expect(play.actionNames == ["RemoveSnapshot", "Compact"] && play.status.jobs.map(\.type) == [.snapshot])
    }

    @Test("A snapshot that stalls three times fails, and one whose request is deleted is cancelled")
    func cancellation() {
        var play = Self.play(slow: .snapshot)
        play.requestSnapshot("s")
        play.step(for: .seconds(370))
        #expect(play.actionNames == ["TakeSnapshot", "TakeSnapshot", "TakeSnapshot"])
        #expect(play.jobs.isEmpty && play.status.backup.failedSnapshots == 1)
        play.requestSnapshot("t")
        #expect(play.run { $0.jobs[.snapshot] != nil })
        play.requests.snapshots = []
        #expect(play.step().cancelledJobs == [.snapshot])
    }

    @Test("The member that a snapshot is read from is restarted only after it")
    func restartAfterSnapshot() {
        var play = Self.play(replicas: 1, slow: .snapshot)
        play.requestSnapshot("s")
        #expect(play.run { $0.jobs[.snapshot] != nil })
        play.cluster.spec.options.heartbeatInterval = .milliseconds(200)
        play.step(for: .seconds(20))
        #expect(play.actionNames == ["TakeSnapshot"] && play.status.blocked.contains { $0.action.hasPrefix("Restart") })
        play.finishJob(.snapshot)
        #expect(play.run { $0.actionNames.contains("Restart") })
    }

    @Test("During a defragmentation a dead member is started, and no other member is disrupted")
    func oneDisruption() throws {
        var (play, member) = try Self.defragmenting(replicas: 3)
        play.cluster.spec.options.heartbeatInterval = .milliseconds(200)
        play.step(for: .seconds(10))
        #expect(play.actions.isEmpty)
        play.cluster.spec.recovery.memberLossReplaceAfter = .seconds(10)
        play.model.change(member) { $0.isHung = true }
        play.model.change(member == "orders-1" ? "orders-2" : "orders-1") { $0.pid = nil }
        play.step(for: .seconds(100))
        #expect(play.actionNames == ["Start"] && play.status.operation == nil)
        // After the stall timeout it is a member like any other that hangs.
        play.now = play.now + .seconds(1200)
        #expect(play.run { $0.actionNames.contains("RemoveMember") })
    }

    @Test("The only member is not taken for lost while it is defragmented")
    func singleMember() throws {
        var (play, member) = try Self.defragmenting(replicas: 1)
        play.cluster.spec.recovery.quorumLossMode = .automatic
        play.cluster.spec.recovery.quorumLossWaitFor = .seconds(10)
        play.model.change(member) { $0.isHung = true }
        play.step(for: .seconds(100))
        #expect(play.actions.isEmpty && play.status.phase == .degraded)
        let available = play.status.conditions.first { $0.type == "Available" }
        #expect(available?.status == .false && available?.reason == "Defragmenting")
    }

    @Test("A preview holds nothing up, and gives way to an approved restore, during whose build only members are started")
    func restoreBuild() {
        var play = Self.play(slow: .restore)
        play.requests.restores = [Self.restore("preview", approved: false)]
        play.cluster.spec.replicas = 5
        #expect(play.run { $0.isSettled } && play.status.jobs.map(\.target) == ["preview"])
        play.requests.restores.append(Self.restore("real", approved: true))
        play.cluster.spec.replicas = 3
        play.model.change("orders-2") { $0.pid = nil }
        play.actions = []
        play.step(for: .seconds(20))
        #expect(play.actionNames == ["ResolveTarget", "Start"] && play.status.jobs.map(\.target) == ["real"])
        play.finishJob(.restore)
        #expect(play.run { $0.actionNames.contains("Restore") })
    }

    @Test("A restore that was requested without quorum is refused if quorum returns during its build")
    func quorumReturns() {
        var play = Self.play(slow: .restore)
        play.step(for: .seconds(1))
        for name in ["orders-1", "orders-2"] { play.model.change(name) { $0.pid = nil } }
        play.requests.restores = [Self.restore("real", approved: true)]
        play.step(for: .seconds(10))
        #expect(play.actionNames == ["ResolveTarget", "Start"] && play.jobs.isEmpty && play.isSettled)
        #expect(play.events.contains { $0.reason == "RecoveryRefused" && $0.message.contains("has regained quorum") })
    }

    @Test("A build continues while members are too slow to respond, and its result is used", arguments: [false, true])
    func slowMembers(isApproved: Bool) {
        var play = Self.play(replicas: 1, slow: .restore)
        func hang(_ isHung: Bool, for seconds: Int) {
            play.model.change("orders-1") { $0.isHung = isHung }
            play.step(for: .seconds(seconds))
        }
        play.requests.restores = [Self.restore("real", approved: isApproved)]
        #expect(play.run { $0.jobs[.restore] != nil })
        for seconds in [2, 8, 2] {
            hang(true, for: seconds)
            hang(false, for: 3)
        }
        hang(true, for: 5)
        play.finishJob(.restore)
        play.step(for: .seconds(5))
        #expect(play.actionNames == ["ResolveTarget"] && play.requests.restores.first?.status.basis == nil)
        hang(false, for: 3)
        #expect(play.actionNames.count { $0 == "ResolveTarget" } == 1)
        #expect(isApproved ? play.actionNames.contains("Stop") : play.requests.restores.first?.status.basis?.isQuorate == true)
    }

    @Test("A build starts over with the members' data once they have exited, or have not responded for long after its end")
    func lostMembers() {
        for hasExited in [true, false] {
            var play = Self.play(slow: .restore)
            play.requests.restores = [Self.restore("preview", approved: false)]
            #expect(play.run { $0.jobs[.restore] != nil })
            for name in ["orders-1", "orders-2"] {
                play.model.change(name) { node in
                    if hasExited { (node.pid, node.data) = (nil, .lost) } else { node.isHung = true }
                }
            }
            if !hasExited { play.finishJob(.restore) }
            play.step(for: .seconds(hasExited ? 2 : 35))
            guard case .resolveTarget(let question)? = play.jobs[.restore]?.action else {
                Issue.record("no build runs: \(play.actionNames)")
                continue
            }
            #expect(question.includesLaterWrites)
        }
    }

    @Test("No snapshot is chosen for verification while retention removes some")
    func verificationAfterRetention() {
        var play = Self.play(slow: .retention)
        play.requestSnapshot("second")
        play.cluster.spec.backup?.retention.keepLast = 1
        #expect(play.run { $0.jobs[.retention] != nil })
        play.cluster.spec.backup?.verification = VerificationSpec(schedule: "* * * * *")
        play.step(for: .seconds(90))
        #expect(!play.actionNames.contains("ProveSnapshot"))
        play.finishJob(.retention)
        #expect(play.step().action?.id == ActionID(.proveSnapshot, ["second"]))
    }

    @Test("While the data of a restored member is written, a deletion waits, however long that takes")
    func restoreWrite() {
        var play = Self.play(slow: .restore)
        play.requests.restores = [Self.restore("real", approved: true)]
        #expect(play.run { $0.jobs[.restore] != nil })
        play.finishJob(.restore)
        #expect(play.run { $0.actionNames.last == "Restore" })
        play.cluster.metadata.deletionTimestamp = play.now
        play.now = play.now + .seconds(86_400)
        play.step(for: .seconds(5))
        #expect(play.actionNames.last == "Restore" && play.status.blocked.map(\.action).contains("Delete"))
        play.finishJob(.restore)
        #expect(play.run { $0.actionNames.last == "Forget" })
    }
}
