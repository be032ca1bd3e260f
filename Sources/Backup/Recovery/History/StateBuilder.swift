internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// A checked database that ends at a target, and how it was made.
struct BuiltState {
    let state: PastState
    var report: RestoreReport
    /// Its scratch directory.
    let writer: DataDirectoryWriter
    var bumpEvidence: RevisionBump.Evidence
    /// Whether the only source is a snapshot file, and nothing was replayed or rolled back.
    let isUnchangedSnapshot: Bool
    /// Of the state's file; nil if it is a built database, which was not read.
    var facts: DatabaseFacts?

    /// Records as a loss that the latest point ends below a revision of one of the part's databases.
    fileprivate func reportingLaterRevisions(in part: HistoryPart) -> BuiltState {
        // A salvage reports its own end: the revision of a damaged database may be wrong.
        guard self.report.target == .latest, self.report.salvage == nil, part.backups?.endEntry == nil,
            let highest = part.evidence.databases.max(by: { $0.revision < $1.revision }),
            highest.revision > self.report.revision
        else { return self }
        let (first, last) = (self.report.revision + 1, highest.revision)
        let lost = first == last ? "revision \(last) is" : "revisions \(first) to \(last) are"
        var built = self
        built.report.omit("\(lost) not restored, although \(highest.file.path) reaches revision \(last)")
        return built
    }
}

/// Copies the base of a ``HistoryPart``, replays its WAL up to a target, and checks both the sources and the result.
///
/// The base is read once, and checked in its copy. That check cannot be left to the result's: a replayed compaction would
/// remove the evidence of a missing row. A ``BuiltDatabase`` is neither copied nor checked, and a snapshot file that is the
/// result already may be checked where it is; see ``ReadContext/readsSnapshotInPlace``.
struct StateBuilder {
    private var part: HistoryPart
    private var report: RestoreReport
    /// Whether the writer's database is still the unchanged image of the snapshot.
    private var isSnapshotPlaced: Bool
    /// The snapshot file that is the result, if the writer has no database.
    private var uncopied: DatabaseFile?
    /// Of the last survey.
    private var facts: DatabaseFacts?
    private var offered: BuiltDatabase?
    /// Where the built database was, while it is the writer's.
    private var movedFrom: String?
    private var goal = Replay.Goal.latest
    /// The entry that a target time stands for.
    private var time: TimeChoice.Choice?
    /// The entry that made the restored revision, or a later one.
    private var lastWrite: UInt64 = 0
    /// Nil if nothing was replayed. The file of an outline does not show it.
    private var isAuthEnabledAfterReplay: Bool?

    private var evidence: RestoreEvidence { self.part.evidence }

    /// If it fails, the partial copy is removed. A damaged database among the user's files is left to ``Salvage``.
    /// - Parameter target: Not a deletion, which ``HistoryReader`` turns into a revision.
    static func build(_ target: RestoreTarget, from part: HistoryPart) throws(RecoveryError) -> BuiltState {
        try Self.buildOrSalvage(target, part).reportingLaterRevisions(in: part)
    }

    private static func buildOrSalvage(_ target: RestoreTarget, _ part: HistoryPart) throws(RecoveryError) -> BuiltState {
        var copying = part
        copying.context.readsSnapshotInPlace = false
        // Without a WAL, an older database would take the place of one that cannot be opened, and nothing would fail.
        if target == .latest, part.log == nil, let finding = part.evidence.unreadable.first,
            let salvage = Salvage(after: RecoveryError(finding), to: target, in: copying)
        {
            return try salvage.build()
        }
        do throws(RecoveryError) { return try Self.buildUnsalvaged(target, from: part) } catch {
            guard let salvage = Salvage(after: error, to: target, in: copying) else { throw error }
            return try salvage.build()
        }
    }

    static func buildUnsalvaged(_ target: RestoreTarget, from part: HistoryPart) throws(RecoveryError) -> BuiltState {
        try Self.withBuilder(target, part) { builder throws(RecoveryError) in
            // A built database is preferred even to a newer one, which needs a copy.
            if let base = try builder.builtBase() { return try builder.build(from: [base]) }
            return try builder.build(from: try builder.part.bases(for: builder.goal))
        }
    }

