internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

extension RuleContext {
    /// What keeps a restore from the newest snapshot from reaching WAL that the store has, if a new snapshot would.
    ///
    /// For example, the snapshot ends with entry 100, the segment with entries 150 to 199 is gone, and later ones are intact.
    /// Any snapshot from entry 199 on begins a new chain, so each break asks for one snapshot. Damage at the very end asks for
    /// none yet: the archiver first repairs it, or begins another segment.
    var chainBreak: Timeline.Gap? {
        guard self.input.observed.archives.isCurrent, let timeline = self.catalog[self.status.currentTimeline],
            let snapshot = timeline.snapshots.last, let gap = timeline.path(from: snapshot).gap,
            let spool = self.input.observed.archive?.spool, spool.clusterID == timeline.clusterID,
            let start = timeline.lastListedStart
        else { return nil }
        return snapshot.lastEntry < start && start <= spool.position.index ? gap : nil
    }

    /// Whether a snapshot is due because of ``chainBreak``.
    var needsNewChain: Bool { self.chainBreak != nil && self.mayBeginChain(in: self.input.observed.snapshots) }

    /// A store that keeps losing files must not cost the cluster a snapshot every minute.
    func mayBeginChain(in listing: SnapshotListing?) -> Bool {
        let ages = (listing?.snapshots ?? []).map { self.now - $0.labels.takenAt }
        return ages.count { (.zero ..< .seconds(1800)).contains($0) } < 6
    }
}

extension Timeline {
    /// The entry after which the last range of listed WAL begins. What was uploaded since the listing has no directory, and may
    /// lie behind damage.
    var lastListedStart: UInt64? { self.ranges.last { $0.segments.contains { !$0.directory.isEmpty } }?.after }
}

extension BackupRules {
    mutating func followDamagedFiles() {
        guard let listing = self.input.observed.snapshots else { return }
        let (known, newest) = (self.memory.snapshotAtDamage, listing.snapshots.last?.name ?? "")
        self.state.snapshotAtDamage = Dictionary(listing.damaged.keys.map { ($0, known[$0] ?? newest) }) { $1 }
    }
}

extension RuleContext {
    /// A damaged file that no snapshot has followed since it was found, and what is wrong with it. Damaged files are never
    /// removed, so one that a later snapshot makes up for must not hide every other problem for good.
    var recentDamage: String? {
        guard let listing = self.input.observed.snapshots else { return nil }
        let newest = listing.snapshots.last?.name
        let recent = listing.damaged.filter { newest == nil || self.memory.snapshotAtDamage[$0.key] ?? newest == newest }
        return recent.min { $0.key < $1.key }.map { "\(listing.faultySnapshots[$0.key] ?? $0.key): \($0.value)" }
    }
}
