internal import Backups
internal import ClusterState
internal import Resources

extension MembershipRules {
    /// Keeps a rollback's ID in the status until a manifest records its acceptance, and warns of it once.
    mutating func followRollback() {
        guard let rollback = self.storedRollback else { return }
        self.state.rollbackID = rollback.isAccepted ? nil : rollback.id
        let stored = self.cluster.status
        let isKnown = stored.rollbackID == rollback.id && stored.conditions.contains { $0.type == RollbackAcceptance.condition }
        if !isKnown, let notice = self.rollbackNotice { self.event(RollbackAcceptance.condition, notice, .warning) }
    }
}

extension RuleContext {
    /// An external cluster's last rollback. It counts as accepted only once a manifest says so.
    fileprivate var storedRollback: Rollback? {
        guard self.mode.conditions.contains(.rollbackDetected) else { return nil }
        // A restore from the store sees the backups of a superseded cluster too.
        let observed = self.input.observed
        let superseded = (observed.snapshots?.others ?? []).filter { $0.labels.uid == self.spec.backup?.supersedes }
        guard !superseded.isEmpty else { return self.catalog.lastRollback(detected: self.status.rollbackID) }
        let snapshots = (superseded + (observed.snapshots?.snapshots ?? [])).oldestFirst
        let catalog = BackupCatalog(StoreContents(snapshots: snapshots, segments: observed.archives.segments))
        return catalog.lastRollback(detected: self.status.rollbackID)
    }

    private var requestedAcceptance: String? { self.cluster.metadata.annotations[RollbackAcceptance.annotation] }

    private var unacceptedRollback: Rollback? {
        self.storedRollback.flatMap { $0.isAccepted || $0.id == self.requestedAcceptance ? nil : $0 }
    }

    /// The IDs of the timelines that retention must leave alone. Their WAL archives stay for as long as their snapshots do.
    var heldTimelines: Set<String> { Set(self.unacceptedRollback?.earlierTimelines ?? []) }

    /// The snapshots that the retention rules count and may remove, oldest first.
    var snapshotsUnderRetention: [SnapshotManifest] {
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

    /// What happened and what the user can do; nil if no backups are held.
    var rollbackNotice: String? {
        guard self.spec.backup != nil, let rollback = self.unacceptedRollback,
            !rollback.earlierTimelines.isEmpty || self.input.observed.snapshots == nil
        else { return nil }
        let timelines = rollback.abandonedTimelines.map { "--timeline \($0)" }.joined(separator: " or ")
        let restore = timelines.isEmpty ? "" : " To restore them, use quorate restore-files with \(timelines)."
        return "The cluster was restored or replaced, and may lack data that its earlier backups have. Retention keeps "
            + "them.\(restore) To let them expire, set the annotation \(RollbackAcceptance.annotation) to \"\(rollback.id)\", "
            + "or run: quorate backups \(self.name) --accept-rollback \(rollback.id)"
    }
}
