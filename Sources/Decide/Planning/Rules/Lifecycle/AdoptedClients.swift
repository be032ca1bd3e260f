internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources

// Clients that know only the old members' URLs lose etcd with the last of these. They are reported, and with
// `keepLastMember` that member stays until a person confirms that they have moved: a scan of connections misses clients
// that are idle, or connected to a host without an agent.

extension AdoptionStatus {
    /// Who would be without etcd if the old members were gone: a sentence without its full stop; nil where nobody is known.
    var remainingClientsMessage: String? {
        guard !self.clientsLeft.isEmpty else { return nil }
        let (named, more) = (self.clientsLeft.prefix(5), self.clientsLeft.count - 5)
        let names = named.joined(separator: ", ") + (more > 0 ? " and \(more) more" : "")
        return "\(names) \(self.clientsLeft.count == 1 ? "is" : "are") connected only to old members"
    }
}

extension MembershipRules {
    /// See ``AdoptionStatus/clientsLeftWords``.
    var clientsLeft: String? { self.status.adoption?.remainingClientsMessage }

    /// The action in `status.blocked` while the last old member is kept.
    static let finishAdoption = "Finish the adoption"

    /// The old member that `keepLastMember` protects: the one at the earliest endpoint, even if a probe fails. Nil while
    /// there are several and no endpoint is known to be a member's own; then the usual order decides.
    var keptMember: MemberView? {
        guard self.replacesAdopted, let wanted = self.spec.bootstrap?.adopt, wanted.keepLastMember else { return nil }
        let voters = self.view.adopted.filter { !$0.isLearner }
        guard voters.count > 1 else { return voters.first }
        return wanted.endpoints.compactMap { url in
            voters.first { $0.adopted?.endpoint == url || $0.entry?.clientURLs.contains(url) == true }
        }.first
    }

    /// Whether only the removal of the kept member is left.
    var isWaitingForClients: Bool {
        self.isAdopting && self.view.adopted.count == 1 && self.keptMember != nil && !self.isAdditionDue
    }

    mutating func waitForClients() -> RuleResult? {
        guard let member = self.keptMember else { return nil }
        let command = self.runtime.allowsUnmanagedMembers ? ": quorate adopt \(self.name) --finish" : ""
        self.block(
            Self.finishAdoption,
            "\(member.name), the last old member, is kept for its clients" + (member.isHealthy ? "" : ", but is not healthy")
                + (self.clientsLeft.map { "; \($0)" } ?? ""),
            until: "clients use the new endpoints, and spec.bootstrap.adopt.keepLastMember is false\(command)")
        return nil
    }

    /// Notes who is connected to old members, if somebody looked.
    mutating func followClients() {
        guard var adoption = self.status.adoption, let seen = self.input.observed.adopted else { return }
        for index in adoption.members.indices {
            let former = adoption.members[index]
            let member = seen.members.first { String($0.entry.id, radix: 16) == former.id }
            if former.removedAt != nil {
                adoption.members[index].clients = []
            } else if let clients = member?.clients {
                adoption.members[index].clients = clients
            }
        }
        if let left = seen.clientsLeft { adoption.clientsLeft = left }
        self.state.adoption = adoption
    }

    /// - Parameter member: The last old one, which is about to be removed.
    mutating func warnOfClientsLeft(at member: String) {
        guard let clients = self.clientsLeft else { return }
        self.event(
            "ClientsLeft",
            "\(clients). The last of those, \(member), is being removed now. Give the clients the new endpoints: "
                + self.cluster.howTo(.readEndpoints), .warning)
    }
}
