internal import Backups
internal import Platform

// Restores a single survivor from its own data while the backup store is left out. Hosts that are to form one cluster need the
// same data, which only a store has.
extension HostRestore {
    /// Refuses to go on without the source, unless the command recovers only this host's member.
    func requireSource(_ situation: Situation) throws(StoreRequired) {
        guard self.source.store.outage != nil else { return }
        let name = situation.host.name
        // If only a copy is left out, the first store could have later writes than this member.
        guard situation.lineage.store.outage != nil else { throw StoreRequired(message: "This restore needs its backups.") }
        if self.options.recoversQuorum, self.options.members == [name], self.options.clusterID == nil,
            !self.options.allowsOtherCluster
        {
            return
        }
        let command = shellCommand(self.source.commands.restoreHost + ["--members", name])
        throw StoreRequired(
            message: "This restore needs its backups. Without them, one survivor of a quorum loss can be restored from its own "
                + "data, and the other hosts can then join it with kubeadm:\n  \(command)")
    }

    /// Refuses to take a command for a repeated one if it may be meant to join a later restore, which only the store knows of.
    func requireNoLaterRestore(_ situation: Situation) throws(StoreRequired) {
        guard situation.lineage.store.outage != nil, self.options.clusterID == nil, let restore = situation.restore,
            situation.live.hasQuorum
        else { return }
        let absent = InitialCluster(restore.members).names.filter { !situation.live.responding.contains($0) }
        guard !absent.isEmpty else { return }
        throw StoreRequired(
            message: "This host has been restored to cluster \(restore.clusterID), but another restore may have begun on "
                + "\(absent.joined(separator: ", ")), where etcd does not respond.")
    }

    /// Refuses to begin a second cluster. Without the store's record, only the other hosts can tell of a first one.
    /// - Parameter others: What the members that are left out report.
    func requireNoQuorum(among others: LiveCluster, _ situation: Situation) throws(CommandError) {
        guard situation.lineage.store.outage != nil, others.hasQuorum, !self.options.replacesRunningCluster else { return }
        throw CommandError(
            .unsafe,
            "etcd has quorum on \(others.responding.joined(separator: ", ")), and this host would begin a second cluster. "
                + "Nothing was changed. \(MissedRestore.replacement). If that is an unrelated cluster, add --replace-running")
    }

    /// What the store would have shown; nothing if it is used.
    func skippedChecks(_ situation: Situation) -> [String] {
        guard situation.lineage.store.outage != nil else { return [] }
        return [
            "whether \(situation.lineage.store.path) has later writes than this member. If so, they are kept there",
            "whether this member's data is of the cluster that the store has the backups of",
            "whether the cluster runs, or has been restored, on hosts that this one cannot reach or does not know. Make sure "
                + "that etcd stays off on all other hosts",
        ]
    }
}
