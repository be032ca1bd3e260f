internal import EtcdWire
internal import Synchronization

/// The last results of clients' `HashKV` calls. A hash covers rows that a compaction drops, so it cannot be computed again once
/// its revision is compacted. etcd keeps as many for the same reason, but hashes the whole database in every compaction.
final class PastHashes: Sendable {
    private static let limit = 10
    private let responses = Mutex<[HashKVResponse]>([])

    subscript(revision: Int64) -> HashKVResponse? {
        self.responses.withLock { responses in responses.first { $0.hashRevision == revision } }
    }

    /// Keeps a hash, unless its revision was compacted already. That one can be computed again until the next compaction.
    func add(_ response: HashKVResponse) {
        guard response.hashRevision > max(0, response.compactRevision) else { return }
        self.responses.withLock { responses in
            responses.removeAll { $0.hashRevision == response.hashRevision }
            responses = responses.suffix(Self.limit - 1) + [response]
        }
    }
}