    /// Builds from the part's preview or replica alone.
    /// - Returns: Nil if that does not lead to the target, whose entry is known only once the WAL is open.
    static func buildWarm(_ target: RestoreTarget, from part: HistoryPart) throws(RecoveryError) -> BuiltState? {
        do throws(RecoveryError) { return try Self.buildFromBuiltDatabase(target, part) } catch  where error.needsCopy {
            var part = part
            part.context.replicaUse = .copy
            // The follower continues once the copy is made.
            part.context.replicaHandover?.close()
            return try Self.buildFromBuiltDatabase(target, part)
        }
    }

    private static func buildFromBuiltDatabase(
        _ target: RestoreTarget, _ part: HistoryPart
    ) throws(RecoveryError) -> BuiltState? {
        try Self.withBuilder(target, part) { builder throws(RecoveryError) -> BuiltState? in
            guard let base = try builder.builtBase() else {
                try? part.writer.abandon()
                return nil
            }
            defer { if case .replica = part.backups?.base { try? part.disk.remove(part.replicaCopy) } }
            return try builder.build(from: [base]).reportingLaterRevisions(in: part)
        }
    }

    private static func withBuilder<Value>(
        _ target: RestoreTarget, _ part: HistoryPart, _ body: (inout StateBuilder) throws(RecoveryError) -> Value
    ) throws(RecoveryError) -> Value {
        var builder = StateBuilder(
            part: part, report: RestoreReport(target: target), isSnapshotPlaced: part.backups?.snapshotState == .placed)
        do throws(RecoveryError) {
            builder.describeSources()
            try builder.chooseGoal()
            return try body(&builder)
        } catch {
            if error.file != part.writer.database { try? builder.returnBuiltDatabase() }
            try? part.writer.abandon()
            throw error
        }
    }

    /// - Parameter bases: At least one, best first.
    private mutating func build(from bases: [ReplayBase]) throws(RecoveryError) -> BuiltState {
        try self.checkGap()
        let acceptedLoss = try self.part.checkPath(to: self.report.target)
        let initial = self.report
        if try !self.reachGoal(from: bases[0]) {
            // The WAL ends before the revision, which a later database may still have in its history.
            guard bases.count > 1 else { throw self.part.refusal(of: self.goal, reached: self.report.revision) }
            try self.returnBuiltDatabase()
            (self.report, self.lastWrite) = (initial, 0)
            _ = try self.reachGoal(from: bases[1])
        }
        if let acceptedLoss { self.report.omit(acceptedLoss) } else { try self.checkResult() }
        self.report.writtenBy = self.part.bounds.filter { $0.index >= self.lastWrite }.map(\.time).min()?.roundedUp
        if case .time(let target) = self.report.target, let time = self.time, time.next == nil,
            self.part.backups?.files.isEmpty == true, case let end = time.quietUntil ?? time.bound.time, end.roundedUp < target
        {
            self.report.losses.append("the backups end at \(end), before the target: any writes in between are not restored")
        }
        self.report.clusterOfBackups = self.part.backups?.path.clusterID
        self.report.snapshot = self.part.backups?.path.firstSnapshot
        self.part.rebuilt?.describe(in: &self.report)
        let file = if let uncopied { uncopied } else { try self.part.writer.databaseFile() }
        if self.report.usesBuiltDatabase {
            try self.summarize(file)
            if let bytes = self.offered?.outlinedBytes {
                self.report.isOutline = true
                self.report.databaseBytes = bytes
                self.report.isAuthEnabled = self.isAuthEnabledAfterReplay ?? self.report.isAuthEnabled
            }
        } else if self.report.hashKV == nil {
            // Otherwise it is unchanged since it was checked.
            try self.survey(file)
        }
        let (databases, last) = (self.evidence.databases, self.part.entries?.upperBound ?? 0)
        let isSnapshot =
            self.part.backups == nil && self.evidence.sources.count == 1 && self.evidence.logs.isEmpty
            && databases.first?.file.hasHash == true
        return BuiltState(
            state: try PastState(file, revision: self.report.revision, disk: self.part.disk), report: self.report,
            writer: self.part.writer,
            bumpEvidence: .init(
                restored: self.report.revision,
                highestSeen: databases.map(\.revision).reduce(self.part.backups?.highestRevision ?? 0, max),
                entriesAfter: last - min(last, self.report.index), hasMajority: self.evidence.hasMajority),
            isUnchangedSnapshot: isSnapshot && databases.first?.revision == self.report.revision,
            facts: self.report.usesBuiltDatabase ? nil : self.facts)
    }

