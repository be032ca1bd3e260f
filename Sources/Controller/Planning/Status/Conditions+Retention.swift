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

    /// Present if this host cannot share the policy, lacks files for it, or has a spec that it overrides.
    func policyDiffers() -> Condition? {
        let cluster = self.builder.cluster
        guard cluster.sharesPolicy, let policy = cluster.status.backup.policy else { return nil }
        var parts: [(reason: String, message: String)] = []
        if let problem = policy.problem { parts.append((problem.rawValue, policy.message)) }
        if !policy.missingFiles.isEmpty {
            let names = policy.missingFiles.joined(separator: ", ")
            let remedy = "Copy them from another host, and let the service read them."
            parts.append(("FilesMissing", "The shared policy needs files that this host lacks: \(names). \(remedy)"))
        }
        if case let differences = cluster.policyDifferences, !differences.isEmpty {
            let file = SpecFileNote(cluster.metadata.annotations[SpecFileNote.annotation])?.file ?? "this host's spec"
            let remedy = "Put the values in force into \(file). Any edit after that applies to all hosts."
            parts.append(("SpecOverridden", "The shared policy is in force: \(differences.joined(separator: "; ")). \(remedy)"))
        }
        return parts.first.map { self.make("PolicyDiffers", .true, $0.reason, parts.map(\.message).joined(separator: " ")) }
    }

    /// Present on a standby that keeps less than the writer, and has no shared policy because it has no identity.
    func retentionDiffers() -> Condition? {
        guard self.status.isStandby, self.status.backup.policy?.shared.id.isEmpty != false,
            let own = self.builder.spec.backup?.retention,
            let writers = self.builder.retention?.record.policy.rules, !own.covers(writers)
        else { return nil }
        return self.make(
            "RetentionDiffers", .true, "ShorterThanWriter",
            "This host's retention is \(own.summary), but the writer's is \(writers.summary). If this host takes over, it "
                + "removes the difference 24 hours later. Set the same spec.backup.retention on every host.")
    }
}
