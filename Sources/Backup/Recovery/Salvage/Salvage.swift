internal import Backups
internal import EtcdFiles
internal import Platform

/// Continues a restore that has found one of the given databases damaged. The damaged file is only read.
///
/// It tries what loses nothing first: the other databases with the WAL, and then a ``DatabaseRepair`` of each state in the
/// file. A ``LossySalvage`` follows only if the input allows it.
struct Salvage {
    static let remedy = "quorate restore-files --allow-damaged-database restores what is readable, and reports what is not"

    private let part: HistoryPart
    private let target: RestoreTarget
    /// Why the restore has failed.
    private let error: RecoveryError
    /// The first damage that was found.
    private let cause: RecoveryError
    private let file: DatabaseFile
    /// The index of the file's source.
    private let source: Int

    /// Nil unless the error may be caused by a database that the user gave. The catalog deals with damage to its own files.
    init?(after error: RecoveryError, to target: RestoreTarget, in part: HistoryPart) {
        let path = error.code == .unreachable ? part.evidence.unreadable.first?.file : error.code == .damaged ? error.file : nil
        let sources = part.evidence.sources
        guard let source = sources.firstIndex(where: { $0.database?.path == path }), let file = sources[source].database,
            !part.evidence.cataloged.contains(source), part.backups?.files.isEmpty != true
        else { return nil }
        self.part = part
        self.target = target
        self.cause = part.evidence.unreadable.first { $0.file == path }.map { RecoveryError($0) } ?? error
        self.error = error
        self.file = file
        self.source = source
    }

    private var allowsLoss: Bool { self.part.input.allowsDamagedDatabase }

    private var refusal: RecoveryError {
        var error = self.error
        error.what += ". \(Self.remedy)"
        return error
    }

    func build() throws(RecoveryError) -> BuiltState {
        // Nothing but the hash of a snapshot vouches for its values.
        let isUnverified = self.file.hasHash && !self.part.input.skipsHashCheck
        let isAlone = self.part.log == nil && self.part.evidence.databases.allSatisfy { $0.file == self.file }
        guard self.allowsLoss || !isAlone, !self.part.evidence.hasRevisionRecords else { throw self.refusal }
        let damaged = try DamagedDatabase(
            self.file, wrongOffset: self.cause.isAtWrongRow ? self.cause.offset : nil, disk: self.part.disk,
            progress: self.part.progress, mayBeOwn: self.agreesWithLog)
        if let built = try self.buildFromOthers(damaged) { return built }
        let scratch = try DataDirectoryWriter("\(self.part.writer.path).salvage", disk: self.part.disk)
        defer { try? scratch.abandon() }
        var donors: [RowDonor] = []
        for database in self.part.evidence.databases where database.file != self.file {
            if let donor = try RowDonor(database, disk: self.part.disk) { donors.append(donor) }
        }
        var (trees, differsFromLog) = ([TreeSurvey](), self.cause.isAtWrongRow)
        for state in damaged.states {
            trees.append(try TreeSurvey(state, of: damaged, donors: donors))
            guard !isUnverified, self.continues(state, of: damaged) else { continue }
            var repair = DatabaseRepair(damaged: damaged, state: state, part: self.part, tree: trees[trees.count - 1])
            if let built = try self.build(&repair, scratch) { return built }
            differsFromLog = differsFromLog || state.wasCommitted && repair.differsFromLog
        }
        guard self.allowsLoss else { throw self.refusal }
        if damaged.states.isEmpty, let built = try self.buildFromLog(damaged) { return built }
        if trees.isEmpty { trees = [try TreeSurvey(nil, of: damaged, donors: donors)] }
        return try self.buildWithLoss(damaged, trees, scratch, hasWrongValues: differsFromLog)
    }

    /// A member applies no entry that its WAL lacks, or has with another term.
    private func agreesWithLog(_ meta: MetaBucket) -> Bool {
        guard let entries = self.part.entries else { return true }
        if let term = self.part.term(at: meta.consistentIndex) { return meta.term == 0 || meta.term == term }
        let hasOwnLog = self.part.evidence.logs.contains { $0.source == self.source && $0.facts.isSound }
        return meta.consistentIndex < entries.lowerBound || !hasOwnLog
    }

    private func isNewest(_ state: DamagedDatabase.State, of damaged: DamagedDatabase) -> Bool {
        damaged.hasNewestState && state.meta.consistentIndex == damaged.lastEntry
    }

    /// Warns if authentication is disabled in the result only by the word of a state that may be out of date.
    /// - Parameter isPlaced: Whether the WAL was replayed from that state's entry.
    private func checkAuthentication(
        of built: inout BuiltState, from state: DamagedDatabase.State?, of damaged: DamagedDatabase, isPlaced: Bool
    ) {
        guard let state, state.hasUsersWithoutAuthentication, !built.report.isAuthEnabled else { return }
        let hasSoundLog = self.part.log.map { self.part.evidence.logs[$0.log].stretch.damage == nil } ?? false
        if isPlaced, hasSoundLog || self.isNewest(state, of: damaged) { return }
        built.report.omit(
            "authentication is DISABLED, according to a page that may be out of date: if it was enabled, check the users, and "
                + "run etcdctl auth enable before clients can connect")
    }

    /// Whether a state, with the WAL, has all entries that the database is known to have applied.
    private func continues(_ state: DamagedDatabase.State, of damaged: DamagedDatabase) -> Bool {
        let index = state.meta.consistentIndex
        if self.isNewest(state, of: damaged) { return true }
        return self.part.entries.map { $0.lowerBound <= index + 1 && $0.upperBound >= damaged.lastEntry } ?? false
    }

