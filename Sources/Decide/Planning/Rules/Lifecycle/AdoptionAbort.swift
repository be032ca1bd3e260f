internal import ClusterState
internal import EtcdWire
internal import Platform
package import Resources
internal import Runtimes

// Deleting a cluster that still has old members aborts its adoption. The old cluster's quorum may depend on the new members
// by then, so they leave the membership, one at a time, before anything stops them.

/// A user's request to finish a deletion although the new members cannot leave the adopted cluster.
package enum AbandonAdoptionRequest {
    /// Its value is the object's UID, so that a copy of the object does not inherit the request.
    package static let annotation = RequestAnnotation.abandonAdoption

    static func isGiven(to metadata: ObjectMeta) -> Bool {
        !metadata.uid.isEmpty && metadata.annotations[Self.annotation] == metadata.uid
    }
}

extension EtcdClusterStatus {
    /// Whether an adoption is in progress, and an old member was still a member at the last observation.
    package var hasOldMembers: Bool {
        guard let adoption = self.activeAdoption else { return false }
        return adoption.members.contains { old in old.removedAt == nil && self.members.contains { $0.id == old.id } }
    }
}

extension MembershipRules {
    /// Whether a deletion leaves old members behind, which must keep their quorum.
    var abortsAdoption: Bool { self.isAdopting && self.view.members.contains(where: \.isAdopted) }

    /// Removes the next new member from the adopted cluster, or waits until that is possible.
    /// - Returns: Nil once the new members may be stopped.
    mutating func leaveAdopted() -> RuleResult? {
        guard self.abortsAdoption else { return nil }
        // Records who has left. A member that someone else added counts as an old one, and stays.
        self.acceptMemberList()
        let new = self.newMembers
        guard !new.isEmpty else { return nil }
        let old = self.view.voters.filter { !new.contains($0) }
        guard let obstacle = self.obstacleToLeaving(new, old) else { return self.removeNext(of: new, leaving: old) }
        if self.mayStopWithoutLeaving(new, old) {
            if self.operation?.step == .removeMember { self.warnOfMembersLeftBehind(new) }
            self.state.operation?.step = .stop
            return nil
        }
        self.state.operation?.step = .removeMember
        self.block(
            .delete, "\(new.map(\.name).joined(separator: ", ")) cannot leave the adopted cluster: \(obstacle)",
            until: "it has a quorum, and a majority of its old members is healthy; or, if it is no longer needed: "
                + self.abandonCommand)
        return self.startMembers() ?? self.wait("Waiting for the adopted cluster.", for: .seconds(1))
    }

    /// Moves aside the data of the next stopped member that has left. It can never run again, and would keep the next
    /// cluster of this name from adopting.
    mutating func retireLeftMember() -> RuleResult? {
        guard self.abortsAdoption, self.view.membershipKnown else { return nil }
        let left = self.view.members.first { member in
            member.entry == nil && member.process?.data == .present && !member.isUnreachable && !self.wasTakenOver(member)
        }
        guard let left else { return nil }
        self.state.operation?.step = .retire
        return self.act(
            .retire(member: left.name, label: left.id.map { String($0, radix: 16) } ?? "removed"),
            why: "\(left.name) has left the adopted cluster; its data is moved aside.")
    }

    /// The members that the adoption added and that etcd may still list, including those whose pod or directory is gone.
    private var newMembers: [MemberView] {
        let added = Set(self.status.adoption?.listed ?? []).subtracting(self.status.adoption?.members.map(\.id) ?? [])
        return self.view.members.filter { member in
            guard !self.wasTakenOver(member) else { return false }
            let isAdded = member.id.map { added.contains(String($0, radix: 16)) }
            // Without a member list, one that has no ID yet may have been added as a learner.
            guard self.view.membershipKnown else { return isAdded ?? (member.process != nil) }
            return member.entry != nil && (member.process != nil || isAdded == true)
        }
    }

