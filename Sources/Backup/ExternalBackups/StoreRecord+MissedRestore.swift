extension StoreRecord {
    /// The restore that has produced the current cluster, if a host still runs one that was replaced.
    /// - Parameter cluster: The cluster at that host's endpoints.
    /// - Returns: Also nil if the restore was not made by `restore-host`, so that its members are not known.
    package func missedRestore(on host: String, of cluster: ClusterFingerprint) -> MissedRestore? {
        guard self.standing(of: cluster) == .replaced,
            let restore = self.restores.last(where: { $0.clusterID == self.current?.clusterID }), !restore.members.isEmpty
        else { return nil }
        func names(_ members: String) -> Set<String> {
            Set(members.split(separator: ",").map { String($0.prefix { $0 != "=" }) })
        }
        let (restored, present) = (names(restore.members), names(self.lease?.members ?? ""))
        let joinable = restored.count == 1 ? [] : present.isEmpty ? restored : restored.intersection(present)
        return MissedRestore(restore: restore, host: host, joinable: joinable.sorted())
    }
}

/// A completed restore whose cluster one host's member does not belong to.
package struct MissedRestore: Sendable, Hashable {
    /// The remedy for a host that cannot join a restored cluster which serves.
    package static let replacement =
        "To add this host, run kubeadm reset, which deletes its etcd data, and then kubeadm join --control-plane"
    /// The remedy for a host that cannot build the first host's data.
    package static let restart =
        "If the restored cluster does not serve yet, begin again on the first host, with --new-restore. Otherwise: \(replacement)"

    let restore: RecordedRestore
    let host: String
    /// The members that were restored together, and have not been removed since.
    let joinable: [String]

    /// Whether the restored cluster is known to have a member for this host. kubeadm names it after the host, unless told otherwise.
    package var awaitsHost: Bool { self.joinable.contains(self.host.lowercased()) }

    /// What happened, and what to run. It ends with a command, and so without a full stop.
    package var advice: String {
        let what = "the restore that \(self.restore.host) began\(self.restore.time.map { " at \($0)" } ?? "")"
        let join = "sudo quorate restore-host --cluster-id \(self.restore.clusterID) --approve"
        if self.awaitsHost { return "This host still has the data from before \(what). To join it, run: \(join)" }
        let other = "The store's cluster is from \(what). \(Self.replacement)"
        guard !self.joinable.isEmpty else { return other }
        return "\(other). If its member is one of \(self.joinable.joined(separator: ", ")), run this instead: \(join)"
    }
}
