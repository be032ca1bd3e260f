import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Deleting a cluster during an adoption")
struct AdoptionAbortTests {
    /// An adoption that has stopped with this many new voters.
    private static func play(old: Int, new: Int, _ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        var play = Play.adopting(old) { spec in
            spec.bootstrap?.adopt?.keepLastMember = true
            change(&spec)
        }
        let isThere = play.run { $0.newVoters.count == new && $0.status.operation == nil }
        #expect(isThere)
        return play
    }

    private static func setHung(_ play: inout Play, _ isHung: Bool) {
        for voter in play.voters where voter.name.hasPrefix("etcd-") { play.model.change(voter.name) { $0.isHung = isHung } }
        play.model.converge()
    }

    /// Deletes the cluster. In every turn the old cluster must take a write, and no member that it lists may be stopped.
    private static func expectCleanAbort(_ play: inout Play, restarts: Bool = false, _ comment: Comment = "") {
        play.cluster.metadata.deletionTimestamp = play.cluster.metadata.deletionTimestamp ?? play.now
        for _ in 0..<100 where play.actions.last != .forget {
            if restarts { play.memory = ClusterMemory() }
            if case .stop? = play.step().action { #expect(play.hasOnlyOldMembers, comment) }
            let isWritten = play.model.put()
            #expect(isWritten, comment)
        }
        #expect(play.actions.last == .forget, "\(comment): \(play.status.blocked)")
        #expect(play.hasOnlyOldMembers && !play.model.nodes.contains { !$0.isForeign && $0.pid != nil }, comment)
    }

    @Test(
        "At every step, the new members leave before they stop, also if the controller restarts in every turn",
        arguments: [1, 3], [DeletionPolicy.retain, .delete, .snapshotThenDelete])
    func everyStep(old: Int, policy: DeletionPolicy) {
        for isInPods in [false, true] {
            var play = Play.adopting(old) { spec in
                spec.bootstrap?.adopt?.keepLastMember = true
                spec.deletionPolicy = policy
                if isInPods { spec.runtime.kubernetes = KubernetesRuntimeSpec() }
            }
            for step in 0..<100 where !play.status.conditions.contains(where: { $0.reason == "WaitingForClients" }) {
                play.step()
                var aborted = play
                Self.expectCleanAbort(&aborted, restarts: step.isMultiple(of: 2), "after step \(step), in pods: \(isInPods)")
            }
            #expect(play.newVoters.count == 3)
        }
    }

    @Test("The cluster can be adopted again under the same name, although the data was retained")
    func adoptAgain() {
        var play = Self.play(old: 1, new: 3)
        var next = Play.adopting(1)
        Self.expectCleanAbort(&play)
        #expect(play.model.movedAside.count == 3)
        next.model = play.model
        #expect(next.run { $0.status.adoption?.completedAt != nil }, "\(next.status.blocked)")
    }

    @Test("A new member whose pod or directory is gone is removed too")
    func missingMember() {
        var play = Self.play(old: 3, new: 1)
        play.model.nodes.removeAll { !$0.isForeign }
        Self.expectCleanAbort(&play)
    }

    @Test("New members that vote but do not respond are removed only if they are losing their data", arguments: [false, true])
    func unobservable(isLost: Bool) {
        var play = Self.play(old: 1, new: 3)
        play.cluster.metadata.deletionTimestamp = play.now
        var input = play.input
        input.observed.probes = []
        for index in input.observed.processes.indices where isLost { input.observed.processes[index].data = .lost }
        #expect(decide(input).action?.name == (isLost ? "RemoveMember" : nil))
    }

    @Test("A new member that leads is removed although the leadership cannot be moved")
    func failingTransfer() {
        var play = Self.play(old: 1, new: 3)
        play.model.agreements[0].leader = play.newVoters[0].id
        play.failing = [.moveLeader]
        play.actions = []
        Self.expectCleanAbort(&play)
        #expect(play.actionNames.contains("MoveLeader"))
    }

    @Test("New members that are losing their data are removed although the leader among them does not respond")
    func unreachableLeader() {
        var play = Self.play(old: 1, new: 3)
        play.model.agreements[0].leader = play.newVoters[0].id
        play.cluster.metadata.deletionTimestamp = play.now
        var input = play.input
        input.observed.probes = []
        for index in input.observed.processes.indices { input.observed.processes[index].data = .lost }
        #expect(ClusterView(input.withAdopted).leader == nil)
        #expect(decide(input).action?.name == "RemoveMember")
    }

    @Test("An old member that is down does not hold up the deletion if the others are a quorum")
    func oldMemberDown() {
        var play = Self.play(old: 3, new: 1)
        play.model.change("etcd-3") { $0.pid = nil }
        Self.expectCleanAbort(&play)
    }

    @Test("While the old members need the new ones for a quorum, the deletion waits and says how to go on", arguments: [1, 3])
    func oldMembersAway(new: Int) {
        var play = Self.play(old: 1, new: new) { $0.deletionPolicy = .delete }
        Self.setHung(&play, true)
        play.cluster.metadata.deletionTimestamp = play.now
        play.actions = []
        play.step(for: .seconds(180))
        #expect(play.actions.isEmpty)
        let message = play.status.conditions.first { $0.type == "Adopting" }?.message ?? ""
        #expect(message.contains("unhealthy: etcd-1") && message.contains("quorate delete ec orders --abandon-adoption"))

        var abandoned = play
        abandoned.cluster.metadata.annotations[AbandonAdoptionRequest.annotation] = "another UID"
        abandoned.step(for: .seconds(5))
        #expect(abandoned.actions.isEmpty)
        abandoned.cluster.metadata.annotations[AbandonAdoptionRequest.annotation] = abandoned.cluster.metadata.uid
        #expect(abandoned.run { $0.actions.last == .forget })
        #expect(abandoned.events.count { $0.reason == "AdoptionAbandoned" } == 1)

        Self.setHung(&play, false)
        Self.expectCleanAbort(&play)
    }

    @Test("A deletion ends by itself if no quorum can depend on the new members", arguments: [false, true])
    func nothingToProtect(isDataGone: Bool) {
        var play = Self.play(old: isDataGone ? 1 : 3, new: 1)
        Self.setHung(&play, true)
        if isDataGone { play.model.nodes.removeAll { !$0.isForeign } }
        play.cluster.metadata.deletionTimestamp = play.now
        #expect(play.run { $0.actions.last == .forget }, "\(play.status.blocked)")
        #expect(play.events.contains { $0.reason == "AdoptionAbandoned" })
    }
}

extension Play {
    fileprivate var newVoters: [Member] { self.voters.filter { !$0.name.hasPrefix("etcd-") } }

    fileprivate var hasOnlyOldMembers: Bool { self.model.agreements[0].entries.allSatisfy { $0.name.hasPrefix("etcd-") } }
}