    /// Nil if every removal, and the state after the last one, keeps a quorum.
    private func obstacleToLeaving(_ new: [MemberView], _ old: [MemberView]) -> String? {
        let unhealthy = old.filter { !$0.isHealthy }.map(\.name)
        guard old.count - unhealthy.count >= ClusterView.quorum(of: old.count) else {
            return self.accessFailure
                ?? "its old members would have no quorum (unhealthy: \(unhealthy.joined(separator: ", ")))"
        }
        // Older Kubernetes versions delete a namespace's PVCs and Services with its pods, so members drop out of DNS while they
        // still vote. They are about to stop, so a leader is enough to try: etcd refuses a removal that would cost the quorum.
        let isLastChance =
            self.view.membershipKnown && old.contains { $0.response?.leader ?? 0 != 0 } && new.allSatisfy(\.isLost)
        return self.view.isQuorate || isLastChance ? nil : "it has no quorum"
    }

    private mutating func removeNext(of new: [MemberView], leaving old: [MemberView]) -> RuleResult? {
        // Unhealthy members go first, so that each step keeps a healthy majority.
        let ranked = new.filter(\.isLearner) + new.filter { !$0.isHealthy } + new.filter { $0.name != self.view.leader }
        guard let next = ranked.first ?? new.first, let id = next.entry?.id else { return self.wait("No member list.") }
        // With an old leader, the removals continue even if the new members become unreachable.
        let hasOldHeir = old.contains { $0.isAdopted && $0.isHealthy && !self.differing.contains($0) }
        // etcd can also remove its leader, at the cost of an election.
        let hasTransferFailed = self.memory.history.entries.values.contains {
            $0.action.id.kind == .moveLeader && ($0.failure != nil || $0.isSuspended)
        }
        if !hasTransferFailed, let leader = new.first(where: { $0.name == self.view.leader }), hasOldHeir || leader == next,
            let result = self.moveLeaderAway(from: leader)
        {
            return result
        }
        self.state.operation?.step = .removeMember
        return self.act(
            .removeMember(member: next.name, id: id, via: self.view.endpoints),
            why: "The cluster was deleted before the adoption was complete. Its old members keep running.")
    }

    /// Whether the deletion continues with members that cannot leave: on request, or if no quorum can depend on them.
    ///
    /// With three old members and one new one, the old ones are a quorum when they return. With two of each they are not, so
    /// the new ones stay for as long as one of them has its data.
    private func mayStopWithoutLeaving(_ new: [MemberView], _ old: [MemberView]) -> Bool {
        if AbandonAdoptionRequest.isGiven(to: self.cluster.metadata) { return true }
        // One that does not respond may still be part of a quorum that the controller cannot see.
        guard new.allSatisfy({ !$0.isRunning || $0.response?.leader == 0 }),
            self.memory.absences.quorum ?? .zero >= self.spec.recovery.quorumLossWaitFor
        else { return false }
        // A learner counts as a voter: the status may be one promotion behind.
        return new.allSatisfy { $0.process?.data != .present } || old.count >= ClusterView.quorum(of: old.count + new.count)
    }

    private var abandonCommand: String {
        let metadata = self.cluster.metadata
        guard self.runtime.collectsGarbage else {
            let namespace = metadata.namespace == "default" ? "" : " -n \(metadata.namespace)"
            return "quorate delete ec \(self.name)\(namespace) --abandon-adoption"
        }
        return "kubectl -n \(metadata.namespace) annotate ec \(self.name) \(AbandonAdoptionRequest.annotation)=\(metadata.uid)"
    }

    private mutating func warnOfMembersLeftBehind(_ new: [MemberView]) {
        let ids = new.compactMap(\.id).map { String($0, radix: 16) }.joined(separator: ", ")
        self.event(
            "AdoptionAbandoned",
            "\(new.map(\.name).joined(separator: ", ")) could not leave the adopted cluster before the deletion. If that "
                + "cluster has a quorum, run etcdctl member remove for: \(ids). If not, restart one old member with "
                + "--force-new-cluster.", .warning)
    }
}
