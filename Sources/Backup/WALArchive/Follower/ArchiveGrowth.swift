internal import EtcdWire

/// Estimates how many bytes of WAL follow a snapshot.
///
/// Entries that this controller has archived are counted. Of earlier ones only the stored size is known, which may be
/// compressed, so the larger of the two figures is still a lower bound.
struct ArchiveGrowth: Sendable {
    /// Entries are counted in batches of about this many bytes.
    private static let batchBytes: Int64 = 256 << 10

    /// The last entry of a snapshot, and the size of the closed segments after it in the store.
    var stored: (entry: UInt64, bytes: Int64)?
    private var clusterID: UInt64 = 0
    private var batches: [(last: UInt64, bytes: Int64)] = []

    mutating func add(_ entries: [RaftEntry], of clusterID: UInt64, forgettingThrough snapshotEntry: UInt64) {
        if clusterID != self.clusterID { self = ArchiveGrowth(clusterID: clusterID) }
        self.batches.removeFirst(self.batches.prefix { $0.last <= snapshotEntry }.count)
        guard let last = entries.last?.index else { return }
        var bytes = Int64(entries.reduce(0) { $0 + $1.data.count })
        if let open = self.batches.last, open.bytes < Self.batchBytes { bytes += self.batches.removeLast().bytes }
        self.batches.append((last, bytes))
    }

    func bytes(after snapshotEntry: UInt64) -> Int64 {
        let counted = self.batches.reduce(0) { $1.last > snapshotEntry ? $0 + $1.bytes : $0 }
        return max(counted, self.stored.flatMap { $0.entry == snapshotEntry ? $0.bytes : nil } ?? 0)
    }
}

extension ArchiveGrowth {
    fileprivate init(clusterID: UInt64) {
        self.init()
        self.clusterID = clusterID
    }
}
