internal import Backups
internal import Platform

/// How a ``CatalogSearch`` reads the snapshot of a path before it offers the path.
enum SnapshotReading {
    /// Compares its hash with its manifest.
    case hash
    /// The same, while it is decoded into the database of a restore.
    case place(SnapshotPlacement)
    /// Not at all, because a ``BuiltDatabase`` is to stand in for it.
    case skip
}

/// What has been done with the snapshot of a chosen path.
enum SnapshotState {
    case unverified
    /// Its hash matches its manifest.
    case hashed
    /// It is hashed, and its image is the database of the restore.
    case placed
    /// Only its manifest is to be read.
    case skipped
}

/// The directory that snapshots are decoded into, and which of them is there.
final class SnapshotPlacement {
    let writer: DataDirectoryWriter
    /// The URI of the snapshot whose verified image is the writer's database. Nil once a build may have changed it.
    var uri: String?

    init(_ writer: DataDirectoryWriter) {
        self.writer = writer
    }
}

extension DatabaseSummary {
    /// Describes the snapshot of a path without opening it; nil if it must be opened.
    static func ofSnapshot(
        in backups: ChosenBackups?, writer: DataDirectoryWriter, disk: any Disk
    ) throws(RecoveryError) -> DatabaseSummary? {
        guard let backups, let snapshot = backups.path.snapshot, snapshot.hasManifest else { return nil }
        switch backups.snapshotState {
        case .unverified, .hashed: return nil
        case .skipped: return try DatabaseSummary(snapshot)
        case .placed:
            let original = try DatabaseSummary(snapshot).file
            var summary = try writer.readCopy(of: original) { copy throws(RecoveryError) in
                try DatabaseSummary(copy, source: 0, disk: disk)
            }
            summary?.file = original
            return summary
        }
    }
}
