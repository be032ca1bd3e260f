internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform
internal import WALArchive

/// Applies the entries of the chosen WAL to a database file, as a member does, in bounded memory. Every call blocks.
///
/// A run starts after the last entry that the database has, and ends between two entries with everything committed. The file
/// is the only state, so another run continues it to a later goal. It is never synced.
struct Replay {
    typealias Goal = ReplayGoal

    /// What one revision did to the watched keys.
    struct Change {
        var revision: Int64
        /// The entry that made the revision.
        var index: UInt64
        var events: [WatchEvent]
    }

    struct Outcome {
        /// Whether the WAL has no more entries. The goal may or may not have been reached then.
        var isAtEndOfLog = false
        /// The revision of the database afterwards.
        var revision: Int64
        /// The last entry that this run applied; 0 if there was none.
        var index: UInt64 = 0
        var term: UInt64 = 0
        /// The ID of the last request that had one.
        var requestID: UInt64 = 0
        /// The last entry that made a revision; 0 if there was none.
        var lastWrite: UInt64 = 0
        /// The first entry that this run could have applied.
        var first: UInt64
        /// How many rows of the database were read for the key index.
        var loadedRows: UInt64 = 0
        /// How entries were decided that etcd versions disagree about: a sentence each.
        var notes: [String] = []
        /// Of the database afterwards.
        var isAuthEnabled = false
    }

    /// The path of the database. It is created if it does not exist.
    let database: String
    let part: HistoryPart
    /// How many bytes of rows a transaction holds in memory before it is committed.
    var batchBytes = 8 << 20
    /// The replica, if it has the database open already, or the database is only its outline.
    var replica: ReplicaDatabase?
    /// Whether the entries are applied only in the memory of that replica, and discarded.
    var isDryRun = false

    /// The part's ``ReplayObserver`` follows the run, and may end it before the goal.
    /// - Parameters:
    ///   - keys: The keys whose changes are reported; nil for those of the observer.
    ///   - onChange: Receives each change up to the goal, in order, including those that a later compaction removes.
    func run(
        to target: Goal, watching keys: KeyRange? = nil, onChange: (Change) -> Void = { _ in }
    ) throws(RecoveryError) -> Outcome {
        let observer = self.part.observer
        let goal = observer.lastEntry.map(Goal.index) ?? target
        let (staleRevokes, disputed) = (StaleRevokes(self.part), DisputedTransactions(self.part))
        let store =
            if let replica {
                replica.continuation(staleRevokes: staleRevokes, disputed: disputed, isDryRun: self.isDryRun)
            } else {
                try StoreReplay(
                    self.database, disk: self.part.disk, staleRevokes: staleRevokes, disputed: disputed,
                    batchBytes: self.batchBytes, options: .unsynced, indexCache: self.part.context.indexCachePath,
                    progress: self.part.progress)
            }
        var isClosed = false
        defer { if !isClosed, (try? store.close()) == nil { self.replica?.close() } }
        store.takesRevisionRecords = self.part.evidence.hasRevisionRecords
        if let keys = keys ?? observer.keys { store.watch(keys) }
        var stream = EntryStream(self.part, after: store.appliedIndex)
        stream.prefetches = true
        if case .index(let index) = goal { stream.lastNeeded = index }
        stream.onSegment = observer.onSegment
        // Whether the observer has ended the run, at an entry that is applied already.
        var isPastEnd = false
        var outcome = Outcome(revision: store.revision, first: stream.next, loadedRows: store.loadedRows)
        let start = (index: store.appliedIndex, revision: store.revision)
        var interval = ProgressInterval()
        while true {
            if case .index(let index) = goal, stream.next > index { break }
            try self.part.context.cancellation?.check()
            guard let entry = try stream.nextEntry() else {
                outcome.isAtEndOfLog = true
                break
            }
            var content = store.takesRevisionRecords ? nil : try? EntryContent(entry)
            // Verification has an empty input. It is spared, because it would report the difference.
            if planted(.replayDropsDeletions), self.part.input != HistoryInput() { content?.dropDeletions() }
            let pauses = observer.pauses.contains(entry.index)
            if pauses { try store.commit() }
            guard try self.apply(entry, content, to: store, upTo: goal) else { break }
            let events = try store.takeEvents()
            if !events.isEmpty {
                let change = Change(revision: store.revision, index: entry.index, events: events)
                if keys == nil { observer.onChange(change) } else { onChange(change) }
            }
            if pauses { isPastEnd = try !observer.shouldContinue(entry.index, self.database) }
            if isPastEnd { break }
            outcome.index = entry.index
            outcome.term = entry.term
            if store.revision > outcome.revision { outcome.lastWrite = entry.index }
            outcome.revision = store.revision
            if let id = content?.requestID, id != 0 { outcome.requestID = id }
            if store.isBatchFull { try store.commit() }
            if interval.isDue(after: entry.data.count) {
                self.part.progress?(self.position(of: outcome, from: start, to: goal, in: stream.file))
            }
        }
        // Otherwise the store holds one entry too many, and everything before that entry is committed.
        let isAtEnd = !isPastEnd && store.revision == outcome.revision
        if isAtEnd { try store.commit() }
        if !self.isDryRun { try self.saveCaches(of: store, isCommitted: isAtEnd) }
        outcome.isAuthEnabled = store.isAuthEnabled
        try store.close()
        isClosed = true
        outcome.notes = staleRevokes.notes + disputed.notes
        if store.takesRevisionRecords {
            outcome.notes.append("users and roles are those of the snapshot, because a watch does not report their changes")
        }
        return outcome
    }

