internal import EtcdFiles
internal import EtcdWire
internal import WALArchive

/// Evidence that a WAL which has entry 1 is not the whole history, so that it must not be replayed onto an empty store.
struct EarlierData {
    /// A replay needs a database that has applied this entry.
    var lastEntry: UInt64 = 1
    /// A clause without a full stop.
    var reason: String
    /// False if it rests on a request alone, whose client may have been wrong, or on the lack of a database.
    var isCertain = true

    /// Looks for revisions that the entries cannot have made. A member that was started on a database without its WAL writes
    /// the same first records as one of a new cluster, so only its revisions show the difference.
    /// - Parameters:
    ///   - entries: From entry 1 on.
    ///   - databases: Of the same cluster.
    ///   - judgesRequests: Whether a compaction or comparison at such a revision counts too. A client may just have been wrong.
    static func find(
        in entries: EntryStream, databases: [(path: String, index: UInt64, revision: Int64)], judgesRequests: Bool
    ) throws(RecoveryError) -> EarlierData? {
        var (entries, pending) = (entries, databases.filter { $0.index > 0 })
        // The highest revision that the store can be at. An empty one is at 1, and an entry makes at most one.
        var highest: Int64 = 1
        func check(_ database: (path: String, index: UInt64, revision: Int64), unread: UInt64) -> EarlierData? {
            guard database.revision > highest, UInt64(database.revision - highest) > unread else { return nil }
            return EarlierData(
                reason: "\(database.path) is at revision \(database.revision), which its \(database.index) entries cannot reach"
            )
        }
        while judgesRequests || !pending.isEmpty, let entry = try entries.nextEntry() {
            if case .request(let request)? = try? EntryContent(entry) {
                if judgesRequests, let revision = request.operation?.namedRevision, revision > highest {
                    return EarlierData(
                        reason: "entry \(entry.index) refers to revision \(revision), which the entries before it cannot reach",
                        isCertain: false)
                }
                if request.operation?.mayMakeRevision == true { highest += 1 }
            }
            for database in pending where database.index == entry.index {
                if let found = check(database, unread: 0) { return found }
            }
            pending.removeAll { $0.index == entry.index }
        }
        for database in pending {
            if let found = check(database, unread: database.index - min(database.index, entries.next - 1)) { return found }
        }
        return nil
    }
}

extension InternalRaftRequest.Operation {
    fileprivate var mayMakeRevision: Bool {
        switch self {
        case .put, .deleteRange, .txn, .leaseRevoke: true
        default: false
        }
    }

    /// Whether it puts a key if it succeeds.
    fileprivate var putsKey: Bool {
        switch self {
        case .put: true
        case .txn(let txn): txn.success.contains { if case .put = $0 { true } else { false } }
        default: false
        }
    }

    /// The highest revision that its client claims to have seen.
    fileprivate var namedRevision: Int64? {
        switch self {
        case .compaction(let compaction): return compaction.revision
        case .txn(let txn):
            return txn.compare.compactMap { compare -> Int64? in
                guard compare.result == .equal, case .modRevision(let revision)? = compare.operand else { return nil }
                return revision
            }.max()
        default: return nil
        }
    }
}

extension HistoryPart {
    /// The WAL that supplies entry 1; nil if there is none.
    private var firstLog: LogFacts? {
        guard let first = self.log?.parts.first, first.first == 1 else { return nil }
        return self.evidence.logs[first.log].facts
    }

    /// What the first records of the WALs show. Nil also if no WAL has entry 1.
    var recordedEarlierData: EarlierData? {
        guard let first = self.firstLog else { return nil }
        // Any WAL counts: a member that was left out of a restore has the same entries, but never had the data.
        for facts in self.evidence.logFacts {
            guard case .restore(let index)? = facts.origin else { continue }
            return EarlierData(lastEntry: index, reason: "the cluster began with a restore, whose data is only in a database")
        }
        // The archiver begins at entry 1 only in the WAL of a new cluster.
        guard first.origin != .newCluster, !first.isArchive else { return nil }
        return EarlierData(reason: "it is not known whether the cluster began with a restore, because the WAL ends too early")
    }

