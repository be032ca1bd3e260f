internal import Backups
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import WALArchive

/// Finds the last deletion of some keys in the parts of a history, which it must be given newest first.
struct DeletionSearch {
    let keys: KeyRange
    /// Whether the keys are known never to have a lease, so that each entry can be judged without those before it.
    let isNeverLeased: Bool
    /// See ``DeletionTrace/earliestDeletion``.
    var earliest: Int64 = 0
    /// The last path, if its key lists had no deletion. The history in its snapshot is read only if no older path leads there.
    var unreadPath: RecoveryPath?
    /// Nil unless the keys' values may be encrypted.
    var decryption: ValueDecryption?
    /// Whether the state before the deletion is to be restored. A replay of backups is then the restore's own.
    var builds = false

    /// - Parameter part: Nil after the oldest one.
    mutating func run(in part: HistoryReader.Part?, lists: KeyListReader?) throws(RecoveryError) -> Deletion? {
        var found: Deletion?
        if let newer = self.unreadPath,
            part?.path.map({ $0.clusterID == newer.clusterID && $0.lastEntry >= newer.snapshot?.lastEntry ?? 0 }) != true
        {
            found = try self.trace(try lists?.snapshot(of: newer)).last
            found?.timeline = newer.clusterID
        }
        self.unreadPath = nil
        if found == nil, let part {
            switch part {
            case .listed(let listed): found = try self.find(in: listed, lists)
            case .files(let files): found = try self.find(in: files, lists)
            }
            found?.timeline = part.path?.clusterID
        }
        guard let found, found.revision < self.earliest else { return found }
        throw RecoveryError(
            .refused, "",
            "\(KeyText.printable(self.keys.start)) was created again by revision \(self.earliest), and the start of its "
                + "deletion after that is compacted and not archived. Give a time or revision at which it existed")
    }

    /// Searches a warm replica, and then the entries of the newest part that the replica lacks.
    /// The replica is copied only if one of those entries may delete the key.
    /// - Returns: Nil unless the last deletion is within the replica's history.
    func find(in replica: ReplicaFiles, and part: HistoryPart) throws -> Deletion? {
        guard let backups = part.backups, backups.path.gap == nil, backups.missingIdentity == nil,
            try part.checkPath(to: .latest) == nil,
            let (stored, head, oldestRevision) = try replica.trace(of: self.keys, along: backups.path),
            head == part.lastEntry || part.entries.map({ $0.lowerBound <= head + 1 && $0.upperBound == part.lastEntry }) == true
        else { return nil }
        var trace = stored
        // The entries of the revisions that the replica lacks.
        var entries: [Int64: UInt64] = [:]
        var log = self.search(part, after: head, before: .max, isLeased: trace.isLeased)
        if let last = try log.lastEntryToReplay() {
            try part.writer.begin()
            defer { try? part.writer.abandon() }
            var replay = Replay(database: part.replicaCopy, part: part)
            if let open = part.context.replicaHandover?.database, open.timeline == backups.path.clusterID,
                open.lastEntry == head
            {
                replay.replica = open
                replay.isDryRun = true
            } else if replica.database(for: .index(head), along: backups.path, at: replay.database) == nil {
                return nil
            }
            _ = try replay.run(to: .index(last), watching: self.keys) { replayed in
                entries[replayed.revision] = replayed.index
                for event in replayed.events { trace.add(HistoryReader.Change(event)) }
            }
        }
        guard var found = trace.last, found.revision > oldestRevision,
            found.revision >= max(self.earliest, trace.earliestDeletion)
        else { return nil }
        found.timeline = backups.path.clusterID
        found.time = (entries[found.revision] ?? (try? replica.entry(making: found.revision))).flatMap {
            // Earlier time marks were not read.
            part.entries?.contains($0) == true ? EntryTimes(part.evidence.marks).time(of: $0)?.roundedUp : nil
        }
        return found
    }

    private mutating func trace(_ database: PastState?) throws(RecoveryError) -> DeletionTrace {
        guard let database else { return DeletionTrace() }
        let trace = try DeletionTrace(of: self.keys, in: database, decryption: self.decryption)
        self.earliest = max(self.earliest, trace.earliestDeletion)
        return trace
    }

    private mutating func find(in listed: ListedPath, _ lists: KeyListReader?) throws(RecoveryError) -> Deletion? {
        let keys = self.keys
        let hidden = try lists?.hiddenDeletionStarts(of: keys, in: listed) ?? []
        var seen: Set<[UInt8]> = []
        // The last deletion step that is its key's first listed change. Only the snapshot shows whether it is the first step.
        var uncertain: Int64 = 0
        func follow(_ initial: DeletionTrace) throws(RecoveryError) -> Deletion? {
            var trace = initial
            try listed.forEachChange(where: { keys.contains($0) }) { key, listedChange in
                var change = HistoryReader.Change(key, listedChange, timeline: listed.path.clusterID)
                change.time = listed.times.time(of: listedChange.entry)?.roundedUp
                if hidden.contains(change.revision) { change.kind = .terminating }
                if seen.insert(key).inserted, change.kind.isDeletion { uncertain = max(uncertain, change.revision) }
                trace.add(change)
            }
            return trace.last
        }
        let found = try follow(DeletionTrace())
        if let found, found.revision > uncertain { return found }
        guard uncertain > 0 else {
            self.unreadPath = listed.path
            return nil
        }
        return try follow(try self.trace(try lists?.snapshot(of: listed.path)))
    }

    /// If the databases have compacted the deletion, the WAL is replayed.
    private mutating func find(in part: HistoryPart, _ lists: KeyListReader?) throws(RecoveryError) -> Deletion? {
        // Entries that are missing may hold a later deletion.
        _ = try part.checkPath(to: .latest)
        let builds = self.builds && part.backups?.files.isEmpty == true
        // Newest first: each database, after the WAL that leads from it to the next newer one.
        var end: UInt64 = .max
        for database in part.evidence.databases.sorted(by: { ($0.index, $0.revision) > ($1.index, $1.revision) }) {
            let trace = try self.trace(PastState(database, disk: part.disk))
            var log = self.search(part, after: database.index, before: end, isLeased: trace.isLeased)
            // The store has no list of the open segment.
            if let path = part.backups?.path, let listed = lists?.lists(along: path), try log.findsNothing(after: listed) {
                return try self.find(in: listed, lists) ?? trace.last
            }
            if let found = try log.findDeletion(continuing: trace, builds: builds) ?? trace.last { return found }
            end = database.index
        }
        // Before the oldest database, or without any: the WAL from its first entry.
        guard part.evidence.databases.isEmpty || part.recordedEarlierData == nil else { return nil }
        var log = self.search(part, after: 0, before: end, isLeased: false)
        return try log.findDeletion(continuing: DeletionTrace(), builds: builds)
    }

    private func search(_ part: HistoryPart, after start: UInt64, before end: UInt64, isLeased: Bool) -> LogSearch {
        LogSearch(part, keys: self.keys, after: start, before: end, isLeased: isLeased, isNeverLeased: self.isNeverLeased)
    }
}
