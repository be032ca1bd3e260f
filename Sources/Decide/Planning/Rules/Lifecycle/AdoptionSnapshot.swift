internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

// An adoption changes no member before the backup store has a snapshot. Waiting only before the first removal would leave the
// cluster with an even number of voters for as long as the store fails.

extension RuleContext {
    /// Whether every old member is still in place, and the store of `spec.backup` is not known to have a recent snapshot. One
    /// from an earlier adoption of the same cluster may be weeks old.
    var awaitsAdoptionSnapshot: Bool {
        guard let adoption = self.status.activeAdoption, self.spec.backup != nil, self.spec.bootstrap?.adopt != nil,
            !self.view.adopted.isEmpty, adoption.members.allSatisfy({ $0.removedAt == nil })
        else { return false }
        let snapshots = self.input.observed.snapshots?.snapshots ?? []
        return !snapshots.contains {
            $0.labels.uid == self.cluster.metadata.uid && $0.labels.clusterID == self.status.currentTimeline
                && self.now - $0.labels.takenAt < .seconds(86_400)
        }
    }
}

extension MembershipRules {
    /// - Returns: Whether no change of members may begin. One that has begun is finished.
    mutating func withholdUntilSnapshot() -> Bool {
        guard self.operation == nil, self.awaitsAdoptionSnapshot else { return false }
        let reason = "\(self.storePath) has no recent snapshot of the adopted cluster"
        guard let cause = self.ownershipProblem?.message ?? self.storeProblem?.message ?? self.status.backup.lastFailure else {
            self.block("Change members", reason, until: "it has been taken", isTransient: true)
            return true
        }
        self.block(
            Self.takeOver, "\(reason): \(cause.hasSuffix(".") ? String(cause.dropLast()) : cause)",
            until: "a snapshot is stored; or, to adopt without one, spec.backup is removed")
        return true
    }
}
