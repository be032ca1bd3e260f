package import Backups
package import Platform
package import Resources

/// What only the controller of a cluster knows about its backups, and the findings that follow from it.
package struct BackupWriterState {
    let cluster: EtcdCluster
    var spec: EtcdClusterSpec { self.cluster.spec }
    let status: EtcdClusterStatus
    private let observed: ObservedCluster
    let now: Timestamp
    // What the controller's rules have found, because they also act on it. Each is documented with its rule.
    package var ownershipProblem: BackupFinding?
    package var storeProblem: BackupFinding?
    package var snapshotProblem: BackupFinding?
    package var archiveProblem: BackupFinding?
    package var ephemeralStore: String?
    package var recentDamage: String?
    package var rollbackNotice: String?
    package var archiveDamage: Timeline.Gap?
    package var lacksBase = false
    /// Whether the latest point is restored from a ``RebuiltBase``.
    package var hasRebuiltBase = false
    package var hasUnsavedUsers = false
    package var unknownZone: String?
    /// What is blocked because another site may be active too.
    package var splitBrain: [BlockedAction] = []

    package init(
        _ cluster: EtcdCluster, _ status: EtcdClusterStatus, _ observed: ObservedCluster, now: Timestamp
    ) {
        self.cluster = cluster
        self.status = status
        self.observed = observed
        self.now = now
    }

    var findings: [BackupFinding] {
        let single = [
            self.firstStore, self.secondCluster, self.incompleteRestore, self.missedRestore, self.rollback, self.verification,
            self.observed.heartbeatFinding, self.stoppedHosts, self.election, self.olderSnapshotDamage, self.retentionDiffers,
            self.policyDiffers, self.replayMismatch, self.replicaFailure, self.unreadableIdentity, self.plaintext,
        ]
        return single.compactMap(\.self) + self.copies + self.retention
            + self.status.backup.copies.compactMap(self.verificationFailure)
    }

    /// An etcd usually gets its first backup before kube-apiserver writes to it, and backups that run are never stopped.
    private var plaintext: BackupFinding? {
        guard self.status.applies(.encryption), self.status.holdsKubernetesData, !self.status.awaitsFirstBackup,
            let field = self.spec.unencryptedBucket
        else { return nil }
        return BackupFinding(
            .encryptionRequired,
            "The data of a Kubernetes cluster, with its Secrets, goes to the bucket of \(field) in plaintext. Add a public key from "
                + "age-keygen to spec.backup.encryption.recipients, or accept that with spec.backup.disable: [encryption].")
    }

    /// An identity that is kept offline on purpose is not named in the spec. A Secret may just not have been read yet.
    private var unreadableIdentity: BackupFinding? {
        guard ClusterPaths(self.cluster).identity != nil, self.observed.identityIDs == nil, !self.status.isPassive,
            self.status.backup.lastSnapshot != nil
        else { return nil }
        let cause = "The identity that spec.backup.encryption names cannot be read"
        guard self.spec.backup?.encryption?.recipients.isEmpty == false else {
            return BackupFinding(.unusedIdentityUnreadable, "\(cause). Put it there before you restore an encrypted backup.")
        }
        return BackupFinding(
            .identityUnreadable,
            "\(cause), so a restore would fail. Put it there or, if you keep it offline, remove it from the spec.")
    }

    // MARK: The first store

    private var firstStore: BackupFinding? {
        let failure = self.status.isPassive ? self.standbyFailure : self.writerFailure
        let outage = self.observed.storeTrouble.map { BackupFinding(.storeBrieflyUnavailable, $0.error.message) }
        guard var finding = failure ?? outage else { return nil }
        finding.preventsRestore = outage != nil || self.observed.snapshots == nil
        return finding
    }

    /// The first reason why the latest data is not backed up. Later ones often follow from it.
    private var writerFailure: BackupFinding? {
        if let finding = self.ownershipProblem { return finding }
        if let problem = self.ephemeralStore, self.spec.backup != nil || self.status.backup.lastSnapshot != nil {
            let remedy = "Use a bucket, or a directory under ./backups on the operator's PVC."
            return BackupFinding(.ephemeralStore, "\(problem). \(remedy)")
        }
        if self.observed.hasIdentityMismatch {
            return BackupFinding(
                .identityMismatch,
                "No identity in spec.backup.encryption matches a recipient, so new backups could not be decrypted. Add a "
                    + "recipient's identity, or add the identity's public key to recipients.")
        }
        if let finding = self.storeProblem { return finding }
        if let failure = self.status.backup.lastFailure {
            return BackupFinding(.snapshotFailed, "The last attempt failed: \(failure)")
        }
        if let finding = self.snapshotProblem { return finding }
        if let damage = self.recentDamage { return BackupFinding(.damagedSnapshot, damage) }
        if let finding = self.archiveProblem { return finding }
        if let last = self.status.backup.lastSnapshot, self.observed.snapshots?.snapshots.isEmpty == true {
            let message =
                "\(ClusterPaths(self.cluster).backups.path) has no snapshot of this cluster. The last one was written to \(last.uri)"
            return BackupFinding(.noSnapshot, message)
        }
        if self.lacksBase, self.status.backup.lastSnapshot != nil {
            let start = ClusterMode(self.spec, self.status).archivesFromWatch ? "the last gap" : "the last restore"
            let isRebuilt = self.hasRebuiltBase && self.status.backup.recoveryWindow != nil
            let effect =
                isRebuilt
                ? ". The writes made since can be restored, but only with the backups from before it."
                : ", so none has the writes made since."
            return BackupFinding(.noSnapshot, "Every snapshot predates \(start)\(effect)")
        }
        guard let last = self.status.backup.lastSnapshot else {
            // The first listing of a store that responds may take a moment too.
            guard self.observed.snapshots == nil, let trouble = self.observed.storeTrouble,
                trouble.since.map({ self.now - $0 >= .seconds(5) }) == true
            else {
                return BackupFinding(.noSnapshot, "There is no snapshot yet.")
            }
            return BackupFinding(.storeUnavailable, trouble.error.message)
        }
        if let due = self.overdueSnapshot {
            return BackupFinding(
                .snapshotOverdue,
                "The snapshot scheduled for \(due) was not taken. The last one holds revision \(last.revision).")
        }
        if self.spec.backup?.archive != nil, self.status.backup.archiveLag == nil {
            return BackupFinding(
                .archiveLagUnknown,
                "It is not known whether the latest writes are in the backup store: the WAL archive has not started yet, or no "
                    + "member responds.")
        }
        if self.hasUnsavedUsers {
            return BackupFinding(
                .usersChanged,
                "Users or roles have changed since the last snapshot, and a restore would bring back the earlier ones. The "
                    + "controller takes a snapshot. To take it now: \(self.cluster.howTo(.snapshot))")
        }
        return self.observed.external?.usersFailure.map {
            BackupFinding(.usersUnknown, "It is not known whether the backups have the current users: \($0)")
        }
    }

    /// When a snapshot was due that is not even begun. It may have had to wait for another.
    private var overdueSnapshot: Timestamp? {
        guard let spec = self.spec.backup, spec.schedule != nil, !spec.suspend, !self.status.isDormant,
            let due = self.status.backup.nextScheduledTime, self.now - due > .seconds(300) + self.status.allowance.transfer
        else { return nil }
        return due
    }

    // MARK: External clusters

    private var rollback: BackupFinding? {
        self.rollbackNotice.map { BackupFinding(.rolledBack, $0) }
    }

    private var secondCluster: BackupFinding? {
        self.observed.external?.election?.lease?.secondCluster.map { BackupFinding(.secondClusterServes, $0) }
    }

    private var incompleteRestore: BackupFinding? {
        self.observed.external?.election?.lease?.incompleteRestore.map { BackupFinding(.restoreIncomplete, $0) }
    }

    private var stoppedHosts: BackupFinding? {
        guard let lease = self.observed.external?.election?.lease, !lease.writer.stoppedHosts.isEmpty else { return nil }
        return BackupFinding(.passiveHostStopped, lease.writer.stoppedHosts.map(lease.problem).joined(separator: " "))
    }

    /// A host that has not joined a rollback. Its own controller cannot take over, unless it reaches the other members.
    private var missedRestore: BackupFinding? {
        guard let lease = self.observed.external?.election?.lease, lease.exclusion == nil, !lease.missedRestores.isEmpty else {
            return nil
        }
        let problem: Problem = lease.missedRestores.contains(where: \.isOwn) ? .restoreNotJoined : .restoreNotJoinedElsewhere
        return BackupFinding(problem, lease.missedRestores.map(\.advice).joined(separator: " ; "))
    }

    /// What a standby leaves to the writer, or why the writer cannot renew its lease.
    private var election: BackupFinding? {
        guard self.observed.external?.election?.lease?.exclusion == nil else { return nil }
        guard let writer = self.status.backup.writer else { return nil }
        if writer.isPassive {
            let name = self.cluster.metadata.name
            let check = self.cluster.isOperatedWithKubectl ? "see status.backup" : "run quorate check \(name)"
            return BackupFinding(
                .passiveHost,
                "This controller is a standby, and does not check copies, verification, identities or retention. "
                    + "\(self.status.backup.writerName) does: \(check) there.")
        }
        guard let failure = self.observed.external?.electionFailure else { return nil }
        return BackupFinding(
            .leaseRenewalFailed, "This controller cannot renew its lease, so a standby may take over: \(failure)")
    }

    /// Why a standby could not take over. The writer reports on the backups.
    private var standbyFailure: BackupFinding? {
        if let lease = self.observed.external?.election?.lease, let message = lease.exclusionMessage {
            return lease.secondCluster == nil ? BackupFinding(.storeNotOwned, message) : nil
        }
        let external = self.observed.external
        if let finding = self.storeProblem { return finding }
        let missing = self.observed.snapshots?.conflict == .missing ? "the backup store is missing or empty" : nil
        if let failure = external?.electionFailure ?? missing {
            return BackupFinding(.leaseUnavailable, "This controller could not take over: \(failure)")
        }
        guard let lease = external?.election?.lease, lease.liveness == .expired else { return nil }
        return BackupFinding(
            .writerLost,
            "\(self.status.backup.writerName) has stopped writing backups, and the store has no conditional writes for a failover. "
                + "To take over, set on only one host spec.backup.supersedes: \"\(lease.holder)\"")
    }

    // MARK: Verification and copies

    private var verification: BackupFinding? {
        self.status.isPassive ? nil : self.status.backup.verification.flatMap(self.finding)
    }

    /// Damage that a newer, verified snapshot makes up for. The disk is no better for that.
    private var olderSnapshotDamage: BackupFinding? {
        let names = (self.status.backup.verification?.proofs ?? []).filter { $0.result == .damaged }.map(\.snapshot)
        guard !names.isEmpty, !self.status.isPassive, self.verification?.conditionStatus != .false else { return nil }
        return BackupFinding(
            .olderSnapshotDamaged,
            "Older snapshots are damaged: \(names.sorted().joined(separator: ", ")). Check the backup store's disk.")
    }

    private func finding(in known: VerificationStatus) -> BackupFinding? {
        if let notice = known.disabledNotice { return BackupFinding(.verificationDisabled, notice) }
        if let damage = known.damage {
            return BackupFinding(
                .snapshotDamaged,
                "\(damage.snapshot): \(damage.message). No snapshot is removed until a newer one has been verified.")
        }
        if let gap = self.archiveDamage {
            return BackupFinding(.archiveFoundDamaged, "A restore would be incomplete: \(gap.message).")
        }
        guard let last = known.proofs.last else {
            return BackupFinding(.nothingVerified, "No snapshot has been verified yet.")
        }
        guard last.result.isGood else {
            return BackupFinding(.verificationUnfinished, "\(last.snapshot), at \(last.time): \(last.message)")
        }
        return nil
    }

    private func verificationFailure(of copy: BackupCopyStatus) -> BackupFinding? {
        guard let known = copy.verification, let last = known.proofs.last else { return nil }
        func finding(_ problem: Problem, _ message: String) -> BackupFinding {
            BackupFinding(problem, message, copy: copy.name)
        }
        if let notice = known.disabledNotice { return finding(.verificationDisabled, notice) }
        let unknown =
            last.result == .unknown
            ? finding(.verificationUnfinished, "\(last.snapshot), at \(last.time): \(last.message)") : nil
        // A copy numbers its snapshots as they arrive, so only their times tell which is newer.
        guard let damage = known.proofs.filter(\.foundDamage).max(by: { $0.takenAt < $1.takenAt }) else { return unknown }
        let cause = damage.damagedSegments.first.map { "\($0.path): \($0.message)" } ?? "\(damage.snapshot): \(damage.message)"
        let run = self.cluster.isOperatedWithKubectl ? "an administrator can run" : "run"
        let message = "\(cause). To see what is affected, \(run) quorate verify \(shellQuoted(copy.store))"
        guard known.proofs.contains(where: { $0.result.isGood && $0.takenAt > damage.takenAt }) else {
            return finding(damage.result == .damaged ? .snapshotDamaged : .archiveFoundDamaged, message)
        }
        return unknown ?? finding(.olderFilesDamaged, message)
    }

    private var copies: [BackupFinding] {
        self.status.backup.copies.compactMap { copy in
            guard copy.ready == .true else { return BackupFinding(unready: copy) }
            let failure = self.observed.copies.first { $0.name == copy.name }?.failure
            return failure.map { BackupFinding(.copyBrieflyFailed, $0.error.message, copy: copy.name) }
        }
    }

    // MARK: The warm replica

    private var replayMismatch: BackupFinding? {
        guard let mismatch = self.status.backup.replica?.lastMismatch else { return nil }
        let fact =
            "At \(mismatch.time), replaying the backups to revision \(mismatch.revision) did not give the cluster's HashKV."
        guard self.observed.hasSnapshot(since: mismatch) else {
            let remedy = "Restores may have wrong data until the next snapshot: \(self.cluster.howTo(.snapshot))"
            return BackupFinding(.replayMismatch, "\(fact) \(remedy)")
        }
        return BackupFinding(
            .earlierReplayMismatch,
            "\(fact) A snapshot has been taken since, but points between it and the one before may restore wrong data.")
    }

    private var replicaFailure: BackupFinding? {
        guard let replica = self.status.backup.replica, replica.phase == .failed else { return nil }
        return BackupFinding(.replicaFailed, "The warm replica does not follow the store: \(replica.message)")
    }

    // MARK: What each store keeps

    /// The first store, and each copy that has been listed.
    /// - Parameter catalog: That of the first store.
    package func stores(_ catalog: BackupCatalog, divergences: [Divergence]) -> [StoreFacts] {
        func facts(_ catalog: BackupCatalog, _ listing: SnapshotListing?, _ archives: ArchiveListing) -> StoreFacts {
            var facts = StoreFacts(RestorePlanner(catalog, current: self.status.currentTimeline, divergences: divergences))
            guard self.spec.backup != nil, let listing else { return facts }
            facts.isCurrent = archives.isCurrent && !self.status.isPassive
            facts.damagedFiles = listing.damaged
            // A request that names no snapshot pauses retention, which is a finding of its own.
            facts.pins = listing.pins(of: self.cluster).filter { name in
                listing.snapshots.contains { $0.name == name }
                    || listing.damaged[name + SnapshotDirectory.manifestSuffix] != nil
            }.union(listing.brokenPins)
            facts.identityIDs = self.status.isPassive ? nil : self.observed.identityIDs
            return facts
        }
        var status = self.status
        guard !status.isPassive else {
            // A standby's own results date from when it was the writer, and a snapshot may have been repaired since.
            status.backup.verification = VerificationStatus(self.observed.snapshots?.verifications[self.cluster.metadata.name])
            return [facts(BackupCatalog(self.observed, status), self.observed.snapshots, self.observed.archives)]
        }
        var first = facts(catalog, self.observed.snapshots, self.observed.archives)
        first.hostFiles = self.observed.external?.hostFilesRecord
        // Damage in the first store says nothing about a copy's files.
        status.backup.verification = nil
        return [first]
            + self.observed.copies.filter { $0.snapshots != nil }.map { copy in
                var store = facts(copy.catalog(status), copy.snapshots, copy.archives)
                store.copy = copy.name
                return store
            }
    }

    // MARK: Retention

    private var retention: [BackupFinding] {
        guard self.spec.backup != nil, !self.status.isPassive else { return [] }
        var findings = self.status.backup.pendingRemovals.map {
            BackupFinding(.removalPending, $0.message)
        }
        if let pause = self.retentionPause {
            findings.append(BackupFinding(pause.problem, "No snapshot expires \(pause.period)."))
        }
        func addOlderDamage(in listing: SnapshotListing?, copy: String?) {
            guard let file = listing?.damageByFile.keys.min() else { return }
            let message =
                "\(file) is damaged or missing, which can keep old WAL from expiring. Put that snapshot's files back. Otherwise, "
                + "move away what is left of them, and wait until retention removes the snapshot that follows it."
            findings.append(BackupFinding(.olderFilesDamaged, message, copy: copy))
        }
        if self.recentDamage == nil { addOlderDamage(in: self.observed.snapshots, copy: nil) }
        for copy in self.status.backup.copies where copy.ready == .true {
            addOlderDamage(in: self.observed.copies.first { $0.name == copy.name }?.snapshots, copy: copy.name)
        }
        return findings
    }

    /// This host cannot share the policy, lacks files for it, or has a spec that it overrides.
    private var policyDiffers: BackupFinding? {
        let cluster = self.cluster
        guard cluster.sharesPolicy, let policy = cluster.status.backup.policy else { return nil }
        var parts: [(problem: Problem, message: String)] = []
        if let problem = policy.problem { parts.append((problem.entry, policy.message)) }
        if !policy.missingFiles.isEmpty {
            let names = policy.missingFiles.joined(separator: ", ")
            let remedy = "Copy them from another host, and let the service read them, as sudo quorate protect --approve does."
            parts.append((.policyFilesMissing, "The shared policy needs files that this host lacks: \(names). \(remedy)"))
        }
        if case let differences = cluster.policyDifferences, !differences.isEmpty {
            let file = SpecFileNote(cluster.metadata.annotations[SpecFileNote.annotation])?.file ?? "this host's spec"
            let remedy = "Put the values in force into \(file). Any edit after that applies to all hosts."
            parts.append((.specOverridden, "The shared policy is in force: \(differences.joined(separator: "; ")). \(remedy)"))
        }
        return parts.first.map {
            BackupFinding($0.problem, parts.map(\.message).joined(separator: " "))
        }
    }

    /// On a standby that keeps less than the writer, and has no shared policy because it has no identity.
    private var retentionDiffers: BackupFinding? {
        guard self.status.isPassive, self.status.backup.policy?.shared.id.isEmpty != false,
            let own = self.spec.backup?.retention(ofCopy: nil, self.status),
            let writers = StoreRetention(self.cluster, self.status, self.observed.snapshots)?.record.policy.rules,
            !own.covers(writers)
        else { return nil }
        return BackupFinding(
            .retentionShorterThanWriter,
            "This host's retention is \(own.summary), but the writer's is \(writers.summary). If this host takes over, it "
                + "removes the difference 24 hours later. Set the same spec.backup.retention on every host.")
    }

    /// A pause is only information if it was requested, or if its cause is a finding of its own.
    private var retentionPause: (problem: Problem, period: String)? {
        switch RetentionPause(self.cluster, self.status, self.observed) {
        case .storeUnavailable?: (.retentionPaused, "while the backup store cannot be used")
        case .clusterPaused?: (.retentionPaused, "while the cluster is paused")
        case .dormant?: (.retentionPaused, "while the cluster is hibernated")
        case .restoring?: (.retentionPaused, "during a restore")
        case .damaged(let snapshot)?: (.retentionPaused, "until a newer one than the damaged \(snapshot) has been verified")
        case .unresolvedPins(let pins)?:
            (
                .retentionStuck,
                "while a pin names no snapshot: correct or remove \(pins.joined(separator: ", ")) in the annotation "
                    + PinRequest.pinAnnotation
            )
        case nil: self.observed.archives.failure.map { (.retentionStuck, "while the WAL archive cannot be listed: \($0)") }
        }
    }
}

extension BackupPolicyStatus.Problem {
    fileprivate var entry: Resources.Problem {
        switch self {
        case .notAuthenticated: .policyNotAuthenticated
        case .notStored: .policyNotStored
        case .notFromSpecFile: .policyNotFromSpecFile
        }
    }
}

extension ObservedCluster {
    var heartbeatFinding: BackupFinding? {
        self.heartbeatFailure.map { BackupFinding(.heartbeatFailed, $0) }
    }
}

extension ExternalObservation {
    fileprivate var hostFilesRecord: HostFilesRecord {
        var record = HostFilesRecord()
        record.isPending = self.hostFiles == .pending
        if case .failed(let cause)? = self.hostFiles { record.failure = cause }
        record.missingKeys = self.missingEncryptionKeys
        record.kmsAdvice = self.kmsAdvice
        return record
    }
}
