internal import Backups
internal import Platform

/// Compares the replay of an external cluster's archive with the HashKV that the cluster itself reported. Every call blocks.
enum ArchiveHashCheck {
    /// - Returns: A sentence without its full stop; nil if the hashes are equal, or cannot be compared.
    static func mismatch(
        along path: RecoveryPath, with expected: MemberHash, _ scratch: String, _ reader: CatalogReader
    ) throws(RecoveryError) -> String? {
        guard let start = path.snapshot?.lastEntry, start < expected.revision, expected.revision <= path.lastEntry else {
            return nil
        }
        return try reader.withState(at: .revision(expected.revision), along: path, scratch: scratch) {
            built throws(RecoveryError) in
            guard built.report.compactRevision <= expected.compactRevision else { return nil }
            let found = try KeyHash.totals(
                built.state.file.path, at: expected.revision, compactedTo: expected.compactRevision, disk: built.state.disk)
            // Without a live key, etcd hashes whatever its compaction has not removed yet.
            guard found.hash != expected.hash, found.live > 0 || expected.compactRevision == 0 else { return nil }
            return "replaying revisions \(start + 1) to \(expected.revision) gives HashKV \(found.hash ?? 0), but the cluster "
                + "reported \(expected.hash)"
        }
    }
}
