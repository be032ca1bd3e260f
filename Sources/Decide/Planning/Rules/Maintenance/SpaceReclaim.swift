internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

// Keeps a managed cluster below its quota where `spec.maintenance` does not. History is kept for as long as there is room for it.
//
// For example, at a quota of 2 GiB the older half of the history is compacted at 1.4 GiB in use. If 0.8 GiB remain, the next
// compaction is at 1.4 GiB again. If 1.4 GiB remain, because current keys take that much, nothing more is compacted until an
// eighth of the remaining room is used up. Watchers thus lose no history to a database that is large but does not grow.

extension MemberView {
    /// The share of the quota in use from which history is compacted.
    fileprivate static let reclaimShare = 0.7
    /// The share of the quota at which the alarm is near.
    fileprivate static let urgentShare = 0.85
}

extension MaintenanceRules {
    mutating func compactBeforeQuota() -> RuleResult? {
        // This notes the lowest sizes since the last compaction, so it runs in every turn. Its result is not awaited: a
        // database that grows again needs the next compaction in any case.
        _ = self.areCompactedRowsGone()
        self.measureGrowth()
        return self.compactOldestHistory() ?? self.watchGrowth()
    }

    private mutating func measureGrowth() {
        guard let share = self.view.voters.filter({ $0.response != nil }).map(self.shareInUse).max() else { return }
        var next = ClusterMemory.Growth(time: self.now, share: share, rate: 0)
        if let last = self.memory.growth, self.now >= last.time {
            // Members report their sizes only as they commit.
            guard self.now - last.time >= .seconds(1) else { return }
            // While a compaction frees space, the writes cannot be seen.
            next.rate = share < last.share ? last.rate : (share - last.share) / ((self.now - last.time) / .seconds(1))
        }
        self.state.growth = next
    }

    /// Asks for the next turn before a sixteenth of the remaining room is used. It may take several compactions to reach the
    /// revisions that hold the data, as when large values follow weeks of small ones.
    private func watchGrowth() -> RuleResult? {
        guard let growth = self.memory.growth, growth.rate > 0, !self.input.isPlan else { return nil }
        let seconds = (1 - growth.share) / growth.rate / 16
        guard seconds < Self.steadyInterval / .seconds(1) else { return nil }
        return self.wait(RuleResult.idle.why, for: .seconds(max(seconds, 0.1)))
    }

    private mutating func compactOldestHistory() -> RuleResult? {
        let crowded = self.view.voters.filter { self.shareInUse(of: $0) >= MemberView.reclaimShare }
        guard crowded.contains(where: self.hasGrownSinceCompaction) else { return nil }
        let (oldest, newest) = (self.oldestKnownRevision, self.view.revision)
        let isUrgent = crowded.contains { self.shareInUse(of: $0) >= MemberView.urgentShare }
        let target = newest - (newest - oldest) / (isUrgent ? 8 : 2)
        guard target > max(oldest, 1) else { return nil }
        return self.act(
            .compact(revision: target, via: self.view.endpoints),
            why: "A database is close to its quota, so the oldest history is compacted.", yielding: true)
    }

    /// Whether free pages have taken a member's file close to the quota. Only etcd counts them.
    func needsDefragmentationBeforeQuota(_ member: MemberView) -> Bool {
        guard self.spec.external == nil, self.spec.maintenance.defragmentation == nil, member.process?.engine != .native,
            let quota = self.runningQuota(of: member)
        else { return false }
        return member.fills(MemberView.urgentShare, of: quota) && self.shareInUse(of: member) < MemberView.reclaimShare
    }

    /// History starts here or later: a client may have compacted more.
    private var oldestKnownRevision: Int64 {
        let seen = self.input.observed.snapshots?.snapshots.last { $0.labels.clusterID == self.status.currentTimeline }
        let known = [self.status.lastRestore?.startRevision, seen?.contents.compactRevision].compactMap(\.self)
        return known.reduce(self.status.maintenance.lastCompactedRevision, max)
    }

    private func shareInUse(of member: MemberView) -> Double {
        Double(member.response?.dbSizeInUse ?? 0) / Double(self.runningQuota(of: member) ?? .max)
    }

    private func hasGrownSinceCompaction(_ member: MemberView) -> Bool {
        guard let low = self.memory.shrinkage?.sizes[member.name], let size = member.response?.dbSizeInUse else { return true }
        return Double(size) - Double(low) >= max(Double(self.runningQuota(of: member) ?? .max) - Double(low), 8) / 8
    }
}
