internal import ClusterState
internal import Resources

extension Conditions {
    /// Absent on a cluster that was never hibernated.
    func hibernated() -> Condition? {
        let type = HibernationStatus.condition
        let obstacle = self.hibernationBlock.map { "\($0.action) is blocked: \($0.reason)." }
        if let step = self.status.hibernation?.step {
            return self.make(type, step == .hibernated ? .true : .false, step.rawValue, obstacle ?? self.why)
        }
        if self.builder.spec.hibernated { return self.make(type, .false, "Pending", obstacle ?? self.why) }
        let wasHibernated = self.builder.cluster.status.conditions.contains { $0.type == type }
        return wasHibernated ? self.make(type, .false, "NotHibernated", "") : nil
    }

    private var hibernationBlock: BlockedAction? { self.status.blocked.first { ["Hibernate", "Wake"].contains($0.action) } }

    func standbyReady() -> Condition? {
        guard self.status.isDormant, let standby = self.status.standby else { return nil }
        let missing = standby.missing.isEmpty ? "" : " A promotion would lack: \(standby.missing.joined(separator: " "))"
        return self.displayFinding(as: StandbyStatus.condition)
            ?? self.make(
                StandbyStatus.condition, .true, standby.isSourceHibernated ? "SourceHibernated" : "Following",
                "The standby follows \(standby.source).\(missing)")
    }

    /// The conditions of a cluster whose members are stopped on purpose. It has none about members or quorum, so no alert
    /// takes it for a failed one, and it is `Ready` once it matches its spec.
    func whileDormant(_ all: [Condition]) -> [Condition] {
        var kept: Set = [
            "DataLost", "Paused", "Synced", "PredecessorBackups", IgnoredRequest.condition, HibernationStatus.condition,
            StandbyStatus.condition,
        ]
        if self.status.standby == nil, self.status.clusterID != nil {
            kept.formUnion([
                "BackupReady", BackupCopyStatus.condition, HeartbeatSpec.condition,
                PendingRemoval.condition,
            ])
        }
        let details = all.filter { kept.contains($0.type) || $0.type == "BackupVerified" && $0.status == .false }
        let state = self.status.hibernation == nil ? "Standby" : "Hibernated"
        let available = self.make("Available", .false, state, self.why)
        let goal = self.status.hibernation == nil ? StandbyStatus.condition : HibernationStatus.condition
        let refusal = details.first { $0.reason == "SpecRefused" }
        guard let cause = refusal ?? details.first(where: { $0.type == goal && $0.status != .true }) else {
            return [self.make("Ready", .true, state, self.why), available] + details
        }
        let isStalled =
            refusal != nil || self.hibernationBlock?.goesOnByItself == false
            || cause.type == StandbyStatus.condition && cause.status == .false
        return [
            self.make("Ready", .false, cause.reason, cause.message),
            self.make(isStalled ? "Stalled" : "Reconciling", .true, cause.reason, cause.message), available,
        ] + details
    }
}
