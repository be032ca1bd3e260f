/// The rule for when a serving member may be asked to scan its keys for `HashKV`.
///
/// etcd 3.4 to 3.7 hold the backend's read lock during the scan, so the member applies no write meanwhile, and cancelling the
/// request does not end it (etcd, `hashByRev` in `server/storage/mvcc/kvstore.go`). A native member scans on another thread.
package enum HashScan {
    /// The largest `dbSizeInUse` that etcd is asked to scan. Even with small values, that takes less than 100 ms.
    package static let maxBytes: Int64 = 32 << 20

    /// - Parameter sizeInUse: The member's `dbSizeInUse`, in bytes.
    package static func isHarmless(sizeInUse: Int64, isNative: Bool = false) -> Bool { isNative || sizeInUse <= Self.maxBytes }

    /// Finds the revision of a member's last compaction by bisection, because only a scan reports it directly.
    /// - Parameters:
    ///   - known: The revision of an earlier compaction, or 0.
    ///   - revision: One that is not compacted.
    ///   - isCompacted: Whether the member refuses to read at a revision.
    /// - Returns: Nil if there was no compaction after `known`. That takes one request.
    package static func lastCompaction<Failure>(
        after known: Int64, through revision: Int64, isCompacted: (Int64) async throws(Failure) -> Bool
    ) async throws(Failure) -> Int64? {
        var (compacted, readable) = (max(1, known), revision)
        guard compacted < readable, try await isCompacted(compacted) else { return nil }
        while readable - compacted > 1 {
            let middle = compacted + (readable - compacted) / 2
            if try await isCompacted(middle) { compacted = middle } else { readable = middle }
        }
        return readable
    }
}
