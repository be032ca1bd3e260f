internal import ClusterState
internal import Resources

extension Conditions {
    /// How far a running cluster was taken over; nil where none is to be, or was.
    func adopting() -> Condition? {
        let adoption = self.status.adoption
        guard self.builder.cluster.adoptee != nil || adoption != nil else { return nil }
        let members = adoption?.members ?? []
        let gone = members.filter { $0.removedAt != nil }
        if adoption?.completedAt != nil {
            let names = gone.map { $0.name.isEmpty ? $0.id : $0.name }.joined(separator: ", ")
            return self.make(.adopting, .false, "Adopted", names.isEmpty ? "" : "\(names) were replaced.")
        }
        if self.status.phase == .deleting, self.status.hasOldMembers {
            let message =
                self.status.blocked.first { $0.isFor(.delete) }.map {
                    "\($0.reason). It continues when: \($0.unblockedWhen)"
                }
            return self.make(
                .adopting, .false, "Interrupted",
                message ?? "The cluster is being deleted. The new members leave the adopted cluster before they stop.")
        }
        if let blocked = self.status.blocked.first(where: { $0.action == DecisionBuilder.takeOver }) {
            let isUnderWay = self.status.activeAdoption != nil
            return self.make(
                .adopting, .false, isUnderWay ? "Interrupted" : "NotBegun",
                "\(blocked.reason).\(self.builder.helmWarning) It continues when: \(blocked.unblockedWhen)")
        }
        if let kept = self.status.blocked.first(where: { $0.action == MembershipRules.finishAdoption }) {
            return self.make(
                .adopting, .true, .waitingForClients,
                "\(kept.reason).\(self.builder.helmWarning) It continues when: \(kept.unblockedWhen)")
        }
        guard self.status.activeAdoption != nil else { return self.make(.adopting, .false, "NotBegun", self.why) }
        return self.make(
            .adopting, .true, "ReplacingMembers",
            "\(gone.count) of \(members.count) members of the adopted cluster have been replaced."
                + (adoption?.remainingClientsMessage.map { " \($0)." } ?? "") + self.builder.helmWarning)
    }

    /// `Available` if someone else has removed every new member. The old ones serve, but not at this cluster's endpoints.
    var newMembersRemoved: Condition? {
        guard let adoption = self.status.activeAdoption, self.view.membershipKnown, self.view.ownVoters.isEmpty,
            self.status.operation?.type != .delete
        else { return nil }
        let known = adoption.members.map(\.id) + self.view.listed.compactMap { $0.id.map { String($0, radix: 16) } }
        let name = self.builder.name
        guard adoption.listed.contains(where: { !known.contains($0) }) else {
            // An old member is removed only after a new one has joined, so clients may have moved.
            guard adoption.members.contains(where: { $0.removedAt != nil }) else { return nil }
            return self.make(.available, .false, "MembersRemoved", "Only old members serve, until a new one has joined again.")
        }
        return self.make(
            .available, .false, "MembersRemoved",
            "Someone else removed every member of \(name) from the adopted cluster, so only the old members serve."
                + "\(self.builder.helmWarning) To add new members: \(self.builder.cluster.howTo(.retry))")
    }
}
