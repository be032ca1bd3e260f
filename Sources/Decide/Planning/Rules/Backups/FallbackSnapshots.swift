internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

// A snapshot is normally streamed once, to all stores at the same time. While the first store accepts none, each copy
// gets fallback snapshots straight from a member. They have no `EtcdSnapshot`: requests keep waiting for the first store.

extension BackupRules {
    /// Takes the fallback snapshot that has been due the longest. A copy that fails has its own backoff, and is passed over.
    mutating func takeFallbackSnapshot() -> RuleResult? {
        guard self.isFirstStoreFailing, self.jobs[.snapshot] == nil, !self.input.isPlan, !self.withholdsBackups,
            let source = self.snapshotSource(), let endpoint = source.endpoint
        else { return nil }
        let due = self.input.observed.copies.compactMap { copy in self.fallbackDueTime(of: copy).map { (copy, $0) } }
        for (copy, time) in due.sorted(by: { $0.1 < $1.1 }) where copy.isOwned && copy.failure?.error.code != .unavailable {
            if self.awaitsArchive(since: time) { continue }
            var labels = self.snapshotLabels(member: source.name)
            labels.destinationCopy = copy.name
            let isRequested = self.input.requests.snapshots.contains {
                !$0.isScheduled && $0.metadata.creationTimestamp == time
            }
            labels.isByDefaultSchedule = !isRequested && self.spec.backup?.hasDefaultSchedule == true
            // The first store may not have been listed since this controller started.
            labels.ancestorClusterIDs = SnapshotLineage(self.cluster, self.status, copy.snapshots).ancestorClusterIDs
            let name = DerivedName.name(self.name, "fallback-\(self.now.namePart)")
            let why = "The backup store accepts no snapshot, and one is due in the copy \(copy.name)."
            if let result = self.act(.takeSnapshot(name: name, labels: labels, endpoint: endpoint), why: why, yielding: true) {
                return result
            }
        }
        return nil
    }
}

extension RuleContext {
    /// False once another cluster or controller is known to have the first store. That one takes the copies too.
    var mayWriteToCopies: Bool {
        switch self.input.observed.snapshots?.conflict {
        case nil, .missing?, .unknown?: !self.status.isPassive
        default: false
        }
    }

    /// Whether the first store is gone, has not responded for half a minute, or two snapshots in a row did not reach it.
    var isFirstStoreFailing: Bool {
        let observed = self.input.observed
        guard self.mayWriteToCopies else { return false }
        if observed.snapshots?.conflict != nil { return true }
        if let last = self.memory.history.entries[ActionID(.takeSnapshot)], last.failure != nil, last.attempts > 1 {
            return true
        }
        guard let trouble = observed.storeTrouble else { return observed.backupFailure != nil }
        return trouble.error.needsPerson || self.now - (trouble.since ?? self.now) >= .seconds(30)
    }

    /// Since when a copy lacks a snapshot that a request, the schedule or a gap in its WAL calls for; nil if it lacks none.
    func fallbackDueTime(of copy: CopyObservation) -> Timestamp? {
        guard let backup = self.spec.backup, let listing = copy.snapshots, let id = self.status.currentTimeline else {
            return nil
        }
        let timeline = copy.catalog(self.status).distrusting(self.divergences)[id]
        // Damaged ones count, so that a copy that damages every snapshot is not sent one after the other.
        let times = listing.snapshots.filter { $0.labels.clusterID == id }.map(\.labels.takenAt).filter { $0 <= self.now }
        var due = self.input.requests.snapshots.filter { !$0.isScheduled }.compactMap(\.metadata.creationTimestamp)
        if let last = times.max(), !backup.suspend {
            let rules = if let zone = backup.timeZone { self.input.zones[zone] } else { ZoneRules?.some(.utc) }
            if let rules, let next = self.input.schedule(backup.schedule)?.nextStart(after: last, in: rules) {
                due.append(next)
            }
            due += self.status.backup.divergences.map(\.foundAt)
            let isBroken = timeline?.snapshots.last.map { $0.lastEntry < timeline?.lastListedStart ?? 0 } ?? true
            if isBroken, self.mayBeginChain(in: listing) { due.append(last + CheckpointPolicy.minInterval) }
        } else if !backup.suspend {
            // It has no snapshot of this timeline, so it has lacked one at most since its last.
            due.append(listing.snapshots.map(\.labels.takenAt).last { $0 <= self.now } ?? self.now - .seconds(60))
        }
        return due.filter { time in time <= self.now && times.allSatisfy { $0 < time } }.min()
    }

    /// Whether the first store responds again, and a copy has a newer snapshot.
    var isBehindCopy: Bool {
        let observed = self.input.observed
        guard observed.storeTrouble == nil, let own = observed.snapshots?.snapshots.last else { return false }
        return observed.copies.compactMap { $0.snapshots?.snapshots.last }.contains {
            $0.lastEntry > own.lastEntry && $0.follows(own) && $0.labels.takenAt <= self.now
        }
    }
}

extension SnapshotManifest {
    /// Whether it was taken later than another, and has all its data or a timeline that replaced it.
    func follows(_ other: SnapshotManifest) -> Bool {
        guard self.labels.takenAt > other.labels.takenAt else { return false }
        let id = other.labels.clusterID
        return self.labels.clusterID == id ? self.lastEntry >= other.lastEntry : self.labels.ancestorClusterIDs.contains(id)
    }
}
