internal import Backups
internal import ClusterState
internal import Domain
internal import Resources

extension Conditions {
    /// Present while a changed retention policy is in its grace period, and would remove something.
    func backupRemovalPending() -> Condition? {
        var messages = self.status.backup.pendingRemovals.map(\.message)
        guard !messages.isEmpty else { return nil }
        if RetentionPause(self.builder.cluster, self.status, self.builder.input.observed) != nil {
            messages.append("Retention is paused now, which may delay that.")
        }
        let remedy = PendingRemoval.remedy(cluster: self.builder.name)
        return self.make(PendingRemoval.condition, .true, "PolicyChanged", (messages + [remedy]).joined(separator: " "))
    }

    /// Present on a standby whose spec keeps less than the writer's.
    func retentionDiffers() -> Condition? {
        guard self.status.isStandby, let own = self.builder.spec.backup?.retention,
            let writers = self.builder.retention?.record.policy.rules, !own.covers(writers)
        else { return nil }
        return self.make(
            "RetentionDiffers", .true, "ShorterThanWriter",
            "This host's retention is \(own.summary), but the writer's is \(writers.summary). If this host takes over, it "
                + "removes the difference 24 hours later. Set the same spec.backup.retention on every host.")
    }
}
