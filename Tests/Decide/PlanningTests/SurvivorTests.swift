import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A cluster that never had a snapshot comes back from what its members have")
struct SurvivorTests {
    /// A cluster of three that has ten keys, and then only so many of its members.
    private static func lost(
        leaving survivors: Int, _ change: (inout EtcdClusterSpec) -> Void = { _ in }
    ) -> (play: Play, revision: Int64, id: String?) {
        var play = Play(replicas: 3, change)
        #expect(play.run { $0.isSettled })
        for _ in 0..<10 { play.model.put() }
        play.step()
        for name in ["orders-1", "orders-2", "orders-3"].dropLast(survivors) {
            play.model.change(name) { ($0.pid, $0.data) = (nil, .lost) }
        }
        #expect(play.run { $0.status.phase == .quorumLost })
        play.actions = []
        return (play, play.model.agreements[0].revision, play.status.clusterID)
    }

    private static func ask(_ target: RestoreTarget, _ play: inout Play) -> EtcdRestoreStatus? {
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.source.target = target
        play.requests.restores = [restore]
        for _ in 0..<50 {
            for written in play.step().restores where written.status.phase != .pending { return written.status }
        }
        return nil
    }

    @Test("What it comes to is shown, and done once it is approved", arguments: [RestoreTarget.latest, .revision(7)])
    func approved(target: RestoreTarget) {
        var (play, revision, id) = Self.lost(leaving: 1)
        if case .revision(let wanted) = target { revision = wanted }
        let shown = Self.ask(target, &play)
        #expect(shown?.phase == .awaitingApproval && shown?.report?.revision == revision, "\(shown?.message ?? "nothing")")
        #expect(shown?.report?.artifact == nil)
        #expect(play.actionNames == ["ResolveTarget"], "nothing else is done yet")
        play.requests.restores[0].spec.approved = true
        #expect(play.run { $0.isSettled && $0.status.clusterID != id && $0.requests.restores.isEmpty })
        #expect(play.model.agreements.last?.revision == revision)
    }

    @Test("By itself where the spec says so")
    func automatic() {
        var (play, revision, id) = Self.lost(leaving: 1) {
            $0.recovery.quorumLossMode = .automatic
            $0.recovery.quorumLossWaitFor = .seconds(10)
        }
        #expect(play.run { $0.isSettled && $0.status.clusterID != id })
        #expect(play.model.agreements.last?.revision == revision)
    }

    @Test("By itself also when the backup store could not be read at first")
    func automaticLater() {
        var (play, _, id) = Self.lost(leaving: 1) {
            $0.recovery.quorumLossMode = .automatic
            $0.recovery.quorumLossWaitFor = .seconds(10)
        }
        #expect(play.run { !$0.requests.restores.isEmpty })
        var input = play.input
        (input.observed.snapshots, input.observed.backupFailure) = (nil, "it is not mounted")
        let decision = decide(input)
        #expect(decision.restores.map(\.status.phase) == [.pending])
        play.requests.apply(decision)
        #expect(play.run { $0.isSettled && $0.status.clusterID != id })
    }

    @Test("A controller that has lost its memory does it too")
    func forgotten() {
        var (play, _, _) = Self.lost(leaving: 1)
        (play.cluster.status, play.memory) = (EtcdClusterStatus(), ClusterMemory())
        play.requests.restores = [EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))]
        play.requests.restores[0].spec.approved = true
        for _ in 0..<20 where play.actions.last?.name != "Restore" { play.step() }
        guard case .restore(let restoration)? = play.actions.last, restoration.snapshot == nil else {
            Issue.record("nothing is restored: \(play.actionNames), \(play.status.blocked)")
            return
        }
        #expect(restoration.lostCluster != nil && !restoration.movedAside.isEmpty)
    }

    @Test("Where nothing is left of the members either, that is said")
    func nothing() {
        var (play, _, _) = Self.lost(leaving: 0)
        let told = Self.ask(.latest, &play)
        #expect(told?.phase == .failed && told?.message == "there is no intact snapshot of this cluster")
        #expect(play.actions.isEmpty)
    }

    @Test("A backup store that cannot be read may have more: it is not done without")
    func unreadable() {
        var (play, _, _) = Self.lost(leaving: 1)
        play.requests.restores = [EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))]
        var input = play.input
        (input.observed.snapshots, input.observed.backupFailure) = (nil, "it is not mounted")
        #expect(decide(input).restores.first?.status.message == "the backup store cannot be read: it is not mounted")
    }
}
