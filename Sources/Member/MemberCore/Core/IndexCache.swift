internal import EtcdFiles
internal import Platform
internal import Store

/// Decides when a member saves its key index, so that its next start need not read every row.
///
/// The cache ends when a compaction removes a row that is newer than it; see ``IndexImage``. Kubernetes compacts up to the
/// revision that it saw at its previous compaction, so a cache that is saved after each one stays valid through the next.
struct IndexCacheSchedule {
    private let minimumBytes: Int64
    private let interval: Duration
    private var savedAt: Duration?

    init(_ configuration: MemberConfiguration) {
        self.minimumBytes = configuration.indexCacheBytes
        self.interval = configuration.indexCacheInterval
    }

    /// Whether the database is so large that a start should not read all of it.
    func applies(to backend: BoltBackend) -> Bool { backend.inUseBytes >= self.minimumBytes }

    /// - Parameter uptime: Nil when the member stops.
    func isDue(_ store: borrowing Store, _ backend: BoltBackend, at uptime: Duration?) -> Bool {
        guard self.applies(to: backend), !store.isCompacting else { return false }
        if let uptime, let savedAt, uptime - savedAt < self.interval { return false }
        guard let stamp = backend.indexStamp else { return true }
        return stamp.compactRevision < store.compactRevision
            || store.revision - stamp.revision >= max(10_000, store.counts.keys / 16)
    }

    mutating func recordSave(at uptime: Duration) { self.savedAt = uptime }
}

/// Saves a key index, on a thread that nothing waits for. One runs at a time. A failure only makes the next start slower.
package struct IndexCacheWrite: Sendable {
    let image: IndexImage
    let stamp: UInt64
    let file: StampedFile

    /// - Parameter freeBytes: What the disk of a path has left; nil if that is not known.
    package func run(freeBytes: (_ path: String) -> Int64? = { _ in nil }) {
        self.file.write(stamp: self.stamp, freeBytes: { freeBytes(self.file.path) }, self.image.encode)
    }
}