    /// Whether a result has all revisions that any page of the database has.
    private func isComplete(_ built: BuiltState, _ damaged: DamagedDatabase) -> Bool {
        let last = self.part.evidence.databases.first { $0.file == self.file }?.revision ?? 0
        return self.target != .latest || built.report.revision >= max(last, damaged.lastStrayRevision)
    }

    private func buildFromOthers(_ damaged: DamagedDatabase) throws(RecoveryError) -> BuiltState? {
        var part = self.part
        part.evidence.databases.removeAll { $0.file == self.file }
        part.evidence.unreadable.removeAll { $0.file == self.file.path }
        // It keeps the WAL from being replayed onto an empty store, and is noted in the report.
        part.evidence.unreadable.append(Finding(self.cause))
        guard !part.evidence.databases.isEmpty, part.lastEntry >= damaged.lastEntry
        else { return nil }
        do throws(RecoveryError) {
            var built = try StateBuilder.buildUnsalvaged(self.target, from: part)
            built.report.choices.append("\(self.file.path) is damaged, and is not used: the other sources reach as far")
            return self.isComplete(built, damaged) ? built : nil
        } catch  where error.code != .disk && !error.needsVerification {
            return nil
        }
    }

    /// Replays a WAL that may be the whole history onto an empty store, which the report then says.
    private func buildFromLog(_ damaged: DamagedDatabase) throws(RecoveryError) -> BuiltState? {
        guard self.part.entries?.lowerBound == 1, self.part.recordedEarlierData == nil else { return nil }
        var part = self.part
        (part.evidence.databases, part.evidence.unreadable) = ([], [])
        part.input.options.allowsDamagedLog = true
        var built = try StateBuilder.buildUnsalvaged(self.target, from: part)
        built.report.notes.append(self.cause.description)
        return self.isComplete(built, damaged) ? built : nil
    }

    private func build(_ repair: inout DatabaseRepair, _ scratch: DataDirectoryWriter) throws(RecoveryError) -> BuiltState? {
        do throws(RecoveryError) {
            guard let method = try repair.run(into: scratch) else { return nil }
            var built = try self.build(on: scratch, in: self.part)
            built.report.choices.insert("\(self.file.path) is damaged, and was repaired without loss: \(method)", at: 0)
            self.checkAuthentication(of: &built, from: repair.state, of: repair.damaged, isPlaced: true)
            return self.isComplete(built, repair.damaged) ? built : nil
        } catch  where error.code == .damaged && !error.needsVerification {
            return nil
        }
    }

    private func buildWithLoss(
        _ damaged: DamagedDatabase, _ trees: [TreeSurvey], _ scratch: DataDirectoryWriter, hasWrongValues: Bool
    ) throws(RecoveryError) -> BuiltState {
        guard self.target == .latest else {
            throw RecoveryError(
                .refused, self.file.path,
                "this database has lost rows, so only its latest state can be salvaged; repeat the command without a target")
        }
        let choice = trees.firstIndex(where: \.endsIntact) ?? 0
        let (state, tree) = (damaged.states.isEmpty ? nil : damaged.states[choice], trees[choice])
        let isPlaced = state.map { $0.wasCommitted && tree.endsIntact && self.continues($0, of: damaged) } ?? false
        // Damage that left no hole, such as a wrong hash, may be in any row.
        let isLocated = !hasWrongValues && (!isPlaced || !tree.open.isEmpty || state?.damaged.isEmpty == false)
        var salvage = LossySalvage(damaged, state: state, tree: tree, part: self.part, isPlaced: isPlaced)
        guard var report = try salvage.run(into: scratch, isLocated: isLocated) else {
            var error = self.error
            error.what += ". No key can be read in this file"
            throw error
        }
        var part = self.part
        part.evidence.databases = []
        // Its rows are no longer all that the WAL's entries wrote.
        part.input.skipsHashCheck = true
        var built = try self.build(on: scratch, in: part)
        if !self.isComplete(built, damaged), report.endsAfter == nil { report.endsAfter = report.compactRevision }
        built.report.choices.insert("\(self.file.path) is damaged, and what is readable of it was salvaged", at: 0)
        for sentence in report.sentences { built.report.omit(sentence) }
        self.checkAuthentication(of: &built, from: isPlaced ? state : damaged.newestState, of: damaged, isPlaced: isPlaced)
        built.report.salvage = report
        // Clients may have seen the revisions that are lost.
        built.bumpEvidence.hasMajority = false
        return built
    }

    /// Restores with the salvaged database in the place of the damaged one.
    private func build(on scratch: DataDirectoryWriter, in part: HistoryPart) throws(RecoveryError) -> BuiltState {
        var (part, salvaged) = (part, try scratch.databaseFile())
        salvaged.modified = self.file.modified
        let alias = SourceAlias(path: self.file.path, database: salvaged.path)
        do throws(RecoveryError) {
            part.evidence.databases.removeAll { $0.file == self.file }
            part.evidence.unreadable.removeAll { $0.file == self.file.path }
            if let summary = try DatabaseSummary(salvaged, source: self.source, disk: part.disk) {
                // Of equal databases, the first is chosen.
                part.evidence.databases.insert(summary, at: 0)
            }
            try part.evidence.checkCluster(part.input, hasCatalogedSnapshot: part.backups?.path.hasDatabase == true)
            var built = try StateBuilder.buildUnsalvaged(self.target, from: part)
            built.report = alias.named(built.report)
            built.report.notes.append(self.cause.description)
            return built
        } catch {
            throw alias.named(error)
        }
    }
}
