/// Decides the next step for one cluster. Pure: the same input gives the same decision, in `quorate run`, in
/// `quorate plan`, and in a simulation.
public func decide(_ input: DecisionInput) -> Decision {
    var builder = DecisionBuilder(input)
    builder.recordMetrics()
    builder.followTroubles()
    builder.measureArchive()
    builder.followRestoreHistory()
    builder.completeGrownRestores()
    builder.expireRequests()
    builder.superviseJobs()
    builder.followVerification()
    builder.completeSnapshots()
    builder.reportStoreOwnership()
    builder.followRestartRequest()
    if let result = builder.firstResult(of: availabilityRules) { return builder.decision(result) }
    var result = builder.firstResult(of: changeRules)
    // A rule that only waits, as for a learner that hangs, does not hold up backups and maintenance.
    for rule in maintenanceRules where result?.action == nil {
        guard let next = rule(&builder) else { continue }
        if next.action != nil || next.requeueAfter < result?.requeueAfter ?? .seconds(Int.max) { result = next }
    }
    if result == nil { builder.forgetSettledFailures() }
    return builder.decision(result ?? .idle)
}

private typealias Rule = @Sendable (inout DecisionBuilder) -> RuleResult?

extension DecisionBuilder {
    fileprivate mutating func firstResult(of rules: [Rule]) -> RuleResult? {
        for rule in rules {
            if let result = rule(&self) { return result }
        }
        return nil
    }
}

/// The rules for a cluster that does not serve, or is not to. The first one that acts or waits ends the turn, so every later
/// rule sees a cluster that has quorum.
private let availabilityRules: [Rule] = [
    // The data of a restored member is being written: nothing else may touch the members.
    { $0.awaitRestoredData() },
    // Nothing else is worth doing to a cluster that is to go.
    { $0.delete() },
    // Nor to one that others look after from now on.
    { $0.letGo() },
    // A person who pauses a cluster wants it left alone, whatever its state.
    { $0.pause() },
    // What cannot be seen is not acted on.
    { $0.waitForObservation() },
    // The old members are gone once a restore has begun: only its end brings the cluster back.
    { $0.continueRestore() },
    // A restore replaces every member, so that nothing done to them before it would last.
    { $0.withholdRestore() ? nil : $0.beginRestore() },
    // Nothing is made for a cluster that runs already before somebody approved that it is taken over.
    { $0.adopt() },
    // An empty cluster must not silently take the place of a lost one.
    { $0.waitForBackupStore() },
    // What is started needs its certificates.
    { $0.issueCertificates() },
    // Members must have formed a cluster before there is one to look after.
    { $0.bootstrap() },
    // Starting a member on its own data is always safe, and most often all that is missing.
    { $0.startMembers() },
    // A member that is being defragmented does not respond, and is not lost.
    { $0.awaitDefragmentation() },
    // Members that nobody believes cannot form a quorum.
    { $0.restoreTrust() },
    // Members of an adopted cluster may serve it out of the controller's sight.
    { $0.waitForAdopted() },
    // Without quorum etcd takes none of the changes below.
    { $0.handleQuorumLoss() },
]

/// The rules that change the cluster. Those after the first one that acts or waits are not asked, so there is never more than
/// one change in flight. While members of an adopted cluster are replaced, nothing else is changed about it.
private let changeRules: [Rule] = [
    // Clients may still write to a cluster that a restore replaced.
    { $0.stopForeign() },
    // Without space it takes no writes.
    { $0.handleSpaceAlarm() },
    // Until then everybody may read and write.
    { $0.isAdopting ? nil : $0.keepUsers() },
    // What is written after a restore is in no backup yet, and growing takes long.
    { $0.ownsStore ? $0.takeFirstSnapshot() : nil },
    // A missing member costs more than an old option.
    { $0.changeMembership() },
    // Members cannot all be of a later release than the cluster.
    { $0.isAdopting ? nil : $0.cancelDowngrade() },
    { $0.isAdopting ? nil : $0.updateMembers() },
    // Members that run as the spec says know the newest authority.
    { $0.isAdopting ? nil : $0.rotateAuthorities() },
]

/// Backups and maintenance. These rules are asked in every turn in which no change acts, until one of them acts.
private let maintenanceRules: [Rule] = [
    { $0.ownsStore ? $0.takeSnapshots() : nil },
    // The newest is worth the most.
    { $0.verifySnapshots() },
    // Old snapshots go after new ones have come.
    { $0.ownsStore ? $0.removeSnapshots() : nil },
    // A member that is added is a better use of the disk's time.
    { $0.clearRemoved() },
    // Compaction frees the pages that defragmentation gives back.
    { $0.isAdopting && !$0.isWaitingForClients ? nil : $0.compact() },
    { $0.isAdopting ? nil : $0.defragment() },
]
