internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes

extension MembershipRules {
    /// Follows the site's role, and reports on a standby's source.
    mutating func followSource() {
        guard self.status.standby != nil || self.input.observed.runtimeFailure == nil else { return }
        self.followRole()
        if self.status.standby == nil {
            // A site without data is a standby until its store says otherwise.
            guard
                self.status.site.map({ $0.role == .standby })
                    ?? (self.spec.standby != nil && self.hasNoMembers && self.unknownMember == nil)
            else {
                return self.reportSplitBrain()
            }
        }
        var standby = StandbyStatus()
        standby.source = self.input.paths.standbySource?.path ?? ""
        standby.timelineID = self.sourceHead?.snapshots.last?.labels.clusterID
        standby.sourceTime = self.sourceHead?.time
        standby.lagSeconds = self.sourceHead?.lag(at: self.now)?.components.seconds
        standby.isSourceHibernated = self.sourceHead?.record != nil
        standby.missing =
            (self.sourceEnd != nil ? [] : [self.missingWrites]) + self.missingIdentity + self.missingVolume
            + self.missingForPromotion
        self.state.standby = standby
    }

    /// Keeps a standby from creating or starting members.
    mutating func awaitPromotion() -> RuleResult? {
        if let problem = self.unknownMemberOfSite { return self.wait(problem, for: Self.steadyInterval) }
        guard self.status.standby != nil else { return self.awaitRole() }
        // A host that was down when this site was superseded may return with its member.
        let hadMembers = self.status.clusterID != nil || self.status.site != nil && !self.retainedMembers.isEmpty
        if hadMembers, let result = self.keepStopped(why: "A standby runs no members.") { return result }
        // With its CA, clients can get their certificates before a promotion.
        if self.status.site?.role == .standby, self.input.observed.authorities?.isEmpty == true,
            let result = self.issueCertificates()
        {
            return result
        }
        return self.wait(
            "\(self.name) is a standby, and runs no members. To plan its promotion: \(self.cluster.howTo(.planRestore))",
            for: self.awaitsSource ? .milliseconds(25) : Self.steadyInterval)
    }
}

extension RestoreRules {
    /// Whether a restore may go on. Every restore of a standby is a promotion, and needs a source that accepts no writes.
    /// Otherwise the request has failed, or waits for the source's store to be read.
    mutating func allowsPromotion(by restore: EtcdRestore) -> Bool {
        let (name, source) = (restore.metadata.name, restore.spec.source)
        guard self.status.standby != nil else {
            guard source.isPromotion || source.isFenced && !self.canBeFenced else { return true }
            self.refuse(
                restore, reason: "NotAStandby",
                "Nothing was restored: \(self.name) is not a standby here, so there is nothing to promote. Make this request "
                    + "at the standby's site. To roll this cluster back instead, omit --promote and --fenced (in a spec: "
                    + "promote and fenced). It needs a fence only while most of its members are unreachable.")
            return false
        }
        // The promoted cluster would take the source's store, and the source could never learn of the promotion.
        if let stored = self.input.observed.site?.stored, let failure = stored.aliasOfSource.flatMap({ stored.failures[$0] }) {
            self.refuse(restore, reason: "StoreNotOwned", "Nothing was restored: \(failure), and make a new request.")
            return false
        }
        let isUnplanned = restore.spec.approved && restore.status.basis == nil
        // The source may have stopped just before the request, or started while the data was built.
        let due = [restore.metadata.creationTimestamp, self.memory.resolved[name]?.time].compactMap(\.self).max() ?? self.now
        let startedAt = self.sourceHead.flatMap { $0.plannedAt ?? self.input.observed.site?.startedAt }
        // A lost site's store must not delay a restore of other data.
        let isLost =
            self.sourceHead?.failure != nil && startedAt.map { $0 >= restore.metadata.creationTimestamp ?? due } == true
        let isIndependent = source.isFenced && (source.from != nil || source.isUndo || isLost)
        let isFresh = startedAt.map { isIndependent || $0 >= due } ?? (isIndependent && !isUnplanned)
        if self.spec.standby != nil, !isFresh { return self.awaitSource() }
        let own = self.input.observed.snapshots.map { $0.snapshots + $0.others } ?? []
        let fingerprint = self.fingerprint(of: source, named: name)
        if isUnplanned, !planted(.restoreRunsAgain),
            (own + (self.sourceHead?.snapshots ?? [])).contains(where: { $0.labels.completedRestores.contains(fingerprint) })
        {
            _ = self.outdate(restore, "this request has already run at one of the sites")
            return false
        }
        guard source.isFenced || self.sourceEnd != nil || planted(.promotesWithoutFence) else {
            // Requests are dated in whole seconds.
            if let startedAt, startedAt < due + .seconds(1) { return self.awaitSource() }
            self.refuse(
                restore, .sourceNotFenced,
                "\(self.name) is a standby, and \(self.missingHandover) If that site is lost, make sure that no client can reach "
                    + (self.cluster.isOperatedWithKubectl
                        ? "it, and confirm that in a new EtcdRestore with spec.fenced: true (--fenced)"
                        : "it, and confirm that (in a spec: fenced: true) with: \(restore.planCommand) --fenced"))
            return false
        }
        if restore.spec.approved, let shown = restore.status.basis, let state = self.sourceState, shown.sourceEnd != state {
            _ = self.outdate(restore, "the source has started, stopped or been restored since the plan was made")
            return false
        }
        return true
    }

