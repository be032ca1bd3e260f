internal import Platform

// The findings that say whether the latest data is in the first store. `BackupReady` displays most of them.

extension Problem.Display {
    fileprivate static let failing = Self(.backupReady, .false, "Backups failing", when: Self.wantsBackups)
    /// A controller that has just started needs a moment to catch up with the WAL.
    fileprivate static let behind = Self(
        .backupReady, .false, Self.failing.title, when: Self.wantsBackups, from: Problem.after(seconds: 15))
    fileprivate static let unreadable = Self(.backupReady, .unknown, "Backups cannot be read", when: Self.wantsBackups)

    private static let wantsBackups: Problem.Predicate = { cluster, _ in cluster.spec.backup != nil }
}

extension Problem {
    private static let takeSnapshot = Self.advise("Take a snapshot", quorate: "snapshot")
    private static let fixAndSnapshot = Self.advise("Fix the cause, then take a snapshot", quorate: "snapshot")
    private static let checkSlowStore = Self.advise("Check whether the backup store is slow, and see the controller's log.")
}

extension EtcdCluster {
    /// The remedy for a missing snapshot of an external cluster that is paused; nil for any other cluster.
    var resumeRemedy: Remedy? {
        self.spec.external != nil && self.spec.paused ? self.remedy("Let the controller take one", quorate: "resume") : nil
    }
}

// MARK: Snapshots

extension Problem {
    static let ofSnapshots: [Problem] = [
        .noSnapshot, .snapshotFailed, .snapshotStalled, .snapshotOverdue, .damagedSnapshot, .pinnedSnapshotUnusable,
        .sourceDiffers, .inColdStorage, .restoreRefused, .replayMismatch, .earlierReplayMismatch, .replicaFailed,
    ]

    package static let noSnapshot = Problem(
        finding: "NoSnapshot", .critical,
        in: Display(
            .backupReady, .false, "No snapshot",
            when: { cluster, _ in
                !cluster.isChanging && cluster.spec.backup?.suspend == false
                    && !cluster.status.jobs.contains { $0.type == .snapshot }
            },
            // The controller starts one just after a restore.
            from: { cluster, _ in
                let recovering = cluster.status.conditions[.recovering]
                return cluster.status.lastRestore == nil ? nil : recovering.map { $0.lastTransitionTime + .seconds(15) }
            }),
        meaning: """
            There is no snapshot since creation, the last restore or a change of store, or a copy has none yet. Take a \
            snapshot. If it lasts in a copy, run `quorate verify` on both stores.
            """,
        remedy: { $0.resumeRemedy ?? $0.remedy("Take one", quorate: "snapshot") })
    package static let snapshotFailed = Problem(
        finding: "SnapshotFailed", .critical, in: .failing, coversOtherReasons: true,
        meaning: """
            The last snapshot failed. Fix the error in the message, and take another. With a schedule, the controller tries \
            again within 15 minutes.
            """,
        remedy: Self.fixAndSnapshot)
    package static let snapshotStalled = Problem(
        finding: "Stalled", .critical, in: .failing,
        meaning: "A snapshot was cancelled because it made no progress.",
        remedy: Self.fixAndSnapshot)
    package static let snapshotOverdue = Problem(
        finding: "SnapshotOverdue", .critical, in: .failing,
        meaning: "A scheduled snapshot is five minutes late, plus a minute for each 256 MiB of the database.",
        remedy: Self.advise("See what it is waiting for", quorate: "plan"))
    package static let damagedSnapshot = Problem(
        finding: "DamagedSnapshot", .critical, in: .failing,
        meaning: """
            A recent snapshot is damaged. Take another; `quorate backups` goes on listing damaged files. If it is in a copy, \
            run `quorate verify` on both stores.
            """,
        remedy: Self.advise("Take another", quorate: "snapshot"))
    package static let pinnedSnapshotUnusable = Problem(
        finding: "PinnedSnapshotUnusable", .critical, in: .failing,
        meaning: "A pinned snapshot is damaged or unreadable. Replace its file from another store, or unpin it.",
        remedy: Self.fixAndSnapshot)
    package static let sourceDiffers = Problem(
        finding: "SourceDiffers", .critical, in: .failing,
        meaning: """
            Backups may have come from [a member whose data differs](#backups-from-a-member-that-differs). The controller \
            takes a snapshot.
            """,
        remedy: Self.advise("See what the next snapshot is waiting for", quorate: "plan"))
    package static let inColdStorage = Problem(
        finding: "InColdStorage", .critical, in: .failing,
        meaning: """
            The latest point needs an object that a [lifecycle rule](backup-stores.md#lifecycle-rules) has archived. Take a \
            snapshot.
            """,
        remedy: Self.fixAndSnapshot)
    package static let restoreRefused = Problem(
        finding: "RestoreRefused", .critical, in: .failing,
        meaning: """
            A standby's promotion would be refused. On an active cluster, in `BackupReady`: a restore of the latest point \
            would be refused, for a cause that no other finding names.
            """,
        remedy: Self.fixAndSnapshot)
    package static let replayMismatch = Problem(
        finding: "ReplayMismatch", .critical, in: .failing,
        meaning: """
            Replaying the backups gave other data than the cluster has. It is a Warning once a snapshot has been taken since. \
            See [the remedy](warm-replica.md#findings).
            """,
        remedy: Self.fixAndSnapshot)
    /// A snapshot has been taken since.
    package static let earlierReplayMismatch = Self.replayMismatch.variant(.warning)
    package static let replicaFailed = Problem(
        finding: "ReplicaFailed", .warning,
        meaning: """
            The [warm replica](warm-replica.md#findings), or a standby's replica, does not advance. The message has the cause.
            """)
}

