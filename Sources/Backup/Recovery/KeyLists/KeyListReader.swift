internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform
internal import WALArchive

/// Reads the key lists of a backup store, and the values that they point to. Every call blocks.
///
/// A list that is missing or cannot be read is no error. Its path is then replayed, which reports any real problem.
final class KeyListReader {
    private let catalog: CatalogSearch
    let input: HistoryInput
    /// Reads the lists. Segments and snapshots are read through the catalog's disk.
    private let disk: any Disk
    private let progress: ProgressReport?
    /// Only one path is kept in memory.
    private var last: ListedPath?
    private var hashedSnapshots: Set<String> = []
    /// The paths of the closed segments that were found to have no list.
    private(set) var unlisted: Set<String> = []

    init(_ catalog: CatalogSearch, _ input: HistoryInput, disk: any Disk, progress: ProgressReport?) {
        self.catalog = catalog
        self.input = input
        self.disk = disk
        self.progress = progress
    }

    /// Nil if the path has no entries after its snapshot, is known to have a problem, or needs its base to be rebuilt.
    func lists(along path: RecoveryPath) -> ListedPath? {
        guard path.replays, path.gap == nil, path.segments.allSatisfy({ $0.damage == nil && !$0.lacksTimes }),
            path.rebuiltBase == nil
        else { return nil }
        if let last, last.path == path { return last }
        self.last = nil
        let recent = self.input.recentKeyLists.filter { String($0.clusterID, radix: 16) == path.clusterID }
        var lists = recent
        var undecoded: [SegmentSummary] = []
        for (segment, list) in zip(path.segments, self.storedLists(of: path.segments)) {
            if let list { lists.append(list) }
            if list == nil, segment.end != nil { self.unlisted.insert(segment.path) }
            let first = Int64(clamping: max(segment.after, path.snapshot?.lastEntry ?? 0))
            let isListed = (recent + [list]).contains {
                $0?.afterRevision ?? .max <= first && $0?.lastEntry ?? 0 >= segment.last
            }
            if path.unit == .revisions, !isListed { undecoded.append(segment) }
        }
        lists += (try? self.makeLists(ofRevisionsIn: undecoded)) ?? []
        self.last = ListedPath(path, lists: lists)
        return self.last
    }

    /// The list of each segment, from any root. The catalog may have chosen the spool's copy of a segment, which has none.
    func storedLists(of segments: [SegmentSummary]) -> [KeyList?] {
        let (roots, disk) = (self.catalog.archiveRoots, self.disk)
        let lists = try? ConcurrentReads.map(segments, in: roots.first ?? "") { segment throws(BackupError) -> KeyList? in
            for root in roots {
                let path = "\(root)/\(FileName(segment.directory).leaf)/\(segment.name)\(KeyList.suffix)"
                do throws(DiskError) {
                    let list = KeyList(decoding: try disk.decodedBytes(of: path, limit: KeyList.maxSize))
                    if let list, String(list.clusterID, radix: 16) == segment.clusterID { return list }
                } catch {
                    if error.isStoreAway { throw BackupError(error) }
                }
            }
            return nil
        }
        return lists ?? segments.map { _ in nil }
    }

    /// An external cluster's segments hold events, so their lists can be made without a replay.
    private func makeLists(ofRevisionsIn segments: [SegmentSummary]) throws -> [KeyList] {
        let prefetcher = SegmentPrefetcher(segments.map(\.path), disk: self.catalog.disk)
        return try segments.enumerated().map { position, segment in
            try self.begin(position, of: segments, prefetcher)
            let marks = try ArchiveDirectory(segment.directory, disk: self.catalog.disk).times(of: segment.name)
            var builder = KeyList.Builder(after: Int64(clamping: segment.after))
            try self.forEachEntry(in: segment) { entry in
                guard entry.index - 1 == UInt64(builder.lastRevision), let revision = Int64(exactly: entry.index),
                    let record = try? RevisionRecord(decoding: entry.data)
                else { return false }
                builder.add(record.events, revision: revision, entry: entry.index)
                return true
            }
            let last = UInt64(builder.lastRevision)
            return builder.list(
                of: UInt64(segment.clusterID, radix: 16) ?? 0, through: last, marks: marks.filter { $0.index <= last })
        }
    }

    // MARK: Values

    /// The path's snapshot, after a check of its hash; nil if it has none.
    func snapshot(of path: RecoveryPath) throws(RecoveryError) -> PastState? {
        guard let snapshot = path.snapshot else { return nil }
        do throws(RecoveryError) {
            if snapshot.hasManifest, !self.input.skipsHashCheck, !self.hashedSnapshots.contains(snapshot.uri) {
                try SnapshotTrial.checkHash(snapshot, try snapshot.path, self.catalog.disk, self.progress)
                self.hashedSnapshots.insert(snapshot.uri)
            }
            return try PastState(path: try snapshot.path, disk: self.catalog.disk)
        } catch {
            throw error.causedByKeyLists
        }
    }

