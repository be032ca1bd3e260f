internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources

extension MembershipRules {
    /// Deletes or releases the object. The cluster and its backups stay.
    mutating func forgetExternal() -> RuleResult? {
        guard self.cluster.metadata.deletionTimestamp != nil || ReleaseRequest.isGiven(to: self.cluster.metadata) else {
            return nil
        }
        self.state.phase = .deleting
        return self.act(.forget, why: "The external cluster keeps running, and its backups are kept.")
    }

    /// Pins the cluster ID, and begins a timeline whenever the cluster may not continue the current one.
    mutating func followTimeline() -> RuleResult? {
        let result = self.status.isPassive ? nil : self.beginNextTimeline()
        self.followRollback()
        return result
    }

    private mutating func beginNextTimeline() -> RuleResult? {
        guard let revision = self.input.observed.external?.revision, let clusterID = self.view.clusterID else { return nil }
        let id = String(clusterID, radix: 16)
        let isRollback: Bool
        if self.status.clusterID != id || self.status.timelineID == nil {
            self.event("ClusterConnected", "Cluster \(id) is at revision \(revision).")
            isRollback = self.status.timelineID != nil
        } else if let end = self.timelineEnd(at: revision) {
            self.event(
                "TimelineEnded",
                "The backups have a gap, because \(end.reason). A new timeline begins with the next snapshot. To see which "
                    + "earlier points can be restored: \(self.cluster.howTo(.readBackups))", .warning)
            isRollback = end.isRollback
        } else {
            return nil
        }
        self.state.recordRestoredCluster(clusterID, revision: revision)
        self.recordReplacedClusterID()
        // A counter would repeat itself if the status is stored in the cluster that was restored.
        let seed = "\(self.cluster.metadata.uid) \(self.status.timelineID ?? "") \(self.now.nanoseconds)"
        let timeline = UInt64(truncatingIfNeeded: self.now.seconds) << 32 | UInt64(CRC32C.checksum(Array(seed.utf8)))
        self.state.timelineID = String(timeline, radix: 16)
        if isRollback { self.state.rollbackID = String(timeline, radix: 16) }
        self.beginBackupTimeline()
        return self.wait("A new timeline begins.", for: .milliseconds(10))
    }

    /// Why the cluster does not continue the current timeline; nil if nothing shows that.
    private func timelineEnd(at revision: Int64) -> (reason: String, isRollback: Bool)? {
        let (timeline, restored) = (self.status.timelineID, "the cluster was restored or replaced")
        // Only revisions from before this observation's read can be compared with it.
        let stored = self.cluster.status
        // The revisions that were seen so far may be that member's, so they are not compared. Its Raft log is everyone's.
        let divergence = stored.backup.divergences.first { $0.timelineID == timeline }
        let snapshot = stored.backup.lastSnapshot.flatMap { $0.clusterID == timeline ? $0 : nil }
        let highest = max(stored.revision, self.input.memory.revision, snapshot?.revision ?? 0)
        let wentBack = "\(restored): its revision went back from \(highest) to \(revision)"
        // If another member still has the revision, it may be only the one that was read whose data differs.
        if divergence == nil, max(revision, self.view.revision) < highest { return (wentBack, true) }
        let manifest = divergence == nil ? self.input.observed.snapshots?.snapshots.last { $0.uri == snapshot?.uri } : nil
        if let snapshot, let leader = self.view.leader.flatMap({ self.view[$0]?.response }) {
            // Only the manifest has the compacted revision. Without it, a bump cannot be told.
            let earlier =
                manifest.map { HistoryPosition($0.contents) }
                ?? HistoryPosition(revision: .max, raftIndex: snapshot.raftIndex, raftTerm: snapshot.raftTerm)
            let now = HistoryPosition(revision: leader.header.revision, raftIndex: leader.raftIndex, raftTerm: leader.raftTerm)
            if let evidence = now.discontinuity(since: earlier) { return ("\(restored): \(evidence)", true) }
        }
        if let divergence { return ("the data of \(divergence.member) differs from the majority's", false) }
        // This comes after the evidence above, because the archive cannot tell a compaction from a restore with a bump.
        if let end = self.input.observed.archive?.timelineEnd, String(end.timelineID, radix: 16) == timeline {
            return (end.message, end.isRollback)
        }
        let timelines = (self.input.observed.snapshots?.snapshots ?? []).map(\.labels.clusterID)
        return timelines.last != timeline && timelines.contains { $0 == timeline }
            ? ("the backup store has a later timeline", false) : nil
    }

