internal import EtcdWire
internal import Glibc
internal import Platform
internal import WriteAheadLog

/// The entries of a stretch of a log in order, each as the last leader left it.
struct StretchEntries {
    private let facts: LogFacts
    private let stretch: LogStretch
    private var cursor: LogCursor
    private let prefetcher: SegmentPrefetcher
    /// The segments that the cursor reads, and which of them it is in.
    private let segments: [SegmentName]
    private var position = 0
    /// The index of the entry that comes next.
    private(set) var next: UInt64

    /// - Parameter index: The entry after it comes first.
    init(_ facts: LogFacts, _ stretch: LogStretch, after index: UInt64, disk: any Disk) {
        self.facts = facts
        self.stretch = stretch
        self.next = index + 1
        let segments = facts.segments[stretch.segments].map(\.name)
        let first = segments.lastIndex { $0.index <= index + 1 } ?? segments.startIndex
        self.segments = Array(segments[first...])
        self.cursor = LogReader.cursor(facts.directory, segments: self.segments, disk: disk)
        self.prefetcher = SegmentPrefetcher(self.segments.map { "\(facts.directory)/\($0)" }, disk: disk)
    }

    /// The file of the entry that was returned last.
    var file: String { "\(self.facts.directory)/\(self.segments[self.position])" }

    /// Starts to download the next segments, for a reader that will need them.
    func prefetch() { self.prefetcher.advance(to: self.position) }

    /// - Throws: Also past the stretch's last entry. With ``RecoveryError/needsVerification``, because this may be the first
    ///   time that a segment is read.
    mutating func nextEntry() throws(RecoveryError) -> RaftEntry {
        do throws(WALError) {
            while let item = try self.cursor.next() {
                // Many readers need only a few entries, so nothing is prefetched before the second segment.
                while self.segments[self.position] != item.segment {
                    self.position += 1
                    self.prefetcher.advance(to: self.position)
                }
                guard case .entry(let entry) = item.kind, entry.index == self.next,
                    entry.term == self.stretch.runs.first(where: { $0.first <= entry.index && entry.index <= $0.last })?.term
                else { continue }
                self.next += 1
                return entry
            }
        } catch {
            var failure = RecoveryError(readingListed: error)
            failure.needsVerification = !failure.isStoreAway && error.cause?.code != ENOENT
            throw failure
        }
        var failure = RecoveryError(
            .damaged, self.facts.directory, "entry \(self.next) disappeared while the WAL was read: is a member running?")
        failure.needsVerification = true
        throw failure
    }
}
