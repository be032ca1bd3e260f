internal import EtcdWire
internal import Resources
internal import Runtimes

// Clusters that somebody else made, for this one to adopt.

extension ModelCluster {
    /// Runs a cluster of etcd that is in nobody's care.
    /// - Parameter names: Those of its members.
    package mutating func runForeign(_ names: [String], release: String = "3.5.1") {
        var nodes: [Node] = []
        for (offset, name) in names.enumerated() {
            let port = 2379 + offset * 10
            let place = MemberLocation(
                name: name, clientURL: "http://10.0.0.5:\(port)", peerURL: "http://10.0.0.5:\(port + 1)",
                dataDirectory: "/var/lib/\(name)")
            var node = Node(place: place)
            node.isForeign = true
            node.pid = Int32(offset + 1)
            node.release = release
            nodes.append(node)
        }
        let initial = nodes.map { InitialMember(name: $0.place.name, peerURL: $0.place.peerURL) }
        for var node in nodes {
            self.joinNew(&node, initial, token: "etcd-cluster")
            self[node: node.place.name] = node
        }
        self.converge()
    }

    /// Somebody adds a member to the foreign cluster, or removes one, by hand.
    package mutating func changeForeign(_ body: (inout Agreement) -> Void) {
        let id = self.nodes.first(where: \.isForeign)?.clusterID
        guard let index = self.agreements.firstIndex(where: { $0.id == id }) else { return }
        self.commit(index, body)
        self.converge()
    }

    func isLedByForeigner(_ agreement: Agreement) -> Bool {
        self.nodes.contains { $0.isForeign && $0.clusterID == agreement.id && $0.memberID == agreement.leader }
    }

    /// What is seen of the cluster that the spec names.
    func adopted(by cluster: EtcdCluster) -> AdoptedObservation? {
        guard cluster.adoptee != nil, let id = self.nodes.first(where: \.isForeign)?.clusterID,
            let agreement = self.agreements.first(where: { $0.id == id })
        else { return nil }
        var seen = AdoptedObservation()
        if self.isQuorate(agreement) {
            seen.membership = ObservedMembership(clusterID: id, members: agreement.entries)
            seen.alarms = agreement.alarms
        } else {
            seen.failure = "no leader returned its member list"
        }
        let own = Set(self.nodes.filter { !$0.isForeign && $0.clusterID == id }.map(\.memberID))
        let placed = Set(self.nodes.filter { !$0.isForeign }.map { $0.place.peerURL.address })
        for entry in agreement.entries
        where !own.contains(entry.id) && !entry.peerURLs.contains(where: { placed.contains($0.address) }) {
            let node = self.nodes.first { $0.isForeign && $0.memberID == entry.id }
            var member = AdoptedMember(entry: entry, endpoint: node?.place.clientURL ?? "", failure: "deadline exceeded")
            if let node, node.pid != nil, !node.isHung { (member.status, member.failure) = (self.status(of: node), nil) }
            seen.members.append(member)
        }
        return seen
    }
}

extension ModelCluster.Node {
    /// A member of an adopted cluster, as it was seen.
    init(_ member: AdoptedMember, of clusterID: UInt64) {
        let id = String(member.entry.id, radix: 16)
        let place = MemberLocation(
            name: member.entry.name.isEmpty ? "member-\(id)" : member.entry.name, clientURL: member.endpoint,
            peerURL: member.entry.peerURLs.first ?? "", dataDirectory: "")
        self.init(place: place)
        self.isForeign = true
        self.data = .present
        self.clusterID = clusterID
        self.memberID = member.entry.id
        (self.pid, self.release) = (member.status == nil ? nil : 1, member.status?.version ?? self.release)
        if let status = member.status {
            self.dbSize = status.dbSize
            self.dbSizeInUse = status.dbSizeInUse
            self.applied = status.raftAppliedIndex
        }
    }
}