    /// A promotion without a fence starts its first member only when its store has the acceptance of the handover.
    /// - Returns: Nil if that member may start.
    mutating func awaitAcceptance(beforeStarting restoration: Restoration) -> RuleResult? {
        guard restoration.sourceEnd != nil, self.spec.standby != nil, self.status.standby != nil else { return nil }
        let isAccepting = self.status.site?.role == .promoting
        if isAccepting, self.isRoleStored { return nil }
        let why = "The restored member starts once the acceptance of the handover is recorded."
        let sourceFailure = isAccepting ? nil : self.sourceHead?.failure
        if let failure = sourceFailure ?? self.input.observed.site?.stored?.failure {
            self.awaitSource(
                "the handover cannot be accepted: \(failure)",
                until: "that store responds; or, if no client can reach the source, spec.standby is removed")
            return self.wait(why, for: .seconds(1))
        }
        guard isAccepting || self.status.site == nil || self.sourceHead == nil else {
            return self.fail(restoration, because: "the source's handover has ended since the promotion was approved")
        }
        _ = self.awaitSource()
        return self.wait(why, for: .milliseconds(25))
    }

    /// Ends a failed promotion. A standby creates no empty cluster, so the operation need not stay until another replaces it.
    mutating func resumeStandby(after restoration: Restoration, because failure: String) -> RuleResult {
        if var request = self.openRestores.first(where: { $0.metadata.name == restoration.request }) {
            let aside = restoration.movedAside.joined(separator: ", ")
            request.status.reason = ActionError.Reason.unrestorable.rawValue
            self.write(
                request, .failed,
                "\(failure). \(self.name) stays a standby: \(self.cluster.howTo(.planRestore, "", " plans another promotion"))."
                    + (aside.isEmpty ? "" : " Its previous data is in \(aside)."))
            return self.wait("The promotion failed.", for: .milliseconds(10))
        }
        if self.view[restoration.member]?.process != nil {
            let why = "The data of the failed promotion is moved aside."
            return self.act(.retire(member: restoration.member, label: "broken-restore"), why: why) ?? self.wait(why)
        }
        self.forgetReplacedCluster(newToken: restoration.token)
        // Without a last restore, an undo takes the data that was moved aside last.
        self.state.lastRestore?.movedAsideAs = restoration.label
        self.state.running = nil
        return self.wait("\(self.name) follows its source again.", for: .milliseconds(10))
    }

    private mutating func awaitSource() -> Bool {
        self.awaitSource(
            "a promotion needs the source's current state", until: "its store has been read",
            isTransient: true)
        return false
    }
}

extension RuleContext {
    var sourceHead: StoreHead? { self.input.observed.site?.source }

    /// The last entry of a standby's source; nil unless that has handed over to this site, and its store has the entry.
    var sourceEnd: String? {
        guard self.status.standby != nil, let other = self.otherSite, other.role == .handedOver,
            self.status.site?.offer(from: other) != nil, let record = self.sourceHead?.record,
            other.handover?.end == "\(record.clusterID)/\(record.raftIndex)"
        else { return nil }
        return other.handover?.end
    }

