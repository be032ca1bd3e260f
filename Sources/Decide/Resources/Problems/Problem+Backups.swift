// The findings about what surrounds the first store: verification, copies, schedules, retention and other sites.

extension Problem.Display {
    fileprivate static let damaged = Self(.backupVerified, .false, "Backup damaged")
    fileprivate static let copyFailing = Self(.backupCopiesReady, .false, "Backup copy failing")
    fileprivate static let copyUnknown = Self(.backupCopiesReady, .unknown, nil)
    fileprivate static let policyDiffers = Self(.policyDiffers, .true, "Backup policy differs")
    fileprivate static let standbyFailing = Self(.standbyReady, .false, nil)
    fileprivate static let standbyUnknown = Self(.standbyReady, .unknown, nil)
}

extension Problem {
    private static let checkDisk = Self.advise(
        "Check the backup store's disk. Older snapshots are kept until a newer one is verified; take one", quorate: "snapshot")
}

// MARK: Verification

extension Problem {
    static let ofVerification: [Problem] = [
        .snapshotDamaged, .archiveFoundDamaged, .verificationDisabled, .verificationUnfinished, .nothingVerified,
        .olderSnapshotDamaged, .olderFilesDamaged,
    ]

    package static let snapshotDamaged = Problem(
        finding: "SnapshotDamaged", .critical, in: .damaged, coversOtherReasons: true,
        meaning: "Verification found a damaged snapshot, and no newer one is good. The controller takes a new snapshot.",
        remedy: Self.checkDisk)
    package static let archiveFoundDamaged = Self.archiveDamaged.variant(.critical, in: .damaged, remedy: Self.checkDisk)
    package static let verificationDisabled = Problem(
        finding: "VerificationDisabled", .critical, in: .damaged,
        meaning: """
            Verification is disabled. After the grace period, retention counts damaged backups as intact, and may remove the \
            older ones. To prevent that, take it out of `spec.backup.disable`.
            """,
        remedy: Self.checkDisk)
    package static let verificationUnfinished = Problem(
        finding: "NotProven", .unknown, in: Display(.backupVerified, .unknown, "Backup not verified"),
        meaning: """
            A [verification](backups.md#verification) could not finish. The message has the cause, such as an identity that \
            opens no snapshot, an unreadable store or a full disk.
            """,
        remedy: Self.advise("Fix the cause. The next verification runs on schedule."))
    package static let nothingVerified = Problem(
        finding: "NoProof", .info, in: Display(.backupVerified, .unknown, nil),
        meaning: "No snapshot has been verified yet. `BackupVerified` is Unknown.")
    package static let olderSnapshotDamaged = Problem(
        finding: "OlderSnapshotDamaged", .warning,
        meaning: "Verification found damage in a snapshot, and a newer one is intact.")
    package static let olderFilesDamaged = Problem(
        finding: "OlderFilesDamaged", .warning,
        meaning: """
            Files of an older backup are damaged or missing. Put them back. After a snapshot's files are removed by hand, the \
            finding stays until retention removes the next snapshot, which links to it.
            """)
}

// MARK: Copies

extension Problem {
    static let ofCopies: [Problem] = [
        .copyFailed, .copyBrieflyFailed, .copyBehind, .copyCatchingUp, .copyMissing, .copyNotOwned, .copyNotOwnedYet,
        .copyLacksSnapshot, .copyAwaitsSnapshot, .copySnapshotDamaged, .copyArchiveDamaged, .copyInColdStorage,
    ]

    private static let renewCopy: Advice = {
        $0.resumeRemedy ?? $0.remedy("Take a snapshot, which the copy gets too", quorate: "snapshot")
    }

    package static let copyFailed = Problem(
        finding: "CopyFailed", .critical, in: .copyFailing, coversOtherReasons: true,
        meaning: """
            A request to a copy's store failed, or the copy is [another store under a second \
            name](backup-stores.md#two-names-for-one-store). Fix the error in the message. The controller retries.
            """,
        remedy: Self.advise("Fix the cause. The controller retries by itself."))
    /// A copy stays ready for the first 30 seconds of a failure.
    package static let copyBrieflyFailed = Self.copyFailed.variant(.unknown)
    package static let copyBehind = Problem(
        finding: "Behind", .critical, in: .copyFailing,
        meaning: """
            A copy lags. Fix the error in the message, or check whether the copy's store is slow. WAL that has left the spool \
            needs the first store.
            """,
        remedy: Self.advise("Check whether the copy's store is slow or failing, and see the controller's log."))
    package static let copyCatchingUp = Problem(
        finding: "CatchingUp", .unknown, in: .copyUnknown, coversOtherReasons: true,
        meaning: "A copy is not known to have the latest writes yet. Wait: a new copy first gets the oldest WAL that it keeps.")
    package static let copyMissing = Self.storeMissing.variant(
        .critical, in: .copyFailing,
        remedy: Self.advise("Mount the copy's volume again. To fill it again instead, change its name in spec.backup.copies."))
    package static let copyNotOwned = Self.storeNotOwned.variant(
        .critical, in: .copyFailing,
        remedy: Self.advise("Resolve the conflict over the copy's store, or name another store in spec.backup.copies."))
    package static let copyNotOwnedYet = Self.storeNotOwned.variant(.unknown, in: .copyUnknown)
    package static let copyLacksSnapshot = Self.noSnapshot.variant(.critical, in: .copyFailing, remedy: Self.renewCopy)
    package static let copyAwaitsSnapshot = Self.noSnapshot.variant(.unknown, in: .copyUnknown)
    package static let copySnapshotDamaged = Self.damagedSnapshot.variant(
        .critical, in: .copyFailing, remedy: Self.renewCopy)
    package static let copyArchiveDamaged = Self.archiveDamaged.variant(
        .critical, in: .copyFailing, remedy: Self.renewCopy)
    package static let copyInColdStorage = Self.inColdStorage.variant(
        .critical, in: .copyFailing, remedy: Self.renewCopy)
}