    /// The same, and what the revisions show. It may read all entries.
    func findEarlierData(judgesRequests: Bool = true) throws(RecoveryError) -> EarlierData? {
        guard let first = self.firstLog else { return nil }
        if let recorded = self.recordedEarlierData { return recorded }
        let databases = self.evidence.databases.map { (path: $0.file.path, index: $0.index, revision: $0.revision) }
        // One wrong request must not make a store fail its verification. The catalog judges an archive by its snapshots.
        let includesDoubts = judgesRequests && !first.isArchive
        let found = try EarlierData.find(in: EntryStream(self, after: 0), databases: databases, judgesRequests: includesDoubts)
        guard found == nil, includesDoubts, self.input.requiresDatabase, !databases.contains(where: { $0.index > 0 }) else {
            return found
        }
        return EarlierData(
            reason: "without a database, nothing shows that the member began empty, and not on a copied database",
            isCertain: false)
    }

    /// Whether the WAL alone can be restored.
    func isWholeHistory() throws(RecoveryError) -> Bool {
        guard self.firstLog != nil else { return false }
        return try self.findEarlierData() == nil
    }

    /// Whether a snapshot may be from before the restore with which the WAL begins, such as the one that was restored. It can
    /// have the same members, but its index counts the entries of another WAL, so a replay would skip writes.
    func mayPrecedeRestore(_ database: DatabaseSummary) throws(RecoveryError) -> Bool {
        let isRestored = self.evidence.logFacts.contains { if case .restore? = $0.origin { true } else { false } }
        guard isRestored, let entries = self.entries, self.firstLog != nil, !self.evidence.cataloged.contains(database.source),
            [.snapshot, .database].contains(self.evidence.sources[database.source].kind)
        else { return false }
        if database.index > entries.upperBound { return true }
        return try self.lacksLoggedWrites(database)
    }

    /// Refuses a snapshot for which ``mayPrecedeRestore(_:)`` holds.
    func checkSnapshotsFollowRestore() throws(RecoveryError) {
        guard !self.input.allowsForeignSources, let log = self.firstLog else { return }
        for database in self.evidence.databases where try self.mayPrecedeRestore(database) {
            throw RecoveryError(
                .refused, database.file.path,
                "\(log.directory) begins with a restore, and does not show that this file was saved after it. If it was saved "
                    + "before, it is of the earlier cluster: repeat the command without this file, or with a later snapshot. "
                    + "This file alone restores none of the WAL's writes, and --allow-foreign-sources may lose them too")
        }
    }

    /// Whether the entries that a database claims to have applied put keys, but none of them made its last revision.
    private func lacksLoggedWrites(_ database: DatabaseSummary) throws(RecoveryError) -> Bool {
        // A compaction may have removed the rows of later revisions.
        guard database.compactRevision < database.revision,
            let newest = try LoggedRevisions(database.file, after: database.revision - 1, disk: self.disk).next()
        else { return false }
        var (entries, hasPuts) = (EntryStream(self, after: 0), false)
        while entries.next <= database.index, let entry = try entries.nextEntry() {
            guard let content = try? EntryContent(entry), case .request(let request) = content else { continue }
            if content.couldHaveMade(newest.events) { return false }
            hasPuts = hasPuts || request.operation?.putsKey == true
        }
        return hasPuts
    }

    /// The error for a goal that only a replay onto an empty store would reach.
    func refusal(because earlier: EarlierData) -> RecoveryError {
        let hasDatabase = self.evidence.databases.contains { $0.index >= earlier.lastEntry }
        let remedy =
            hasDatabase
            ? "Choose a later target, or add an older snapshot of this cluster"
            : "Add another member's data directory, or a snapshot that was taken while this WAL was written"
        let override =
            earlier.isCertain
            ? "" : ". To restore only what the WAL has, add --allow-damaged-log (in a spec: allowDamagedLog)"
        let verb = earlier.isCertain ? "is not" : "may not be"
        let what = "the WAL \(verb) the whole history, although it starts at entry 1: \(earlier.reason). \(remedy)\(override)"
        return self.evidence.unreadable.first.map { RecoveryError($0, "; \(what)") }
            ?? RecoveryError(.unreachable, self.firstLog?.directory ?? "", what)
    }
}