    /// Why a promotion needs a fence, and how to do without one: the rest of a sentence, and further ones.
    fileprivate var missingHandover: String {
        let (head, other) = (self.sourceHead, self.otherSite)
        let wait = "wait for the condition Hibernated."
        if let failure = self.input.observed.site?.stored?.failure, self.status.site == nil {
            return "its role cannot be read from its own store: \(failure). Its source can hand over only to a recorded site."
        }
        if let handover = other?.openHandover, handover.site != self.status.site?.id {
            return "its source has handed over to another site, which may accept writes by now. Promote that one."
        }
        if let other, other.role == .handedOver, self.status.site?.offer(from: other) != nil {
            return other.handover?.end == nil
                ? "its source does not know whether its backups have its last write, as without a WAL archive."
                : "the store in spec.standby does not have the last write of its source yet. Repeat this when it has."
        }
        if other?.role == .standby { return "its source is a standby too, so a third site may accept writes." }
        if head?.record != nil, other?.openHandover == nil {
            return "its source was hibernated without a handover, and may have woken since. Add spec.standby there, naming "
                + "this site's store, \(self.storePath)."
        }
        let evidence =
            head?.failure.map { " Its store cannot be read: \($0)." } ?? head?.time.map { " Its last time mark is from \($0)." }
        return "its source may still accept writes.\(evidence ?? "") Set spec.hibernated: true there, and \(wait)"
    }

    /// What a promotion's plan is valid for: the last entry that was handed over, or else the source's newest timeline.
    /// Nil if neither is known.
    var sourceState: String? {
        guard self.status.standby != nil else { return nil }
        return self.sourceEnd ?? self.sourceHead?.newTimelineID ?? self.sourceHead?.snapshots.last?.labels.clusterID
    }

    /// Whether a promotion restores all that the store has at its approval, which may be more than its plan showed.
    func isOpenEndedPromotion(_ restore: EtcdRestore) -> Bool {
        self.status.standby != nil && restore.spec.source.target == .latest && !restore.spec.source.isUndo
            && !self.isSwitchover(restore)
    }

    /// Whether a request is for all that is left of a lost site, of which the replica may have more than that site's store.
    func mayPromoteReplicaAlone(_ restore: EtcdRestore) -> Bool {
        let source = restore.spec.source
        return self.isOpenEndedPromotion(restore) && source.isFenced && source.from == nil
            && source.options == RecoveryOptions()
    }

    /// Counts the source's revisions among those that a promotion may lose, and must continue above.
    func addSourceRevisions(to restoration: inout Restoration) {
        guard self.status.standby != nil, !restoration.isLossless else { return }
        let inSnapshots = self.sourceHead?.snapshots.map(\.contents.revision).max() ?? 0
        restoration.lastSeen = max(restoration.lastSeen, inSnapshots, self.input.observed.replica?.revision ?? 0)
        // A copy may have missed restores at the source, each of which added a billion. This covers a thousand of them.
        let margin: Int64 = 1_000_000_000_000
        restoration.highestRevision = min(max(restoration.highestRevision, restoration.lastSeen), .max - margin) + margin
        guard let id = self.sourceHead?.newTimelineID else { return }
        restoration.omitted.append("the source's later cluster \(id) has no snapshot yet, so its writes are not restored")
    }

    /// What a request restores: on a standby, the source's store unless it names other data.
    func effectiveSource(_ requested: RestoreSource) -> RestoreSource {
        guard self.status.standby != nil, requested.from == nil, !requested.isUndo, let store = self.input.paths.standbySource
        else { return requested }
        var source = requested
        source.from = SnapshotLocation(path: store.path).uri
        source.isEndOfArchive = false
        return source
    }

    /// Whether a request asks for everything that the source has handed over.
    func isSwitchover(_ restore: EtcdRestore?) -> Bool {
        guard self.sourceEnd != nil, let source = restore?.spec.source else { return false }
        return source.from == nil && source.target == .latest && source.options == RecoveryOptions() && !source.isUndo
            && !source.isFenced
    }

    /// Whether a restore has lost nothing, so that revisions can continue without a bump.
    func isLossless(_ choice: RestoreChoice, for restore: EtcdRestore?) -> Bool {
        if let restore, self.isWaking(restore) { return self.reachesHibernation(choice.resolved) }
        guard self.isSwitchover(restore), self.isOwnStoreRead, !self.isSourceOutdated, let record = self.sourceHead?.record
        else { return false }
        let resolved = choice.resolved
        return resolved.clusterID == record.clusterID && resolved.lastEntry == record.raftIndex
            && resolved.revision >= self.status.revision
    }

    /// Whether the cluster's own store, if it has one, was read in full. Otherwise it may have newer data than the source.
    private var isOwnStoreRead: Bool {
        guard self.spec.backup != nil else { return true }
        guard let own = self.input.observed.snapshots, self.input.observed.storeTrouble == nil else { return false }
        return own.conflict != .missing && !own.damaged.keys.contains { $0.hasSuffix(SnapshotDirectory.manifestSuffix) }
    }

    /// Whether the cluster's own store continues the source's data, as when a promoted site is lost and created again.
    private var isSourceOutdated: Bool {
        guard let id = self.sourceHead?.snapshots.last?.labels.clusterID, let own = self.input.observed.snapshots else {
            return false
        }
        return (own.snapshots + own.others).contains { $0.labels.ancestorClusterIDs.contains(id) }
    }

