/// Decides the next step for one cluster. Pure: the same input gives the same decision, in `quorate run`, in
/// `quorate plan`, and in a simulation.
public func decide(_ input: DecisionInput) -> Decision {
    var draft = Draft(input)
    draft.followFigures()
    draft.followTroubles()
    draft.measureArchive()
    draft.completeGrownRestores()
    draft.followProof()
    draft.endOrders()
    draft.reportStoreOwnership()
    draft.followRestartOrder()
    for rule in rules {
        if let turn = rule(&draft) { return draft.decision(turn) }
    }
    draft.forgetSettledFailures()
    return draft.decision(.idle)
}

/// What goes before what. The first rule that has something to do takes the turn; the others wait for the next. So there is
/// never more than one change in flight. While members of an adopted cluster are replaced, nothing else is changed about it.
private let rules: [@Sendable (inout Draft) -> Turn?] = [
    // Nothing else is worth doing to a cluster that is to go.
    { $0.delete() },
    // Nor to one that others look after from now on.
    { $0.letGo() },
    // A person who pauses a cluster wants it left alone, whatever its state.
    { $0.pause() },
    // What cannot be seen is not acted on.
    { $0.waitForSight() },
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
    // Members that nobody believes cannot form a quorum.
    { $0.restoreTrust() },
    // Members of an adopted cluster may serve it out of the controller's sight.
    { $0.waitForAdopted() },
    // Without quorum etcd takes none of the changes below.
    { $0.handleQuorumLoss() },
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
    // A snapshot burdens a member: it waits until the members are what they should be.
    { $0.ownsStore ? $0.takeSnapshots() : nil },
    // The newest is worth the most.
    { $0.proveSnapshots() },
    // Old snapshots go after new ones have come.
    { $0.ownsStore ? $0.removeSnapshots() : nil },
    // A member that is added is a better use of the disk's time.
    { $0.clearRemoved() },
    // Compaction frees the pages that defragmentation gives back.
    { $0.isAdopting ? nil : $0.compact() },
    { $0.isAdopting ? nil : $0.defragment() },
]
