package import Backups
package import Platform
package import Resources

/// Decides what may be removed from one backup store, be it the first one or a copy. Pure.
///
/// Only snapshots are chosen. WAL segments and host files are removed when no remaining snapshot needs them.
package struct StoreRetention: Sendable {
    package let record: RetentionRecord
    private let copy: String?
    private let listing: SnapshotListing
    private let ancestors: AncestorRetention
    private let pins: Set<String>
    private let request: BackupRemovalRequest
    /// The names of the snapshots that a restore or a verification needs.
    private let inUse: Set<String>

    /// Nil without `spec.backup` or a listing: nothing is removed then.
    /// - Parameters:
    ///   - status: The cluster's status, which may be newer than the one in `cluster`.
    ///   - copy: The name of the copy that was listed; nil for the first store.
    package init?(_ cluster: EtcdCluster, _ status: EtcdClusterStatus, _ listing: SnapshotListing?, copy: String? = nil) {
        guard let backup = cluster.spec.backup, let listing else { return nil }
        if status.isPassive, case .readable(let writers)? = listing.storedRetention {
            self.record = writers
        } else {
            self.record = listing.retentionRecord(under: RetentionPolicy(backup, status, copy: copy))
        }
        self.copy = copy
        self.listing = listing
        self.ancestors = AncestorRetention(
            listing: listing, ownPolicy: self.record.policy, createdAt: cluster.metadata.creationTimestamp)
        var current = cluster
        current.status = status
        self.pins = listing.pins(of: current)
        self.request = BackupRemovalRequest(in: cluster.metadata)
        let verified = status.backup[verificationOf: copy]?.underWay?.snapshot
        self.inUse = Set(status.backup.restoreSnapshots + [verified].compactMap(\.self))
    }

    /// The rules that apply until the grace period ends.
    package var effectiveRules: Retention {
        self.record.change?.earlierRules.union(self.record.policy.rules) ?? self.record.policy.rules
    }

    /// Whether a snapshot stays for the whole grace period, whatever the rules say.
    package func isHeldByChange(_ snapshot: SnapshotManifest) -> Bool {
        self.record.change.map { !$0.causes.isEmpty && snapshot.number <= $0.lastNumber } ?? false
    }

    /// Which snapshots stay, and why; oldest first.
    /// - Parameter catalog: Of the snapshots that retention applies to.
    package func verdicts(in catalog: BackupCatalog) -> [Retention.Verdict] {
        var verdicts = self.ownVerdicts(in: catalog)
        self.ancestors.apply(to: &verdicts)
        for index in verdicts.indices where verdicts[index].isKeptByAncestor && !verdicts[index].isBeforeWAL {
            verdicts[index].isInGracePeriod = false
        }
        return verdicts
    }

    /// The same without the policies of ancestors.
    private func ownVerdicts(in catalog: BackupCatalog) -> [Retention.Verdict] {
        var verdicts = catalog.verdicts(of: self.record.policy.rules, pinned: self.pins)
        guard self.record.change != nil else { return verdicts }
        for (index, earlier) in catalog.verdicts(of: self.effectiveRules).enumerated() where !verdicts[index].keepsWAL {
            verdicts[index].isInGracePeriod =
                earlier.keepsWAL || earlier.isKept && !verdicts[index].isKept || self.isHeldByChange(earlier.snapshot)
        }
        return verdicts
    }

    /// The snapshots to remove unless there is a ``RetentionPause``, oldest first.
    package func expired(in catalog: BackupCatalog) -> [SnapshotManifest] {
        self.verdicts(in: catalog).filter { !$0.isKept && !self.inUse.contains($0.snapshot.name) }.map(\.snapshot)
    }

    /// The snapshots whose removal the user has approved by name. The cluster's newest intact snapshot always stays, and its
    /// predecessors' stay until it has one.
    package func requested(
        own: [SnapshotManifest], predecessors: [SnapshotManifest], in catalog: BackupCatalog
    ) -> [SnapshotManifest] {
        guard let newest = catalog.usableSnapshots.last else { return [] }
        let named =
            predecessors.filter { self.request.includes(predecessor: $0) }
            + own.dropLast().filter { self.request.includes(snapshot: $0.name, takenAt: $0.labels.takenAt) && $0 != newest }
        let borrowed = catalog.borrowedSnapshotURI
        return named.filter { !self.pins.contains($0.name) && !self.inUse.contains($0.name) && $0.uri != borrowed }
    }

    /// The snapshots whose WAL is kept, oldest first; nil while no WAL may be removed. The oldest ones are left out if only
    /// their pins keep them, or if the rules limit the WAL: a snapshot from last year need not keep a year of WAL.
    package func walBases(in catalog: BackupCatalog) -> [SnapshotManifest]? {
        let hasExtra = self.listing.snapshots.contains(where: \.labels.isByDefaultSchedule)
        let hasAncestors = !self.listing.otherClusters.undeleted.isEmpty
        guard hasExtra || hasAncestors || !self.listing.pinned.isEmpty || self.record.policy.rules.walOnlyInWindow else {
            return catalog.usableSnapshots
        }
        let verdicts = self.verdicts(in: catalog)
        // An ancestor's policy keeps the WAL of its own timelines, and none of this cluster's.
        let bare = zip(self.ownVerdicts(in: catalog), verdicts).prefix { own, verdict in
            !own.keepsWAL && (own.isBeforeWAL || verdict.isKeptByAncestor || self.listing.pinned.contains(own.snapshot.name))
        }.map(\.1)
        guard !bare.contains(where: { !$0.keepsWAL && self.inUse.contains($0.snapshot.name) }) else { return nil }
        return (bare.filter(\.keepsWAL) + verdicts.dropFirst(bare.count)).map(\.snapshot)
    }

    /// What only the grace period keeps; nil if that is nothing.
    package func pendingRemoval(in catalog: @autoclosure () -> BackupCatalog) -> PendingRemovalReport? {
        guard let change = self.record.change else { return nil }
        let verdicts = self.verdicts(in: catalog())
        var pending = PendingRemoval(copy: self.copy, cause: self.describe(change))
        // An approval applies to the recorded policy, which may remove more than a proposed one.
        pending.id = self.listing.storedRetention == .readable(self.record) ? change.id : nil
        pending.deadline = change.deadline
        let deferred = verdicts.filter { $0.isInGracePeriod && $0.reasons.isEmpty }
        pending.snapshotCount = deferred.count
        if self.record.policy.hasArchive || change.causes.contains(.archiveDisabled),
            verdicts.first(where: \.keepsWAL)?.isInGracePeriod == true
        {
            pending.walBefore = verdicts.first { $0.keepsWAL && !$0.isInGracePeriod }?.snapshot.labels.takenAt
        }
        guard !deferred.isEmpty || pending.walBefore != nil else { return nil }
        return PendingRemovalReport(pending, snapshots: deferred.map { BackupRow($0.snapshot) })
    }

    private func describe(_ change: RetentionChange) -> String {
        let rules = self.record.policy.rules
        let earlier = change.earlierRules.summary
        guard earlier != rules.summary || !change.causes.isEmpty else {
            return "spec.backup.archive or retention.window was removed, so the default applies"
        }
        let isShortened = earlier != rules.summary && !rules.covers(change.earlierRules)
        let shortened = isShortened ? ["retention changed from \(earlier) to \(rules.summary)"] : []
        let others = RetentionChange.Cause.allCases.filter(change.causes.contains).map { cause in
            switch cause {
            case .policyUnknown: "the store had no readable record of the retention before \(rules.summary)"
            case .archiveDisabled: "the WAL archive was disabled"
            case .scheduleShortened: "spec.backup.schedule was made more frequent"
            }
        }
        return (shortened + others).joined(separator: ", and ")
    }
}

extension CopyObservation {
    /// The catalog of the snapshots in the copy that retention applies to.
    package func catalogUnderRetention(_ cluster: EtcdCluster, _ status: EtcdClusterStatus) -> BackupCatalog {
        var counted = self
        counted.snapshots?.snapshots = SnapshotLineage(cluster, status, self.snapshots).own
        return counted.catalog(status)
    }
}

extension BackupRemovalRequest {
    package func includes(predecessor snapshot: SnapshotManifest) -> Bool {
        self.includes(predecessor: BackupRow(snapshot), isReleased: snapshot.labels.isReleased)
    }
}

extension BackupRow {
    package init(_ manifest: SnapshotManifest) {
        self.init(
            name: manifest.name, takenAt: manifest.labels.takenAt, revision: manifest.contents.revision,
            sizeBytes: manifest.sizeBytes, uri: manifest.uri, clusterID: manifest.labels.clusterID)
        self.storedBytes = manifest.stored?.sizeBytes
        self.recipientIDs = manifest.stored?.recipientIDs ?? []
    }
}
