extension StoreRecord {
    /// The restore that has produced the current cluster, if a host still runs one that was replaced.
    /// - Parameter cluster: The cluster at that host's endpoints.
    /// - Returns: Also nil if the restore was not made by `restore-host`, so that its members are not known.
    package func missedRestore(on host: String, of cluster: ClusterFingerprint) -> MissedRestore? {
        guard self.standing(of: cluster) == .replaced,
            let restore = self.restores.last(where: { $0.clusterID == self.current?.clusterID }), !restore.members.isEmpty
        else { return nil }
        return MissedRestore(restore: restore, host: host)
    }
}

/// A completed restore that one host has not taken part in.
package struct MissedRestore: Sendable, Hashable {
    let restore: RecordedRestore
    let host: String

    private var members: [String] {
        Set(self.restore.members.split(separator: ",").map { String($0.prefix { $0 != "=" }) }).sorted()
    }

    /// Whether the restored cluster is known to wait for this host. kubeadm names a member after its host, unless told otherwise.
    package var awaitsHost: Bool { self.members.count > 1 && self.members.contains(self.host.lowercased()) }

    /// What happened, and what to run. It ends with a command, and so without a full stop.
    package var advice: String {
        let what = "the restore that \(self.restore.host) began\(self.restore.time.map { " at \($0)" } ?? "")"
        let join = "sudo quorate restore-host --cluster-id \(self.restore.clusterID) --approve"
        if self.awaitsHost { return "This host has missed \(what), and still has the old data. To join it, run: \(join)" }
        let add = "To add this host to the cluster of \(what), run kubeadm reset, and then kubeadm join --control-plane"
        guard self.members.count > 1 else { return add }
        return "\(add). If it is one of \(self.members.joined(separator: ", ")), run this instead: \(join)"
    }
}