    /// The part's built database; nil if it has none that leads to the goal.
    private mutating func builtBase() throws(RecoveryError) -> ReplayBase? {
        self.offered = try self.part.prepareBuiltDatabase(for: self.goal)
        guard let offered else { return nil }
        return try self.part.add(offered, for: self.goal)
    }

    private mutating func returnBuiltDatabase() throws(RecoveryError) {
        guard let path = self.movedFrom.take() else { return }
        try BuiltDatabase(path: self.part.writer.database).keep(at: path, disk: self.part.disk)
    }

    private mutating func describeSources() {
        let candidates = self.evidence.logs.map(\.stretch)
        for (place, candidate) in candidates.enumerated() {
            guard let chosen = self.part.log?.log else { break }
            let path = self.evidence.logs[place].facts.directory
            let end =
                self.evidence.hasRevisionRecords
                ? "revision \(candidate.lastIndex)" : "entry \(candidate.lastIndex) of term \(candidate.lastTerm)"
            if place != chosen {
                self.report.notes.append("\(path) ends at \(end)")
            } else if candidates.count == 1 {
                self.report.choices.append("the WAL of \(path) is used: it ends at \(end)")
            } else {
                self.report.choices.append(
                    "of \(candidates.count) WALs, that of \(path) is used: it reaches furthest, to \(end)")
            }
        }
        if let source = self.evidence.sourceWithoutLog {
            self.report.omit("\(source.path) has no WAL: the writes that its database lacks are not restored")
        }
        self.report.notes += self.evidence.logFacts.flatMap(\.findings).map { RecoveryError($0).description }
        self.report.notes += (self.part.backups?.notes ?? []) + self.evidence.unreadable.map { RecoveryError($0).description }
    }

    private mutating func chooseGoal() throws(RecoveryError) {
        switch self.report.target {
        case .beforeDelete: preconditionFailure("the reader finds the deletion first")
        case .latest:
            try self.part.checkDamage()
            if let end = self.part.backups?.endEntry { self.goal = .index(end) }
        case .revision(let revision):
            guard revision >= 1 else { throw RecoveryError(.unreachable, "", "revisions start at 1") }
            self.goal = .revision(revision)
        case .time(let time):
            let bounds = self.part.bounds
            guard let earliest = bounds.min(by: { $0.time < $1.time }) else {
                throw RecoveryError(.refused, "", "no source records when any entry was written")
            }
            let limit = planted(.restoreByTimeOvershoots) ? time + .seconds(3) : time
            guard let choice = TimeChoice.choose(bounds, at: limit) else {
                throw RecoveryError(
                    .refused, "",
                    "no entry is known to have been written by \(time): the earliest timestamp is \(earliest.time), "
                        + "from \(earliest.evidence); give a later time, a revision, or a WAL archive with timestamps")
            }
            (self.time, self.goal) = (choice, .index(choice.index))
            self.report.explain(
                "entry \(choice.index) is the last one known to have been written by \(time): "
                    + "\(choice.bound.evidence), \(choice.bound.time)")
        }
    }

