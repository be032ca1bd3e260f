internal import Backups
internal import Domain
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import WALArchive

/// The last deletion of a key.
struct Deletion {
    /// The revision at which it began.
    var revision: Int64
    /// The database in which it was found. It has the state before the deletion, unless that is compacted.
    var database: PastState
    /// When the WAL archive saw it.
    var time: Timestamp?
    /// The timeline of the backups in which it was found. Another may have a different revision of the same number.
    var timeline: String?
}

/// Finds the last deletion of a key in one part of a history. If the databases have compacted it, the WAL is replayed.
struct DeletionSearch {
    let part: HistoryPart
    let key: [UInt8]
    /// Whether the key is known never to have a lease, so that each entry can be judged without those before it.
    let isNeverLeased: Bool

    /// - Parameter earliest: See ``PastState/Trace/earliestDeletion``. Pass it from each search to that of the next older part.
    func run(notBefore earliest: inout Int64) throws(RecoveryError) -> Deletion? {
        guard var found = try self.find(&earliest) else { return nil }
        found.timeline = self.part.backups?.path.clusterID
        guard found.revision < earliest else { return found }
        throw RecoveryError(
            .refused, "",
            "\(KeyText.printable(self.key)) was created again by revision \(earliest), and the start of its deletion after "
                + "that is compacted and not archived. Give a time or revision at which it existed")
    }

    private func find(_ earliest: inout Int64) throws(RecoveryError) -> Deletion? {
        // Entries that are missing may hold a later deletion.
        _ = try self.part.checkPath(to: .latest)
        // Newest first: each database, after the WAL that leads from it to the next newer one.
        var end: UInt64 = .max
        for database in self.part.evidence.databases.sorted(by: { ($0.index, $0.revision) > ($1.index, $1.revision) }) {
            let state = PastState(database, disk: self.part.disk)
            let trace = try state.trace(self.key)
            earliest = max(earliest, trace.earliestDeletion)
            if let last = try self.lastCandidate(isLeased: trace.isLeased, after: database.index, before: end),
                let found = try self.replay(through: last, trace.tracker)
            {
                return found
            }
            if let revision = trace.tracker.revision { return Deletion(revision: revision, database: state) }
            end = database.index
        }
        // Before the oldest database, or without any: the WAL from its first entry.
        guard let last = try self.lastCandidate(isLeased: false, after: 0, before: end) else { return nil }
        return try self.replay(through: last, DeletionTracker(key: self.key))
    }

    /// The last entry of a part of the WAL that may begin to delete the key. Reading entries costs less than replaying them.
    private func lastCandidate(isLeased: Bool, after index: UInt64, before end: UInt64) throws(RecoveryError) -> UInt64? {
        guard let entries = self.part.entries, entries.lowerBound <= index + 1, index < end else { return nil }
        var last = min(end - 1, entries.upperBound)
        guard index < last else { return nil }
        // From the end, in growing pieces: what comes before the candidate is then read only once, by the replay.
        var count = self.isNeverLeased ? (last - index) / 15 + 1 : last - index
        while index < last {
            count = min(count, last - index)
            let filter = DeletionFilter(key: self.key, mayBeLeased: isLeased)
            if let found = try self.lastMatch(of: filter, after: last - count, through: last) { return found }
            last -= count
            count += min(count, last - index)
        }
        return nil
    }

    private func lastMatch(
        of initial: DeletionFilter, after index: UInt64, through last: UInt64
    ) throws(RecoveryError) -> UInt64? {
        var filter = initial
        var candidate: UInt64?
        var stream = EntryStream(self.part, after: index)
        stream.prefetches = true
        var interval = ProgressInterval()
        while stream.next <= last, let entry = try stream.nextEntry() {
            if interval.isDue(after: entry.data.count) {
                try self.part.input.cancellation?.check()
                let (done, total) = (Int64(clamping: entry.index - index), Int64(clamping: last - index))
                self.part.progress?(RecoveryProgress(.reading, stream.file, done: done, total: total, unit: .entries))
            }
            if filter.matches(entry, isRevisionRecord: self.part.evidence.hasRevisionRecords) { candidate = entry.index }
        }
        return candidate
    }

    /// Replays entries onto a copy of the newest database before them. Compactions are applied, so the copy grows no larger
    /// than the cluster's database did.
    /// - Parameter initial: Has seen the versions of the key in that database.
    private func replay(through last: UInt64, _ initial: DeletionTracker) throws(RecoveryError) -> Deletion? {
        var tracker = initial
        var index: UInt64?
        let base = try self.part.bases(for: .index(last))[0]
        let state = try self.part.replay(from: base, to: .index(last), watching: KeyRange(key: self.key)) { change in
            for event in change.events { tracker.add(event.value, at: change.revision) }
            if tracker.revision == change.revision { index = change.index }
        }
        guard let index, let revision = tracker.revision else { return nil }
        return Deletion(
            revision: revision, database: state, time: EntryTimes(self.part.evidence.marks).time(of: index)?.roundedUp)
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
