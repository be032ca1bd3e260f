internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources

// Spec edits that would delete more history, or more of the data that was moved aside, take effect after a delay.

extension MaintenanceRules {
    private static let maxDelay = Duration.seconds(86_400)

    mutating func followDelayedSettings() {
        let (now, before) = (self.now, self.delayNotes)
        let isCompactionKnown = self.inheritCompaction()
        var status = self.status.maintenance
        // Nothing is compacted while the field is missing. The last value stays, for the next one to be compared with.
        if isCompactionKnown {
            status.compaction.follow(
                self.spec.maintenance.compaction ?? status.compaction.inForce, after: self.compactionDelay, now: now)
        }
        status.keepRemoved.follow(self.keepRemoved, after: self.keepRemovedDelay, now: now)
        guard status != self.status.maintenance else { return }
        let earlier = self.status.maintenance.compaction
        if earlier.pending != nil, earlier.pending == status.compaction.inForce, earlier.pendingUntil ?? now > now {
            self.event(
                "DelayEnded", "spec.maintenance.compaction applies early, because a member uses 80 % of its quota.", .warning)
        }
        self.state.maintenance = status
        for note in self.delayNotes where !before.contains(note) { self.event("ChangeDelayed", note) }
    }

    /// Makes a takeover count as an edit: the new writer starts from the value that the previous one recorded in the store.
    /// - Returns: False on a standby, and until the new writer has listed the store.
    private mutating func inheritCompaction() -> Bool {
        guard let writer = self.status.backup.writer, self.spec.backup != nil else { return true }
        let lease = self.input.observed.external?.election?.lease
        if writer.isPassive || lease?.isInherited(by: self.cluster.status, uid: self.cluster.metadata.uid) == true {
            self.state.maintenance.compaction = DelayedSetting()
            return false
        }
        guard self.status.maintenance.compaction.inForce == nil else { return true }
        guard let listing = self.input.observed.snapshots else { return writer.term == 0 || self.isNearlyFull }
        if case .readable(let record)? = listing.retentionRecords?[writer.uid] {
            self.state.maintenance.compaction = DelayedSetting(record.policy.compaction)
        }
        return true
    }

    /// Compaction does not wait then: a NOSPACE alarm would stop writes, and cost all history.
    private var isNearlyFull: Bool {
        self.view.listed.contains { Double($0.response?.dbSizeInUse ?? 0) >= 0.8 * Double(self.runningQuota(of: $0) ?? .max) }
    }

    private var compactionDelay: Duration {
        guard let old = self.status.maintenance.compaction.inForce, let new = self.spec.maintenance.compaction, old != new
        else {
            return .zero
        }
        if self.isNearlyFull { return .zero }
        return switch (old, new) {
        case (.periodic(let before), .periodic(let after)) where after > before: .zero
        case (.revision(let before), .revision(let after)) where after > before: .zero
        // By then the old value would have discarded all history from before the edit, too.
        case (.periodic(let retention), _): min(retention, Self.maxDelay)
        case (.revision, _): Self.maxDelay
        }
    }

    private var keepRemovedDelay: Duration {
        let isNewCluster = self.status.token == nil && self.status.clusterID == nil
        guard let new = self.keepRemoved, !isNewCluster else { return .zero }
        return self.status.maintenance.keepRemoved.inForce.map { new >= $0 } == true ? .zero : Self.maxDelay
    }
}

extension RuleContext {
    /// What to tell the user about each edit that is delayed.
    var delayNotes: [String] {
        var notes: [String] = []
        if let until = self.status.maintenance.compaction.pendingUntil {
            let command = self.mode.allows(.maintenance) ? self.cluster.howTo(.compact, "use ") : "use etcdctl compact"
            notes.append(
                "spec.maintenance.compaction may discard more history than before, so it applies from "
                    + "\(Timestamp(seconds: until.seconds)) unless it is reverted. To discard history now, \(command).")
        }
        if let until = self.status.maintenance.keepRemoved.pendingUntil {
            notes.append(
                "spec.recovery.keepRemoved deletes former members' data sooner than before, so it applies from "
                    + "\(Timestamp(seconds: until.seconds)) unless it is reverted.")
        }
        return notes
    }
}
