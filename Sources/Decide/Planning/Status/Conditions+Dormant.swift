internal import ClusterState
internal import Resources

extension Conditions {
    /// Absent on a cluster that was never hibernated.
    func hibernated() -> Condition? {
        let type = ConditionKind.hibernated
        let obstacle = self.hibernationBlock.map { "\($0.action) is blocked: \($0.reason)." }
        if let step = self.status.hibernation?.step {
            return self.make(type, step == .hibernated ? .true : .false, ConditionReason(step.rawValue), obstacle ?? self.why)
        }
        if self.builder.spec.hibernated { return self.make(type, .false, "Pending", obstacle ?? self.why) }
        let wasHibernated = self.builder.cluster.status.conditions[type] != nil
        return wasHibernated ? self.make(type, .false, .notHibernated, "") : nil
    }

    private var hibernationBlock: BlockedAction? { self.status.blocked.first { $0.isFor(.hibernate) || $0.isFor(.wake) } }

    func standbyReady() -> Condition? {
        guard self.status.isDormant, let standby = self.status.standby else { return nil }
        let missing = standby.missing.isEmpty ? "" : " A promotion would lack: \(standby.missing.joined(separator: " "))"
        return self.displayFinding(as: .standbyReady)
            ?? self.make(
                .standbyReady, .true, standby.isSourceHibernated ? "SourceHibernated" : "Following",
                "The standby follows \(standby.source).\(missing)")
    }

    /// The conditions of a cluster whose members are stopped on purpose. It has none about members or quorum, so no alert
    /// takes it for a failed one, and it is `Ready` once it matches its spec and its data was seen.
    func whileDormant(_ all: [Condition]) -> [Condition] {
        var kept: Set<ConditionKind?> = [
            .dataLost, .paused, .synced, .predecessorBackups, .requestIgnored, .hibernated,
            .standbyReady, .heartbeatSent,
        ]
        if self.status.standby == nil, self.status.clusterID != nil {
            kept.formUnion([.backupReady, .backupCopiesReady, .backupRemovalPending])
        }
        let details = all.filter { kept.contains($0.kind) || $0.kind == .backupVerified && $0.status == .false }
        let state: ConditionReason = self.status.hibernation == nil ? .standby : .hibernated
        let available = self.make(.available, .false, state, self.why)
        let goal: ConditionKind = self.status.hibernation == nil ? .standbyReady : .hibernated
        let refusal = details.first { $0.reason == .specRefused }
        guard let cause = refusal ?? details.first(where: { $0.kind == goal && $0.status != .true }) else {
            guard let problem = self.builder.hibernatedDataProblem else {
                return [self.make(.ready, .true, state, self.why), available] + details
            }
            return [
                self.make(.ready, problem.isCertain ? .false : .unknown, problem.reason, problem.message),
                self.make(problem.isCertain ? .stalled : .reconciling, .true, problem.reason, problem.message), available,
            ] + details
        }
        let isStalled =
            refusal != nil || self.hibernationBlock?.goesOnByItself == false
            || cause.kind == .standbyReady && cause.status == .false
        return [
            self.make(.ready, .false, cause.reason, cause.message),
            self.make(isStalled ? .stalled : .reconciling, .true, cause.reason, cause.message), available,
        ] + details
    }
}
