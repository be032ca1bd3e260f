internal import Backups
internal import Platform

// Restores a single survivor from its own data while the backup store is left out. Hosts that are to form one cluster need the
// same data: a store, or the same files.
extension HostRestore {
    /// Whether `--from` names data besides the store's.
    var readsFiles: Bool { !self.source.commands.fileSources.isEmpty }

    /// Refuses to begin a second cluster. Without the store's record, only the other hosts can tell of a first one.
    /// - Parameter others: What the members that are left out report.
    func requireNoQuorum(among others: LiveCluster, _ situation: Situation) throws(CommandError) {
        guard situation.lineage.store.outage != nil, others.hasQuorum, !self.options.replacesRunningCluster else { return }
        throw CommandError(
            .unsafe,
            "etcd has quorum on \(others.responding.joined(separator: ", ")), and this host would begin a second cluster. "
                + "Nothing was changed. \(MissedRestore.replacement). If that is an unrelated cluster, add --replace-running")
    }

    /// Why a member's own data may lack writes that the backups have.
    func ownDataWarnings(_ data: RestoredMember, _ situation: Situation) -> [String] {
        guard data.snapshot == nil else { return [] }
        var warnings: [String] = []
        if let outage = self.source.store.outage {
            warnings.append(
                "the backups are not used (\(outage)), even if an earlier preview used them. This member's own data ends at "
                    + "revision \(data.revision), and may be older than they are")
        }
        if let id = situation.clusterID, let seen = self.io.highestSeenRevision(of: id, named: self.source.store.cluster),
            seen > data.revision
        {
            warnings.append(
                "this member lacks at least revisions \(data.revision + 1) to \(seen), which this host's controller has seen "
                    + "in the cluster. Only another member or the backups can have them")
        }
        if let restore = situation.restore, !restore.isToLatest, self.source.timeline(of: restore.clusterID) == nil {
            warnings.append("this member's data was rolled back when \(restore.summary), and stays so")
        }
        return warnings
    }

    /// What the store would have shown; nothing if it is used.
    func skippedChecks(_ situation: Situation) -> [String] {
        guard situation.lineage.store.outage != nil else { return [] }
        let (holder, data) = self.readsFiles ? ("the files", "the files' data") : ("this member", "this member's data")
        return [
            "whether \(situation.lineage.store.path) has later writes than \(holder). If so, they are kept there",
            "whether \(data) is of the cluster that the store has the backups of",
            "whether the cluster runs, or has been restored, on hosts that this one cannot reach or does not know. Make sure "
                + "that etcd stays off on all other hosts: this host takes the backups over even if the old cluster runs",
        ]
    }
}
