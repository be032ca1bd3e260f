package import Backups
package import Platform
package import WALArchive

/// Something that holds a part of a cluster's history.
package enum HistorySource: Sendable, Hashable {
    /// A snapshot, database, data directory, WAL, spool or backup store. Its content shows which it is.
    case path(String)
    /// Backups that the caller has listed already.
    case backups(BackupSource)
    /// The data directory of a member of the cluster that is restored. If its database is beyond repair, its WAL is still used.
    /// - Parameter isRequired: Otherwise a restore leaves it out after an I/O error; see ``RestoreReport/skippedSurvivors``.
    case survivor(String, isRequired: Bool)

    /// Nil for listed backups.
    package var path: String? {
        switch self {
        case .path(let path), .survivor(let path, _): path
        case .backups: nil
        }
    }
}

/// The backups and files that a ``HistoryReader`` reads, and what it accepts of them.
package struct HistoryInput: Sendable, Hashable {
    /// In no particular order.
    package var sources: [HistorySource]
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

    package init(sources: [HistorySource]) { self.sources = sources }

    package init(_ paths: [String] = [], backups: BackupSource? = nil) {
        self.sources = paths.map { .path($0) } + [backups].compactMap { $0.map { .backups($0) } }
    }

    /// Of all sources but the listed backups.
    package var paths: [String] { self.sources.compactMap(\.path) }

    /// The listed backups, merged.
    package var backups: BackupSource? {
        var all: BackupSource?
        for case .backups(let listed) in self.sources {
            if all == nil { all = listed } else { all?.merge(listed) }
        }
        return all
    }
}