    /// Reads the values of the changes that lack them, and opens only the segments that have one.
    /// - Parameter body: Receives the position of a change, and its key with the value.
    func readValues(of changes: [HistoryReader.Change], _ body: (Int, KeyValue) -> Void) throws(RecoveryError) {
        for timeline in Set(changes.compactMap(\.location?.timeline)) {
            var wanted: [UInt64: [Int]] = [:]
            for (position, change) in changes.enumerated() {
                if let location = change.location, location.timeline == timeline {
                    wanted[location.entry, default: []].append(position)
                }
            }
            let segments = Self.segments(withEntries: wanted.keys.sorted(), among: self.catalog.segments(of: timeline))
            let prefetcher = SegmentPrefetcher(segments.map(\.segment.path), disk: self.catalog.disk)
            var missing = wanted.values.reduce(0) { $0 + $1.count }
            let all = segments.map(\.segment)
            for (position, (segment, lastEntry)) in segments.enumerated() {
                try self.begin(position, of: all, prefetcher)
                try self.forEachEntry(in: segment) { entry in
                    guard let positions = wanted.removeValue(forKey: entry.index) else { return entry.index < lastEntry }
                    let writes = ArchivedWrites(entry)
                    for position in positions {
                        guard let value = writes.value(of: changes[position]) else { continue }
                        missing -= 1
                        body(position, value)
                    }
                    return entry.index < lastEntry
                }
            }
            guard missing == 0 else {
                throw RecoveryError(.damaged, "", "the WAL archive lacks a value that its key lists name").causedByKeyLists
            }
        }
    }

    /// The segments that have some of the entries, each with the last one of them.
    private static func segments(
        withEntries entries: [UInt64], among all: [SegmentSummary]
    ) -> [(segment: SegmentSummary, lastEntry: UInt64)] {
        var rest = entries[...]
        return all.compactMap { segment in
            let own = rest.prefix { $0 <= segment.last }
            rest = rest.dropFirst(own.count)
            return own.last.map { (segment, $0) }
        }
    }

    private func begin(_ position: Int, of segments: [SegmentSummary], _ prefetcher: SegmentPrefetcher) throws(RecoveryError) {
        try self.catalog.context.cancellation?.check()
        prefetcher.advance(to: position)
        self.progress?(
            RecoveryProgress(
                .reading, segments[position].path, done: Int64(position), total: Int64(segments.count), unit: .segments))
    }

    private func forEachEntry(in segment: SegmentSummary, shouldContinue: (RaftEntry) -> Bool) throws(RecoveryError) {
        guard let name = SegmentName(segment.name) else { return }
        var cursor = LogReader.cursor(segment.directory, segments: [name], disk: self.catalog.disk)
        do throws(WALError) {
            while let item = try cursor.next() {
                if case .entry(let entry) = item.kind, entry.index > 0, !shouldContinue(entry) { return }
            }
        } catch {
            throw RecoveryError(readingListed: error).causedByKeyLists
        }
    }
}

/// The values that one archived entry wrote or may have written, by key.
private struct ArchivedWrites {
    /// Of an external cluster.
    private var events: [[UInt8]: KeyValue] = [:]
    /// From all branches of a transaction.
    private var requests: [[UInt8]: [PutRequest]] = [:]

    init(_ entry: RaftEntry) {
        for event in (try? RevisionRecord(decoding: entry.data))?.events ?? [] { self.events[event.kv.key] = event.kv }
        guard self.events.isEmpty, case .request(let request)? = try? EntryContent(entry) else { return }
        if case .put(let put) = request.operation { self.add(.put(put)) }
        if case .txn(let txn) = request.operation { self.add(.txn(txn)) }
    }

    private mutating func add(_ operation: RequestOp) {
        if case .put(let put) = operation { self.requests[put.key, default: []].append(put) }
        if case .txn(let txn) = operation { for nested in txn.success + txn.failure { self.add(nested) } }
    }

    /// Nil unless the entry alone shows the value and the lease.
    func value(of change: HistoryReader.Change) -> KeyValue? {
        if let stored = self.events[change.key] { return stored.modRevision == change.revision ? stored : nil }
        let puts = self.requests[change.key, default: []].filter { $0.ignoreValue || $0.value.count == change.size }
        guard let put = puts.first, !put.ignoreValue, !put.ignoreLease, puts.allSatisfy({ $0 == put }) else { return nil }
        var stored = change.event.kv
        stored.value = put.value
        stored.lease = put.lease
        return stored
    }
}
