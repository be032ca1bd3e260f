package import Platform

/// What there is to restore a cluster from, and what of that will go.
package struct BackupReport: Sendable, Hashable {
    /// When the controller looked.
    package var time: Timestamp
    /// The cluster's whole snapshots, oldest first.
    package var snapshots: [BackupRow] = []
    /// Snapshots that cannot be restored, by name: what is wrong with each.
    package var damaged: [DamagedSnapshot] = []
    /// Whole snapshots in the same store that are not known to be of this cluster, oldest first.
    package var others: [BackupRow] = []
    /// From the first moment that can be restored to the last; nil where there is none.
    package var window: RecoveryWindow?
    /// What cannot be restored in between, oldest first: the moments after `earliest` and before `latest` of each.
    package var gaps: [RecoveryWindow] = []
    /// Those of the gaps whose writes are archived without reliable times, so that they can be restored only by revision.
    package var revisionOnly: [RecoveryWindow] = []
    /// Where any moment can be restored, oldest first. Elsewhere in the window there are single snapshots.
    package var stretches: [RestorableStretch] = []
    /// From the first point in time that the store alone can restore to the last. Nil for a directory without a WAL archive.
    package var stored: RecoveryWindow?
    /// What only the controller's machine has, since it has not arrived in the bucket; nil where that is nothing.
    package var unsent: UnsentLog?
    /// When the next snapshot is due; nil where none is.
    package var nextRun: Timestamp?
    /// The command that shows what a restore of the newest snapshot would do; nil where there is none to restore.
    package var newestCommand: String?
    /// The recipients whose identity that command needs, and the spec is not known to have.
    package var newestMissingIdentities: [String] = []
    /// The first store, then each copy. Empty if nothing is encrypted.
    package var recipients: [StoreRecipients] = []
    /// Whether the cluster is external, so that the commands restore into a file.
    package var isExternal = false
    /// Whether the store could not be listed, so that it is not known what it has.
    package var isStoreUnreadable = false
    /// Whether the snapshots are from an earlier listing, because the store cannot be listed now.
    package var isOutOfDate = false
    package var findings: [BackupFinding] = []
    package var copies: [BackupCopyStatus] = []
    package var pendingRemovals: [PendingRemovalReport] = []
    /// What a reader must know besides: a sentence each.
    package var notes: [String] = []

    package init(time: Timestamp) {
        self.time = time
    }
}

/// The IDs of the age recipients that the backups in one store are encrypted for.
package struct StoreRecipients: Sendable, Hashable {
    /// The name of the copy; nil for the first store.
    package var copy: String?
    /// Nil if the snapshots could not be listed.
    package var snapshots: [String]?
    /// Nil if the WAL archive could not be listed.
    package var wal: [String]?

    package init(copy: String?) {
        self.copy = copy
    }
}

/// One whole snapshot.
package struct BackupRow: Sendable, Hashable {
    /// In ``keptBy``: the snapshot is of an earlier cluster whose data this one does not continue, so retention ignores it.
    package static let predecessor = "predecessor"

    package var name: String
    package var takenAt: Timestamp
    package var revision: Int64
    package var sizeBytes: Int64
    /// Where it is, as `restore --from` takes it.
    package var uri: String
    /// The id of the cluster that it was taken of, hexadecimal. Each restore begins a new one.
    package var clusterID: String
    /// The rules that keep it: `newest`, and names of fields of `spec.backup.retention`. Empty where none does, and where none
    /// applies.
    package var keptBy: [String] = []
    /// When it is removed, if each snapshot is taken at its time, and none besides; nil where that cannot be said.
    package var keptUntil: Timestamp?
    /// Whether it is gone after the next snapshot. Where no rule keeps it any more, it goes before.
    package var isRemovedNext = false
    /// When a restore of it was last tried out, and succeeded.
    package var verifiedAt: Timestamp?
    /// Bytes in the store; nil unless it is compressed or encrypted.
    package var storedBytes: Int64?
    /// The first characters of each public key that it is encrypted for. The identity of any one of them opens it.
    package var recipientIDs: [String] = []
    /// Whether the store has a pin for it.
    package var isPinned = false
    /// Why restores do not use it although it is intact, such as cold storage; nil if they do.
    package var unusableReason: String?
    /// The points in time that need it; nil if an older snapshot and the WAL archive restore them too.
    package var dependentPoints: RecoveryWindow?

    package init(name: String, takenAt: Timestamp, revision: Int64, sizeBytes: Int64, uri: String, clusterID: String) {
        self.name = name
        self.takenAt = takenAt
        self.revision = revision
        self.sizeBytes = sizeBytes
        self.uri = uri
        self.clusterID = clusterID
    }
}

/// The end of a log that is archived on the controller's machine, and not in the bucket yet.
package struct UnsentLog: Sendable, Hashable {
    /// How many at most; nil where the bucket has not told yet what it has.
    package var revisions: Int64?
    /// How old the first of it is at most.
    package var seconds: Int64

    package init(revisions: Int64?, seconds: Int64) {
        self.revisions = revisions
        self.seconds = seconds
    }
}

/// A snapshot that failed its check.
package struct DamagedSnapshot: Sendable, Hashable {
    /// The name under which damage in the store's WAL archive is listed.
    package static let archiveName = "archive"

    package var name: String
    package var reason: String

    package init(name: String, reason: String) {
        self.name = name
        self.reason = reason
    }
}

/// A time without gaps, which an archived log covers: whole seconds, as people type them.
package struct RestorableStretch: Sendable, Hashable {
    package var earliest: Timestamp
    package var latest: Timestamp
    /// What shows a restore to its last moment. For another moment, put that after `--to-time`. Empty where there is no such
    /// command, as for clusters outside the default namespace.
    package var command: String
    /// The recipients whose identity some of the period needs, and the spec is not known to have.
    package var missingIdentities: [String] = []

    package init(earliest: Timestamp, latest: Timestamp, command: String) {
        self.earliest = earliest
        self.latest = latest
        self.command = command
    }
}
