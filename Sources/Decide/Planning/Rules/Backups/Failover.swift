internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

// Several controllers of one external cluster: one writes the backups and maintains the cluster, and the others stand by.

extension BackupRules {
    /// Records the result of the election. A standby keeps its schedule where the writer's is, so that a takeover counts no
    /// missed runs.
    mutating func followElection() {
        let before = self.cluster.status.backup.writer
        // A standby whose volume is not mounted sees no lease, but the writer may still be at work.
        let isBlind = before?.isPassive == true && self.input.observed.snapshots?.conflict == .missing
        if let election = self.input.observed.external?.election, !isBlind || election != .noLease {
            self.state.backup.writer = election.writer(after: before)
        }
        guard let writer = self.status.backup.writer else { return }
        if let message = self.exclusionMessage {
            let isReported = self.cluster.status.conditions.contains { $0.reason == Problem.storeNotOwned.reason }
            if !isReported { self.event("StoreNotOwned", message, .warning) }
        } else if writer.isPassive, before?.isPassive != true || before?.host != writer.host {
            self.event("Standby", "\(self.writerName) writes the backups, and this controller stands by.")
        } else if !writer.isPassive, writer.term != before?.term ?? 0 {
            self.event("BackupsTakenOver", "This controller writes the backups now, in term \(writer.term).", .warning)
        }
        // A takeover has its own event, which covers the former writer.
        if let lease = self.input.observed.external?.election?.lease {
            for host in writer.stoppedHosts where before?.standbyHosts.contains(host) == true {
                self.event("StandbyStopped", lease.problem(of: host), .warning)
            }
        }
        guard writer.isPassive else { return }
        self.state.backup.lastScheduledTime = self.input.observed.snapshots?.snapshots.last?.labels.takenAt
        self.state.backup.nextScheduledTime = nil
        self.state.backup.lastFailure = nil
    }
}

extension MembershipRules {
    /// Follows the writer's timeline, so that a takeover continues it.
    mutating func followWriter() -> RuleResult? {
        let election = self.input.observed.external?.election
        // A standby that has started while the store is down has no lease to follow.
        if self.status.isPassive, election?.lease == nil, self.isRestoreUnrecorded,
            let id = self.view.clusterID, String(id, radix: 16) != self.status.clusterID
        {
            self.followCluster(id, timelineID: nil, rollbackID: self.status.rollbackID)
        }
        if election == .pending, self.status.timelineID == nil {
            return self.wait("Reading the backup store's lease.", for: .milliseconds(250))
        }
        guard let lease = election?.lease, lease.isInherited(by: self.cluster.status, uid: self.cluster.metadata.uid) else {
            return nil
        }
        // A writer that has not seen a restore yet must not make a standby mistake the restored cluster for a foreign one.
        let seen = self.view.clusterID.map { String($0, radix: 16) }
        let clusterID = self.status.isPassive ? seen ?? self.status.clusterID : lease.clusterID ?? seen
        let timelineID = clusterID == lease.clusterID ? lease.timelineID : nil
        if let id = clusterID.flatMap({ UInt64($0, radix: 16) }),
            clusterID != self.status.clusterID || timelineID != self.status.timelineID
        {
            self.followCluster(id, timelineID: timelineID, rollbackID: lease.rollbackID)
        }
        // The rules that follow compare the observation with the stored status.
        return self.status.isPassive ? nil : self.wait("This controller takes the backups over.", for: .milliseconds(10))
    }

    private mutating func followCluster(_ id: UInt64, timelineID: String?, rollbackID: String?) {
        self.state.recordRestoredCluster(id, revision: self.view.revision)
        self.state.timelineID = timelineID
        self.state.rollbackID = rollbackID
        self.recordReplacedClusterID()
    }

    /// Remembers that the spec's cluster ID is from before a restore. The observation accepts no other cause for a difference.
    mutating func recordReplacedClusterID() {
        guard let seen = self.view.clusterID, let pinned = self.spec.external?.clusterID else { return }
        self.state.replacedClusterID = UInt64(pinned, radix: 16) == seen ? nil : pinned
    }

    /// Ends a standby's turn. Two controllers that each defragment one member at a time could stop two at once.
    mutating func standBy() -> RuleResult? {
        self.status.isPassive ? self.wait("\(self.writerName) writes the backups.", for: Self.steadyInterval) : nil
    }
}

extension RuleContext {
    var writerName: String { self.status.backup.writerName }

    /// Says that the cluster at the endpoints is not the store's current one, and what to do; nil if it is.
    var exclusionMessage: String? { self.input.observed.external?.election?.lease?.exclusionMessage }

    /// Why a standby refuses a request that only the writer can serve; nil if this controller writes, or soon may.
    var standbyRefusal: String? {
        guard self.status.isPassive, let lease = self.input.observed.external?.election?.lease,
            lease.liveness == .renewing || !lease.supportsFailover
        else { return nil }
        return "\(self.writerName) writes the backups, and this one stands by"
    }
}
