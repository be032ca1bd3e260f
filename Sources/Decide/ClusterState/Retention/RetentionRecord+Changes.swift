package import Backups
internal import EtcdWire
internal import Platform
package import Resources

extension RetentionPolicy {
    /// - Parameter copy: The name of a copy; nil for the first store.
    package init(_ backup: BackupSpec, _ status: EtcdClusterStatus, copy: String? = nil) {
        self.init(
            rules: backup.retention(ofCopy: copy, status), hasArchive: backup.archive != nil, schedule: backup.schedule)
        self.restoredFrom = status.lastRestore?.sourceClusterID
        guard copy == nil, status.timelineID != nil else { return }
        self.history = status.maintenance.compaction.inForce.map { rule in
            switch rule {
            case .periodic(let retention): .period(retention)
            case .revision(let retention): .revisions(retention)
            }
        }
    }

    /// ``history`` as a spec has it.
    package var compaction: CompactionSpec? {
        switch self.history {
        case .period(let period)?: .periodic(retention: period)
        case .revisions(let count)?: .revision(retention: count)
        case nil: nil
        }
    }

    /// Whether snapshots are scheduled at least a fifth more often than under the other policy.
    fileprivate func hasShorterSchedule(than other: RetentionPolicy) -> Bool {
        guard self.schedule != other.schedule, let own = self.meanInterval else { return false }
        return other.meanInterval.map { own * 6 <= $0 * 5 } ?? true
    }

    /// The mean time between scheduled snapshots, in seconds, from a fixed date: over four years, or 2,000 runs.
    private var meanInterval: Int64? {
        guard let cron = self.schedule.flatMap({ try? Cron($0) }) else { return nil }
        let all = sequence(first: Timestamp(seconds: 0)) { cron.next(after: $0, in: .utc) }.dropFirst()
        let runs: [Timestamp] = all.prefix(2000).prefix { $0.seconds < 4 * 366 * 86_400 }
        return runs.count < 2 ? nil : (runs[runs.count - 1].seconds - runs[0].seconds) / Int64(runs.count - 1)
    }
}

extension SnapshotListing {
    /// The retention record of the cluster that this listing was made for. Until it has one, that of the cluster whose
    /// snapshots it has taken over applies.
    package var storedRetention: RetentionRecord.Stored? {
        let uids = self.snapshots.suffix(1).map(\.labels.uid) + self.snapshots.reversed().map(\.labels.originUID)
        return uids.lazy.compactMap { self.retentionRecords?[$0] }.first
    }

    /// The record that the store must have under a policy. It is correct whether or not it has been written, so a change never
    /// takes effect early because a write failed. Nothing here ends a grace period, except a policy that keeps as much again.
    ///
    /// For example, `keepLast` goes from 100 to 10, and an hour later to 5. The second edit restarts the grace period, with 100
    /// as the earlier rule. An edit to 50 then leaves the deadline alone, and an edit to 100 ends the change.
    package func retentionRecord(under policy: RetentionPolicy) -> RetentionRecord {
        var policy = policy
        var earlier = RetentionRecord(policy: policy)
        var causes: Set<RetentionChange.Cause> = []
        switch self.storedRetention {
        case .readable(let record)?: earlier = record
        case .unreadable?: causes = [.policyUnknown]
        case nil where self.retentionRecords == nil: break
        case nil:
            // Earlier versions wrote no record. Snapshots that these rules would have removed show that others were in force.
            let verdicts = policy.rules.verdicts(on: self.snapshots, pinned: self.pinned)
            if verdicts.contains(where: { $0.isBeforeWAL || !$0.isKept && !$0.snapshot.labels.isCheckpoint }) {
                causes = [.policyUnknown]
            }
        }
        // The next schedule is compared with the last one, also if there was none in between.
        policy.isScheduleDisabled = policy.schedule == nil && earlier.policy.schedule != nil
        policy.schedule = policy.schedule ?? earlier.policy.schedule
        policy.history = policy.history ?? earlier.policy.history
        if earlier.policy.hasArchive, !policy.hasArchive { causes.insert(.archiveDisabled) }
        // A limit on the WAL takes nothing from a store that is only now getting an archive.
        if policy.hasArchive, !earlier.policy.hasArchive, earlier.change == nil {
            earlier.policy.rules.walOnlyInWindow = policy.rules.walOnlyInWindow
        }
        if policy.hasShorterSchedule(than: earlier.policy) { causes.insert(.scheduleShortened) }
        if policy.restoredFrom != earlier.policy.restoredFrom,
            let source = self.snapshots.last(where: { $0.labels.clusterID == policy.restoredFrom }),
            case .readable(let predecessors)? = self.retentionRecords?[source.labels.originUID]
        {
            earlier.policy.rules = earlier.policy.rules.union(predecessors.policy.rules)
        }

        var change = earlier.change ?? RetentionChange(earlierRules: earlier.policy.rules)
        if !causes.isEmpty || !policy.rules.covers(earlier.policy.rules) {
            change.earlierRules = change.earlierRules.union(earlier.policy.rules)
            change.causes.formUnion(causes)
            if !causes.isEmpty { change.lastNumber = self.snapshots.map(\.number).max() ?? 0 }
            change.id = nil
            change.deadline = nil
        }
        if policy.hasArchive { change.causes.remove(.archiveDisabled) }
        let isOver = change.causes.isEmpty && policy.rules.covers(change.earlierRules)
        return RetentionRecord(policy: policy, change: isOver || planted(.retentionSkipsGracePeriod) ? nil : change)
    }
}
