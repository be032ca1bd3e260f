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
            case .files(let files): found = try self.find(in: files)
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
        let log = LogSearch(part: part, keys: self.keys, isNeverLeased: self.isNeverLeased)
        if let last = try log.lastCandidate(isLeased: trace.isLeased, after: head, before: .max) {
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
    private mutating func find(in part: HistoryPart) throws(RecoveryError) -> Deletion? {
        // Entries that are missing may hold a later deletion.
        _ = try part.checkPath(to: .latest)
        let log = LogSearch(part: part, keys: self.keys, isNeverLeased: self.isNeverLeased)
        // Newest first: each database, after the WAL that leads from it to the next newer one.
        var end: UInt64 = .max
        for database in part.evidence.databases.sorted(by: { ($0.index, $0.revision) > ($1.index, $1.revision) }) {
            let trace = try self.trace(PastState(database, disk: part.disk))
            if let last = try log.lastCandidate(isLeased: trace.isLeased, after: database.index, before: end),
                let found = try log.replay(through: last, trace)
            {
                return found
            }
            if let found = trace.last { return found }
            end = database.index
        }
        // Before the oldest database, or without any: the WAL from its first entry.
        guard part.evidence.databases.isEmpty || part.recordedEarlierData == nil else { return nil }
        guard let last = try log.lastCandidate(isLeased: false, after: 0, before: end) else { return nil }
        return try log.replay(through: last, DeletionTrace())
    }
}

/// Looks for a deletion in the WAL of one part.
private struct LogSearch {
    let part: HistoryPart
    let keys: KeyRange
    let isNeverLeased: Bool

    /// The last entry of a part of the WAL that may begin to delete the key. Reading entries costs less than replaying them.
    func lastCandidate(isLeased: Bool, after index: UInt64, before end: UInt64) throws(RecoveryError) -> UInt64? {
        guard let entries = self.part.entries, entries.lowerBound <= index + 1, index < end else { return nil }
        let limit = min(end - 1, entries.upperBound)
        guard index < limit else { return nil }
        // From the end, in growing pieces: what comes before the candidate is then read only once, by the replay.
        var last = limit
        var count = (limit - index) / 15 + 1
        let initial = DeletionFilter(keys: self.keys, decryption: self.part.input.decryption, mayBeLeased: isLeased)
        while index < last {
            let start = last - min(count, last - index)
            // Pieces overlap by one entry, so that the checksum chain is also checked where a piece begins with a segment.
            let piece = try self.scan(with: initial, after: start, through: last < limit ? last + 1 : limit)
            if let revoke = piece.unmatchedRevoke, !self.isNeverLeased, index < start {
                // Any earlier entry may have attached a key to that lease.
                let earlier = try self.scan(with: initial, after: index, through: start + 1)
                return earlier.mayBeLeased ? revoke : (piece.candidate ?? earlier.candidate)
            }
            if let candidate = piece.candidate { return candidate }
            last = start
            count += min(count, last - index)
        }
        return nil
    }

    private func scan(
        with initial: DeletionFilter, after index: UInt64, through last: UInt64
    ) throws(RecoveryError) -> DeletionFilter {
        var filter = initial
        var stream = EntryStream(self.part, after: index)
        stream.prefetches = true
        var interval = ProgressInterval()
        while stream.next <= last, let entry = try stream.nextEntry() {
            if interval.isDue(after: entry.data.count) {
                try self.part.context.cancellation?.check()
                let (done, total) = (Int64(clamping: entry.index - index), Int64(clamping: last - index))
                self.part.progress?(RecoveryProgress(.reading, stream.file, done: done, total: total, unit: .entries))
            }
            filter.add(entry, isRevisionRecord: self.part.evidence.hasRevisionRecords)
        }
        return filter
    }

    /// Replays entries onto a copy of the newest database before them. Compactions are applied, so the copy grows no larger
    /// than the cluster's database did.
    /// - Parameter initial: Has seen the versions of the keys in that database.
    func replay(through last: UInt64, _ initial: DeletionTrace) throws(RecoveryError) -> Deletion? {
        var trace = initial
        let (base, times) = (try self.part.bases(for: .index(last))[0], EntryTimes(self.part.evidence.marks))
        let state = try self.part.replay(from: base, to: .index(last), watching: self.keys) { replayed in
            for event in replayed.events {
                var change = HistoryReader.Change(event)
                change.time = times.time(of: replayed.index)?.roundedUp
                trace.add(self.part.input.decryption?(change) ?? change)
            }
        }
        guard var found = trace.last, found.revision != initial.last?.revision else { return nil }
        found.database = state
        return found
    }
}

/// Recognizes the entries that may delete a key or mark it as terminating. It must see the entries in their order.
private struct DeletionFilter {
    let keys: KeyRange
    let decryption: ValueDecryption?
    /// Revoking a lease deletes keys that the entry does not name.
    var mayBeLeased: Bool
    /// The index of the last entry that matched.
    var candidate: UInt64?
    /// The index of the last lease revocation after ``candidate``. It would match if the keys were known to have had a lease.
    var unmatchedRevoke: UInt64?

    mutating func add(_ entry: RaftEntry, isRevisionRecord: Bool) {
        guard self.matches(entry, isRevisionRecord: isRevisionRecord) else { return }
        self.candidate = entry.index
        self.unmatchedRevoke = nil
    }

    private mutating func matches(_ entry: RaftEntry, isRevisionRecord: Bool) -> Bool {
        if isRevisionRecord {
            let events = try? RevisionRecord(decoding: entry.data).events
            return events?.contains { self.keys.contains($0.kv.key) && ($0.type == .delete || self.isTerminating($0.kv)) }
                ?? true
        }
        guard case .request(let request)? = try? EntryContent(entry) else { return false }
        switch request.operation {
        case .put(let put): return self.matches(.put(put))
        case .deleteRange(let delete): return self.matches(.deleteRange(delete))
        case .txn(let txn): return self.matches(.txn(txn))
        case .leaseRevoke:
            if !self.mayBeLeased { self.unmatchedRevoke = entry.index }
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
            return self.isTerminating(KeyValue(key: put.key, value: put.value))
        }
    }

    private func isTerminating(_ stored: KeyValue) -> Bool {
        DeletionTracker.isTerminating((self.decryption?(stored) ?? stored).value)
    }
}