    /// Compares the last entry that was applied with the one that the goal and the chosen path call for. It does not rely on
    /// how the files were read, so it also catches causes that nothing else knows.
    private func checkResult() throws(RecoveryError) {
        let expected: UInt64
        switch self.goal {
        case .revision: return
        case .latest: expected = self.part.backups?.path.lastEntry ?? 0
        case .index(let index): expected = self.part.backups == nil ? 0 : min(index, self.part.lastEntry)
        }
        guard self.report.index < expected else { return }
        throw RecoveryError(
            .disk, "",
            "the replay ended at entry \(self.report.index), but the backups that were chosen reach entry \(expected); "
                + "try again, and check the store with quorate verify")
    }

    /// Refuses to end at a gap in the backups, unless other sources have the missing entries or the request allows it.
    private mutating func checkGap() throws(RecoveryError) {
        guard let backups = self.part.backups else { return }
        for loss in backups.losses { self.report.omit(loss) }
        let reached = self.part.lastEntry
        if let error = backups.missingIdentity {
            guard reached >= backups.lastKnownEntry else { throw error }
            self.report.notes.append("encrypted backups were not read, and hold no later entries than the other sources")
        }
        // A replay that does not reach its revision fails by itself.
        if case .revision = self.goal { return }
        guard let gap = backups.path.gap else { return }
        let isBridged = !backups.files.isEmpty && reached > gap.after && reached >= backups.lastKnownEntry
        guard !isBridged || gap.cause == .lostTimes else { return self.report.notes.append(gap.message) }
        if let refusal = backups.path.gapRefusal { throw RecoveryError(refusal) }
        self.report.omit(gap.message)
    }

    /// Makes a base the writer's database.
    private mutating func install(_ base: ReplayBase) throws(RecoveryError) {
        let database = base.database.map { self.evidence.databases[$0] }
        let isPlaced = self.isSnapshotPlaced && database?.source == 0
        self.isSnapshotPlaced = false
        self.uncopied = nil
        let isReplicaCopy =
            base.database == self.evidence.built && database?.file.path.hasPrefix("\(self.part.writer.temporary)/") == true
        if !isPlaced, !isReplicaCopy { try self.part.writer.begin() }
        guard let database else { return }
        if base.database == self.evidence.built {
            if try self.part.writer.move(database.file, progress: self.part.progress) { self.movedFrom = database.file.path }
            self.report.usesBuiltDatabase = true
            self.report.revision = database.revision
            self.report.index = database.index
            self.report.term = database.term
        } else {
            let facts: DatabaseFacts
            let isResult = !isPlaced && self.isResult(database, base)
            if isResult, DenseCopy.seemsWorthwhile(for: database.file, in: self.part.writer.temporary, on: self.part.disk) {
                var file = database.file
                file.hasHash = self.needsHashCheck(database)
                facts = try self.check(file, needsTotals: true)
                self.uncopied = database.file
            } else {
                if !isPlaced { try self.copy(database) }
                facts = try WriteBack.run(self.part.writer.database, self.part.disk) { didWrite throws(RecoveryError) in
                    // A copy that is going to be published is synced while it is checked.
                    if isResult { didWrite(database.file.imageSize) }
                    return try self.part.writer.readCopy(of: database.file) { copy throws(RecoveryError) in
                        try self.check(copy, needsTotals: !base.replays)
                    }
                }
            }
            self.record(facts)
            self.report.index = self.evidence.hasRevisionRecords ? database.index : facts.consistentIndex
            self.report.term = facts.term
        }
        self.lastWrite = self.report.index
        let what = "revisions up to \(self.report.revision), entries up to \(self.report.index)"
        self.report.parts.append(.init(file: database.file.path, entries: nil, what: what))
    }

    /// Whether a base can be read in place of the result. A member's database is always copied, because it may be in use.
    private func isResult(_ database: DatabaseSummary, _ base: ReplayBase) -> Bool {
        if case .revision(let revision) = self.goal, database.revision != revision { return false }
        return self.part.context.readsSnapshotInPlace && database.file.hasHash && !base.replays
    }

    /// False if the catalog has checked it.
    private func needsHashCheck(_ database: DatabaseSummary) -> Bool {
        let isHashed = database.source == 0 && self.part.backups?.snapshotState == .hashed
        return database.file.hasHash && !isHashed && !self.part.input.skipsHashCheck
    }

