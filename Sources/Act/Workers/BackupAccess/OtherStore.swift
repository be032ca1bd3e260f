internal import Backups
internal import ClusterState
internal import Platform
internal import Recovery
internal import Resources
internal import Runtimes
internal import StateStore
internal import WALArchive

/// Reads a store that may be another cluster's. `BackupStores.files(of:)` would make this reader's credentials those of every
/// later reader of that location.
struct OtherStore: Sendable {
    let location: BackupLocation
    private let disk: any Disk

    init(_ location: BackupLocation, _ disk: any Disk) {
        self.location = location
        if case .s3(let bucket) = location, let buckets = disk.underlyingBackupDisk {
            self.disk = buckets.reading(bucketOf: bucket)
        } else {
            self.disk = disk
        }
    }

    /// Blocks.
    func files() throws(BackupError) -> any BackupFiles {
        guard self.location.isInBucket else { return DirectoryFiles(path: self.location.path, disk: self.disk) }
        guard let buckets = self.disk as? BackupDisk else {
            throw BackupError(.refused, "\(self.location.path): buckets are not supported here")
        }
        return try buckets.stores.files(at: self.location.path).files
    }

    /// Oldest first.
    func snapshots() async throws -> [SnapshotManifest] {
        let files = try await blocking { try self.files() }
        return try await FileSnapshotStore(
            files: files, path: self.location.path, disk: self.disk, known: KnownManifests(), inspect: SnapshotInspector.inspect
        ).list().snapshots
    }

    /// The signs that the cluster of a snapshot is still being backed up. Blocks.
    /// - Returns: Whether its controller is another running process of this host, the time of its latest backup, and whether
    ///   its cluster record and its WAL archive could be read. If not, the first two may miss such a sign.
    func activity(after snapshot: SnapshotManifest) -> (hasOtherController: Bool, end: Timestamp, isComplete: Bool) {
        let record = Result { try RecordFile.record(of: snapshot.labels.uid, in: try self.files()) }
        let controller = (try? record.get()).flatMap { try? ClusterRecord(file: $0.bytes) }?.controller
        let isRecordRead = if case .success = record { true } else { false }
        let archives = "\(self.location.path)/archive"
        defer { self.disk.releasePieces(at: archives) }
        var source = BackupSource(snapshots: [snapshot], archiveRoots: [archives])
        source.clusterIDs = [snapshot.labels.clusterID]
        source.followsRestores = false
        let reader = CatalogReader(source, disk: self.disk)
        let marks = reader.contents.segments.compactMap { $0.times?.upperBound }
        return (
            controller.map { $0 != ControllerIdentity.current && $0.isRunningHere } ?? false,
            marks.reduce(snapshot.labels.takenAt) { max($0, $1) }, isRecordRead && reader.unreadableRoots.isEmpty
        )
    }
}
