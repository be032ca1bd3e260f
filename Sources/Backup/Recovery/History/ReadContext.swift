internal import Platform

/// The caches that a read of the history may use, and the means to end it. They change how long it takes, not what it asks for.
package struct ReadContext: Sendable {
    /// A database to continue instead of a snapshot. With it, there need not be any sources.
    ///
    /// The restore is planned as without it, but the snapshot is not read. If the database is beyond the goal, or the planned
    /// WAL does not continue it, it stays where it is, and the restore starts from its sources.
    /// ``RestoreReport/usesBuiltDatabase`` tells which happened. A restore with backups also survives the loss of the database.
    package var base: BuiltDatabase?
    /// The directory of a warm replica, which may be absent or in use by any process. If the replica has the target, a copy of
    /// it takes the place of the snapshot and of the WAL that it has replayed.
    package var replicaDirectory: String?
    package var replicaUse: ReplicaUse
    /// Has the replica's open database, if its follower has offered that to this restore.
    package var replicaHandover: ReplicaHandover?
    /// Where the replica ends for a target revision. Entries without a revision, such as a change of users, may have followed.
    package var previewedEnd: PreviewedEnd?
    package var cancellation: Cancellation?
    /// Where a replay saves the key index of its result, for a replay that continues it and for a native member's start.
    package var indexCachePath: String?
    /// False if neither will follow. An index that is there is still read.
    package var savesIndex = true
    /// The size of a database from which on it is saved, in bytes.
    var indexCacheBytes = MemberConfiguration().indexCacheBytes
    /// Whether the caller only reads the result, so that a snapshot file which needs no change is not copied.
    var readsSnapshotInPlace = false

    package init(
        base: BuiltDatabase? = nil, replicaDirectory: String? = nil, replicaUse: ReplicaUse = .copy,
        replicaHandover: ReplicaHandover? = nil, cancellation: Cancellation? = nil
    ) {
        self.base = base
        self.replicaDirectory = replicaDirectory
        self.replicaUse = replicaUse
        self.replicaHandover = replicaHandover
        self.cancellation = cancellation
    }
}

/// The last entry of the state that a preview has shown.
package struct PreviewedEnd: Sendable, Hashable {
    let timeline: String
    let entry: UInt64

    package init(timeline: String, entry: UInt64) {
        self.timeline = timeline
        self.entry = entry
    }
}

/// How a restore gets its database from the warm replica.
package enum ReplicaUse: Sendable, Hashable {
    case copy
    /// Renames the file, which removes the replica. It is copied if a follower has it open and has not handed it over.
    case take
    /// For a preview, which needs only the report. The result is an outline: the database without its keys and leases. Entries
    /// that the replica lacks are applied in the follower's memory, and discarded. Where that is not possible, it is copied.
    case outline
}
