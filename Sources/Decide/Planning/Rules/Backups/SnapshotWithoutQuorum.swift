internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Resources

extension BackupRules {
    /// Takes a requested snapshot of an external cluster that has lost its quorum. A survivor may have writes that the archive
    /// lacks, because the archive reads only from a quorum.
    mutating func takeSnapshotWithoutQuorum() -> RuleResult? {
        guard !self.view.isQuorate, self.isLeaderless, self.ownsStore, self.jobs[.snapshot] == nil,
            self.status.timelineID != nil, let request = self.openSnapshots.first(where: { !$0.isScheduled })
        else { return nil }
        guard let survivor = self.survivor else {
            self.block(
                "Snapshot \(request.metadata.name)",
                "there is no quorum, and no member that responds has reached the last snapshot",
                until: "the cluster has a quorum", isTransient: true)
            return nil
        }
        return self.takeSnapshot(request, from: survivor)
    }

    /// The voter with the most data, if that continues the timeline's last snapshot.
    private var survivor: MemberView? {
        let differing = self.differing
        let responding = self.view.voters.filter { $0.response != nil && !differing.contains($0) }
        guard let member = responding.max(by: { $0.response?.raftAppliedIndex ?? 0 < $1.response?.raftAppliedIndex ?? 0 }),
            let status = member.response, String(status.header.clusterID, radix: 16) == self.status.clusterID
        else { return nil }
        guard let last = self.catalog[self.status.timelineID]?.snapshots.last?.contents else { return member }
        let position = HistoryPosition(revision: status.header.revision, raftIndex: status.raftIndex, raftTerm: status.raftTerm)
        let continues = status.header.revision >= last.reached && position.discontinuity(since: HistoryPosition(last)) == nil
        return continues ? member : nil
    }
}