    /// Copies a database, and checks its hash.
    private mutating func copy(_ database: DatabaseSummary) throws(RecoveryError) {
        let (file, part) = (database.file, self.part)
        if !part.input.skipsHashCheck, !file.hasHash, self.evidence.sources[database.source].kind == .database {
            self.report.notes.append("\(file.path) has no hash; its pages and rows were checked")
        }
        guard self.needsHashCheck(database) else { return try part.writer.copy(file, progress: part.progress) }
        let hash = try RecoveryError.onDisk { () throws(DiskError) in
            try part.writer.copy(snapshot: file.path, progress: part.progress)
        }
        guard let damage = hash.damage else { return }
        // The pages may show where the damage is.
        try DatabaseSurvey.run(file, disk: part.disk, progress: part.progress).findings.requireNoDamage()
        throw RecoveryError(.damaged, file.path, at: damage.offset, damage.reason)
    }

    /// Checks the pages and rows of a base, before anything is replayed onto them.
    private func check(_ file: DatabaseFile, needsTotals: Bool) throws(RecoveryError) -> DatabaseFacts {
        let facts = try DatabaseSurvey.run(file, disk: self.part.disk, needsTotals: needsTotals, progress: self.part.progress)
        try facts.findings.requireNoDamage()
        if !self.part.input.skipsHashCheck, let damage = try self.disagreement(facts, file) {
            let advice = try self.part.isWholeHistory() ? HistoryPart.wholeHistoryAdvice : ""
            var error = RecoveryError(
                damage,
                "; give the directory of *.wal files with an older snapshot, or another member's data directory\(advice). "
                    + "--skip-hash-check uses this database anyway")
            error.isAtWrongRow = true
            throw error
        }
        return facts
    }

    /// Whether the base is a built database that needs no entry. A replay would load all its keys to find that out.
    private var isBuiltUpToGoal: Bool {
        guard self.report.usesBuiltDatabase else { return false }
        switch self.goal {
        case .latest: return false
        case .index(let index): return self.report.index == index
        case .revision(let revision):
            return self.report.revision == revision
                && (self.offered?.endsBeforeNextRevision == true || self.evidence.hasRevisionRecords)
        }
    }

    /// Records what can be read of the result without scanning its rows.
    private mutating func summarize(_ file: DatabaseFile) throws(RecoveryError) {
        var report = self.report
        try file.read(on: self.part.disk) { database throws(BoltError) in
            report.compactRevision = try MetaBucket(database).compactRevision
            report.isAuthEnabled = try database.root.bucket("auth")?.entry("authEnabled")?.value.first == 1
            report.databaseBytes = Int64(database.meta.highWaterMark) * Int64(database.meta.pageSize)
        }
        self.report = report
    }

    private mutating func record(_ facts: DatabaseFacts) {
        self.facts = facts
        self.report.hashKV = facts.hashKV
        self.report.revision = facts.revision
        self.report.compactRevision = facts.compactRevision
        self.report.isAuthEnabled = facts.isAuthEnabled
        self.report.databaseBytes = facts.size
    }

    /// Finds rows of a database that differ from the chosen log.
    private func disagreement(_ facts: DatabaseFacts, _ file: DatabaseFile) throws(RecoveryError) -> Finding? {
        guard !self.part.input.allowsForeignSources, !self.evidence.hasRevisionRecords, let entries = self.part.entries,
            entries.contains(facts.consistentIndex)
        else { return nil }
        return try LoggedRows(
            database: file, facts: facts, entries: EntryStream(self.part, after: entries.lowerBound - 1), disk: self.part.disk
        )
        .disagreement(
            holdsAll: entries.lowerBound == 1 && self.part.recordedEarlierData == nil
                && !self.evidence.logFacts.contains(where: \.isArchive))
    }

