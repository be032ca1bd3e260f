internal import ClusterState
internal import Resources

extension Conditions {
    /// Present while a changed retention policy is in its grace period, and would remove something.
    func backupRemovalPending() -> Condition? {
        var messages = self.status.backup.pendingRemovals.map(\.message)
        guard !messages.isEmpty else { return nil }
        if RetentionPause(self.builder.cluster, self.status, self.builder.input.observed) != nil {
            messages.append("Retention is paused now, which may delay that.")
        }
        let remedy = PendingRemoval.remedy(cluster: self.builder.cluster)
        return self.make(
            .backupRemovalPending, .true, Problem.removalPending.reason, (messages + [remedy]).joined(separator: " "))
    }
}
