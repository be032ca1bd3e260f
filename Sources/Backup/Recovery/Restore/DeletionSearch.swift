internal import Domain
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import WALArchive

/// Finds the revision at which the last deletion of a key began. If the databases have compacted it, the WAL is replayed.
struct DeletionSearch {
    struct Deletion {
        var revision: Int64
        /// The database in which it was found. It has the state before the deletion, unless that is compacted.
        var database: DatabaseFile
        /// When the WAL archive saw it.
        var time: Timestamp?
    }

    let evidence: RestoreEvidence
    let plan: RestorePlan
    let writer: DataDirectoryWriter
    let disk: any Disk
    let progress: ProgressReport?
    /// Whether the key is known never to have a lease, so that each entry can be judged without those before it.
    var isNeverLeased = false

    /// - Parameter earliest: See ``PastState/Trace/earliestDeletion``. Pass it from each search to that of the next older path.
    func lastDeletion(of key: [UInt8], notBefore earliest: inout Int64) throws(RecoveryError) -> Deletion? {
        guard let found = try self.find(key, &earliest) else { return nil }
        guard found.revision < earliest else { return found }
        throw RecoveryError(
            .refused, "",
            "\(KeyText.printable(key)) was created again by revision \(earliest), and the start of its deletion after that is "
                + "compacted and not archived. Give a time or revision at which it existed")
    }

    private func find(_ key: [UInt8], _ earliest: inout Int64) throws(RecoveryError) -> Deletion? {
        // Entries that are missing may hold a later deletion.
        _ = try self.plan.checkPath(self.evidence)
        // Newest first: each database, after the WAL that leads from it to the next newer one.
        var end: UInt64 = .max
        for database in self.evidence.databases.sorted(by: { ($0.index, $0.revision) > ($1.index, $1.revision) }) {
            let trace = try PastState(file: database.file, revision: database.revision, disk: self.disk).trace(key)
            earliest = max(earliest, trace.earliestDeletion)
            if let last = try self.lastCandidate(for: key, isLeased: trace.isLeased, after: database.index, before: end),
                let found = try self.replay(key, through: last, trace.tracker)
            {
                return found
            }
            if let revision = trace.tracker.revision { return Deletion(revision: revision, database: database.file) }
            end = database.index
        }
        // Before the oldest database, or without any: the WAL from its first entry.
        guard let last = try self.lastCandidate(for: key, isLeased: false, after: 0, before: end) else { return nil }
        return try self.replay(key, through: last, DeletionTracker(key: key))
    }

    /// The last entry of a part of the WAL that may begin to delete the key. Reading entries costs less than replaying them.
    private func lastCandidate(
        for key: [UInt8], isLeased: Bool, after index: UInt64, before end: UInt64
    ) throws(RecoveryError) -> UInt64? {
        guard let log = self.plan.log, let first = log.parts.first?.first, first <= index + 1, index < end else { return nil }
        var last = min(end - 1, log.parts.last?.last ?? 0)
        guard index < last else { return nil }
        // From the end, in growing pieces: what comes before the candidate is then read only once, by the replay.
        var count = self.isNeverLeased ? (last - index) / 15 + 1 : last - index
        while index < last {
            count = min(count, last - index)
            let filter = DeletionFilter(key: key, mayBeLeased: isLeased)
            if let found = try self.lastMatch(of: filter, in: log.parts, after: last - count, through: last) { return found }
            last -= count
            count += min(count, last - index)
        }
        return nil
    }

    private func lastMatch(
        of initial: DeletionFilter, in parts: [LogChoice.Part], after index: UInt64, through last: UInt64
    ) throws(RecoveryError) -> UInt64? {
        var filter = initial
        var candidate: UInt64?
        var stream = EntryStream(self.evidence, parts, after: index, disk: self.disk)
        stream.prefetches = true
        var interval = ProgressInterval()
        while stream.next <= last, let entry = try stream.nextEntry() {
            if interval.isDue(after: entry.data.count) {
                try self.plan.request.cancellation?.check()
                let (done, total) = (Int64(clamping: entry.index - index), Int64(clamping: last - index))
                self.progress?(RecoveryProgress(.reading, stream.file, done: done, total: total, unit: .entries))
            }
            if filter.matches(entry, isRevisionRecord: self.evidence.hasRevisionRecords) { candidate = entry.index }
        }
        return candidate
    }

    /// Replays entries onto a copy of the newest database before them. Compactions are applied, so the copy grows no larger than
    /// the cluster's database did.
    /// - Parameter initial: Has seen the versions of the key in that database.
    private func replay(_ key: [UInt8], through last: UInt64, _ initial: DeletionTracker) throws(RecoveryError) -> Deletion? {
        var plan = self.plan
        try plan.choose(.index(last), self.evidence)
        try self.writer.begin()
        var tracker = initial
        var index: UInt64?
        let copy = Materialize(evidence: self.evidence, plan: plan, disk: self.disk, progress: self.progress)
        let (file, _) = try copy.run(to: self.writer.database, watching: KeyRange(key: key)) { change in
            for event in change.events { tracker.add(event.value, at: change.revision) }
            if tracker.revision == change.revision { index = change.index }
        }
        guard let index, let revision = tracker.revision else { return nil }
        return Deletion(revision: revision, database: file, time: EntryTimes(self.evidence.marks).time(of: index)?.roundedUp)
    }
}

/// Recognizes the entries that may delete a key or mark it as terminating. It must see the entries in their order.
private struct DeletionFilter {
    let key: [UInt8]
    /// Revoking a lease deletes keys that the entry does not name.
    var mayBeLeased: Bool

    mutating func matches(_ entry: RaftEntry, isRevisionRecord: Bool) -> Bool {
        if isRevisionRecord {
            let events = try? RevisionRecord(decoding: entry.data).events
            return events?.contains { $0.kv.key == self.key && $0.value.map(DeletionTracker.isTerminating) != false } ?? true
        }
        guard case .request(let request)? = try? EntryContent(entry) else { return false }
        switch request.operation {
        case .put(let put): return self.matches(.put(put))
        case .deleteRange(let delete): return self.matches(.deleteRange(delete))
        case .txn(let txn): return self.matches(.txn(txn))
        case .leaseRevoke: return self.mayBeLeased
        default: return false
        }
    }

    private mutating func matches(_ operation: RequestOp) -> Bool {
        switch operation {
        case .range: return false
        case .deleteRange(let delete): return KeyRange(delete.key, delete.rangeEnd).contains(self.key)
        case .txn(let txn): return (txn.success + txn.failure).count { self.matches($0) } > 0
        case .put(let put):
            guard put.key == self.key else { return false }
            if put.lease != 0 { self.mayBeLeased = true }
            return DeletionTracker.isTerminating(put.value)
        }
    }
}