// MARK: The WAL archive

extension Problem {
    static let ofArchive: [Problem] = [
        .archiveLagUnknown, .archiveBehind, .archiveFailed, .archiveDamaged, .archiveDisagrees, .archiveIncomplete,
        .archiveInterrupted, .archiveSourceUnreachable, .spoolFull,
    ]

    package static let archiveLagUnknown = Problem(
        finding: "ArchiveLagUnknown", .unknown,
        in: Display(
            .backupReady, .unknown, "WAL archive lag unknown",
            when: { cluster, _ in !cluster.isChanging && cluster.status.conditions.has(.quorate, .true) },
            // A controller that has just started needs a moment to find the end of the archive.
            from: Self.after(seconds: 15)),
        meaning: "No member responds, or nothing was uploaded yet since the controller started or the cluster was restored.",
        remedy: Self.checkSlowStore)
    package static let archiveBehind = Problem(
        finding: "ArchiveBehind", .critical, in: .behind,
        meaning: """
            A committed write has waited longer than `maxLag` for the backup store. Check whether the store is full or slow.
            """,
        remedy: Self.advise("Check whether the backup store is full or slow."))
    package static let archiveFailed = Problem(
        finding: "ArchiveFailed", .critical, in: .failing,
        meaning: """
            The store cannot be written, and the spool grows; or it cannot be read back. A restore that needs an unreachable \
            bucket fails.
            """,
        remedy: { $0.spec.external == nil ? Self.fixAndSnapshot($0) : Remedy() })
    package static let archiveDamaged = Problem(
        finding: "ArchiveDamaged", .critical, in: .failing,
        meaning: """
            Writes after the damage cannot be restored from that store. The controller [begins a new \
            chain](backups.md#read-back-and-repair). If it lasts, take a snapshot, and run `quorate verify` on each store.
            """,
        remedy: Self.fixAndSnapshot)
    package static let archiveDisagrees = Problem(
        finding: "ArchiveDisagrees", .critical, in: .failing,
        meaning: "The WAL archive differs from the watch stream. Take a snapshot.",
        remedy: Self.takeSnapshot)
    package static let archiveIncomplete = Problem(
        finding: "ArchiveIncomplete", .critical, in: .failing,
        meaning: "Closed segments are missing, so the WAL archive begins after them.",
        remedy: Self.takeSnapshot)
    package static let archiveInterrupted = Problem(
        finding: "ArchiveInterrupted", .critical, in: .failing,
        meaning: "The WAL archive has a gap, or was paused. The controller takes a snapshot.",
        remedy: Self.takeSnapshot)
    package static let archiveSourceUnreachable = Problem(
        finding: "ArchiveSourceUnreachable", .critical, in: .failing,
        meaning: "The agent or pod that serves the WAL does not respond, or its member is cut off from the quorum.")
    package static let spoolFull = Problem(
        finding: "SpoolFull", .critical, in: .failing,
        meaning: "Archiving is paused for lack of [disk space](backups.md#disk-space). Bring the store back, or make room.",
        remedy: Self.fixAndSnapshot)
}

