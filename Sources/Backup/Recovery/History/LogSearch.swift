internal import Backups
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import WALArchive

/// Looks for the last deletion of some keys in a range of the WAL of one part.
///
/// Reading entries costs less than replaying them. So it reads from the end until it meets a *candidate*, an entry that may
/// begin a deletion, and replays only up to there. Each segment is then downloaded once.
struct LogSearch {
    /// The most segments that are read as one piece. The piece with the candidate is kept until the replay reaches it.
    private static let maxPieceSegments = 4

    private let part: HistoryPart
    private let keys: KeyRange
    /// The entry before the range, and the last one in it.
    private let start: UInt64
    private let limit: UInt64
    /// Has seen no entry.
    private let initial: DeletionFilter
    /// The entries after this one have been read.
    private var position: UInt64
    private var found = Candidates()
    private var held: HeldSegments?

    /// - Parameters:
    ///   - isLeased: Whether one of the keys has a lease after the entry `start`.
    ///   - isNeverLeased: See ``DeletionSearch/isNeverLeased``.
    init(_ part: HistoryPart, keys: KeyRange, after start: UInt64, before end: UInt64, isLeased: Bool, isNeverLeased: Bool) {
        self.part = part
        self.keys = keys
        self.start = start
        let entries = part.entries.flatMap { $0.lowerBound <= start + 1 && start < end ? $0 : nil }
        self.limit = entries.map { min(end - 1, $0.upperBound) } ?? start
        self.position = self.limit
        self.initial = DeletionFilter(
            keys: keys, decryption: part.input.decryption, isNeverLeased: isNeverLeased, mayBeLeased: isLeased)
    }

    // MARK: Reading

    /// Reads back to the last candidate.
    /// - Returns: An entry after which no deletion begins; nil if none begins in the whole range.
    mutating func lastEntryToReplay() throws(RecoveryError) -> UInt64? {
        try self.read(after: self.start)
        return self.found.last.map { self.found.revoke ?? $0 }
    }

    /// Reads back to the end of key lists that begin with the range.
    /// - Returns: Whether no deletion begins after them.
    mutating func findsNothing(after listed: ListedPath) throws(RecoveryError) -> Bool {
        guard listed.lastEntry > self.start else { return false }
        try self.read(after: listed.lastEntry)
        guard self.found.last == nil else { return false }
        guard self.found.revoke != nil else { return true }
        // Key lists have no leases, but a key that is gone has none.
        guard self.keys.isOneKey else { return false }
        var isGone = false
        try listed.forEachChange(where: { $0 == self.keys.start }) { isGone = $1.kind == .deleted }
        return isGone
    }

    private mutating func read(after index: UInt64) throws(RecoveryError) {
        let segments = (self.part.log?.parts ?? []).flatMap { self.part.evidence.logs[$0.log].facts.segments }
            .filter { $0.entries > 0 }
        var boundaries = Set(segments.map { $0.firstIndex - min(1, $0.firstIndex) }).filter { $0 > index && $0 < self.position }
            .sorted()
        var count = 1
        while self.found.last == nil, index < self.position {
            let first = count <= boundaries.count ? boundaries[boundaries.count - count] : index
            boundaries.removeLast(min(count, boundaries.count))
            // Pieces overlap by one entry, so that the checksum chain is also checked between them.
            let filter = try self.scan(after: first, through: self.position < self.limit ? self.position + 1 : self.limit)
            self.found = filter.candidates(before: self.found)
            if self.found.last != nil {
                let read = segments.filter { first < $0.lastIndex && $0.firstIndex <= self.position }
                self.held = HeldSegments(read.map(\.path), disk: self.part.disk)
            }
            self.position = first
            count = min(2 * count, Self.maxPieceSegments)
        }
    }

    private func scan(after index: UInt64, through last: UInt64) throws(RecoveryError) -> DeletionFilter {
        var filter = self.initial
        var stream = EntryStream(self.part, after: index)
        stream.prefetches = true
        stream.lastNeeded = last
        var interval = ProgressInterval()
        while stream.next <= last, let entry = try stream.nextEntry() {
            if interval.isDue(after: entry.data.count) {
                try self.part.context.cancellation?.check()
                let done = self.limit - self.position + min(entry.index, self.position) - index
                self.part.progress?(
                    RecoveryProgress(
                        .reading, stream.file, done: Int64(clamping: done), total: Int64(clamping: self.limit - self.start),
                        unit: .entries))
            }
            filter.add(entry, isRevisionRecord: self.part.evidence.hasRevisionRecords)
        }
        return filter
    }

    // MARK: Replaying

