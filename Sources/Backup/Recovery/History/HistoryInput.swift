package import Backups
package import Platform
package import WALArchive

/// The backups and files that a ``HistoryReader`` reads, and what it accepts of them.
package struct HistoryInput: Sendable, Hashable {
    /// Paths of snapshots, databases, data directories, WALs and backup stores, in no particular order.
    package var sources: [String]
    /// Backups that the caller has listed already, to be used with the sources.
    package var backups: BackupSource?
    /// The cluster whose backups are meant, if a store among the sources is shared by several.
    package var sourceClusterName: String?
    package var options = RecoveryOptions()
    /// The releases, such as `3.5.30`, that the members ran which wrote the WAL. Empty if they are not known. They decide on
    /// transactions that releases disagree about.
    package var sourceReleases: [String] = []
    /// Whether ``sourceReleases`` counts alone. Otherwise the release in the snapshot's manifest is added.
    package var overridesRecordedRelease = false
    /// Times at which entries were seen, from an archive.
    package var timeMarks: [TimeMark] = []
    /// Uses a snapshot whose hash is missing or wrong.
    package var skipsHashCheck = false
    /// Takes what is readable of a damaged database among the sources, even if keys are lost or wrong; see ``Salvage``.
    package var allowsDamagedDatabase = false
    /// Uses sources of different clusters as if they were of one.
    package var allowsForeignSources = false
    /// Refuses a member's WAL without any database, unless a damaged log is allowed. It is for files of unknown origin: a member
    /// that was started on a copied database can write exactly the WAL of a new cluster.
    package var requiresDatabase = false
    /// Whether damage that may hide a later deletion is only reported. That suits work which overwrites nothing.
    var toleratesHiddenDeletions = false
    /// See ``LogArchives/recentKeyLists(of:through:)``.
    package var recentKeyLists: [KeyList] = []
    /// Whether to replay the WAL archive even where it has key lists.
    package var ignoresKeyLists = false
    /// For questions about Kubernetes objects. A database that is built keeps its values as they are stored.
    package var decryption: ValueDecryption?
    /// A database to continue instead of a snapshot. With it, there need not be any sources or backups.
    ///
    /// The restore is planned as without it, but the snapshot is not read. If the database is beyond the goal, or the planned
    /// WAL does not continue it, it stays where it is, and the restore starts from its other sources.
    /// ``RestoreReport/usesBuiltDatabase`` tells which happened. A restore with backups also survives the loss of the database.
    package var base: BuiltDatabase?
    /// The directory of a warm replica, which may be absent or in use by any process. If the replica has the target, a copy of
    /// it takes the place of the snapshot and of the WAL that it has replayed.
    package var replicaDirectory: String?
    package var replicaUse = ReplicaUse.copy
    /// Has the replica's open database, if its follower has offered that to this restore.
    package var replicaHandover: ReplicaHandover?
    /// Where the replica ends for a target revision. Entries without a revision, such as a change of users, may have followed.
    package var previewedEnd: PreviewedEnd?
    package var cancellation: Cancellation?

    package init(_ sources: [String] = [], backups: BackupSource? = nil) {
        self.sources = sources
        self.backups = backups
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
