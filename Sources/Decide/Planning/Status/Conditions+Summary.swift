internal import ClusterState
internal import Resources

extension Conditions {
    /// `Ready`, and `Reconciling` or `Stalled` while it is not True: what kstatus reads, and with it Helm and Flux.
    ///
    /// A cluster is ready when it serves and is as its spec says. Backups have their own condition.
    func summary(of details: [Condition]) -> [Condition] {
        func find(_ type: ConditionKind) -> Condition? { details[type] }
        guard let available = find(.available), let progressing = find(.progressing) else { return [] }
        func notReady(_ cause: Condition, isStalled: Bool) -> [Condition] {
            [
                self.make(.ready, cause.status == .unknown ? .unknown : .false, cause.reason, cause.message),
                self.make(isStalled ? .stalled : .reconciling, .true, cause.reason, cause.message),
            ]
        }
        if let synced = find(.synced), synced.reason == .specRefused { return notReady(synced, isStalled: true) }
        if self.builder.spec.hibernated, let pending = find(.hibernated) {
            return notReady(pending, isStalled: false)
        }
        let isSettled = progressing.reason == .asSpecified
        let needsPerson = progressing.status == .false && !isSettled
        if available.status != .true {
            return notReady(available, isStalled: needsPerson || self.status.alarms.contains(.corrupt))
        }
        guard isSettled else { return notReady(progressing, isStalled: needsPerson) }
        if let updated = find(.allMembersUpdated), updated.status == .unknown {
            let refusal = find(.authenticationRequired).flatMap { $0.status == .true ? $0 : nil }
            var cause = refusal ?? updated
            cause.status = .unknown
            return notReady(cause, isStalled: refusal != nil)
        }
        if let restarting = find(.restarting) { return notReady(restarting, isStalled: false) }
        return [self.make(.ready, .true, .asSpecified, "The cluster is available and matches its spec.")]
    }
}
