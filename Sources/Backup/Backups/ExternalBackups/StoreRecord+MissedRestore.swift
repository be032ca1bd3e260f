extension StoreRecord {
    /// The restore that has produced the current cluster; nil unless `restore-host` made it, so that its members are known.
    private var currentRestore: RecordedRestore? {
        self.restores.last { $0.clusterID == self.current?.clusterID }.flatMap { $0.members.isEmpty ? nil : $0 }
    }

    /// The restore of the current cluster, if a host's member belongs to a cluster that was replaced.
    /// - Parameter clusterID: Of the cluster that was last seen at the host's endpoints. An etcd that starts without quorum serves
    ///   no client, so it may not be observable any more.
    package func missedRestore(on host: String, lastSeen clusterID: String) -> MissedRestore? {
        guard let restore = self.currentRestore, clusterID != restore.clusterID, clusterID != self.pendingRestore?.clusterID,
            self.restores.contains(where: { $0.replacedClusterID == clusterID })
        else { return nil }
        return MissedRestore(restore: restore, host: host.lowercased())
    }

    /// One for each restored member that the current cluster still waits for.
    /// - Parameter peerURLs: Of that cluster's members that have never started. etcd lists those without a name.
    package func missedRestores(ofUnstarted peerURLs: [String]) -> [MissedRestore] {
        guard let restore = self.currentRestore else { return [] }
        let names = restore.memberURLs.filter { peerURLs.contains($0.peerURL) }.map(\.name)
        return Set(names).sorted().map { MissedRestore(restore: restore, host: $0) }
    }
}

extension RecordedRestore {
    var memberURLs: [(name: String, peerURL: String)] {
        self.members.split(separator: ",").map { (String($0.prefix { $0 != "=" }), String($0.drop { $0 != "=" }.dropFirst())) }
    }
}

/// A completed restore that one host has not joined.
package struct MissedRestore: Sendable, Hashable {
    /// The remedy for a host that cannot join a restored cluster which serves.
    package static let replacement =
        "To add this host anew, run kubeadm reset, which deletes its etcd data, delete its Node, and run kubeadm join "
        + "--control-plane. Then give its kube-apiserver the flags and files that the others have, such as for encryption at rest"
    /// The remedy for a host that cannot build the first host's data.
    package static let restart =
        "If the restored cluster does not serve yet, begin again on the first host, with --new-restore. \(replacement)"

    let restore: RecordedRestore
    /// kubeadm names a member after its host, unless told otherwise.
    package let host: String

    /// The members that were restored together; none for a single one, which nobody joins.
    private var members: [String] {
        let names = Set(self.restore.memberURLs.map(\.name))
        return names.count > 1 ? names.sorted() : []
    }

    /// Whether the host is known to be one of the restored members.
    package var awaitsHost: Bool { self.members.contains(self.host) }

    /// What happened, and what to run, without the last full stop.
    package var advice: String {
        let what = "the restore that \(self.restore.host) began\(self.restore.time.map { " at \($0)" } ?? "")"
        let join = "sudo quorate restore-host --cluster-id \(self.restore.clusterID) --approve"
        if self.awaitsHost { return "\(self.host) has not been seen to join \(what). To join it, run on \(self.host): \(join)" }
        let other = "The store's cluster is from \(what). \(Self.replacement)"
        guard !self.members.isEmpty else { return other }
        return "\(other). If its member is one of \(self.members.joined(separator: ", ")), run this instead: \(join)"
    }
}
