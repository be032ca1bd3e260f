internal import Backups
internal import Domain
internal import Platform

/// What a restore will do: which log it uses, which database it starts from, and where it ends.
struct RestorePlan {
    let request: RestoreRequest
    private let candidates: [LogChoice.Candidate]
    /// Nil where there is no log.
    let log: LogChoice.Choice?
    private(set) var goal = BaseChoice.Goal.latest
    private(set) var base = BaseChoice.Choice.replay(from: nil)
    private(set) var time: TimeChoice.Choice?
    /// What the target means, where that had to be found out.
    private(set) var meaning: String?
    /// Why: a sentence each.
    private(set) var choices: [String] = []
    private(set) var notes: [String] = []

    /// For a target before a deletion the base is chosen later, by ``choose(_:_:)``.
    init(_ request: RestoreRequest, _ evidence: RestoreEvidence) throws(RecoveryError) {
        self.request = request
        self.candidates = evidence.candidates
        do throws(LogChoice.Refusal) {
            self.log = try LogChoice.choose(self.candidates)
        } catch {
            guard case .contradiction(let log, let other, let index) = error else { preconditionFailure("no other refusal") }
            throw RecoveryError(
                .refused, "",
                "\(evidence.logs[other].facts.directory) knows entry \(index) to be committed, and "
                    + "\(evidence.logs[log].facts.directory), which has the last term, has a different entry there, or none: "
                    + "their histories differ; restore from one of them"
            )
        }
        self.explain(evidence)
        switch request.target {
        case .latest:
            try self.checkDamage(evidence)
            try self.choose(.latest, evidence)
        case .revision(let revision):
            guard revision >= 1 else { throw RecoveryError(.unreachable, "", "revisions start at 1") }
            try self.choose(.revision(revision), evidence)
        case .time(let time): try self.choose(time, evidence)
        case .beforeDelete: break
        }
    }

    /// Says what the target was found to mean.
    mutating func mean(_ what: String) {
        self.meaning = what
        self.choices.append(what)
    }

    private mutating func explain(_ evidence: RestoreEvidence) {
        defer { self.addFindings(evidence) }
        guard let log else { return }
        let chosen = evidence.logs[log.log]
        let others = self.candidates.indices.filter { $0 != log.log }
        let (term, last) = (self.candidates[log.log].lastTerm, self.candidates[log.log].last)
        if others.isEmpty {
            self.choices.append("the WAL of \(chosen.facts.directory) is used: it ends at entry \(last) of term \(term)")
        } else {
            self.choices.append(
                "of \(self.candidates.count) WALs, that of \(chosen.facts.directory) is used: it reaches furthest, "
                    + "to entry \(last) of term \(term)"
            )
        }
        for other in others {
            let candidate = self.candidates[other]
            self.notes.append(
                "\(evidence.logs[other].facts.directory) ends at entry \(candidate.last) of term \(candidate.lastTerm)")
        }
    }

    private mutating func addFindings(_ evidence: RestoreEvidence) {
        for facts in evidence.logFacts {
            for finding in facts.findings {
                self.notes.append("\(finding.file): at byte \(finding.offset): \(finding.what)")
            }
        }
        self.notes += self.request.chosen?.notes ?? []
        for finding in evidence.unreadable {
            self.notes.append("\(finding.file): at byte \(finding.offset): \(finding.what)")
        }
    }

    /// Refuses damage that may have lost acknowledged entries, unless the request allows it.
    func checkDamage(_ evidence: RestoreEvidence) throws(RecoveryError) {
        guard !self.request.allowsDamagedLog else { return }
        let remedy = "; --allow-damaged-log restores what comes before the damage"
        if let log, let damage = evidence.logs[log.log].stretch.damage {
            throw RecoveryError(.damaged, damage.file, at: damage.offset, damage.what + remedy)
        }
        guard self.log == nil else { return }
        // A log of which nothing can be read at all.
        for facts in evidence.logFacts {
            guard let damage = facts.findings.first(where: \.isDamage) else { continue }
            throw RecoveryError(.damaged, damage.file, at: damage.offset, damage.what + remedy)
        }
    }

    /// Refuses if the goal may depend on entries or time marks that the chosen path should have, and that no source yielded.
    /// A revision needs no such check: the replay reaches it, or fails.
    /// - Returns: What is lost, if that is because of damage which the request allows.
    func checkPath(_ evidence: RestoreEvidence) throws(RecoveryError) -> String? {
        if case .revision = self.goal { return nil }
        var missing = evidence.missingEntries.filter { $0.segment.last > self.lastEntry(evidence) }
        if case .time(let time) = self.request.target {
            missing = (missing + evidence.missingMarks).filter { $0.segment.times.map { $0.lowerBound <= time } ?? true }
        }
        if let changed = missing.first(where: { $0.error.code != .damaged }) { throw changed.error }
        guard var error = missing.first?.error else { return nil }
        if self.request.allowsDamagedLog { return "the WAL archive is damaged: \(error)" }
        error.what += "; --allow-damaged-log restores what comes before the damage"
        throw error
    }

    /// The last entry that the chosen log or any database has.
    func lastEntry(_ evidence: RestoreEvidence) -> UInt64 {
        max(self.entries?.upperBound ?? 0, evidence.databases.map(\.index).max() ?? 0)
    }

