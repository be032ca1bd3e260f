internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// A part of a history, opened for replay: the files of one ``RecoveryPath``, members' files, or both.
struct HistoryPart {
    var input: HistoryInput
    var context: ReadContext
    let backups: ChosenBackups?
    var evidence: RestoreEvidence
    /// The first of its databases, if the path has no snapshot of its own.
    let rebuilt: RebuiltDatabase?
    /// The WAL that Raft would choose among them; nil if there is none.
    let log: LogChoice.Choice?
    /// Holds the database that entries are replayed onto.
    var writer: DataDirectoryWriter
    let disk: any Disk
    let progress: ProgressReport?
    /// Follows each replay of the part.
    var observer = ReplayObserver()
    /// The path's last segment, which was read to find its end.
    private let held: HeldSegments

    init(
        _ input: HistoryInput, context: ReadContext = ReadContext(), backups: ChosenBackups?, scratch: String, disk: any Disk,
        progress: ProgressReport?
    ) throws(RecoveryError) {
        var input = input
        if let release = backups?.path.etcdVersion, !input.overridesRecordedRelease { input.sourceReleases.append(release) }
        let writer = try DataDirectoryWriter(scratch, disk: disk)
        self.rebuilt = try RebuiltDatabase(for: backups, input, context, beside: scratch, disk: disk, progress: progress)
        let summary = try DatabaseSummary.ofSnapshot(in: backups, writer: writer, disk: disk) ?? self.rebuilt?.summary
        let evidence = try RestoreEvidence(
            backups?.files ?? input.paths, backups: backups?.path, summary: summary, from: backups?.base.firstNeededEntry ?? 0,
            acceptsTruncated: input.allowsDamagedDatabase, disk: disk, progress: progress)
        let last = backups?.base.isWarm == false ? backups?.path.segments.dropFirst().last : nil
        self.held = HeldSegments(last.map { [$0.path] } ?? [], disk: disk)
        self.writer = writer
        self.context = context
        (self.input, self.backups, self.evidence, self.disk, self.progress) = (input, backups, evidence, disk, progress)
        do throws(LogChoice.Refusal) {
            self.log = try LogChoice.choose(evidence.logs.map(\.stretch))
        } catch {
            guard case .contradiction(let log, let other, let index) = error else { preconditionFailure("no other refusal") }
            throw RecoveryError(
                .refused, "",
                "\(evidence.logs[other].facts.directory) knows entry \(index) to be committed, and "
                    + "\(evidence.logs[log].facts.directory), which has the last term, has a different entry there, or none: "
                    + "their histories differ; restore from one of them"
            )
        }
    }

    /// Replays onto a copy of a base, without checking the data. A base that needs no entries is not copied.
    /// - Parameter keys: The keys whose changes `onChange` receives.
    func replay(
        from base: ReplayBase, to goal: Replay.Goal, watching keys: KeyRange? = nil,
        onChange: (Replay.Change) -> Void = { _ in }
    ) throws(RecoveryError) -> PastState {
        let database = base.database.map { self.evidence.databases[$0] }
        if let database, !base.replays { return PastState(database, disk: self.disk) }
        try self.writer.begin()
        if let database { try self.writer.copy(database.file, progress: self.progress) }
        let outcome = try Replay(database: self.writer.database, part: self).run(to: goal, watching: keys, onChange: onChange)
        return try PastState(try self.writer.databaseFile(), revision: outcome.revision, disk: self.disk)
    }

    /// Refuses damage that may have lost acknowledged entries, unless the input allows it.
    func checkDamage() throws(RecoveryError) {
        // Without a chosen WAL, nothing at all can be read of the damaged one.
        let damage = if let log { self.evidence.logs[log.log].stretch.damage } else { self.firstLogDamage }
        guard let damage, !self.input.options.allowsDamagedLog else { return }
        throw RecoveryError(damage, "; --allow-damaged-log restores what comes before the damage (in a spec: allowDamagedLog)")
    }

    private var firstLogDamage: Finding? { self.evidence.logFacts.flatMap(\.findings).first(where: \.isDamage) }

    /// Refuses if the target may depend on entries or time marks that the chosen path should have, and that no source yielded.
    /// A revision needs no such check: the replay reaches it, or fails.
    /// - Returns: What is lost, if that is because of damage which the input allows.
    func checkPath(to target: RestoreTarget) throws(RecoveryError) -> String? {
        if case .revision = target { return nil }
        var missing = self.evidence.missingEntries.filter { $0.segment.last > self.lastEntry }
        if case .time(let time) = target {
            missing = (missing + self.evidence.missingMarks).filter { $0.segment.times.map { $0.lowerBound <= time } ?? true }
        }
        if let changed = missing.first(where: { $0.error.code != .damaged }) { throw changed.error }
        guard var error = missing.first?.error else { return nil }
        if self.input.options.allowsDamagedLog { return "the WAL archive is damaged: \(error)" }
        error.what += "; --allow-damaged-log restores what comes before the damage (in a spec: allowDamagedLog)"
        throw error
    }

    /// The last entry that the chosen log or any database has.
    var lastEntry: UInt64 { max(self.entries?.upperBound ?? 0, self.evidence.databases.map(\.index).max() ?? 0) }