    /// Whether this site has backups, and the other site has none that could continue them.
    private var hasOnlyOwnBackups: Bool {
        guard let head = self.sourceHead, head.failure == nil, head.snapshots.isEmpty else { return false }
        return self.input.observed.snapshots.map { !($0.snapshots + $0.others).isEmpty } ?? false
    }

    fileprivate var missingWrites: String {
        self.sourceHead?.time.map { "Any writes that the source acknowledged after \($0)." }
            ?? "The source's data: no backup of it has been read."
    }

    /// Not for plans: a plan exists only once its data has been read.
    fileprivate var missingIdentity: [String] {
        guard let ids = self.sourceHead?.missingIdentities, !ids.isEmpty else { return [] }
        return ["An identity for \(ids.joined(separator: ", ")) in spec.backup.encryption."]
    }

    /// Not for plans either.
    fileprivate var missingVolume: [String] {
        guard self.input.observed.volumes?.controllerMounts?.isDurable(self.input.paths.replicaDirectory) == false else {
            return []
        }
        return [
            "Everything, if the operator's pod is replaced while the source's store is lost: enable the chart's backupVolume."
        ]
    }

    /// What a promoted cluster would lack, apart from writes.
    fileprivate var missingForPromotion: [String] {
        let observed = self.input.observed
        var missing: [String] = []
        if self.isSourceOutdated {
            missing.append("The writes since this site's earlier promotion, which are in \(self.storePath).")
        } else if self.hasOnlyOwnBackups {
            missing.append("The data from when this site was active, which is in \(self.storePath): restore it with --from.")
        } else if !self.isOwnStoreRead {
            missing.append("Any newer writes in \(self.storePath), which has not been read in full.")
        }
        if let snapshot = self.sourceHead?.snapshots.last {
            if snapshot.contents.isAuthEnabled == true, self.spec.auth == nil, self.spec.tls == nil {
                missing.append("The root password in spec.auth: the source has authentication enabled.")
            }
            if snapshot.contents.isAuthEnabled == true, snapshot.labels.unit == .revisions {
                missing.append(
                    "Changes of users and roles since \(snapshot.labels.takenAt): an external cluster's archive has none.")
            }
            if case let least = StorageSpec.leastQuota(forDatabaseOf: snapshot.sizeBytes), self.spec.storage.quota < least {
                missing.append("A spec.storage.quota of at least \(StorageSpec.text(least)).")
            }
            if let theirs = EtcdLevel(validating: snapshot.labels.etcdVersion ?? ""),
                let own = EtcdLevel(validating: self.spec.engine.version), own < theirs
            {
                missing.append("The source's etcd version, \(theirs), in spec.engine.version.")
            }
        }
        if let failure = observed.root?.failure { missing.append("The root password: \(failure).") }
        if observed.root?.differsFromReplica == true, let place = self.spec.auth?.place {
            missing.append("The source's root password: a promotion replaces it with the different one in \(place).")
        }
        if self.spec.runtime.hosts != nil, case let ready = observed.hosts.count(where: \.isReady), ready < self.spec.replicas {
            missing.append("Hosts for \(self.spec.replicas) members: \(ready) are ready.")
        }
        if observed.snapshots?.conflict == .missing {
            missing.append("A backup store of its own: \(self.storePath) is not mounted, or has lost its files.")
        }
        if let failure = observed.storeTrouble?.error.message ?? observed.site?.stored?.failure {
            missing.append("A backup store of its own: \(failure).")
        }
        if self.spec.tls != nil, self.spec.tls?.client == nil {
            missing.append("The source's CA: this site has its own, so clients need its certificates.")
        }
        return missing
    }

    /// Sentences for a promotion's plan, after a space; empty for any other restore.
    var promotionNote: String {
        guard self.status.standby != nil else { return "" }
        let missing = self.missingForPromotion
        let isUnchecked = self.sourceEnd != nil && self.sourceHead?.record?.keyHash == nil
        let hash = isUnchecked ? " The source has handed over no hash of its keys, so the data is not compared with it." : ""
        let isElsewhere = self.otherSite?.openHandover.map { $0.site != self.status.site?.id } ?? false
        let third = isElsewhere ? " The source has handed over to another site, which your fence must cover too." : ""
        return hash + third + " This promotes the standby, which then writes its backups to \(self.storePath)."
            + (missing.isEmpty ? "" : " It lacks: \(missing.joined(separator: " "))")
    }
}
