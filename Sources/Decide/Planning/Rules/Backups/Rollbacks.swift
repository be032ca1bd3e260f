internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Resources

extension MembershipRules {
    /// Keeps a rollback's ID in the status until a manifest records its acceptance, and warns of it once.
    mutating func followRollback() {
        guard let rollback = self.storedRollback else { return }
        self.state.rollbackID = rollback.isAcceptanceRecorded ? nil : rollback.id
        guard !self.isReported(rollback), let notice = self.rollbackNotice else { return }
        self.event(ConditionKind.rollbackDetected.rawValue, notice, .warning)
    }
}

extension RuleContext {
    /// An external cluster's last rollback.
    fileprivate var storedRollback: Rollback? {
        guard self.mode.conditions.contains(.rollbackDetected), let stored = self.lastRollback(lineage: nil) else { return nil }
        guard !stored.isAccepted, stored.origin == nil, let lineage = self.election?.lease?.lineage,
            lineage.clusterID == self.clusterID(after: stored), let explained = self.lastRollback(lineage: lineage)
        else { return stored }
        return explained.isAccepted && self.needsUser(stored) ? stored : explained
    }

    private var election: ElectionObservation? { self.input.observed.external?.election }

    private func clusterID(after rollback: Rollback) -> String? {
        rollback.clusterID ?? (self.status.isPassive ? self.election?.lease?.clusterID : self.status.clusterID)
    }

    fileprivate func isReported(_ rollback: Rollback) -> Bool {
        self.cluster.status.rollbackID == rollback.id && self.cluster.status.conditions[.rollbackDetected] != nil
    }

    /// Whether no recorded restore can explain it: it has been reported, or this turn has found it in a cluster that has kept
    /// its ID. The backups do not show the latter if a restored cluster goes back before its first snapshot.
    private func needsUser(_ rollback: Rollback) -> Bool {
        let before = self.cluster.status
        let isFoundNow = before.timelineID != nil && before.timelineID != rollback.id && self.status.timelineID == rollback.id
        return self.isReported(rollback) || isFoundNow && before.clusterID == self.status.clusterID
    }

    /// Whether the store has yet to show who has made a rollback. Its backups are held meanwhile, and nobody is paged.
    private func awaitsLineage(_ rollback: Rollback) -> Bool {
        guard !rollback.isRecorded, !self.needsUser(rollback) else { return false }
        if self.isRestoreUnrecorded { return true }
        guard let lineage = self.election?.lease?.lineage else { return self.election == .pending }
        guard lineage.clusterID == self.clusterID(after: rollback) else { return rollback.clusterID == nil }
        guard let restore = lineage.restores.first, restore.isByCommand else { return false }
        guard let listing = self.input.observed.snapshots else { return true }
        // A standby lists no WAL archives, so only the writer can judge a restore from a timeline without a snapshot.
        guard self.status.isPassive, let parent = restore.parameters[RecordedRestore.parentTimeline] else { return false }
        return !(listing.snapshots + listing.others).contains { $0.labels.clusterID == parent }
    }

    private func lastRollback(lineage: RestoreLineage?) -> Rollback? {
        let (observed, detected) = (self.input.observed, self.status.rollbackID)
        let catalog = self.catalogWithSuperseded(observed.snapshots, observed.archives) ?? self.catalog
        let rollback = catalog.lastRollback(detected: detected, lineage: observed.snapshots == nil ? nil : lineage)
        guard rollback?.earlierTimelines.isEmpty ?? true else { return rollback }
        // After the loss of a site, only a copy has the earlier backups.
        let copied = observed.copies.compactMap {
            self.catalogWithSuperseded($0.snapshots, $0.archives)?.lastRollback(detected: detected, lineage: lineage)
        }
        guard var last = copied.first(where: { !$0.earlierTimelines.isEmpty }) else { return rollback }
        guard let rollback, rollback.id == last.id else { return last }
        // An acceptance and an origin reach the first store first.
        last.isOriginRecorded = last.isOriginRecorded || rollback.isOriginRecorded
        return rollback.hasAcceptance ? rollback : last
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

    /// Whether a snapshot is due to record an acceptance or an origin. Restores read only the manifests.
    var hasUnrecordedAcceptance: Bool {
        self.storedRollback.map { !$0.isAcceptanceRecorded && ($0.isAccepted || $0.id == self.requestedAcceptance) } ?? false
    }

    func addRollback(to labels: inout SnapshotLabels) {
        guard let rollback = self.storedRollback else { return }
        labels.rollbackID = rollback.id
        labels.acceptedRollbackID = rollback.hasAcceptance || rollback.id == self.requestedAcceptance ? rollback.id : nil
        labels.restoreOrigin = rollback.origin
    }

    /// What happened and what the user can do; nil if no backups are held for the user.
    var rollbackNotice: String? {
        guard self.spec.backup != nil, let external = self.spec.external, let rollback = self.unacceptedRollback,
            !rollback.earlierTimelines.isEmpty || self.input.observed.snapshots == nil, !self.awaitsLineage(rollback)
        else { return nil }
        var cause = "The cluster was restored or replaced, and may lack data that its earlier backups have."
        if let lost = rollback.lostRevisions, let timeline = rollback.origin?.timelineID {
            cause =
                "The backups have later writes than the restore had: the cluster lacks revisions \(lost.lowerBound) to "
                + "\(lost.upperBound) of timeline \(timeline)."
        }
        let timelines = rollback.candidateTimelines.map { "--timeline \(self.describe(timeline: $0))" }.joined(
            separator: " or ")
        let restore = timelines.isEmpty ? "" : " To restore them, use \(external.restoreProgram) with \(timelines)."
        let place = self.status.backup.writer.flatMap { $0.isPassive && !$0.host.isEmpty ? " on \($0.host)" : nil } ?? ""
        let command = ", or run\(place): quorate backups \(self.name) --accept-rollback \(rollback.id)"
        return "\(cause) Retention keeps them.\(restore) To let them expire, set the annotation "
            + "\(RollbackAcceptance.annotation) to \"\(rollback.id)\"" + (self.cluster.isOperatedWithKubectl ? "." : command)
    }

    /// A timeline's ID with its times, from whichever store has it.
    private func describe(timeline id: String) -> String {
        let observed = self.input.observed
        let stores = [(observed.snapshots, observed.archives)] + observed.copies.map { ($0.snapshots, $0.archives) }
        let timeline = self.catalog[id] ?? stores.compactMap { self.catalogWithSuperseded($0.0, $0.1)?[id] }.first
        return timeline.map { "\(id) (\($0.extent))" } ?? id
    }
}
