internal import Backups
internal import ClusterState
internal import Domain
internal import Platform
internal import Resources

/// Decides what is wrong with a cluster's backups, from the catalog and the state of their writer.
///
/// The backup conditions, `quorate check`, `quorate backups`, the heartbeat, the metrics and alerts, the TROUBLE column and the
/// dashboard display these findings. A new kind of finding is added here and nowhere else.
struct BackupVerdict {
    let builder: DecisionBuilder
    /// The status of this turn, except for its conditions.
    let status: EtcdClusterStatus

    private var observed: ObservedCluster { self.builder.input.observed }

    /// The most severe first. `BackupReady` displays a critical finding that names no other condition.
    var findings: [BackupFinding] {
        let single = [self.firstStore, self.rollback, self.encryptionKeys, self.verification, self.heartbeat, self.election]
        var all = single.compactMap(\.self) + self.copies + self.retention
        all += self.status.backup.copies.compactMap(self.verificationFailure)
        all += self.stores.compactMap(self.missingIdentity) + self.stores.compactMap(self.unusablePin)
        for index in all.indices where all[index].severity == .critical && all[index].condition == nil {
            all[index].condition = "BackupReady"
        }
        return BackupFinding.Severity.allCases.flatMap { severity in all.filter { $0.severity == severity } }
    }

    // MARK: The first store

    private var firstStore: BackupFinding? {
        var failure = self.status.isStandby ? self.standbyFailure : self.writerFailure ?? self.hostFilesFailure
        failure?.condition = "BackupReady"
        // `BackupReady` waits a minute before it reports a store that does not respond.
        let outage = self.observed.storeTrouble.map { BackupFinding(.unknown, "StoreUnavailable", $0.error.message) }
        guard var finding = failure ?? outage else { return nil }
        finding.preventsRestore =
            outage != nil || self.observed.snapshots == nil || self.builder.catalog.usableSnapshots.isEmpty
        return finding
    }

    /// The first reason why the latest data is not backed up. Later ones often follow from it.
    private var writerFailure: BackupFinding? {
        if let problem = self.builder.ownershipProblem {
            return BackupFinding(.critical, problem.reason, problem.message)
        }
        if let problem = self.builder.ephemeralStore, self.builder.spec.backup != nil || self.status.backup.lastSnapshot != nil
        {
            let remedy = "Use a bucket, or a directory under ./backups on the operator's PVC."
            return BackupFinding(.critical, "EphemeralStore", "\(problem). \(remedy)")
        }
        if self.builder.input.observed.hasIdentityMismatch {
            return BackupFinding(
                .critical, "IdentityMismatch",
                "No identity in spec.backup.encryption matches a recipient, so new backups could not be decrypted. Add a "
                    + "recipient's identity, or add the identity's public key to recipients.")
        }
        if let problem = self.builder.storeProblem {
            return BackupFinding(.unknown, problem.reason, problem.message)
        }
        if let failure = self.status.backup.lastFailure {
            return BackupFinding(.critical, "SnapshotFailed", failure)
        }
        // A snapshot is tried for ten minutes before it counts as failed: nobody should wait so long to hear why.
        let trials = self.builder.memory.sortedFailures.filter { $0.reason == ActionError.storeAway && $0.count >= 3 }
        if let trial = trials.last ?? self.stalledSnapshot {
            return BackupFinding(.critical, trial.reason, trial.message)
        }
        if let damage = self.builder.recentDamage { return BackupFinding(.critical, "DamagedSnapshot", damage) }
        if let problem = self.builder.divergenceProblem ?? self.builder.archiveProblem {
            return BackupFinding(.critical, problem.reason, problem.message)
        }
        if let last = self.status.backup.lastSnapshot, self.builder.input.observed.snapshots?.snapshots.isEmpty == true {
            let message = "\(self.builder.storePath) has no snapshot of this cluster. The last one was written to \(last.uri)"
            return BackupFinding(.critical, "NoSnapshot", message)
        }
        if self.builder.lacksBase, self.status.backup.lastSnapshot != nil {
            let start = self.builder.mode.archivesFromWatch ? "the last gap" : "the last restore"
            return BackupFinding(
                .critical, "NoSnapshot",
                "Every snapshot predates \(start), so none has the writes made since.")
        }
        guard let last = self.status.backup.lastSnapshot else {
            return BackupFinding(.critical, "NoSnapshot", "There is no snapshot yet.")
        }
        if let due = self.overdueSnapshot {
            return BackupFinding(
                .critical, "SnapshotOverdue",
                "The snapshot scheduled for \(due) was not taken. The last one holds revision \(last.revision).")
        }
        if self.builder.spec.backup?.archive != nil, self.status.backup.archiveLag == nil {
            return BackupFinding(
                .unknown, "ArchiveLagUnknown",
                "It is not known whether the latest writes are in the backup store: the WAL archive has not started yet, or no "
                    + "member responds.")
        }
        return nil
    }

