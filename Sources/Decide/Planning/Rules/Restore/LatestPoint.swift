internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes

// What a request for the latest point, or without a target, means for a cluster that still serves.

extension RuleContext {
    /// The value of `status.reason` for a request that is refused by ``ambiguity(of:)``.
    static var targetRequiredReason: String { "TargetRequired" }

    /// Whether a request gets the WAL archive of the cluster's own store too. Only one without a target, for a cluster that
    /// archives nothing, gets the snapshot alone.
    /// - Parameter restore: Nil for a cluster that is created from a backup.
    func replaysArchive(_ source: RestoreSource, for restore: EtcdRestore?) -> Bool {
        guard source.isLatestOfOwnStore else { return false }
        return restore.map { $0.spec.requestedSource.isEndOfArchive || self.archivesWrites } ?? true
    }

    /// Whether the WAL is archived, or the store still has entries after the newest snapshot from when it was.
    private var archivesWrites: Bool {
        if self.spec.backup?.archive != nil { return true }
        guard let newest = self.newestIntactSnapshot else { return false }
        return self.input.observed.archives.segments.contains {
            $0.clusterID == newest.labels.clusterID && $0.last > newest.lastEntry
        }
    }

    private var newestIntactSnapshot: SnapshotManifest? {
        let damaged = self.status.backup.verification?.results(for: []).damagedSnapshots ?? [:]
        return self.input.observed.snapshots?.snapshots.last { damaged[$0.name] == nil }
    }

    /// Why a request without a target is refused; nil if it is not. Its author may want to go back to the newest snapshot, or
    /// may be rescuing a cluster whose quorum has only just returned. Those differ once anything was written after the snapshot.
    func ambiguity(of restore: EtcdRestore) -> String? {
        let source = self.effectiveSource(restore.spec.requestedSource)
        guard self.view.isQuorate, source.isLatestOfOwnStore, !restore.spec.requestedSource.isEndOfArchive, self.archivesWrites,
            source.options.timeline == nil || source.options.timeline == self.status.clusterID,
            let newest = self.newestIntactSnapshot,
            newest.labels.clusterID != self.status.clusterID || newest.contents.reached < self.view.revision
        else { return nil }
        let command = "quorate restore \(self.name)"
        let (all, snapshot) =
            self.cluster.isOperatedWithKubectl
            ? ("\(command) --to-end (in a spec: target: {latest: true})", " (in a spec: from)") : ("\(command) --to-end", "")
        return
            "Nothing was restored: the request has no target, and \(self.name) has quorum and writes that its newest snapshot, "
            + "of \(newest.labels.takenAt), lacks. If quorum has just returned, it needs no restore.\n"
            + "  To keep every write:  \(all)\n"
            + "  To go back to that snapshot:  \(command) --from \(shellQuoted(newest.uri))\(snapshot)"
    }

    /// Why the restore of a serving cluster could not keep every acknowledged write; nil if it can, or need not.
    /// - Parameter resolved: Nil until the data is built.
    func obstacleToKeepingWrites(_ question: TargetQuery, _ resolved: ResolvedTarget? = nil) -> String? {
        guard question.keepsAllWrites else { return nil }
        // The stopped members' data does not tell learners from voters, so a majority of both is needed.
        for members in [self.view.voters, self.view.members.filter { $0.entry != nil }] {
            let others = members.filter { $0.process?.data != .present || $0.isUnreachable }.map(\.name)
            guard members.count - others.count < ClusterView.quorum(of: max(1, members.count)) else { continue }
            return
                "\(others.joined(separator: ", ")) cannot be stopped or read, and may acknowledge writes that the restore would "
                + "lose. Try again when they can; or give a revision or a time, to accept that loss"
        }
        // Without an archive, the members' WALs may not reach back to the snapshot, and one of their databases is used.
        if !self.archivesWrites, let member = self.differing.first {
            return "the data of \(member.name) differs from the others', and could be restored. Try again once it is replaced"
        }
        guard let resolved, !["", question.clusterID].contains(resolved.clusterID) else { return nil }
        return "\(self.name) has no intact snapshot since its last restore, so the writes since then would be lost; "
            + self.cluster.howTo(.snapshot, "", " takes one")
    }
}
