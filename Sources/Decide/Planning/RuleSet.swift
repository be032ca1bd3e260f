internal import ClusterState

/// One step of `decide`, which runs with the write access of one area. It returns nil if it does not apply.
struct Rule: Sendable {
    typealias Body<Rules> = @Sendable (inout Rules) -> RuleResult?

    let apply: Body<DecisionBuilder>

    static func membership(_ body: @escaping Body<MembershipRules>) -> Rule { Rule { $0.membership(body) } }
    static func backups(_ body: @escaping Body<BackupRules>) -> Rule { Rule { $0.backups(body) } }
    static func restore(_ body: @escaping Body<RestoreRules>) -> Rule { Rule { $0.restore(body) } }
    static func security(_ body: @escaping Body<SecurityRules>) -> Rule { Rule { $0.security(body) } }
    static func maintenance(_ body: @escaping Body<MaintenanceRules>) -> Rule { Rule { $0.maintenance(body) } }
}

/// The rules of one ``ClusterMode``, in the order in which they are evaluated.
struct RuleSet: Sendable {
    /// For a cluster that does not serve, or is not meant to. The first one that acts or waits ends the turn, so every later
    /// rule sees a cluster that has quorum.
    var availability: [Rule]
    /// Those after the first one that acts or waits are not evaluated, so there is never more than one change in flight.
    var changes: [Rule]
    /// Evaluated in every turn in which no change acts, until one of them acts.
    var maintenance: [Rule]

    static func of(_ mode: ClusterMode) -> RuleSet {
        switch mode {
        case .managed: .managed
        case .adopting: .adopting
        case .external: .external
        }
    }

    private static let managed = RuleSet(
        availability: ownedMembers + [
            // A cluster that takes writes needs its backups, however little of it the controller reaches.
            .backups { $0.takeSnapshotsOutOfReach() },
            // Without quorum etcd takes none of the changes below.
            .membership { $0.handleQuorumLoss() },
        ],
        changes: [
            // Without space it takes no writes.
            .maintenance { $0.handleSpaceAlarm() },
            // Until then everybody may read and write.
            .security { $0.keepUsers() },
            // What is written after a restore is in no backup yet, and growing takes long.
            .backups { $0.takeFirstSnapshot() },
            // A missing member costs more than an old option.
            .membership { $0.changeMembership() },
            // Members cannot all be of a later release than the cluster.
            .membership { $0.cancelDowngrade() },
            .membership { $0.updateMembers() },
            // Members that run as the spec says know the newest authority.
            .security { $0.rotateAuthorities() },
        ],
        maintenance: snapshots + cleanup + [
            .maintenance {
                $0.followRequest()
                return nil
            },
            // Compaction frees the pages that defragmentation gives back.
            .maintenance { $0.compact() },
            .maintenance { $0.defragment() },
        ])

    /// While the members of an adopted cluster are replaced, nothing else is changed about it.
    private static let adopting = RuleSet(
        availability: ownedMembers + [
            // The old members may serve the cluster out of the controller's sight, so it is never taken for lost.
            .membership { $0.waitForAdopted() }
        ],
        changes: [
            .maintenance { $0.handleSpaceAlarm() },
            .backups { $0.takeFirstSnapshot() },
            .membership { $0.changeMembership() },
        ],
        maintenance: snapshots + cleanup + [
            // The last old member may be kept for its clients for a long time.
            Rule { builder in builder.membership { $0.isWaitingForClients } ? builder.maintenance { $0.compact() } : nil }
        ])

    /// No rule here changes membership or writes a key. Each kind of maintenance needs its field in the spec.
    private static let external = RuleSet(
        availability: [
            .membership { $0.forgetExternal() },
            .membership { $0.followWriter() },
            // A paused cluster is still archived, so its timeline must stay correct.
            .membership { $0.followTimeline() },
            .membership { $0.pause() },
            .backups { $0.takeSnapshotWithoutQuorum() },
            .membership { $0.waitForExternalQuorum() },
            .membership { $0.standBy() },
        ],
        changes: [
            .backups { $0.takeFirstSnapshot() },
            .maintenance { $0.handleExternalSpaceAlarm() },
        ],
        maintenance: snapshots + [
            .maintenance { $0.compactExternal() },
            .maintenance { $0.defragment() },
        ])

    /// Creates, starts, restores and deletes members.
    private static let ownedMembers: [Rule] = [
        // The data of a restored member is being written: nothing else may touch the members.
        .restore { $0.awaitRestoredData() },
        // Nothing else is worth doing to a cluster that is to go.
        .membership { $0.delete() },
        // Nor to one that others look after from now on.
        .membership { $0.withholdRelease() ? nil : $0.letGo() },
        // A preview's database is plaintext, so it is removed even while the cluster is paused or has no quorum.
        .restore { $0.discardAbandonedData() },
        // A person who pauses a cluster wants it left alone, whatever its state.
        .membership { $0.pause() },
        // What cannot be seen is not acted on.
        .membership { $0.waitForObservation() },
        // The old members are gone once a restore has begun: only its end brings the cluster back.
        .restore { $0.continueRestore() },
        // Members that are stopped on purpose are neither repaired nor restored.
        .membership { $0.hibernate() },
        // A restore replaces every member, so that nothing done to them before it would last.
        .restore { $0.withholdRestore() ? nil : $0.beginRestore() },
        // Only a restore gives a standby members.
        .membership { $0.awaitPromotion() },
        // Nothing is made for a cluster that runs already before somebody approved that it is taken over.
        .membership { $0.adopt() },
        // An empty cluster must not silently take the place of a lost one.
        .backups { $0.waitForBackupStore() },
        // Nor must old data, and no second cluster starts beside members that the controller does not know.
        .backups { $0.holdStaleData() },
        // What is started needs its certificates.
        .security { $0.issueCertificates() },
        // Members must have formed a cluster before there is one to look after.
        .membership { $0.bootstrap() },
        // Clients may still write to a cluster that a restore replaced, and the next rules may wait for a long time.
        .membership { $0.stopForeign() },
        // Starting a member on its own data is always safe, and most often all that is missing.
        .membership { $0.startMembers() },
        // The quorum may need a member that hangs with a new spec.
        .membership { $0.revertRollout() },
        // A member that is being defragmented or restarted does not respond, and is not lost.
        .maintenance { $0.awaitDisruptedMember() },
        // The next rule waits while a majority refuses the controller, and a hung member may be the cause of that.
        .membership { $0.restartHungMembersWithoutAccess() },
        // Members that nobody believes cannot form a quorum.
        .security { $0.restoreTrust() },
    ]

    private static let snapshots: [Rule] = [
        .backups { $0.takeSnapshots() },
        // A scheduled or requested snapshot makes a checkpoint unnecessary.
        .backups { $0.requestCheckpoint() },
        // The newest is worth the most.
        .backups { $0.verifySnapshots() },
        // Old snapshots go after new ones have come.
        .backups { $0.removeSnapshots() },
    ]

    /// Deleting old data is the least urgent use of the disk.
    private static let cleanup: [Rule] = [
        .restore { $0.discardStagedData() },
        .membership { $0.clearRemoved() },
    ]
}