    private var stalledSnapshot: ClusterMemory.Failure? {
        let stalled = self.builder.memory.failures.filter {
            $0.key.kind == .takeSnapshot && $0.value.reason == ActionError.stalled
        }
        return stalled.values.max { $0.last < $1.last }
    }

    /// When a snapshot was due that is not even begun.
    private var overdueSnapshot: Timestamp? {
        guard let spec = self.builder.spec.backup, spec.schedule != nil, !spec.suspend,
            let due = self.status.backup.nextScheduledTime, self.builder.now - due > .seconds(300)
        else { return nil }
        return due
    }

    // MARK: External clusters

    private var hostFilesFailure: BackupFinding? {
        guard let files = self.observed.external?.hostFiles, files != .stored else { return nil }
        guard case .failed(let cause) = files else {
            return BackupFinding(.unknown, "HostFilesPending", "spec.external.hostFiles have not been stored yet.")
        }
        return BackupFinding(.critical, "HostFilesFailed", "spec.external.hostFiles are not backed up: \(cause).")
    }

    private var rollback: BackupFinding? {
        self.builder.rollbackNotice.map { BackupFinding(.critical, "NotAccepted", $0, condition: RollbackAcceptance.condition) }
    }

    private var encryptionKeys: BackupFinding? {
        let (external, type) = (self.observed.external, "EncryptionKeysAtRisk")
        return external?.missingEncryptionKeys.map { BackupFinding(.critical, "NotBackedUp", $0, condition: type) }
            ?? external?.kmsAdvice.map { BackupFinding(.info, "HeldByKMS", $0, condition: type) }
    }

    // MARK: Verification, copies and the heartbeat

    private var verification: BackupFinding? {
        var finding = self.status.isStandby ? nil : self.status.backup.verification.flatMap(self.finding)
        finding?.condition = "BackupVerified"
        return finding
    }

    private func finding(in known: VerificationStatus) -> BackupFinding? {
        if let notice = known.disabledNotice { return BackupFinding(.critical, "VerificationDisabled", notice) }
        if let damage = known.damage {
            return BackupFinding(
                .critical, "SnapshotDamaged",
                "\(damage.snapshot): \(damage.message). No snapshot is removed until a newer one has been verified.")
        }
        if let gap = self.builder.archiveDamage {
            return BackupFinding(.critical, "ArchiveDamaged", "A restore would be incomplete: \(gap.message).")
        }
        guard let last = known.proofs.last else {
            return BackupFinding(.info, "NoProof", "No snapshot has been verified yet.")
        }
        guard last.result.isGood else {
            return BackupFinding(.unknown, "NotProven", "\(last.snapshot), at \(last.time): \(last.message)")
        }
        return nil
    }

    private func verificationFailure(of copy: BackupCopyStatus) -> BackupFinding? {
        guard let known = copy.verification, let last = known.proofs.last else { return nil }
        func finding(_ severity: BackupFinding.Severity, _ reason: String, _ message: String) -> BackupFinding {
            BackupFinding(severity, reason, message, condition: severity.isFailure ? "BackupVerified" : nil, copy: copy.name)
        }
        if let notice = known.disabledNotice { return finding(.critical, "VerificationDisabled", notice) }
        let unknown =
            last.result == .unknown ? finding(.unknown, "NotProven", "\(last.snapshot), at \(last.time): \(last.message)") : nil
        // A copy numbers its snapshots as they arrive, so only their times tell which is newer.
        guard let damage = known.proofs.filter(\.foundDamage).max(by: { $0.takenAt < $1.takenAt }) else { return unknown }
        let cause = damage.damagedSegments.first.map { "\($0.path): \($0.message)" } ?? "\(damage.snapshot): \(damage.message)"
        let message = "\(cause). To see what is affected, run quorate verify \(copy.store)"
        guard known.proofs.contains(where: { $0.result.isGood && $0.takenAt > damage.takenAt }) else {
            return finding(.critical, damage.result == .damaged ? "SnapshotDamaged" : "ArchiveDamaged", message)
        }
        return unknown ?? finding(.warning, "OlderFilesDamaged", message)
    }

    private var copies: [BackupFinding] {
        self.status.backup.copies.compactMap { copy in
            guard copy.ready == .true else {
                return BackupFinding(
                    copy.ready == .false ? .critical : .unknown, copy.reason, copy.message,
                    condition: BackupCopyStatus.condition, copy: copy.name)
            }
            // A copy stays ready for the first 30 seconds of a failure.
            let failure = self.observed.copies.first { $0.name == copy.name }?.failure
            return failure.map { BackupFinding(.unknown, "CopyFailed", $0.error.message, copy: copy.name) }
        }
    }

    private var heartbeat: BackupFinding? {
        self.observed.heartbeatFailure.map { BackupFinding(.critical, "RequestFailed", $0, condition: HeartbeatSpec.condition) }
    }

    // MARK: What each store keeps

    private struct ListedStore {
        /// Nil for the first store.
        var copy: CopyObservation?
        var listing: SnapshotListing
    }

