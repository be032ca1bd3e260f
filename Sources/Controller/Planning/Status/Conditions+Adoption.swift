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
            return self.make("Adopting", .false, "Adopted", names.isEmpty ? "" : "\(names) were replaced.")
        }
        if self.status.phase == .deleting, self.status.hasOldMembers {
            let message =
                self.status.blocked.first { $0.action == "Delete" }.map {
                    "\($0.reason). It continues when: \($0.unblockedWhen)"
                }
            return self.make(
                "Adopting", .false, "Interrupted",
                message ?? "The cluster is being deleted. The new members leave the adopted cluster before they stop.")
        }
        if let blocked = self.status.blocked.first(where: { $0.action == DecisionBuilder.takeOver }) {
            let isUnderWay = self.status.activeAdoption != nil
            return self.make(
                "Adopting", .false, isUnderWay ? "Interrupted" : "NotBegun",
                "\(blocked.reason). It continues when: \(blocked.unblockedWhen)")
        }
        if let kept = self.status.blocked.first(where: { $0.action == MembershipRules.finishAdoption }) {
            return self.make("Adopting", .true, "WaitingForClients", "\(kept.reason). It continues when: \(kept.unblockedWhen)")
        }
        guard self.status.activeAdoption != nil else { return self.make("Adopting", .false, "NotBegun", self.why) }
        return self.make(
            "Adopting", .true, "ReplacingMembers",
            "\(gone.count) of \(members.count) members of the adopted cluster have been replaced."
                + (adoption?.remainingClientsMessage.map { " \($0)." } ?? ""))
    }
}
