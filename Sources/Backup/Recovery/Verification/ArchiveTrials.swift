internal import Backups
internal import Platform
internal import WALArchive

/// Replays paths for a verification, each once. Every call blocks.
///
/// An archive may be far larger than the space for downloads. So a path is first replayed as it was listed, and each segment is
/// verified while the replay has it open. If that shows the listing to be right, the result stands. Otherwise the catalog has
/// another path, which is replayed in turn.
struct ArchiveTrials {
    struct Outcome {
        var replay: ReplayResult
        /// How the replay differs from the HashKV that an external cluster reported: a sentence without its full stop.
        /// Nil if the hashes are equal, or cannot be compared.
        var mismatch: String?
    }

    /// All that an outcome depends on.
    private struct Key: Hashable {
        var lineage: [RecoveryPath]
        var hash: MemberHash?

        init(_ path: RecoveryPath, _ hash: MemberHash?) {
            self.hash = hash
            self.lineage = path.lineage
            for place in self.lineage.indices {
                self.lineage[place].rebuiltBase = nil
                // A replay reads all time marks itself.
                self.lineage[place].segments = self.lineage[place].segments.map { segment in
                    var plain = segment
                    plain.isVerified = false
                    plain.runs = []
                    plain.hasOnlyUnconfirmedTimes = false
                    plain.seenAt = [:]
                    return plain
                }
            }
        }
    }

    /// A path that does not exist. Nothing is left there.
    private let scratch: String
    private var outcomes: [Key: Outcome] = [:]

    init(scratch: String) {
        self.scratch = scratch
    }

    /// Replays a path that was only listed, and verifies the segments that the replay reaches.
    /// - Throws: If a file cannot be read, or the scratch space is full. Any other failure may be the listing's.
    mutating func replayListed(
        _ path: RecoveryPath, expecting hash: MemberHash?, _ reader: inout CatalogReader
    ) throws(RecoveryError) {
        // The replay may need no entry of the first one.
        try reader.verify(Array(path.segments.prefix(1)))
        var unread = Dictionary(path.segments.dropFirst().filter { !$0.isVerified }.map { ($0.path, $0) }) { first, _ in first }
        var verified: [SegmentSummary] = []
        // The replay has read all time marks before it opens a segment.
        let paths = path.segments.map(\.path).filter { unread[$0] != nil }
        let positions = Dictionary(zip(paths, paths.indices)) { first, _ in first }
        let prefetchers = reader.firstBlockPrefetchers(of: paths)
        do throws(RecoveryError) {
            self.outcomes[Key(path, hash)] = try self.replay(path, hash, reader) { [inventory = reader.inventory] file in
                if let position = positions[file] { for prefetcher in prefetchers { prefetcher.advance(to: position) } }
                guard let listed = unread.removeValue(forKey: file), let found = try? inventory.verify(listed) else { return }
                verified.append(found)
            }
        } catch {
            guard error.code != .disk || error.needsVerification, !error.isOutOfSpace else { throw error }
        }
        reader.accept(verified)
    }

    /// The outcome of a path whose segments are verified. Its gap, if any, is known to the caller.
    func outcome(of path: RecoveryPath, expecting hash: MemberHash?, _ reader: CatalogReader) throws(RecoveryError) -> Outcome {
        if let known = self.outcomes[Key(path, hash)] { return known }
        return try self.replay(path, hash, reader) { _ in }
    }

    private func replay(
        _ path: RecoveryPath, _ hash: MemberHash?, _ reader: CatalogReader, onSegment: @escaping (String) -> Void
    ) throws(RecoveryError) -> Outcome {
        let disk = reader.inventory.disk
        var mismatch: String?
        var observer = ReplayObserver(onSegment: onSegment)
        var compare: (String) throws(RecoveryError) -> Void = { _ in }
        // The entries of an external cluster are its revisions.
        if let hash, let start = path.snapshot?.lastEntry, start < hash.revision, hash.revision <= path.lastEntry {
            observer.pauses = [UInt64(hash.revision) + 1]
            compare = { database throws(RecoveryError) in
                mismatch = try Self.mismatch(of: database, replayedAfter: start, with: hash, disk)
            }
        }
        observer.shouldContinue = { [compare] _, database throws(RecoveryError) in
            try compare(database)
            return true
        }
        return try reader.withLatestState(along: path, observer: observer, scratch: self.scratch) {
            built throws(RecoveryError) in
            if built.report.revision == hash?.revision { try compare(built.state.file.path) }
            return Outcome(
                replay: ReplayResult(revision: built.report.revision, writtenBy: built.report.writtenBy), mismatch: mismatch)
        }
    }

    /// - Parameter database: Ends with the revision of the hash.
    private static func mismatch(
        of database: String, replayedAfter start: UInt64, with expected: MemberHash, _ disk: any Disk
    ) throws(RecoveryError) -> String? {
        guard try DatabaseSummary.open(database, disk: disk).compactRevision <= expected.compactRevision else { return nil }
        let found = try KeyHash.totals(database, at: expected.revision, compactedTo: expected.compactRevision, disk: disk)
        // Without a live key, etcd hashes whatever its compaction has not removed yet.
        guard found.hash != expected.hash, found.live > 0 || expected.compactRevision == 0 else { return nil }
        return "replaying revisions \(start + 1) to \(expected.revision) gives HashKV \(found.hash ?? 0), but the cluster "
            + "reported \(expected.hash)"
    }
}