// MARK: Access and ownership

extension Problem {
    static let ofStore: [Problem] = [
        .storeUnreadable, .offlineStoreUnreadable, .storeUnavailable, .storeBrieflyUnavailable, .storeUnavailableForSnapshot,
        .storeDenied, .storeFull, .storeChanged, .storeMissing, .ephemeralStore, .storeNotOwned, .storeOwnershipLost,
        .storeOwnerUnknown, .existingBackups, .existingBackupsWhileHibernated, .storeNotSearched,
    ]

    package static let storeUnreadable = Problem(
        finding: "StoreUnreadable", .unknown, in: .unreadable, coversOtherReasons: true,
        meaning: """
            Reading the store failed for another cause, or [its directory is not \
            there](backup-stores.md#a-store-that-is-not-there). The message has the error.
            """,
        remedy: Self.advise("Fix the backup store, then take a snapshot", quorate: "snapshot"))
    /// A command that reads a store without its controller does not retry.
    package static let offlineStoreUnreadable = Self.storeUnreadable.variant(.critical)
    package static let storeUnavailable = Problem(
        finding: "StoreUnavailable", .unknown, in: .unreadable,
        meaning: """
            The bucket does not respond, or does not exist. `BackupReady` waits a minute before it reports one that does not \
            respond. At a standby, it is the site's own store that cannot be used.
            """,
        remedy: Self.advise("Check that the backup store is running and reachable. The controller retries automatically."))
    /// `BackupReady` waits a minute before it reports a store that does not respond.
    package static let storeBrieflyUnavailable = Self.storeUnavailable.variant(.unknown)
    package static let storeUnavailableForSnapshot = Self.storeUnavailable.variant(
        .critical, in: .failing,
        remedy: Self.fixAndSnapshot)
    package static let storeDenied = Problem(
        finding: "StoreDenied", .unknown, in: .unreadable,
        meaning: "The credentials, the [IAM policy](backup-stores.md#iam-policy) or the clock is wrong.",
        remedy: Self.advise(
            "Check the credentials and the clock, and allow the controller to list, read, write and delete there."))
    package static let storeFull = Problem(
        finding: "StoreFull", .unknown, in: .unreadable,
        meaning: "The store has no space. Free some, or shorten the retention.",
        remedy: { cluster in
            Remedy(
                "Free space in the backup store, or shorten spec.backup.retention and run",
                command: "quorate backups \(cluster.metadata.name) --apply-retention")
        })
    package static let storeChanged = Problem(
        finding: "StoreChanged", .unknown, in: .unreadable,
        meaning: "Something else writes to the prefix. Give the cluster its own location.",
        remedy: Self.advise("Check what else writes there, and give this cluster its own location in spec.backup.store."))
    package static let storeMissing = Problem(
        finding: "StoreMissing", .critical, in: .failing,
        meaning: """
            The store has [lost all its files](backups.md#read-back-and-repair), as when its volume is not mounted, or has \
            [another ID](controller-recovery.md#store-ids). Mount its volume again. To fill a copy again, change its `name`.
            """,
        remedy: Self.fixAndSnapshot)
    package static let ephemeralStore = Problem(
        finding: "EphemeralStore", .critical, in: .failing,
        meaning: """
            On Kubernetes, the store's directory is not on a persistent volume. Use a bucket, or a directory under `./backups` \
            on the operator's PVC.
            """,
        remedy: Self.fixAndSnapshot)
    package static let storeNotOwned = Problem(
        finding: "StoreNotOwned", .critical, in: .failing,
        meaning: """
            Another cluster of this name [owns the store](controller-recovery.md#backup-store-ownership). Give this cluster, \
            or the copy, its own store. If that cluster is lost, set `spec.backup.supersedes`, which takes effect when its \
            [sign of life](controller-recovery.md#signs-of-life) has expired.
            """)
    package static let storeOwnershipLost = Problem(
        finding: "StoreOwnershipLost", .critical, in: .failing,
        meaning: """
            Another controller or cluster took the store over. See [ownership](controller-recovery.md#backup-store-ownership).
            """)
    package static let storeOwnerUnknown = Problem(
        finding: "StoreOwnerUnknown", .critical, in: .failing,
        meaning: "The store's owner cannot be read. See [ownership](controller-recovery.md#backup-store-ownership).",
        remedy: Self.fixAndSnapshot)
    package static let existingBackups = Problem(
        finding: "ExistingBackups", .critical, in: .failing,
        meaning: """
            A cluster without data has the backups of a lost cluster in its store, so it does not start empty. The message has \
            the choices. If it was hibernated before it had data, set `spec.hibernated: false` to restore them.
            """)
    package static let existingBackupsWhileHibernated = Self.existingBackups.variant(
        .critical, in: Display(.hibernated, .false, nil))
    package static let storeNotSearched = Problem(
        finding: "BackupStoreUnreadable", .critical, in: .failing,
        meaning: """
            A new cluster does not start empty, because the search for the backups of a lost cluster failed. The message has \
            the error.
            """,
        remedy: Self.fixAndSnapshot)
}