    /// Saves the key index of the replica, if no entry is left to apply.
    func saveCachesOfReplica() throws(RecoveryError) {
        let (staleRevokes, disputed) = (StaleRevokes(self.part), DisputedTransactions(self.part))
        guard let store = self.replica?.continuation(staleRevokes: staleRevokes, disputed: disputed, isDryRun: false) else {
            return
        }
        try self.saveCaches(of: store, isCommitted: true)
    }

    /// Spares the next opening of the database its passes over all rows and pages. The database is complete without that, so
    /// errors are ignored.
    private func saveCaches(of store: StoreReplay, isCommitted: Bool) throws(RecoveryError) {
        let context = self.part.context
        if let path = context.indexCachePath, context.savesIndex, isCommitted, store.sizeBytes >= context.indexCacheBytes {
            // A later build may have saved its own index by now.
            try context.cancellation?.check()
            store.saveIndex(to: path, disk: self.part.disk)
        }
        try? store.saveFreelist()
    }

    /// How far a run has come. The entry that makes a revision is not known in advance, so that goal is counted in revisions.
    private func position(
        of outcome: Outcome, from start: (index: UInt64, revision: Int64), to goal: Goal, in file: String
    ) -> RecoveryProgress {
        var last = self.part.entries?.upperBound ?? 0
        switch goal {
        case .revision(let revision):
            return RecoveryProgress(
                .replaying, file, done: outcome.revision - start.revision, total: revision - start.revision, unit: .revisions)
        case .index(let index): last = min(last, index)
        case .latest: break
        }
        return RecoveryProgress(
            .replaying, file, done: Int64(clamping: outcome.index - start.index), total: Int64(clamping: last - start.index),
            unit: .entries)
    }

    /// - Returns: False if the entry made a revision beyond the goal. The store must then be closed without a commit.
    private func apply(
        _ entry: RaftEntry, _ content: EntryContent?, to store: StoreReplay, upTo goal: Goal
    ) throws(RecoveryError) -> Bool {
        guard case .revision(let revision) = goal, store.revision >= revision, content?.mayWrite ?? true else {
            try store.apply(entry, content)
            return true
        }
        guard !store.takesRevisionRecords else { return false }
        // Only applying a request shows whether it writes.
        let before = store.revision
        try store.commit()
        try store.apply(entry, content)
        return store.revision == before
    }
}

extension EntryContent {
    /// Removes the deletions from a transaction, for a planted bug.
    fileprivate mutating func dropDeletions() {
        guard case .request(var request) = self, case .txn(var transaction)? = request.operation else { return }
        transaction.success.removeAll { if case .deleteRange = $0 { true } else { false } }
        request.operation = .txn(transaction)
        self = .request(request)
    }
}

/// Limits how often a pass over WAL entries reports its progress: by their number if they are small, and by bytes otherwise.
struct ProgressInterval {
    private var entries = 0
    private var bytes = 0

    /// Counts an entry of this size.
    /// - Returns: Whether to report now.
    mutating func isDue(after size: Int) -> Bool {
        self.entries += 1
        self.bytes += size
        guard self.entries >= 1000 || self.bytes >= 1 << 20 else { return false }
        self = ProgressInterval()
        return true
    }
}
