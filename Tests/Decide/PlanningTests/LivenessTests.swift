import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("No rule waits for ever")
struct LivenessTests {
    private static func play(replicas: Int, _ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        var play = Play(replicas: replicas, change)
        #expect(play.run { $0.isSettled })
        play.step(for: .seconds(1))
        play.actions = []
        return play
    }

    /// Steps until the next action is of this kind, and stores its intent without carrying it out.
    private static func stop(_ play: inout Play, before kind: ActionID.Kind) throws -> Action {
        #expect(play.run { decide($0.input).action?.id.kind == kind })
        let decision = decide(play.input)
        play.cluster.status = decision.status
        return try #require(decision.action)
    }

    @Test("One of two voters that dies while it is being removed is started again")
    func diesWhileRemoved() throws {
        var play = Self.play(replicas: 2)
        play.cluster.spec.replicas = 1
        let removal = try Self.stop(&play, before: .removeMember)
        play.model.change(removal.id.subjects[0]) { $0.pid = nil }
        #expect(play.step().action?.id == ActionID(.start, removal.id.subjects))
        #expect(play.run { $0.isSettled })
    }

    @Test("A member that dies after a promotion which the status has not seen is started again")
    func diesAfterPromotion() throws {
        var play = Self.play(replicas: 1)
        play.cluster.spec.replicas = 2
        _ = try play.model.perform(try Self.stop(&play, before: .promote), now: play.now)
        play.model.change("orders-2") { $0.pid = nil }
        #expect(play.run { $0.isSettled })
    }

    @Test("A raised quota reaches every member before NOSPACE is disarmed, though clients keep writing")
    func raisedQuota() {
        var play = Self.play(replicas: 3)
        play.model.fill()
        for node in play.model.nodes { play.model.change(node.place.name) { $0.historyBytes = 0 } }
        #expect(play.run { $0.status.blocked.contains { $0.action == "Disarm NOSPACE" } })
        play.cluster.spec.storage.quota = 8 << 30
        play.actions = []
        for _ in 0..<100 {
            play.model.put()
            play.step()
        }
        #expect(play.actionNames.filter { $0 != "MoveLeader" } == ["Restart", "Restart", "Restart", "DisarmNoSpace"])
        #expect(play.isSettled)
    }

    @Test("A learner that hangs does not stop snapshots, and is replaced after replaceAfter")
    func hungLearner() {
        var play = Self.play(replicas: 3) { $0.recovery.memberLossReplaceAfter = .seconds(20) }
        play.cluster.spec.replicas = 4
        #expect(play.run { $0.model[memberNamed: "orders-4"]?.pid != nil })
        play.model.change("orders-4") { $0.isHung = true }
        play.requestSnapshot("s")
        play.step(for: .seconds(15))
        #expect(play.model.snapshots.map(\.name) == ["s"] && play.status.blocked.map(\.action) == ["Promote orders-4"])
        #expect(play.run { $0.isSettled } && play.actionNames.count { $0 == "RemoveMember" } == 1)
    }

    @Test("After an upgrade that never responded, the version in the spec is started again, even without quorum")
    func failedUpgrade() {
        var play = Self.play(replicas: 1)
        play.model.change("orders-1") { node in
            node.pid = nil
            node.lastEngine = EngineChoice(type: .etcd, version: "3.6", binaryDirectory: nil)
        }
        guard case .start(let starts)? = play.step().action else {
            Issue.record("no member is started")
            return
        }
        #expect(starts.map(\.engine.version) == ["3.5"])
    }

    @Test("Without its runtime, a cluster can be deleted only if it never had a member")
    func deletionWithoutRuntime() {
        func deletion(of play: Play) -> Action? {
            var input = play.input
            input.cluster.metadata.deletionTimestamp = input.now
            input.observed = ObservedCluster()
            input.observed.runtimeFailure = "this controller cannot reach Kubernetes"
            return decide(input).action
        }
        #expect(deletion(of: Play(replicas: 1)) == .forget)
        #expect(deletion(of: Self.play(replicas: 1)) == nil)
    }
}