    /// Chooses the database for a goal.
    mutating func choose(_ goal: BaseChoice.Goal, _ evidence: RestoreEvidence, alone: Bool = false) throws(RecoveryError) {
        self.goal = goal
        let entries = alone ? nil : self.entries
        let base = BaseChoice.choose(
            evidence.databases.map(\.candidate), entries: entries, goal: goal, term: { self.term(at: $0) })
        self.base = base
        switch base {
        case .unreachable(let what):
            if var error = evidence.missingEntries.first?.error {
                // Another path may have the revision. For any other goal, another path may end earlier.
                if case .revision = goal, error.code == .damaged { error.code = .unreachable }
                throw error
            }
            if evidence.databases.isEmpty, let finding = evidence.unreadable.first {
                throw RecoveryError(.damaged, finding.file, at: finding.offset, finding.what)
            }
            for facts in evidence.logFacts {
                guard let damage = facts.findings.first(where: \.isDamage) else { continue }
                throw RecoveryError(.damaged, damage.file, at: damage.offset, "\(damage.what); without it, \(what)")
            }
            throw RecoveryError(.unreachable, "", what)
        case .replay(nil):
            // A restore without it would lose nothing, but that is for the user to decide.
            if let finding = evidence.unreadable.first {
                throw RecoveryError(
                    .damaged, finding.file, at: finding.offset,
                    "\(finding.what); the WAL is complete from its first entry, so give only the directory of *.wal files")
            }
            self.choices.append("it starts from an empty store: the WAL is complete from its first entry")
        case .replay(let index?):
            let database = evidence.databases[index]
            self.choices.append(
                "it starts from \(database.file.path), at revision \(database.revision), entry \(database.index): "
                    + "the newest database at or before the target")
        case .rewind(let index):
            let database = evidence.databases[index]
            self.choices.append(
                "it starts from \(database.file.path), at revision \(database.revision), and rolls back to the "
                    + "target: the WAL does not continue from any earlier database")
        }
    }

    private mutating func choose(_ time: Timestamp, _ evidence: RestoreEvidence) throws(RecoveryError) {
        let bounds = self.bounds(evidence)
        guard let choice = TimeChoice.choose(bounds, at: time) else {
            guard let earliest = bounds.min(by: { $0.time < $1.time }) else {
                throw RecoveryError(.refused, "", "no source records when any entry was written")
            }
            throw RecoveryError(
                .refused, "",
                "no entry is known to have been written by \(time): the earliest timestamp is \(earliest.time), "
                    + "from \(earliest.evidence); give a later time, a revision, or a WAL archive with timestamps")
        }
        self.time = choice
        self.mean(
            "entry \(choice.index) is the last one known to have been written by \(time): "
                + "\(choice.bound.evidence), \(choice.bound.time)")
        try self.choose(.index(choice.index), evidence)
    }

    /// Every proof of a time among the sources.
    func bounds(_ evidence: RestoreEvidence) -> [TimeChoice.Bound] {
        var bounds: [TimeChoice.Bound] = []
        if let path = self.request.chosen?.path, let snapshot = path.snapshot, let time = path.snapshotTime,
            evidence.cataloged.contains(0)
        {
            let what =
                time == snapshot.labels.takenAt ? "the snapshot \(snapshot.name) was taken" : "the WAL archive recorded it"
            bounds.append(.init(index: snapshot.lastEntry, time: time, evidence: what))
        }
        for log in evidence.logs where !evidence.cataloged.contains(log.source) {
            let segments = log.facts.segments
            for place in log.stretch.segments {
                // An entry that a later segment replaces was not final before that segment was written.
                let reached = log.stretch.segments.lowerBound...place
                let highest = reached.map { segments[$0].lastIndex }.max() ?? 0
                let later = segments[(place + 1)...].filter { $0.entries > 0 }.map(\.firstIndex).min() ?? .max
                let index = min(highest, log.stretch.lastIndex, later == .max ? .max : later &- 1)
                let term = log.stretch.runs.first { $0.first <= index && index <= $0.last }?.term
                guard index > 0, let term, term == self.term(at: index) else { continue }
                bounds.append(
                    .init(index: index, time: segments[place].modified, evidence: "\(segments[place].path) was last written to")
                )
            }
        }
        for database in evidence.databases where !evidence.cataloged.contains(database.source) {
            let term = self.term(at: database.index)
            guard database.index > 0, database.term == 0 || term == nil || term == database.term else { continue }
            bounds.append(
                .init(
                    index: database.index, time: database.file.modified, evidence: "\(database.file.path) was last written to"))
        }
        // Marks of entries that are lost say nothing about what is restored.
        let last = self.lastEntry(evidence)
        for mark in self.request.timeMarks + evidence.marks.filter({ $0.index <= last }) {
            bounds.append(
                .init(index: mark.index, time: mark.time, evidence: "the WAL archive recorded it", isRepeatable: true))
        }
        return bounds
    }

    // MARK: The chosen log

    var entries: ClosedRange<UInt64>? {
        guard let log, let first = log.parts.first?.first, let last = log.parts.last?.last else { return nil }
        return first...last
    }

    func term(at index: UInt64) -> UInt64? {
        guard let log, let part = log.parts.first(where: { $0.first <= index && index <= $0.last }) else { return nil }
        return self.candidates[part.log].term(at: index)
    }
}
