internal import Backups
internal import Platform
internal import Synchronization

/// Downloads the WAL segments that a reader will need next, in parallel, while it works on the current one. It does nothing for
/// local files.
///
/// A ``BackupDisk`` shares the downloads of a file among all who have it open, so the reader needs no changes. Errors are left
/// for the reader to meet. The downloads stop when the prefetcher is released.
final class SegmentPrefetcher {
    /// How many segments are downloaded ahead of the reader.
    static let depth = 3
    /// The same if only their first blocks are downloaded.
    static let firstBlockDepth = 16

    private let paths: [String]
    private let disk: any Disk
    private let isFirstBlockOnly: Bool
    /// By position in `paths`.
    private var downloads: [Int: Download] = [:]

    /// - Parameters:
    ///   - paths: The segments, or other files, in the order in which they are read.
    ///   - isFirstBlockOnly: Whether to download one block of each, further ahead. A small file costs a round trip but little
    ///     space, and this stays within ``firstBlockDepth`` blocks however large the files are.
    init(_ paths: [String], disk: any Disk, isFirstBlockOnly: Bool = false) {
        self.paths = paths
        self.disk = disk.stored
        self.isFirstBlockOnly = isFirstBlockOnly
    }

    deinit {
        for download in self.downloads.values { download.stop() }
    }

    /// Tells it that the reader is at `paths[position]`.
    func advance(to position: Int) {
        for passed in self.downloads.keys.filter({ $0 < position }) { self.downloads.removeValue(forKey: passed)?.stop() }
        let (depth, limit) = self.isFirstBlockOnly ? (Self.firstBlockDepth, BackupDisk.blockSize) : (Self.depth, Int64.max)
        for next in self.paths.indices.dropFirst(position + 1).prefix(depth)
        where self.downloads[next] == nil && SnapshotLocation.isInBucket(self.paths[next]) {
            let download = Download()
            self.downloads[next] = download
            startThread(named: "prefetch") { [path = self.paths[next], disk = self.disk] in
                try? download.run(path, upTo: limit, disk)
            }
        }
    }

    private final class Download: Sendable {
        private let isStopped = Atomic(false)
        /// Stays open until the download is released, so that its blocks are not evicted before they are read.
        private let file = Mutex<(any DiskFile)?>(nil)

        func stop() { self.isStopped.store(true, ordering: .relaxed) }

        func run(_ path: String, upTo limit: Int64, _ disk: any Disk) throws(DiskError) {
            let file = try disk.open(path, .read)
            self.file.withLock { $0 = file }
            // Reading one byte of a block fetches all of it.
            for offset in stride(from: 0, to: min(try file.size(), limit), by: Int(BackupDisk.blockSize)) {
                guard !self.isStopped.load(ordering: .relaxed) else { return }
                _ = try file.read(at: offset, count: 1)
            }
        }
    }
}
