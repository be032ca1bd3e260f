/// The ports that a spec chooses for its members.
package struct MemberPorts: Sendable, Hashable, Codable {
    package var client: Int
    package var peer: Int

    /// How much higher the ports of each further member of a cluster on one host are.
    package static let step = 100

    /// The defaults are etcd's.
    package init(client: Int = 2379, peer: Int = 2380) {
        self.client = client
        self.peer = peer
    }

    /// The ports of a new member: the lowest pair that no member of its cluster has on the same host.
    package func next(besides clientPorts: Set<Int>) -> MemberPorts {
        var offset = 0
        while clientPorts.contains(self.client + offset) { offset += Self.step }
        return MemberPorts(client: self.client + offset, peer: self.peer + offset)
    }
}
