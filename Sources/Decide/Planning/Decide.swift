package import ClusterState
internal import Resources

/// Decides the next step for one cluster. Pure: the same input gives the same decision, in `quorate run`, in
/// `quorate plan`, and in a simulation.
package func decide(_ input: DecisionInput) -> Decision {
    var builder = DecisionBuilder(input)
    let specChange = builder.security { $0.chooseDefaults() }
    builder.recordObservations()
    if let specChange { return builder.decision(specChange) }
    // The mode is read for each list. A rule that changes it must return a result, which skips the rest of its list.
    if let result = builder.firstResult(of: builder.rules.availability) { return builder.decision(result) }
    var result = builder.firstResult(of: builder.rules.changes)
    // A rule that only waits, as for a learner that hangs, does not hold up backups and maintenance.
    for rule in builder.rules.maintenance where result?.action == nil {
        guard let next = rule.apply(&builder) else { continue }
        if next.action != nil || next.requeueAfter < result?.requeueAfter ?? .seconds(Int.max) { result = next }
    }
    if result == nil { builder.forgetSettledFailures() }
    return builder.decision(result ?? .idle)
}

extension DecisionBuilder {
    fileprivate var rules: RuleSet { .of(self.mode) }

    /// Updates each area's state from the observation and from finished jobs, before any rule chooses an action.
    fileprivate mutating func recordObservations() {
        if self.status.standby != nil || self.cluster.recordsRole(in: self.input.observed) {
            self.membership { $0.followSource() }
        }
        self.security { $0.recordKubernetesData() }
        self.health {
            $0.recordMetrics()
            $0.followTroubles()
        }
        self.backups {
            $0.followElection()
            $0.measureArchive()
            $0.expireRequests()
            $0.recordReplica()
            $0.followCheckpoints()
            $0.followDamagedFiles()
        }
        self.restore {
            $0.followRestoreHistory()
            $0.completeGrownRestores()
            $0.followSkippedBackups()
            $0.expireRequests()
        }
        self.maintenance { $0.followDelayedSettings() }
        self.superviseJobs()
        self.backups {
            $0.followVerification()
            $0.completeSnapshots()
            $0.followStoredSnapshots()
            $0.followDivergences()
            $0.reportStoreOwnership()
        }
        self.restore { $0.refuseForeignBackups() }
        guard self.mode.allows(.restart) else { return }
        self.membership {
            $0.followRestartRequest()
            $0.followRollout()
        }
    }

    fileprivate mutating func firstResult(of rules: [Rule]) -> RuleResult? {
        for rule in rules {
            if let result = rule.apply(&self) { return result }
        }
        return nil
    }
}