// MARK: The heartbeat, and the keys of Secrets

extension Problem {
    static let ofSafeguards: [Problem] = [
        .heartbeatFailed, .encryptionKeysNotBackedUp, .encryptionKeysHeldByKMS,
    ]

    package static let heartbeatFailed = Problem(
        finding: "RequestFailed", .critical,
        in: Display(.heartbeatSent, .false, "Heartbeat not sent"),
        coversOtherReasons: true,
        meaning: "A request of the [heartbeat](backups.md#heartbeat) failed. It is retried.")
    package static let encryptionKeysNotBackedUp = Problem(
        finding: "NotBackedUp", .critical, in: Display(.encryptionKeysAtRisk, .true, "Encryption keys not backed up"),
        meaning: """
            No backup has the keys of the encrypted Secrets. [Add their \
            file](../guides/troubleshooting.md#encryptionkeysatrisk).
            """,
        remedy: Self.advise("Add kube-apiserver's --encryption-provider-config to spec.external.hostFiles."))
    package static let encryptionKeysHeldByKMS = Problem(
        finding: "HeldByKMS", .info, in: Display(.encryptionKeysAtRisk, .unknown, nil),
        meaning: """
            A KMS holds the keys of the Secrets, and Quorate cannot back it up. [Keep its keys \
            yourself](../guides/troubleshooting.md#encryptionkeysatrisk).
            """)
}

// MARK: Schedules and ages

extension Problem {
    static let ofSchedules: [Problem] = [
        .unknownTimeZone, .backupTooOld, .verificationOverdue, .suspended, .suspendedWithArchive, .backupsRemoved,
        .lastWriteNotArchived,
    ]

    package static let unknownTimeZone = Problem(
        finding: "UnknownTimeZone", .critical,
        in: Display(.schedulesReady, .false, "Schedule without a time zone"),
        coversOtherReasons: true,
        meaning: "The host does not have `spec.backup.timeZone`, so no scheduled snapshot or verification runs.",
        remedy: Self.advise("Correct timeZone in the spec, or install tzdata on the host."))
    package static let backupTooOld = Problem(
        finding: "BackupTooOld", .critical,
        meaning: """
            The newest restorable point is older than [its limit](#age-limits), or is dated in the future. Take a snapshot.
            """)
    package static let verificationOverdue = Problem(
        finding: "VerificationOverdue", .critical,
        meaning: "No verification has succeeded for 8 days, and the scheduled one is a day late.")
    package static let suspended = Problem(
        finding: "Suspended", .critical,
        meaning: "`spec.backup.suspend` is true. It is only a Warning with a WAL archive.")
    package static let suspendedWithArchive = Self.suspended.variant(.warning)
    package static let backupsRemoved = Problem(
        finding: "BackupsRemoved", .critical,
        meaning: "`spec.backup` was removed. The finding ends a week after the first missed snapshot.")
    package static let lastWriteNotArchived = Problem(
        finding: "LastWriteNotArchived", .unknown,
        meaning: """
            A store of a hibernating cluster lacks its last write. See [problems with \
            hibernation](sites.md#problems-with-hibernation).
            """)
}

// MARK: Retention and the shared policy

extension Problem {
    static let ofRetention: [Problem] = [
        .removalPending, .retentionShorterThanWriter, .retentionStuck, .retentionPaused, .specOverridden, .policyFilesMissing,
        .policyNotAuthenticated, .policyNotStored, .policyNotFromSpecFile,
    ]

