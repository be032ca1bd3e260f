package import Platform
package import Store

/// A cluster that runs, and which of its members the one that joins is.
package struct ClusterToJoin: Sendable {
    package var clusterID: UInt64
    package var memberID: UInt64
    /// All of them, the one that joins included.
    package var members: [ClusterMember]

    package init(clusterID: UInt64, memberID: UInt64, members: [ClusterMember]) {
        self.clusterID = clusterID
        self.memberID = memberID
        self.members = members
    }

    /// A member has client URLs once it has told the cluster so, and that stood in its log.
    package static func checkIsNew(_ member: ClusterMember, _ configuration: MemberConfiguration) throws(MemberError) {
        guard !member.clientURLs.isEmpty else { return }
        throw .lostData(configuration, member.id, "it is empty, and the cluster says that this member ran before")
    }

    /// The settings name the same members, each by its peer URLs.
    package static func match(
        _ configuration: MemberConfiguration, clusterID: UInt64, _ members: [ClusterMember]
    ) throws(MemberError) -> ClusterToJoin {
        guard members.count == configuration.initialCluster.count else {
            throw MemberError(
                .configuration,
                "--initial-cluster names \(configuration.initialCluster.count) members, but the cluster has "
                    + "\(members.count); the member must have been added, and all others be named")
        }
        var own: UInt64?
        for named in configuration.initialCluster {
            let urls = named.peerURLs.sorted()
            guard let member = members.first(where: { $0.peerURLs.sorted() == urls }) else {
                throw MemberError(
                    .configuration,
                    "--initial-cluster has \(named.name)=\(urls.joined(separator: ",")), and no member of the cluster has "
                        + "these peer URLs")
            }
            guard named.name == configuration.name else { continue }
            try self.checkIsNew(member, configuration)
            own = member.id
        }
        guard let own else {
            throw MemberError(.configuration, "--initial-cluster: has no member named \(configuration.name)")
        }
        return ClusterToJoin(clusterID: clusterID, memberID: own, members: members)
    }
}
