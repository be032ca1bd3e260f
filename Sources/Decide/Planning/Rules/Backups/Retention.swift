internal import Backups
package import ClusterState
internal import Platform
package import Resources

// Carries out and reports what `StoreRetention` decides.

extension BackupRules {
    /// Removes the snapshots of the first store that have expired, or whose removal was requested: all in one turn.
    package mutating func removeSnapshots() -> RuleResult? {
        self.followRestoreSnapshots()
        guard let retention = self.retention else { return nil }
        let (observed, catalog) = (self.input.observed, self.catalogUnderRetention)
        let (own, predecessors) = (self.snapshotsUnderRetention, self.lineage.predecessors)
        let requested = retention.requested(own: own, predecessors: predecessors, in: catalog)
        let old = requested.isEmpty ? retention.expired(in: catalog) : requested
        guard !old.isEmpty else { return nil }
        switch RetentionPause(self.cluster, self.status, observed) {
        case nil: break
        case .unresolvedPins? where !requested.isEmpty: break
        case .damaged(let snapshot)?:
            self.block("Retention", "\(snapshot) is damaged", until: "a newer snapshot has been verified", isTransient: true)
            return nil
        case .storeUnavailable?, .clusterPaused?, .dormant?, .restoring?, .unresolvedPins?: return nil
        }
        // Only the archive shows which snapshots a recovery window begins with.
        if let failure = observed.archives.failure {
            self.block(
                "Retention", "the WAL archive cannot be listed: \(failure)", until: "it can be listed; this is retried",
                isTransient: true)
        }
        // The observation has no summary of its own for a segment that was found damaged only in this decision.
        let damaged = [self.status, self.input.cluster.status].map { $0.backup.verification?.damagedSegmentPaths ?? [] }
        guard observed.archives.isCurrent, damaged[0] == damaged[1], !observed.isBackupStoreHeld else { return nil }
        let why =
            requested.isEmpty
            ? "The retention policy keeps \(catalog.intactSnapshots.count - old.count) other snapshots."
            : "The removal of \(requested.allSatisfy(predecessors.contains) ? "a predecessor's backups" : "a snapshot") was requested."
        return self.act(.removeSnapshots(old), why: why, yielding: true)
    }

    /// Puts the pending removals in the status, and records an event for each new one.
    mutating func reportRetention() {
        self.followRestoreSnapshots()
        self.followUnpins()
        if let pin = self.unresolvedPins.first {
            self.block(
                PinRequest.blockedAction, "the pin \(pin) names no snapshot",
                until: "it is corrected or removed in the annotation \(PinRequest.pinAnnotation)")
        }
        for copy in self.storeNames {
            guard let failure = self.listing(ofCopy: copy)?.retentionFailure else { continue }
            self.block(
                "Record the retention policy" + (copy.map { " of the copy \($0)" } ?? ""), failure,
                until: "the store accepts the write; this is retried", isTransient: true)
        }
        let known = self.status.backup.pendingRemovals
        let pending = (self.status.isPassive ? [] : self.storeNames).compactMap { copy -> PendingRemoval? in
            self.listing(ofCopy: copy) == nil ? known.first { $0.copy == copy } : self.pendingRemoval(inCopy: copy)?.summary
        }
        for removal in pending where removal.id != nil && !known.contains(where: { $0.id == removal.id }) {
            self.event(
                ConditionKind.backupRemovalPending.rawValue,
                "\(removal.message) \(PendingRemoval.remedy(cluster: self.cluster))", .warning)
        }
        self.state.backup.pendingRemovals = pending
    }

    /// An annotation outlasts its request. Meanwhile a spec file or another writer may have pinned the snapshot again.
    private mutating func followUnpins() {
        let (observed, completed) = (self.input.observed, self.status.backup.completedUnpins)
        // A volume that is not mounted shows no pins.
        let listings = ([observed.storeTrouble == nil ? observed.snapshots : nil] + observed.copies.map(\.snapshots))
            .map { $0?.conflict == .missing ? nil : $0 }
        self.state.backup.completedUnpins = PinRequest(in: self.cluster.metadata).unpinned.filter { name in
            completed.contains(name)
                || listings.allSatisfy { $0?.pinned.contains(name) == false && $0?.brokenPins.contains(name) == false }
        }
    }

    /// A restore reads its snapshot again after the approval. A plan that nobody approves must not keep it, and its WAL, forever.
    private mutating func followRestoreSnapshots() {
        let restores = self.openRestores.filter { $0.spec.approved || self.isRecent($0) }
        let names = restores.compactMap { $0.status.report?.artifact.map { PinRequest.snapshotName($0.uri) } }
        self.state.backup.restoreSnapshots = Set(names + self.snapshotsOfSkippedBackups).sorted()
    }
}

extension RuleContext {
    /// That of the first store.
    var retention: StoreRetention? { StoreRetention(self.cluster, self.status, self.input.observed.snapshots) }

    /// The first store's catalog, without the snapshots that retention does not apply to.
    var catalogUnderRetention: BackupCatalog {
        var observed = self.input.observed
        let counted = self.snapshotsUnderRetention
        guard counted.count != observed.snapshots?.snapshots.count else { return self.catalog }
        observed.snapshots?.snapshots = counted
        return BackupCatalog(observed, self.status)
    }