    private var stores: [ListedStore] {
        guard self.builder.spec.backup != nil else { return [] }
        let copies = (self.status.isStandby ? [] : self.observed.copies).map { copy in
            copy.snapshots.map { ListedStore(copy: copy, listing: $0) }
        }
        return ([self.observed.snapshots.map { ListedStore(listing: $0) }] + copies).compactMap(\.self)
    }

    private func unusablePin(in store: ListedStore) -> BackupFinding? {
        // A standby's results date from when it was the writer, and the snapshot may have been repaired since.
        let verification = self.status.isStandby ? nil : self.status.backup[verificationOf: store.copy?.name]
        let broken = store.listing.brokenPins
        for name in store.listing.pins(of: self.builder.cluster).union(broken).sorted() {
            let snapshot = store.listing.snapshots.first { $0.name == name }
            let cause =
                snapshot != nil
                ? verification?[name].flatMap { $0.result == .damaged ? $0.message : nil }
                    ?? snapshot?.coldStorageClass.map { "it is in the storage class \($0)" }
                : store.listing.damaged[name + SnapshotDirectory.manifestSuffix]
                    ?? (broken.contains(name) ? "its manifest is missing" : nil)
            guard let cause else { continue }
            let message = "The pinned snapshot \(name) cannot be restored: \(cause). Repair it, or unpin it."
            return BackupFinding(.critical, "PinnedSnapshotUnusable", message, copy: store.copy?.name)
        }
        return nil
    }

    /// Identities that cannot be read are no finding, because they may be kept offline.
    private func missingIdentity(in store: ListedStore) -> BackupFinding? {
        guard !self.status.isStandby, let identities = self.observed.identityIDs else { return nil }
        let (snapshots, archives) = (store.listing.snapshots, store.copy?.archives ?? self.observed.archives)
        guard !RequiredIdentities(snapshots: snapshots, segments: archives.segments).missing(from: identities).isEmpty else {
            return nil
        }
        func finding(_ severity: BackupFinding.Severity, _ subject: String, _ required: RequiredIdentities) -> BackupFinding? {
            let missing = required.missing(from: identities).joined(separator: ",")
            let message = "No identity in spec.backup.encryption opens \(subject). Add the identity for \(missing)."
            return missing.isEmpty ? nil : BackupFinding(severity, "IdentityMissing", message, copy: store.copy?.name)
        }
        let skipped = self.builder.distrusted(among: snapshots)
        let catalog = store.copy?.catalog(self.status, skipped: skipped) ?? self.builder.storedPoints.catalog
        let latest = catalog.paths(to: .latest, preferring: self.status.currentTimeline)
        let pins = store.listing.pins(of: self.builder.cluster)
        let pinned = snapshots.filter { pins.contains($0.name) }.compactMap {
            finding(.critical, "the pinned snapshot \($0.name)", RequiredIdentities(snapshots: [$0]))
        }
        // A listing may still have segments that retention has removed. No path leads through those.
        let segments = catalog.timelines.flatMap(\.pathsFromEachBase).flatMap(\.segments)
        return finding(.critical, "the latest backup", RequiredIdentities(along: latest)) ?? pinned.first
            ?? finding(.warning, "some older backups", RequiredIdentities(snapshots: snapshots, segments: segments))
    }

    // MARK: Retention

    private var retention: [BackupFinding] {
        guard self.builder.spec.backup != nil, !self.status.isStandby else { return [] }
        var findings = self.status.backup.pendingRemovals.map {
            BackupFinding(.warning, "PolicyChanged", $0.message, condition: PendingRemoval.condition)
        }
        if let pause = self.retentionPause {
            findings.append(BackupFinding(pause.severity, "RetentionPaused", "No snapshot expires \(pause.period)."))
        }
        if let file = self.observed.snapshots?.damaged.keys.min(), self.builder.recentDamage == nil {
            let message =
                "\(file) is damaged or missing, which can keep old WAL from expiring. Put that snapshot's files back. Otherwise, "
                + "move away what is left of them, and wait until retention removes the snapshot that follows it."
            findings.append(BackupFinding(.warning, "OlderFilesDamaged", message))
        }
        return findings
    }

    /// A pause is only information if it was requested, or if its cause is a finding of its own.
    private var retentionPause: (severity: BackupFinding.Severity, period: String)? {
        switch RetentionPause(self.builder.cluster, self.status, self.observed) {
        case .storeUnavailable?: (.info, "while the backup store cannot be used")
        case .clusterPaused?: (.info, "while the cluster is paused")
        case .restoring?: (.info, "during a restore")
        case .damaged(let snapshot)?: (.info, "until a newer one than the damaged \(snapshot) has been verified")
        case .unresolvedPins(let pins)?:
            (
                .warning,
                "while a pin names no snapshot: correct or remove \(pins.joined(separator: ", ")) in the annotation "
                    + PinRequest.pinAnnotation
            )
        case nil: self.observed.archives.failure.map { (.warning, "while the WAL archive cannot be listed: \($0)") }
        }
    }
}
