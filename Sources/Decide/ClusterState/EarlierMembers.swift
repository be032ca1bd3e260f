package import Platform

/// What is left of earlier clusters of the same name, where a new cluster is about to be created.
package struct EarlierMembers: Sendable, Hashable {
    /// The running members of other clusters with this name and namespace, on this host or an agent's: a phrase for each
    /// directory, such as `orders-1, orders-2 in /srv/data/orders`.
    package var running: [String] = []
    /// The WALs of the stopped members that the new cluster would resume with, by name. Unreadable ones are left out.
    package var logs: [String: RetainedLog] = [:]

    package init() {}
}

/// How far the WAL of a stopped member reaches.
package struct RetainedLog: Sendable, Hashable {
    /// The etcd cluster ID, hexadecimal.
    package var clusterID: String
    /// The Raft index of its last entry; nil if its end is damaged.
    package var lastIndex: UInt64?
    /// The modification time of its last segment.
    package var writtenAt: Timestamp

    package init(clusterID: String, lastIndex: UInt64?, writtenAt: Timestamp) {
        self.clusterID = clusterID
        self.lastIndex = lastIndex
        self.writtenAt = writtenAt
    }
}