    /// Replays entries onto a copy of the newest database before them. Compactions are applied, so the copy grows no larger
    /// than the cluster's database did. It normally ends with the state just before the deletion.
    /// - Parameters:
    ///   - initial: Has seen the versions of the keys in that database.
    ///   - builds: Whether to make the checks and the report of a restore; see ``Deletion/built``.
    mutating func findDeletion(continuing initial: DeletionTrace, builds: Bool) throws(RecoveryError) -> Deletion? {
        guard let end = try self.lastEntryToReplay(), let last = self.found.last else { return nil }
        defer { self.held = nil }
        let (times, decryption) = (EntryTimes(self.part.evidence.marks), self.part.input.decryption)
        var trace = initial
        // The entry that began the last deletion so far.
        var beginning: UInt64?
        var observer = ReplayObserver(keys: self.keys, lastEntry: end)
        observer.onChange = { replayed in
            for event in replayed.events {
                var change = HistoryReader.Change(event)
                change.time = times.time(of: replayed.index)?.roundedUp
                trace.add(decryption?(change) ?? change)
            }
            if trace.last?.revision == replayed.revision { beginning = replayed.index }
        }
        // A key that is being deleted must be written before another deletion can begin.
        let first = self.keys.isOneKey ? self.found.firstAfterWrites : nil
        observer.pauses = [first ?? last, last, end]
        observer.shouldContinue = { index, _ in
            if let first, first <= index, beginning == index { return false }
            return index < last || index < end && trace.isLeased
        }
        var part = self.part
        part.observer = observer
        // A restore starts from the newest database. The observer ends its replay, so any later revision serves as its target.
        let isRestore = builds && part.evidence.databases.allSatisfy { $0.index <= self.start }
        let built = isRestore ? try StateBuilder.build(.revision(.max), from: part) : nil
        let state =
            if let built { built.state } else { try part.replay(from: try part.bases(for: .index(end))[0], to: .index(end)) }
        guard var found = trace.last, found.revision != initial.last?.revision else { return nil }
        found.database = state
        if let built, let backups = part.backups, state.revision == found.revision - 1 { found.built = (built, backups) }
        return found
    }
}

/// The entries that may begin a deletion, by their indexes.
private struct Candidates {
    var last: UInt64?
    /// The last lease revocation after it. That is a candidate only if one of the keys has a lease then.
    var revoke: UInt64?
    /// The first one after which nothing writes a key without marking it as terminating.
    var firstAfterWrites: UInt64?
    /// Whether any entry may be such a write.
    var hasWrites = false
}

/// Recognizes the entries that may delete a key or mark it as terminating. It must see the entries in their order.
private struct DeletionFilter {
    let keys: KeyRange
    let decryption: ValueDecryption?
    let isNeverLeased: Bool
    /// Revoking a lease deletes keys that the entry does not name.
    var mayBeLeased: Bool
    var found = Candidates()
    /// Whether the entry that is being examined may write a key without marking it as terminating.
    var isWrite = false

    mutating func add(_ entry: RaftEntry, isRevisionRecord: Bool) {
        self.isWrite = false
        if self.matches(entry, isRevisionRecord: isRevisionRecord) {
            self.found.last = entry.index
            self.found.revoke = nil
            self.found.firstAfterWrites = self.found.firstAfterWrites ?? entry.index
        }
        guard self.isWrite else { return }
        self.found.firstAfterWrites = nil
        self.found.hasWrites = true
    }

    /// Joins what it has found with what the entries after its own have shown, among which was no candidate.
    func candidates(before later: Candidates) -> Candidates {
        var all = self.found
        all.revoke = later.revoke ?? all.revoke
        if self.mayBeLeased, let revoke = all.revoke {
            all.last = revoke
            all.revoke = nil
        }
        if later.hasWrites {
            all.firstAfterWrites = nil
            all.hasWrites = true
        }
        return all
    }

    private mutating func matches(_ entry: RaftEntry, isRevisionRecord: Bool) -> Bool {
        if isRevisionRecord {
            guard let events = try? RevisionRecord(decoding: entry.data).events else { return true }
            return events.count { self.keys.contains($0.kv.key) && ($0.type == .delete || self.terminates($0.kv)) } > 0
        }
        guard case .request(let request)? = try? EntryContent(entry) else { return false }
        switch request.operation {
        case .put(let put): return self.matches(.put(put))
        case .deleteRange(let delete): return self.matches(.deleteRange(delete))
        case .txn(let txn): return self.matches(.txn(txn))
        case .leaseRevoke:
            if !self.mayBeLeased, !self.isNeverLeased { self.found.revoke = entry.index }
            return self.mayBeLeased
        default: return false
        }
    }

    private mutating func matches(_ operation: RequestOp) -> Bool {
        switch operation {
        case .range: return false
        case .deleteRange(let delete): return KeyRange(delete.key, delete.rangeEnd).overlaps(self.keys)
        case .txn(let txn): return (txn.success + txn.failure).count { self.matches($0) } > 0
        case .put(let put):
            guard self.keys.contains(put.key) else { return false }
            if put.lease != 0 { self.mayBeLeased = true }
            return self.terminates(KeyValue(key: put.key, value: put.value))
        }
    }

    /// Whether a value marks its object as terminating. Any other is recorded as a write.
    private mutating func terminates(_ stored: KeyValue) -> Bool {
        let isTerminating = DeletionTracker.isTerminating((self.decryption?(stored) ?? stored).value)
        if !isTerminating { self.isWrite = true }
        return isTerminating
    }
}

extension KeyRange {
    fileprivate var isOneKey: Bool { self == KeyRange(key: self.start) }
}
