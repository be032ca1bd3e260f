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

    private let paths: [String]
    private let disk: any Disk
    /// By position in `paths`.
    private var downloads: [Int: Download] = [:]

    /// - Parameter paths: The segments in the order in which they are read.
    init(_ paths: [String], disk: any Disk) {
        self.paths = paths
        self.disk = disk.stored
    }

    deinit {
        for download in self.downloads.values { download.stop() }
    }

    /// Tells it that the reader is at `paths[position]`.
    func advance(to position: Int) {
        for passed in self.downloads.keys.filter({ $0 < position }) { self.downloads.removeValue(forKey: passed)?.stop() }
        for next in self.paths.indices.dropFirst(position + 1).prefix(Self.depth)
        where self.downloads[next] == nil && SnapshotLocation.isInBucket(self.paths[next]) {
            let download = Download()
            self.downloads[next] = download
            startThread(named: "prefetch") { [path = self.paths[next], disk = self.disk] in try? download.run(path, disk) }
        }
    }

    private final class Download: Sendable {
        private let isStopped = Atomic(false)
        /// Stays open until the download is released, so that its blocks are not evicted before they are read.
        private let file = Mutex<(any DiskFile)?>(nil)

        func stop() { self.isStopped.store(true, ordering: .relaxed) }

        func run(_ path: String, _ disk: any Disk) throws(DiskError) {
            let file = try disk.open(path, .read)
            self.file.withLock { $0 = file }
            // Reading one byte of a block fetches all of it.
            for offset in stride(from: 0, to: try file.size(), by: Int(BackupDisk.blockSize)) {
                guard !self.isStopped.load(ordering: .relaxed) else { return }
                _ = try file.read(at: offset, count: 1)
            }
        }
    }
}