    /// The requested pins that name neither a snapshot nor a request for one.
    var unresolvedPins: [String] {
        let observed = self.input.observed
        let isListed = observed.storeTrouble == nil && observed.copies.allSatisfy { $0.snapshots != nil || $0.failure != nil }
        guard isListed, observed.copies.count == self.spec.backup?.copies.count ?? 0, observed.snapshots?.conflict == nil else {
            return []
        }
        return observed.unresolvedPins(of: self.cluster).filter { name in
            !self.input.requests.snapshots.contains {
                $0.metadata.name == name && [.pending, .inProgress].contains($0.status.phase)
            }
        }
    }

    /// The pending removals of all stores that are listed. A change that is not recorded yet is dated as if it were now.
    package var pendingRemovals: [PendingRemovalReport] {
        self.storeNames.compactMap { copy in
            guard var report = self.pendingRemoval(inCopy: copy) else { return nil }
            report.summary.deadline = report.summary.deadline ?? self.now + PendingRemoval.gracePeriod
            return report
        }
    }

    /// What retention removes without a grace period because the stores have recorded requests; due now.
    /// - Parameter earlier: The same input before ``DecisionInput/recordingRetentionRequests``.
    func removals(requestedSince earlier: Self) -> [PendingRemovalReport] {
        self.storeNames.compactMap { copy in
            guard self.listing(ofCopy: copy) != earlier.listing(ofCopy: copy),
                let store = self.retentionAndCatalog(inCopy: copy)
            else {
                return nil
            }
            let approved = store.retention.record.change == nil ? earlier.pendingRemoval(inCopy: copy)?.summary : nil
            let expired = store.retention.expired(in: store.catalog)
            let wasPinned = expired.contains { earlier.listing(ofCopy: copy)?.pinned.contains($0.name) == true }
            let causes = [
                approved.map { "\($0.cause), and apply-retention ends the grace period" },
                wasPinned ? "unpin-snapshots removes a pin" : nil,
            ].compactMap(\.self)
            var removal = PendingRemoval(copy: copy, cause: causes.joined(separator: ", and "))
            removal.id = approved?.id
            removal.deadline = self.now
            removal.snapshotCount = expired.count
            if approved?.walBefore != nil {
                removal.walBefore =
                    store.retention.verdicts(in: store.catalog).first(where: \.keepsWAL)?.snapshot.labels.takenAt
            }
            guard !causes.isEmpty, !expired.isEmpty || removal.walBefore != nil else { return nil }
            return PendingRemovalReport(removal, snapshots: expired.map { BackupRow($0) })
        }
    }

    /// Whether a person may still be reading a restore's plan.
    func isRecent(_ restore: EtcdRestore) -> Bool {
        restore.metadata.creationTimestamp.map { (.zero..<OneTimeRequests.timeout).contains(self.now - $0) } ?? false
    }

    /// Nil for the first store, and then the name of each copy.
    fileprivate var storeNames: [String?] { self.spec.backup.map { [nil] + $0.copies.map(\.name) } ?? [] }

    fileprivate func observation(ofCopy name: String?) -> CopyObservation? {
        self.input.observed.copies.first { $0.name == name }
    }

    fileprivate func listing(ofCopy name: String?) -> SnapshotListing? {
        name == nil ? self.input.observed.snapshots : self.observation(ofCopy: name)?.snapshots
    }

    private func retentionAndCatalog(inCopy name: String?) -> (retention: StoreRetention, catalog: BackupCatalog)? {
        guard let retention = StoreRetention(self.cluster, self.status, self.listing(ofCopy: name), copy: name) else {
            return nil
        }
        let copy = self.observation(ofCopy: name)
        return (retention, copy?.catalogUnderRetention(self.cluster, self.status) ?? self.catalogUnderRetention)
    }

    fileprivate func pendingRemoval(inCopy name: String?) -> PendingRemovalReport? {
        guard name != nil else { return self.retention?.pendingRemoval(in: self.catalogUnderRetention) }
        guard let copy = self.observation(ofCopy: name) else { return nil }
        return StoreRetention(self.cluster, self.status, copy.snapshots, copy: name)?
            .pendingRemoval(in: copy.catalogUnderRetention(self.cluster, self.status))
    }
}

extension DecisionInput {
    /// The input once the stores have recorded the requests `unpin-snapshots` and `apply-retention`. The controller does that when
    /// it lists a store, before it decides. A plan only reads the stores, so it must anticipate the result.
    var recordingRetentionRequests: DecisionInput {
        let owner = ClusterPaths(self.cluster).snapshotOwner
        func recorded(_ stored: SnapshotListing?, copy: String?) -> SnapshotListing? {
            guard var listing = stored, owner.claimsStore, listing.conflict == nil else { return stored }
            listing.pinned.subtract(listing.snapshots.map(\.name).filter { owner.pinChanges[$0] == false })
            if var record = StoreRetention(self.cluster, self.cluster.status, listing, copy: copy)?.record,
                let id = record.change?.id, owner.retentionApprovals.contains(id)
            {
                record.change = nil
                listing.retentionRecords?[owner.uid] = .readable(record)
            }
            return listing
        }
        var input = self
        input.observed.snapshots = recorded(self.observed.snapshots, copy: nil)
        for (index, copy) in self.observed.copies.enumerated() {
            input.observed.copies[index].snapshots = recorded(copy.snapshots, copy: copy.name)
        }
        return input
    }
}