    mutating func waitForExternalQuorum() -> RuleResult? {
        guard !self.view.isQuorate else { return nil }
        if let member = self.jobs.defragmentingMember {
            return self.wait("\(member) is being defragmented, and serves no requests meanwhile.", for: Self.jobInterval)
        }
        let isLost = self.isExternalQuorumLost && !self.isLossPassing
        if isLost, self.status.phase != .quorumLost { self.event("QuorumLost", self.externalFailure, .warning) }
        self.state.phase = isLost ? .quorumLost : .degraded
        return self.wait(self.externalFailure, for: .seconds(1))
    }
}

extension RuleContext {
    /// How long a standby that reaches a quorum needs to take over from a writer that does not, and to be seen renewing.
    private static var takeoverTime: Duration { .seconds(60) }

    /// See ``ExternalObservation/isRestoreUnrecorded``.
    var isRestoreUnrecorded: Bool { self.input.observed.external?.isRestoreUnrecorded == true }

    /// Whether the members in reach have no leader, and no other protected host may reach a quorum among the rest.
    var isExternalQuorumLost: Bool {
        guard self.isLeaderless else { return false }
        let wasLost = self.cluster.status.phase == .quorumLost
        switch self.input.observed.external?.election?.lease?.quorumElsewhere {
        case nil: return true
        case .reported?: return false
        case .possible?: return wasLost || self.memory.absences.quorum ?? .zero >= Self.takeoverTime
        case .unreadable?: return wasLost
        }
    }

    /// Why an external cluster is not known to serve, and what to do.
    var externalFailure: String {
        if self.isExternalQuorumLost {
            return "No member that responds has a leader. Start the missing members, or check the network between them."
        }
        if self.isLeaderless, let elsewhere = self.input.observed.external?.election?.lease?.quorumElsewhere {
            let others =
                switch elsewhere {
                case .reported: "\(self.writerName) reports a quorum."
                case .possible: "Another host may still reach a quorum, which the backup store shows within a minute."
                case .unreadable: "The backup store does not respond, so it cannot show whether other hosts reach a quorum."
                }
            return "\(others) No member that responds here has a leader. Check the other hosts, and the network to them."
        }
        if let refusal = self.userRefusal {
            return "etcd refuses the credentials: \(refusal). Make sure that \(self.userRemedy)."
        }
        if let mismatch = self.clusterMismatch, self.view.members.allSatisfy({ $0.response == nil }) { return mismatch }
        return "The cluster cannot be read: \(self.input.observed.external?.failure ?? "no member responds")"
    }

    /// Says which other cluster responds at an endpoint of the spec; nil if none does.
    var clusterMismatch: String? {
        guard let (endpoint, other) = self.input.observed.external?.otherClusters.min(by: { $0.key < $1.key }) else {
            return nil
        }
        let id = String(other, radix: 16)
        if self.input.observed.external?.election?.lease?.incompleteRestore != nil {
            return "\(endpoint) belongs to cluster \(id) while a restore is incomplete. Finish or cancel that restore."
        }
        guard let expected = self.spec.external.flatMap(self.status.pinnedClusterID) else {
            return "The endpoints belong to different clusters, such as \(endpoint) to \(id). Give those of only one."
        }
        return "\(endpoint) belongs to cluster \(id), not to \(expected). Correct the endpoints or, if that cluster has "
            + "replaced this one, set spec.external.clusterID: \"\(id)\""
    }
}