// MARK: Encryption

extension Problem {
    static let ofEncryption: [Problem] = [
        .encryptionRequired, .identityMismatch, .identityMissing, .olderIdentityMissing, .identityUnreadable,
        .unusedIdentityUnreadable,
    ]

    package static let encryptionRequired = Problem(
        finding: "EncryptionRequired", .critical, in: .failing,
        meaning: """
            A new spec would send a Kubernetes cluster's data to a bucket in plaintext, or has an identity and no recipients, \
            so no backup is written, unless backups already run. Set \
            [`spec.backup.encryption`](../guides/backup-encryption.md), or `spec.backup.disable: [encryption]`.
            """)
    package static let identityMismatch = Problem(
        finding: "IdentityMismatch", .critical, in: .failing,
        meaning: """
            The [identity](../guides/backup-encryption.md) matches no recipient, so retention is paused. Add a recipient's \
            identity, or add the identity's public key to `recipients`.
            """,
        remedy: Self.fixAndSnapshot)
    /// For the latest backup, or a pinned snapshot.
    package static let identityMissing = Problem(
        finding: "IdentityMissing", .critical, in: .failing,
        meaning: """
            No identity opens the latest backup or a pinned snapshot, in the first store or a copy, or the backups of a \
            standby's source. Add the one that the message names. For other backups, this finding is only a Warning. It is \
            Unknown if the identity that the spec names cannot be read.
            """,
        remedy: Self.fixAndSnapshot)
    package static let olderIdentityMissing = Self.identityMissing.variant(.warning)
    package static let identityUnreadable = Self.identityMissing.variant(
        .unknown, in: .unreadable,
        remedy: Self.advise("Put the age identity where spec.backup.encryption names it."))
    /// New backups are not encrypted.
    package static let unusedIdentityUnreadable = Self.identityMissing.variant(.info)
}

// MARK: External clusters

extension Problem {
    static let ofExternalClusters: [Problem] = [
        .hostFilesPending, .hostFilesFailed, .usersChanged, .usersUnknown, .leaseUnavailable, .writerLost, .leaseRenewalFailed,
        .passiveHost, .passiveHostStopped, .restoreNotJoined, .restoreNotJoinedElsewhere,
    ]

