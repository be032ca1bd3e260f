internal import Dispatch
internal import EtcdWire
internal import Platform
internal import Recovery
internal import Resources
internal import Synchronization

/// All that a previewed restore by prefix would write, so that its approval needs neither a snapshot nor the backups.
struct PrefixPreview: Sendable {
    /// Bytes of keys and values. A larger restore is planned again.
    private static let maxBytes = 32 << 20
    /// Beyond this many keys under the prefix, listing them costs a member more than a snapshot.
    private static let maxExistingKeys = 50_000

    private let request: UndeleteRequest
    private let clusterID: UInt64
    /// Before the checks. Its files are gone, so only its lists can be read.
    let candidates: Undeletion
    let checks: PrefixRestoreChecks
    let families: [[Undeletion.Key]]
    let values: [[UInt8]: [UInt8]]

    /// Nil if it is too large, or depends on leases, which may expire. Blocks.
    init?(
        _ request: UndeleteRequest, clusterID: UInt64, candidates: Undeletion, checks: PrefixRestoreChecks, found: Undeletion
    ) throws(RecoveryError) {
        guard found.existingCount <= Self.maxExistingKeys, found.missing.allSatisfy({ $0.lease == 0 }),
            found.missing.reduce(0, { $0 + $1.key.count + $1.size }) <= Self.maxBytes
        else { return nil }
        var approval = request
        approval.isApproved = true
        approval.list = found.list
        self.request = approval
        self.clusterID = clusterID
        self.candidates = candidates
        self.checks = checks
        self.families = try found.families()
        self.values = Dictionary(uniqueKeysWithValues: zip(found.missing.map(\.key), try found.values(of: found.missing)))
    }

    /// Whether this is what a request approves, and the prefix still has the keys that it had.
    func isValid(for approval: UndeleteRequest, in client: any KeyValueClient) async throws(EtcdError) -> Bool {
        guard approval == self.request else { return false }
        let (keys, seen) = (KeyRange(prefix: KeyText.bytes(approval.prefix)), self.candidates.seenRevision)
        var range = RangeRequest(
            key: keys.start.isEmpty ? [0] : keys.start, rangeEnd: keys.end ?? [0], limit: 500, keysOnly: true)
        var count = 0
        while true {
            let page = try await client.range(range)
            guard page.header.clusterID == self.clusterID, page.header.revision >= seen,
                page.kvs.allSatisfy({ $0.createRevision <= seen })
            else { return false }
            count += page.kvs.count
            guard page.more, let last = page.kvs.last else { return count == self.candidates.existingCount }
            range.key = last.key + [0]
        }
    }
}

/// Keeps the controller's last ``PrefixPreview`` in memory, for as long as a plan can be approved.
package final class PrefixPreviews: Sendable {
    private let state = Mutex<(number: Int, cluster: String, preview: PrefixPreview?)>((0, "", nil))

    package init() {}

    /// - Parameter cluster: Its UID.
    func keep(_ preview: PrefixPreview, of cluster: String) {
        let number = self.state.withLock { state in
            state = (state.number + 1, cluster, preview)
            return state.number
        }
        DispatchQueue.global().asyncAfter(deadline: .now() + OneTimeRequests.timeout / .seconds(1)) { [weak self] in
            self?.state.withLock { if $0.number == number { $0.preview = nil } }
        }
    }

    func take(of cluster: String) -> PrefixPreview? {
        self.state.withLock { $0.cluster == cluster ? $0.preview.take() : nil }
    }
}
