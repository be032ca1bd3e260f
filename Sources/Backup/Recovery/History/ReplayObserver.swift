internal import Backups
internal import Platform

/// Follows a ``Replay``, so that a question about the history needs no replay of its own.
///
/// At a *pause*, the replay commits all earlier entries, and applies the entry in memory only. The observer then knows what the
/// entry does, while the database's file has the state before it. If the replay ends there, the entry is discarded.
struct ReplayObserver {
    /// The keys whose changes ``onChange`` receives; nil for none.
    var keys: KeyRange?
    /// Receives each change in order, including those that a later compaction removes.
    var onChange: (Replay.Change) -> Void = { _ in }
    /// Receives the path of each segment when its first entry is read. Reading it now needs no download and no decoding.
    var onSegment: (String) -> Void = { _ in }
    /// The indexes of the entries to pause at.
    var pauses: [UInt64] = []
    /// Called at each pause, after ``onChange``, with the entry's index and the path of the database.
    var shouldContinue: (UInt64, String) throws(RecoveryError) -> Bool = { _, _ in true }
    /// The entry after which the replay ends at the latest. It takes the place of the replay's goal.
    var lastEntry: UInt64?
}

/// Keeps the downloads of segments that were read ahead of a replay. Otherwise a long replay evicts them before it gets there.
struct HeldSegments {
    /// A ``BackupDisk`` keeps the blocks of open files, and closes a file when it is released.
    private let files: [any DiskFile]

    /// Errors are left for the replay to meet. Local files are not opened.
    init(_ paths: [String], disk: any Disk) {
        self.files = paths.filter(SnapshotLocation.isInBucket).compactMap { try? disk.stored.open($0, .read) }
    }
}
