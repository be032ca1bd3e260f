internal import Backups
internal import Platform
internal import WALArchive

/// The small files beside an archived segment that a restore has chosen.
struct SegmentMetadata: Sendable {
    /// How many segments are read between two reports of progress.
    private static let batchSize = 64

    /// Nil unless it was asked for, and agrees with the listing.
    var manifest: ArchivedSegment?
    var marks: Result<[TimeMark], BackupError>

    /// Reads the files of segments of one archive, several at a time. Blocks.
    /// - Parameter needsManifests: Whether to read the manifests of the segments that were only listed.
    /// - Throws: Only if the store is unavailable.
    static func read(
        _ segments: [SegmentSummary], needsManifests: Bool, disk: any Disk, progress: ProgressReport?
    ) throws(RecoveryError) -> [SegmentMetadata] {
        var all: [SegmentMetadata] = []
        while all.count < segments.count {
            let batch = Array(segments[all.count...].prefix(Self.batchSize))
            let directory = ArchiveDirectory(batch[0].directory, disk: disk)
            progress?(
                RecoveryProgress(
                    .reading, directory.path, done: Int64(all.count), total: Int64(segments.count), unit: .segments))
            all += try RecoveryError.inStore { () throws(BackupError) in
                try ConcurrentReads.map(batch, in: directory.path) { segment throws(BackupError) in
                    try SegmentMetadata(segment, in: directory, needsManifest: needsManifests && !segment.isVerified)
                }
            }
        }
        return all
    }

    private init(_ segment: SegmentSummary, in directory: ArchiveDirectory, needsManifest: Bool) throws(BackupError) {
        self.marks = Result { () throws(BackupError) in try directory.times(of: segment.name) }
        if case .failure(let error) = self.marks, error.code == .unavailable { throw error }
        guard needsManifest, let manifest = try directory.manifest(of: segment.name), manifest.name == segment.name,
            manifest.clusterID == segment.clusterID, manifest.after.index == segment.after, manifest.last.index == segment.last
        else { return }
        self.manifest = manifest
    }
}