    /// - Returns: False if the WAL ends before the goal's revision.
    private mutating func reachGoal(from base: ReplayBase) throws(RecoveryError) -> Bool {
        self.report.revision = 1
        try self.install(base)
        if let database = base.database.map({ self.evidence.databases[$0] }) {
            let start = "it starts from \(database.file.path), at revision \(database.revision)"
            if case .revision(let revision) = self.goal, self.report.revision > revision {
                self.report.choices.append(
                    "\(start), and rolls back to the target: the WAL does not continue from any earlier database")
                try self.rewind(to: revision)
                return true
            }
            let why =
                self.report.usesBuiltDatabase
                ? "it was built and checked earlier" : "the newest database at or before the target"
            self.report.choices.append("\(start), entry \(database.index): \(why)")
            if base.database != self.evidence.built { try self.describeForeignBase(database, replays: base.replays) }
        } else {
            self.report.choices.append("it starts from an empty store: the WAL begins at entry 1")
        }
        guard base.replays, let log = self.part.log, let last = self.part.entries?.upperBound else {
            try self.saveCachesOfReplica()
            try self.describeTime(0, last: self.report.index)
            guard case .revision(let revision) = self.goal else { return true }
            return self.report.revision == revision
        }
        if self.report.index == 0, self.part.input.options.allowsDamagedLog, let earlier = try self.part.findEarlierData() {
            self.report.omit("any data from before the WAL's first entry is not restored: \(earlier.reason)")
        }
        var outcome = Replay.Outcome(revision: self.report.revision, first: last)
        if self.isBuiltUpToGoal {
            try self.saveCachesOfReplica()
        } else {
            var replay = Replay(database: self.part.writer.database, part: self.part, replica: try self.openReplica())
            replay.isDryRun = replay.replica != nil && self.offered?.outlinedBytes != nil
            outcome = try replay.run(to: self.goal)
            self.isAuthEnabledAfterReplay = outcome.isAuthEnabled
        }
        (self.report.hashKV, self.report.revision) = (nil, outcome.revision)
        if case .revision(let revision) = self.goal, outcome.isAtEndOfLog {
            // All was read and the revision not passed: it is the last, or damage or the log's end came before it.
            try self.part.checkDamage()
            if outcome.revision < revision { return false }
        }
        self.lastWrite = max(self.lastWrite, outcome.lastWrite)
        self.report.notes += outcome.notes
        self.describe(outcome, last, commit: log.commit)
        try self.describeTime(outcome.requestID, last: last)
        return true
    }

    /// Reports the entries that are skipped because the index of a base may count those of an earlier cluster.
    private mutating func describeForeignBase(_ database: DatabaseSummary, replays: Bool) throws(RecoveryError) {
        guard self.part.input.allowsForeignSources, let log = self.part.log, let last = self.part.entries?.upperBound,
            try self.part.mayPrecedeRestore(database)
        else { return }
        let path = self.evidence.logs[log.log].facts.directory
        // The choice of the WAL comes first.
        if !replays { self.report.choices[0] = "the WAL of \(path) is not replayed: it ends at entry \(last)" }
        self.report.omit(
            "entries up to \(min(last, database.index)) of \(path) are not replayed. Their writes are lost if "
                + "\(database.file.path) was saved before the restore with which that WAL begins: then leave it out")
    }

    private func saveCachesOfReplica() throws(RecoveryError) {
        guard self.offered?.outlinedBytes == nil else { return }
        try Replay(database: self.part.writer.database, part: self.part, replica: try self.openReplica()).saveCachesOfReplica()
    }

    /// The follower's database, if the replay can continue that.
    private func openReplica() throws(RecoveryError) -> ReplicaDatabase? {
        guard self.report.usesBuiltDatabase, let offered else { return nil }
        if offered.matchesFollower, let replica = self.part.context.replicaHandover?.database,
            replica.timeline == offered.timeline, replica.lastEntry == self.report.index
        {
            return replica
        }
        guard offered.outlinedBytes == nil else { throw .needingCopy("the replica's follower cannot apply the last writes") }
        // It may have the file open.
        self.part.context.replicaHandover?.close()
        return nil
    }

