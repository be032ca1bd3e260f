internal import Backups
internal import EtcdWire
package import Platform
package import WALArchive

extension HistoryReader {
    /// How many closed WAL segments were found to have no key list.
    package var unlistedSegmentCount: Int { self.keyLists?.unlisted.count ?? 0 }

    /// Runs work that reads the history. If the key lists lead to something that cannot be read, it is run again without them.
    package func withReplayFallback<Value>(_ work: () throws(RecoveryError) -> Value) throws(RecoveryError) -> Value {
        let notes = self.notes
        do throws(RecoveryError) { return try work() } catch {
            guard error.needsReplay, self.keyLists != nil else { throw error }
        }
        self.keyLists = nil
        self.notes = notes
        return try work()
    }

    /// Reads the values that changes from key lists lack.
    package func addingValues(to changes: [Change]) throws(RecoveryError) -> [Change] {
        var complete = changes
        try self.keyLists?.readValues(of: changes) { position, stored in
            complete[position].event.kv = stored
            complete[position].location = nil
            if let decryption = self.input.decryption { complete[position] = decryption(complete[position]) }
        }
        return complete
    }

    /// Replays the WAL archive wherever a closed segment has no key list, or one that lacks revisions.
    /// - Parameter store: Receives each new list, with the name of its segment and its archive.
    /// - Returns: How many there were.
    package func rebuildKeyLists(
        since start: Timestamp?, store: (KeyList, String, ArchiveLocation) throws(ArchiveError) -> Void
    ) throws(RecoveryError) -> Int {
        guard let keyLists else { return 0 }
        var count = 0
        var failure: ArchiveError?
        try self.forEachPart(in: HistoryPeriod(start: start), newestFirst: false) { listed in
            listed.isComplete && Self.haveLists(keyLists.storedLists(of: listed.path.closedSegments), listed.path)
        } _: { part throws(RecoveryError) in
            guard case .files(let part) = part, let path = part.backups?.path else { return true }
            let stored = keyLists.storedLists(of: path.closedSegments)
            guard !Self.haveLists(stored, path) else { return true }
            let existing = Dictionary(zip(path.closedSegments.map(\.path), stored)) { first, _ in first }
            try Self.makeLists(of: part, along: path) { list, segment in
                let old = existing[segment.path] ?? nil
                guard failure == nil, let archive = ArchiveLocation(FileName(segment.directory).leaf),
                    old.map({ $0.afterRevision > list.afterRevision || $0.lastRevision < list.lastRevision }) ?? true
                else { return }
                do throws(ArchiveError) { try store(list, segment.name, archive) } catch { failure = error }
                count += 1
            }
            return failure == nil
        }
        if let failure { throw RecoveryError(.disk, "", failure.message) }
        return count
    }

    private static func haveLists(_ lists: [KeyList?], _ path: RecoveryPath) -> Bool {
        var closed = path
        closed.segments = path.closedSegments
        return !closed.replays || ListedPath(closed, lists: lists.compactMap(\.self)).isComplete
    }

    private static func makeLists(
        of part: HistoryPart, along path: RecoveryPath, _ body: (KeyList, SegmentSummary) -> Void
    ) throws(RecoveryError) {
        try part.checkDamage()
        _ = try part.checkPath(to: .latest)
        let base = try part.bases(for: .latest)[0]
        guard base.replays, let clusterID = UInt64(path.clusterID, radix: 16) else { return }
        var segments = path.closedSegments[...]
        var builder = KeyList.Builder(after: base.database.map { part.evidence.databases[$0].revision } ?? 1)
        func finishSegments(through entry: UInt64) {
            while let segment = segments.first, segment.last <= entry {
                let marks = part.evidence.marks.filter { segment.after < $0.index && $0.index <= segment.last }
                body(builder.list(of: clusterID, through: segment.last, marks: marks), segment)
                builder = KeyList.Builder(after: builder.lastRevision)
                segments.removeFirst()
            }
        }
        _ = try part.replay(from: base, to: .latest, watching: KeyRange(prefix: [])) { change in
            finishSegments(through: change.index - 1)
            builder.add(change.events, revision: change.revision, entry: change.index)
        }
        finishSegments(through: part.lastEntry)
    }
}

extension RecoveryPath {
    fileprivate var closedSegments: [SegmentSummary] { Array(self.segments.prefix { $0.end != nil && $0.damage == nil }) }
}
