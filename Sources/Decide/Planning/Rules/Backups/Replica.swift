internal import ClusterState
internal import Platform
internal import Resources

extension BackupRules {
    /// Copies the warm replica's state to the status, where a mismatch outlasts a restart of the controller.
    mutating func recordReplica() {
        let old = self.status.backup.replica
        // The observer of a plan runs no replica.
        guard var replica = self.input.observed.replica ?? (self.cluster.replicaSpec == nil ? nil : old) else {
            if old != nil { self.state.backup.replica = nil }
            return
        }
        replica.lastMismatch = replica.lastMismatch ?? old?.lastMismatch
        if let mismatch = replica.lastMismatch, self.now - mismatch.time > .seconds(86_400),
            self.input.observed.hasSnapshot(since: mismatch)
        {
            replica.lastMismatch = nil
        }
        if let mismatch = replica.lastMismatch, mismatch.revision != old?.lastMismatch?.revision {
            self.event(
                "ReplayMismatch", "Replaying the backups to revision \(mismatch.revision) did not give the cluster's data.",
                .warning)
        }
        self.state.backup.replica = replica
    }

    /// Whether a restore of the latest point would repeat a replay that gave the wrong data.
    var needsSnapshotAfterMismatch: Bool {
        guard let mismatch = self.status.backup.replica?.lastMismatch, !self.status.isPassive else { return false }
        return !self.input.observed.hasSnapshot(since: mismatch) && self.mayBeginChain(in: self.input.observed.snapshots)
    }
}