    /// An external cluster's WAL archive is numbered by revision, and knows no Raft entries or terms.
    private func name(_ entries: ClosedRange<UInt64>) -> String {
        "\(self.evidence.hasRevisionRecords ? "revisions" : "entries") \(entries.lowerBound) to \(entries.upperBound)"
    }

    private mutating func describe(_ outcome: Replay.Outcome, _ last: UInt64, commit: UInt64) {
        if outcome.index > 0 {
            self.report.index = outcome.index
            self.report.term = self.evidence.hasRevisionRecords ? 0 : outcome.term
        }
        for origin in self.part.log?.parts ?? [] where max(origin.first, outcome.first) <= min(origin.last, outcome.index) {
            let entries = max(origin.first, outcome.first)...min(origin.last, outcome.index)
            self.report.parts.append(
                .init(
                    file: self.evidence.logs[origin.log].facts.directory, entries: entries,
                    what: self.name(entries)))
        }
        let known = max(commit, self.evidence.databases.map(\.index).max() ?? 0)
        if outcome.index > known {
            let unconfirmed = known + 1...outcome.index
            self.report.unconfirmed = unconfirmed
            self.report.notes.append(
                "entries \(unconfirmed.lowerBound) to \(unconfirmed.upperBound) are kept, although they are not "
                    + "known to have been committed: a client may have been told that they were")
        }
        if self.report.index < last {
            let leftOut = self.report.index + 1...last
            self.report.leftOut = leftOut
            let why = self.time == nil ? "after the target" : "not known to be before the target"
            self.report.losses.append("\(self.name(leftOut)) are \(why), and are not restored")
        }
    }

    /// - Parameter requestID: Of the last entry; 0 where it is to be looked up.
    private mutating func describeTime(_ requestID: UInt64, last: UInt64) throws(RecoveryError) {
        guard let time, let entries = self.part.entries else { return }
        var requestID = requestID
        if requestID == 0 {
            // The last few entries may have none.
            let first = max(entries.lowerBound, self.report.index > 100 ? self.report.index - 100 : 1)
            var stream = EntryStream(self.part, after: first - 1)
            while stream.next <= self.report.index, let entry = try stream.nextEntry() {
                if let id = (try? EntryContent(entry))?.requestID, id != 0 { requestID = id }
            }
        }
        var proof = RestoreReport.TimeEvidence(notAfter: time.bound.time, evidence: time.bound.evidence)
        proof.notBefore = TimeChoice.earliest(requestID: requestID, before: time.bound.time)
        proof.quietUntil = time.quietUntil
        proof.nextAt = time.next?.time
        proof.nextEvidence = time.next?.evidence
        // If the archive saw nothing new until the target, all later entries are after it.
        let isQuiet = time.quietUntil.map(RestoreTarget.time) == self.report.target
        proof.undecided = isQuiet ? 0 : last - min(last, time.index)
        self.report.time = proof
    }

    /// Removes everything after a revision from the copy.
    private mutating func rewind(to revision: Int64) throws(RecoveryError) {
        let newest = self.report.revision
        (self.report.hashKV, self.report.revision) = (nil, revision)
        self.report.isRewound = true
        self.report.losses.append(
            revision + 1 == newest
                ? "revision \(newest) is after the target, and is not restored"
                : "revisions \(revision + 1) to \(newest) are after the target, and are not restored")
        self.report.notes.append("users, roles and alarms are those of revision \(newest): a database keeps no history of them")
        try Rewind(path: self.part.writer.database, disk: self.part.disk).run(to: revision, leases: self.part.grants()) {
            note in
            self.report.notes.append(note)
        }
    }

    /// Reads the new database again, and checks it.
    private mutating func survey(_ file: DatabaseFile) throws(RecoveryError) {
        let facts = try DatabaseSurvey.run(file, disk: self.part.disk, progress: self.part.progress)
        if let damage = facts.findings.first(where: \.isDamage) {
            throw RecoveryError(.damaged, damage.file, at: damage.offset, "the restored data is damaged: \(damage.what)")
        }
        self.record(facts)
    }
}
