internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Resources

extension MembershipRules {
    /// Keeps a rollback's ID in the status until a manifest records its acceptance, and warns of it once.
    mutating func followRollback() {
        guard let rollback = self.storedRollback else { return }
        self.state.rollbackID = rollback.isAccepted ? nil : rollback.id
        let stored = self.cluster.status
        let isKnown = stored.rollbackID == rollback.id && stored.conditions[.rollbackDetected] != nil
        if !isKnown, let notice = self.rollbackNotice { self.event(ConditionKind.rollbackDetected.rawValue, notice, .warning) }
    }
}

extension RuleContext {
    /// An external cluster's last rollback. It counts as accepted only once a manifest says so.
    fileprivate var storedRollback: Rollback? {
        guard self.mode.conditions.contains(.rollbackDetected) else { return nil }
        let (observed, detected) = (self.input.observed, self.status.rollbackID)
        let catalog = self.catalogWithSuperseded(observed.snapshots, observed.archives) ?? self.catalog
        let rollback = catalog.lastRollback(detected: detected)
        guard rollback?.earlierTimelines.isEmpty ?? true else { return rollback }
        // After the loss of a site, only a copy has the earlier backups.
        let copied = observed.copies.compactMap {
            self.catalogWithSuperseded($0.snapshots, $0.archives)?.lastRollback(detected: detected)
        }
        guard let last = copied.first(where: { !$0.earlierTimelines.isEmpty }) else { return rollback }
        // An acceptance reaches the first store first.
        return rollback?.id == last.id && rollback?.isAccepted == true ? rollback : last
    }

    /// What a restore from a store sees; nil if that has no backups of the superseded cluster.
    private func catalogWithSuperseded(_ listing: SnapshotListing?, _ archives: ArchiveListing) -> BackupCatalog? {
        guard let listing, let uid = self.spec.backup?.supersedes else { return nil }
        let superseded = listing.others.filter { $0.labels.uid == uid }
        guard !superseded.isEmpty else { return nil }
        return BackupCatalog(
            StoreContents(snapshots: (superseded + listing.snapshots).oldestFirst, segments: archives.segments))
    }

    private var requestedAcceptance: String? { self.cluster.metadata.annotations[RollbackAcceptance.annotation] }

    private var unacceptedRollback: Rollback? {
        self.storedRollback.flatMap { $0.isAccepted || $0.id == self.requestedAcceptance ? nil : $0 }
    }

    /// The IDs of the timelines that retention must leave alone. Their WAL archives stay for as long as their snapshots do.
    var heldTimelines: Set<String> { Set(self.unacceptedRollback?.earlierTimelines ?? []) }

    /// The snapshots that the retention rules count and may remove, oldest first.
    var snapshotsUnderRetention: [SnapshotManifest] {
        if planted(.retentionIgnoresOwner), let all = self.input.observed.snapshots {
            return (all.others + all.snapshots).oldestFirst
        }
        let held = self.heldTimelines
        return self.lineage.own.filter { !held.contains($0.labels.clusterID) }
    }

    /// Whether a snapshot is due to record an acceptance. Restores read only the store, and the annotation may be removed.
    var hasUnrecordedAcceptance: Bool {
        self.storedRollback.map { !$0.isAccepted && $0.id == self.requestedAcceptance } ?? false
    }

    func addRollback(to labels: inout SnapshotLabels) {
        let rollback = self.storedRollback
        labels.rollbackID = rollback?.id
        labels.acceptedRollbackID = rollback?.isAccepted == true || self.hasUnrecordedAcceptance ? rollback?.id : nil
    }

    /// A sentence, after a space, for each abandoned timeline that goes on beyond the data that a survivor was recovered from.
    private func knownLosses(in rollback: Rollback) -> String {
        let recovered: [String: Int64] = self.input.observed.external?.election?.lease?.recoveredRevisions ?? [:]
        let snapshots: [SnapshotManifest] = self.input.observed.snapshots?.snapshots ?? []
        var sentences = ""
        for id in rollback.abandonedTimelines {
            guard let clusterID = snapshots.last(where: { $0.labels.clusterID == id })?.labels.externalClusterID,
                let kept = recovered[clusterID], let timeline = self.catalog[id]
            else { continue }
            let last = Int64(clamping: timeline.lastKnownEntry)
            if last > kept { sentences += " It lacks at least revisions \(kept + 1) to \(last) of timeline \(id)." }
        }
        return sentences
    }

    /// What happened and what the user can do; nil if no backups are held.
    var rollbackNotice: String? {
        guard self.spec.backup != nil, let external = self.spec.external, let rollback = self.unacceptedRollback,
            !rollback.earlierTimelines.isEmpty || self.input.observed.snapshots == nil
        else { return nil }
        let timelines = rollback.abandonedTimelines.map { "--timeline \($0)" }.joined(separator: " or ")
        let restore = timelines.isEmpty ? "" : " To restore them, use \(external.restoreProgram) with \(timelines)."
        let place = self.status.backup.writer.flatMap { $0.isPassive && !$0.host.isEmpty ? " on \($0.host)" : nil } ?? ""
        let command = ", or run\(place): quorate backups \(self.name) --accept-rollback \(rollback.id)"
        let losses = self.knownLosses(in: rollback)
        return "The cluster was restored or replaced, and may lack data that its earlier backups have.\(losses) "
            + "Retention keeps them.\(restore) To let them expire, set the annotation "
            + "\(RollbackAcceptance.annotation) to \"\(rollback.id)\"" + (self.cluster.isOperatedWithKubectl ? "." : command)
    }
}