    package static let removalPending = Problem(
        finding: "PolicyChanged", .warning,
        in: Display(.backupRemovalPending, .true, "Backups will be removed"),
        coversOtherReasons: true,
        meaning: """
            The retention policy has changed, by an edit or because a host with another spec took over, and will remove \
            backups.
            """)
    package static let retentionShorterThanWriter = Problem(
        finding: "ShorterThanWriter", .warning,
        in: Display(.retentionDiffers, .true, "Retention differs"),
        coversOtherReasons: true,
        meaning: """
            This passive host has no shared policy, and its retention is shorter than the writer's. Set the same \
            `spec.backup.retention` on every host.
            """)
    package static let retentionStuck = Problem(
        finding: "RetentionPaused", .warning,
        meaning: """
            No snapshot expires. It is a Warning if a pin names no snapshot, or the WAL archive cannot be listed. It is Info \
            during a restore, a pause or hibernation, or if another finding has the cause.
            """)
    /// The pause was requested, or its cause is a finding of its own.
    package static let retentionPaused = Self.retentionStuck.variant(.info)
    package static let specOverridden = Problem(
        finding: "SpecOverridden", .warning, in: .policyDiffers, coversOtherReasons: true,
        meaning: "The shared policy is in force instead of this host's spec. See [the remedy](shared-policy.md#policydiffers).")
    package static let policyFilesMissing = Problem(
        finding: "FilesMissing", .warning, in: .policyDiffers,
        meaning: "This host lacks files that the shared policy needs. See [the remedy](shared-policy.md#policydiffers).")
    package static let policyNotAuthenticated = Problem(
        finding: "NotAuthenticated", .warning, in: .policyDiffers,
        meaning: "This host cannot authenticate the shared policy. See [the remedy](shared-policy.md#policydiffers).")
    package static let policyNotStored = Problem(
        finding: "NotStored", .warning, in: .policyDiffers,
        meaning: "The shared policy could not be stored. See [the remedy](shared-policy.md#policydiffers).")
    package static let policyNotFromSpecFile = Problem(
        finding: "NotFromSpecFile", .warning, in: .policyDiffers,
        meaning: """
            A change that was made through the API is not shared with other hosts. See [the \
            remedy](shared-policy.md#policydiffers).
            """)
}

// MARK: Standby sites

extension Problem {
    static let ofSites: [Problem] = [
        .splitBrain, .unknownMember, .noSource, .sourceUnknown, .sourceUnreadable, .sourceIsStandby, .sourceBehind,
        .sourceIdentityMissing, .promotionRefused, .standbyStoreUnavailable, .standbyReplicaBuilding, .standbyReplicaBehind,
        .standbyReplicaFailed,
    ]

    /// The backups themselves work, so `BackupReady` does not display it.
    package static let splitBrain = Problem(
        finding: "SplitBrain", .critical, in: .standbyFailing,
        meaning: """
            [Another site may be active too](sites.md#two-active-sites). Follow [When the lost site \
            returns](../emergency/lost-site.md#when-the-lost-site-returns).
            """)
    package static let unknownMember = Problem(
        finding: "UnknownMember", .critical, in: .standbyFailing,
        meaning: """
            A site with `spec.standby` has a member that the controller does not know, and that may be running. It cannot be \
            promoted or restored until you do what the message says.
            """)
    package static let noSource = Problem(
        finding: "NoSource", .critical, in: .standbyFailing,
        meaning: "`spec.standby` was removed, which does not promote a standby. Put it back.")
    package static let sourceUnknown = Problem(
        finding: "SourceUnknown", .unknown, in: .standbyUnknown,
        meaning: "The store in `spec.standby` has not been read yet.")
    package static let sourceUnreadable = Problem(
        finding: "SourceUnreadable", .critical, in: .standbyFailing, coversOtherReasons: true,
        meaning: "The store in `spec.standby` cannot be read. The message has the cause.")
    package static let sourceIsStandby = Problem(
        finding: "SourceIsStandby", .critical, in: .standbyFailing,
        meaning: "A standby's source is a standby too. Name the active site's store in `spec.standby`.")
    package static let sourceBehind = Problem(
        finding: "SourceBehind", .critical, in: .standbyFailing,
        meaning: """
            The latest point in a standby's source store is older than `spec.standby.maxLag`. Check the source and its \
            backups.
            """)
    package static let sourceIdentityMissing = Self.identityMissing.variant(.critical, in: .standbyFailing)
    package static let promotionRefused = Self.restoreRefused.variant(.critical, in: .standbyFailing)
    package static let standbyStoreUnavailable = Self.storeUnavailable.variant(.critical, in: .standbyFailing)
    package static let standbyReplicaBuilding = Problem(
        finding: "ReplicaBuilding", .unknown, in: .standbyUnknown,
        meaning: "A standby's replica is being opened or restored, or the source's store has no snapshot yet.")
    package static let standbyReplicaBehind = Problem(
        finding: "ReplicaBehind", .critical, in: .standbyFailing,
        meaning: "A standby's replica is more than `maxLag` behind the source's store.")
    package static let standbyReplicaFailed = Self.replicaFailed.variant(.critical, in: .standbyFailing)
}