    package static let hostFilesPending = Problem(
        finding: "HostFilesPending", .unknown,
        in: Display(.backupReady, .unknown, "Host files not stored", from: Self.after(seconds: 60)),
        meaning: "The [host files](control-plane.md#host-files) are not stored yet.",
        remedy: Self.checkSlowStore)
    package static let hostFilesFailed = Problem(
        finding: "HostFilesFailed", .critical, in: .failing,
        meaning: """
            A [host file](control-plane.md#host-files) is missing or unreadable, kube-apiserver uses an etcd that is not \
            protected, or the backup store failed.
            """,
        remedy: Self.advise(
            "If the backup store failed, repair it. Otherwise correct the manifest or spec.external.hostFiles, or let "
                + "the controller read the files."))
    package static let usersChanged = Problem(
        finding: "UsersChanged", .critical, in: .failing,
        meaning: """
            An external cluster's [users or roles](external-clusters.md#users-and-roles) differ from those of the newest \
            snapshot. The controller takes another.
            """,
        remedy: Self.takeSnapshot)
    package static let usersUnknown = Problem(
        finding: "UsersUnknown", .unknown, in: .unreadable,
        meaning: "An external cluster's users cannot be listed. The controller's etcd user needs the role `root`.",
        remedy: Self.advise("Give the controller's etcd user the role root."))
    package static let leaseUnavailable = Problem(
        finding: "LeaseUnavailable", .unknown, in: Display(.backupReady, .unknown, "No failover to this controller"),
        meaning: "This passive host [cannot take over](control-plane.md#failover), because it cannot write to the store.",
        remedy: Self.advise("Let it write to the store. On a file server, its user needs the same UID on every host."))
    package static let writerLost = Problem(
        finding: "WriterLost", .critical, in: .failing,
        meaning: """
            The writer has stopped, and this passive host [cannot take over](control-plane.md#failover), because the store has \
            no conditional writes. Set `spec.backup.supersedes` on one host, as the message says.
            """)
    package static let leaseRenewalFailed = Problem(
        finding: "LeaseRenewalFailed", .warning,
        meaning: """
            The writer cannot renew its lease, so a passive host may [take over](control-plane.md#failover). Fix the error in \
            the message.
            """)
    package static let passiveHost = Problem(
        finding: .standby, .info,
        meaning: """
            This host is passive. Run `quorate check NAME` on the writer, which checks copies, verification, identities and \
            retention.
            """)
    package static let passiveHostStopped = Problem(
        finding: "StandbyStopped", .warning,
        meaning: """
            A passive host [cannot take over](control-plane.md#failover). The message says which, and why. Run \
            `sudo quorate check NAME` there, or [retire it](../guides/control-plane.md#retire-a-host).
            """,
        remedy: { Remedy("If that host is up, run there", command: "sudo quorate check \($0.metadata.name)") })
    package static let restoreNotJoined = Problem(
        finding: "RestoreNotJoined", .critical, in: .failing,
        meaning: """
            A control-plane host has missed a [rollback](../emergency/kubeadm.md#roll-back-to-a-point-in-time). Run the \
            printed command on it. It is Critical on that host, and a Warning on the others.
            """)
    package static let restoreNotJoinedElsewhere = Self.restoreNotJoined.variant(.warning)

    // `all` lists these with the problems of the service.

    package static let secondClusterServes = Problem(
        finding: "TwoClustersServe", .critical, in: Display(.secondCluster, .true, "Two clusters serve"),
        coversOtherReasons: true,
        meaning: """
            Hosts that a restore left out have a quorum again, and accept writes that no backup has. [Stop the hosts that the \
            message names](../emergency/kubeadm.md#stop-a-second-cluster).
            """)
    package static let restoreIncomplete = Problem(
        finding: "HostsNotRestored", .critical, in: Display(.restoreIncomplete, .true, "Restore incomplete"),
        coversOtherReasons: true,
        meaning: """
            `restore-host` has begun a restore, and the restored cluster does not serve yet. Writes that the old cluster \
            accepts meanwhile are discarded. [Continue or cancel it](../emergency/kubeadm.md#finish-an-incomplete-restore).
            """)
    package static let rolledBack = Problem(
        finding: "NotAccepted", .critical, in: Display(.rollbackDetected, .true, "Rolled back"), coversOtherReasons: true,
        meaning: """
            A rollback of an external cluster is not accepted yet. [Restore the earlier timeline, or accept \
            it](../guides/rollback.md).
            """)
}
