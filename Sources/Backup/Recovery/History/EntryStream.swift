internal import EtcdFiles
internal import EtcdWire
internal import Glibc
internal import Platform

/// Reads the entries of the parts of a WAL in order, each as the last leader left it. A copy that was made before the first
/// entry reads them again.
struct EntryStream {
    private let logs: [RestoreEvidence.Log]
    private var parts: ArraySlice<LogChoice.Part>
    private let disk: any Disk
    /// Whether to download segments ahead from the start. Otherwise that begins with the second one.
    var prefetches = false
    /// No segment after the one with this entry is downloaded ahead.
    var lastNeeded = UInt64.max
    /// See ``ReplayObserver/onSegment``.
    var onSegment: (String) -> Void = { _ in }
    /// The open part: its cursor, its segments, and which of them the cursor is in.
    private var cursor: LogCursor?
    private var prefetcher: SegmentPrefetcher?
    private var segments: [SegmentFacts] = []
    private var position = 0
    /// The index of the entry that comes next.
    private(set) var next: UInt64

    /// - Parameter index: The entry after it comes first.
    init(_ parts: [LogChoice.Part], of logs: [RestoreEvidence.Log], after index: UInt64, disk: any Disk) {
        self.logs = logs
        self.parts = parts[...]
        self.disk = disk
        self.next = index + 1
    }

    init(_ part: HistoryPart, after index: UInt64) {
        self.init(part.log?.parts ?? [], of: part.evidence.logs, after: index, disk: part.disk)
    }

    /// The file of the entry that was returned last.
    var file: String { self.segments.isEmpty ? "" : self.segments[self.position].path }

    /// - Returns: Nil after the last entry.
    /// - Throws: With ``RecoveryError/needsVerification``, because this may be the first time that a segment is read.
    mutating func nextEntry() throws(RecoveryError) -> RaftEntry? {
        while let part = self.parts.first, part.last < self.next {
            self.parts.removeFirst()
            self.cursor = nil
        }
        guard let log = self.parts.first.map({ self.logs[$0.log] }) else { return nil }
        var isNewSegment = self.cursor == nil
        if self.cursor == nil { self.open(log) }
        do throws(WALError) {
            while let item = try self.cursor?.next() {
                while self.segments[self.position].name != item.segment {
                    self.position += 1
                    self.prefetcher?.advance(to: self.position)
                    isNewSegment = true
                }
                guard case .entry(let entry) = item.kind, entry.index == self.next,
                    entry.term == log.stretch.term(at: self.next)
                else { continue }
                self.next += 1
                if isNewSegment { self.onSegment(self.file) }
                return entry
            }
        } catch {
            var failure = RecoveryError(readingListed: error)
            failure.needsVerification = !failure.isStoreAway && error.cause?.code != ENOENT
            throw failure
        }
        let what = "entry \(self.next) disappeared while the WAL was read: is a member running?"
        var failure = RecoveryError(.damaged, log.facts.directory, what)
        failure.needsVerification = true
        throw failure
    }

    private mutating func open(_ log: RestoreEvidence.Log) {
        let segments = log.facts.segments[log.stretch.segments]
        self.segments = Array(segments[(segments.lastIndex { $0.name.index <= self.next } ?? segments.startIndex)...])
        self.position = 0
        self.cursor = LogReader.cursor(log.facts.directory, segments: self.segments.map(\.name), disk: self.disk)
        let needed = self.segments.prefix { $0.name.index <= self.lastNeeded }
        self.prefetcher = SegmentPrefetcher(needed.map(\.path), disk: self.disk)
        if self.prefetches { self.prefetcher?.advance(to: 0) }
    }
}