    /// Follows another remedy, and only if ``isWholeHistory()``.
    static let wholeHistoryAdvice =
        ". If there is none, give only the directory of *.wal files, which begin at entry 1, with --allow-damaged-log"

    /// The bases that may reach a goal, best first; at least one.
    func bases(for goal: Replay.Goal) throws(RecoveryError) -> [ReplayBase] {
        let databases = self.evidence.databases.map(\.contents)
        var bases = ReplayBase.choose(databases, entries: self.entries, goal: goal, term: self.term(at:))
        guard let best = bases.first else { throw self.refusal(of: goal) }
        // etcd leaves an empty database behind if it is started without one.
        let applied = best.database.map { databases[$0].raftIndex } ?? 0
        let earlier =
            applied == 0 && best.replays
            ? try self.findEarlierData(judgesRequests: !self.input.options.allowsDamagedLog) : self.recordedEarlierData
        if let earlier {
            bases = ReplayBase.choose(databases, entries: self.entries, goal: goal, earlier: earlier, term: self.term(at:))
            if bases.isEmpty { throw self.refusal(because: earlier) }
        }
        // A restore without the unreadable database seems to lose nothing, but that is for the user to decide.
        if bases[0].database == nil, let finding = self.evidence.unreadable.first {
            throw RecoveryError(finding, "; add a snapshot or another member's data directory\(Self.wholeHistoryAdvice)")
        }
        return bases
    }

    /// Why a goal is out of reach: the damage that may explain it, or else what the files cover.
    /// - Parameter reached: The revision at which a replay ended, if there was one.
    func refusal(of goal: Replay.Goal, reached: Int64 = 0) -> RecoveryError {
        if var error = self.evidence.missingEntries.first?.error {
            // Another path may have the revision. For any other goal, another path may end earlier.
            if case .revision = goal, error.code == .damaged { error.code = .unreachable }
            return error
        }
        if self.evidence.databases.isEmpty, let finding = self.evidence.unreadable.first { return RecoveryError(finding) }
        let what = ReplayBase.refusal(
            self.evidence.databases.map(\.contents), entries: self.entries, goal: goal, reached: reached)
        return self.firstLogDamage.map { RecoveryError($0, "; without it, \(what)") } ?? RecoveryError(.unreachable, "", what)
    }

    /// Every proof of a time among the sources.
    var bounds: [TimeChoice.Bound] {
        var bounds: [TimeChoice.Bound] = []
        if let path = self.backups?.path, let snapshot = path.snapshot, let time = path.snapshotTime,
            self.evidence.cataloged.contains(0)
        {
            let what =
                time == snapshot.labels.takenAt ? "the snapshot \(snapshot.name) was taken" : "the WAL archive recorded it"
            bounds.append(.init(index: snapshot.lastEntry, time: time, evidence: what))
        }
        for log in self.evidence.logs where !self.evidence.cataloged.contains(log.source) {
            let segments = log.facts.segments
            for place in log.stretch.segments {
                // An entry that a later segment replaces was not final before that segment was written.
                let reached = log.stretch.segments.lowerBound...place
                let highest = reached.map { segments[$0].lastIndex }.max() ?? 0
                let later = segments[(place + 1)...].filter { $0.entries > 0 }.map(\.firstIndex).min() ?? .max
                let index = min(highest, log.stretch.lastIndex, later == .max ? .max : later &- 1)
                let term = log.stretch.term(at: index)
                guard index > 0, let term, term == self.term(at: index) else { continue }
                bounds.append(
                    .init(index: index, time: segments[place].modified, evidence: "\(segments[place].path) was last written to")
                )
            }
        }
        for (place, database) in self.evidence.databases.enumerated()
        where place != self.evidence.built && !self.evidence.cataloged.contains(database.source) {
            let term = self.term(at: database.index)
            guard database.index > 0, database.term == 0 || term == nil || term == database.term else { continue }
            bounds.append(
                .init(
                    index: database.index, time: database.file.modified, evidence: "\(database.file.path) was last written to"))
        }
        // Marks of entries that are lost say nothing about what is restored.
        let last = self.lastEntry
        for mark in self.input.timeMarks + self.evidence.marks.filter({ $0.index <= last }) {
            bounds.append(
                .init(index: mark.index, time: mark.time, evidence: "the WAL archive recorded it", isRepeatable: true))
        }
        return bounds
    }

    /// Leases that the logs say were granted, with their TTL.
    func grants() throws(RecoveryError) -> [Int64: Int64] {
        var grants: [Int64: Int64] = [:]
        for log in self.evidence.logFacts {
            _ = try LogWalk.run(
                log.directory, segments: log.segments.map { "\($0.name)" }, disk: self.disk,
                visit: { entry, _, _ in
                    guard case .request(let request)? = try? EntryContent(entry),
                        case .leaseGrant(let grant) = request.operation
                    else { return }
                    grants[grant.id] = grant.ttl
                })
        }
        return grants
    }

    // MARK: The chosen log

    var entries: ClosedRange<UInt64>? {
        guard let log, let first = log.parts.first?.first, let last = log.parts.last?.last else { return nil }
        return first...last
    }

    func term(at index: UInt64) -> UInt64? {
        guard let log, let part = log.parts.first(where: { $0.first <= index && index <= $0.last }) else { return nil }
        return self.evidence.logs[part.log].stretch.term(at: index)
    }
}
