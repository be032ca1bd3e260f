internal import ClusterState
internal import EtcdWire
internal import Resources

// Clients that know only the old members' URLs lose etcd with the last of these. They are told about, and nothing waits for
// them.

extension AdoptionStatus {
    /// Who would be without etcd if the old members were gone: a sentence without its full stop; nil where nobody is known.
    var remainingClientsMessage: String? {
        guard !self.clientsLeft.isEmpty else { return nil }
        let (named, more) = (self.clientsLeft.prefix(5), self.clientsLeft.count - 5)
        let names = named.joined(separator: ", ") + (more > 0 ? " and \(more) more" : "")
        return "\(names) \(self.clientsLeft.count == 1 ? "is" : "are") connected only to old members"
    }
}

extension DecisionBuilder {
    /// See ``AdoptionStatus/clientsLeftWords``.
    var clientsLeft: String? { self.status.adoption?.remainingClientsMessage }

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
        self.status.adoption = adoption
    }

    /// - Parameter member: The last old one, which is about to be removed.
    mutating func warnOfClientsLeft(at member: String) {
        guard let clients = self.clientsLeft else { return }
        self.event(
            "ClientsLeft",
            "\(clients). The last of those, \(member), is being removed now. Give the clients the new endpoints: "
                + "quorate endpoints \(self.name)", .warning)
    }
}
