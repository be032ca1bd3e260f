internal import Backups
internal import EtcdWire
internal import Platform
internal import YAML

/// Carries a plan out.
struct RestoreWork {
    let request: RestoreRequest
    let evidence: RestoreEvidence
    var plan: RestorePlan
    let writer: DataDirectoryWriter
    let disk: any Disk
    let progress: ProgressReport?
    /// What the database was made of that the sources are.
    var table: KineSource?
    private var report: RestoreReport
    /// The entry that made the restored revision, or a later one.
    private var lastWrite: UInt64 = 0

    init(
        request: RestoreRequest, evidence: RestoreEvidence, plan: RestorePlan, writer: DataDirectoryWriter, disk: any Disk,
        progress: ProgressReport?
    ) {
        self.request = request
        self.evidence = evidence
        self.plan = plan
        self.writer = writer
        self.disk = disk
        self.progress = progress
        self.report = RestoreReport(target: request.target, dataDirectory: request.dataDirectory)
    }

    mutating func run() throws(RecoveryError) -> RestoreReport {
        let hash = try self.makeDatabase()
        try self.survey(hash)
        try self.chooseBump()
        let identity = try self.chooseIdentity()
        try self.becomeNewCluster(identity)
        try self.writer.writeLog(identity)
        self.report.clusterID = hexadecimal(identity.clusterID)
        self.report.memberID = hexadecimal(identity.memberID)
        self.completeReport()
        try self.writer.publish(report: self.report.node.json(isPretty: true))
        return self.report
    }

    /// Makes the database, and publishes it as a snapshot file. The work directory is removed, also on failure.
    mutating func writeSnapshot(_ output: SnapshotFileWriter) throws(RecoveryError) -> RestoreReport {
        let writer = self.writer
        defer { try? writer.abandon() }
        let hash = try self.makeDatabase()
        try self.survey(hash)
        try self.chooseBump()
        try self.becomeNewCluster(ClusterIdentity(SnapshotFileWriter.cluster))
        let sha256 = try output.publish(writer.database, progress: self.progress)
        self.report.snapshotSHA256 = sha256
        self.completeReport()
        return self.report
    }

    private mutating func completeReport() {
        self.report.choices = self.plan.choices
        self.report.notes = self.plan.notes + self.report.notes
        self.report.meaning = self.plan.meaning
        if let table { self.report = table.named(self.report) }
    }

    /// Makes the database, reports on it, and removes it again.
    mutating func tryOut() throws(RecoveryError) -> RestoreReport {
        let report = try self.materialize().report
        try self.writer.abandon()
        return report
    }

    /// Makes the database, and reports on it.
    mutating func materialize() throws(RecoveryError) -> (file: DatabaseFile, report: RestoreReport) {
        try self.survey(try self.makeDatabase())
        self.report.highestRevision = self.report.revision + RevisionBump.ahead(self.bumpEvidence)
        self.report.choices = self.plan.choices
        self.report.notes = self.plan.notes + self.report.notes
        self.report.meaning = self.plan.meaning
        return (try self.made(), self.table?.named(self.report) ?? self.report)
    }

    // MARK: The data

    /// Makes the database up to the target. If that fails, the partial copy is removed.
    /// - Returns: HashKV, where it is known already.
    private mutating func makeDatabase() throws(RecoveryError) -> UInt32? {
        var isComplete = false
        defer { if !isComplete { try? self.writer.abandon() } }
        try self.checkGap()
        let acceptedLoss = try self.plan.checkPath(self.evidence)
        let hash: UInt32?
        switch self.plan.base {
        case .unreachable(let what): throw RecoveryError(.unreachable, "", what)
        case .rewind(let index): hash = try self.rewind(self.evidence.databases[index])
        case .replay(let index): hash = try self.replay(from: index.map { self.evidence.databases[$0] })
        }
        if let acceptedLoss {
            self.report.losses.append(acceptedLoss)
            self.report.omitted.append(acceptedLoss)
        } else {
            try self.checkResult()
        }
        let bounds = self.plan.bounds(self.evidence).filter { $0.index >= self.lastWrite }
        self.report.writtenBy = bounds.map(\.time).min()?.roundedUp
        self.report.clusterOfBackups = self.request.chosen?.path.clusterID
        self.report.snapshot = self.request.chosen?.path.snapshot
        isComplete = true
        return hash
    }

    /// Compares the last entry that was applied with the one that the goal and the chosen path call for. It does not rely on
    /// how the files were read, so it also catches causes that nothing else knows.
    private func checkResult() throws(RecoveryError) {
        let expected: UInt64
        switch self.plan.goal {
        case .revision: return
        case .latest: expected = self.request.chosen?.path.lastEntry ?? 0
        case .index(let index): expected = self.request.chosen == nil ? 0 : min(index, self.plan.lastEntry(self.evidence))
        }
        guard self.report.index < expected else { return }
        throw RecoveryError(
            .disk, "",
            "the replay ended at entry \(self.report.index), but the backups that were chosen reach entry \(expected); "
                + "try again, and check the store with quorate verify")
    }

    /// Refuses to end at a gap in the backups, unless other sources have the missing entries or the request allows it.
    private mutating func checkGap() throws(RecoveryError) {
        guard let chosen = self.request.chosen else { return }
        self.report.losses += chosen.losses
        self.report.omitted = chosen.losses
        let reached = self.plan.lastEntry(self.evidence)
        if let error = chosen.missingIdentity {
            guard reached >= chosen.lastKnownEntry else { throw error }
            self.report.notes.append("encrypted backups were not read, and hold no later entries than the other sources")
        }
        guard let gap = chosen.path.gap else { return }
        let isBridged = !self.request.sources.isEmpty && reached > gap.after && reached >= chosen.lastKnownEntry
        guard !isBridged || gap.cause == .lostTimes else { return self.report.notes.append(gap.message) }
        guard chosen.acceptsGap else { throw RecoveryError(gap) }
        self.report.losses.append(gap.message)
        self.report.omitted.append(gap.message)
    }

    /// Checks a database and copies it.
    private mutating func copy(_ database: DatabaseSummary) throws(RecoveryError) -> DatabaseFacts {
        var file = database.file
        if self.request.skipsHashCheck {
            file.hasHash = false
        } else if !file.hasHash, self.evidence.sources[database.source].kind == .database {
            self.report.notes.append("\(file.path) has no hash; its pages and rows were checked")
        }
        let facts = try DatabaseSurvey.run(file, disk: self.disk, progress: self.progress)
        if let damage = facts.findings.first(where: \.isDamage) {
            throw RecoveryError(.damaged, damage.file, at: damage.offset, damage.what)
        }
        if !self.request.skipsHashCheck, let damage = try self.disagreement(facts, file) {
            let remedy = "; give an older snapshot, or only the WAL of a data directory; --skip-hash-check uses it anyway"
            throw RecoveryError(.damaged, damage.file, at: damage.offset, damage.what + remedy)
        }
        try self.writer.copy(file, progress: self.progress)
        let index = self.evidence.hasRevisionRecords ? database.index : facts.consistentIndex
        self.report.parts.append(
            .init(
                file: file.path, entries: nil, what: "revisions up to \(facts.revision), entries up to \(index)"
            ))
        self.report.revision = facts.revision
        self.report.compactRevision = facts.compactRevision
        self.report.index = index
        self.lastWrite = index
        self.report.term = facts.term
        self.report.isAuthEnabled = facts.isAuthEnabled
        self.report.databaseBytes = facts.size
        return facts
    }

    /// Finds rows of a database that differ from the chosen log.
    private func disagreement(_ facts: DatabaseFacts, _ file: DatabaseFile) throws(RecoveryError) -> Finding? {
        guard !self.request.allowsForeignSources, !self.evidence.hasRevisionRecords, let parts = self.plan.log?.parts,
            let first = parts.first?.first,
            let last = parts.last?.last, first <= facts.consistentIndex, facts.consistentIndex <= last
        else { return nil }
        let rows = LoggedRows(file, index: facts.consistentIndex, revision: facts.revision, disk: self.disk)
        return try rows.disagreement(
            holdsAll: first == 1 && self.evidence.logFacts.allSatisfy(\.isFromTheStart), hasAlarm: !facts.alarms.isEmpty,
            entries: { EntryStream(self.evidence, parts, after: first - 1, disk: self.disk) },
            next: { stream throws(RecoveryError) in try stream.nextEntry() })
    }

    private mutating func replay(from base: DatabaseSummary?) throws(RecoveryError) -> UInt32? {
        let facts = try base.map { database throws(RecoveryError) in try self.copy(database) }
        if facts == nil { self.report.revision = 1 }
        guard let log = self.plan.log, let entries = self.plan.entries, entries.upperBound > self.report.index else {
            if case .revision(let revision) = self.plan.goal, self.report.revision < revision {
                return try self.rewindInstead(revision)
            }
            if let log = self.plan.log { try self.describeTime(log, 0, last: self.report.index) }
            return facts?.hashKV
        }
        let replay = Replay(
            database: self.writer.database, evidence: self.evidence, plan: self.plan, disk: self.disk, progress: self.progress)
        let outcome = try replay.run(to: self.plan.goal)
        if case .revision(let revision) = self.plan.goal, outcome.ending == .endOfLog {
            // All was read and the revision not passed: it is the last, or damage or the log's end came before it.
            try self.plan.checkDamage(self.evidence)
            if outcome.revision < revision { return try self.rewindInstead(revision) }
        }
        self.lastWrite = max(self.lastWrite, outcome.lastWrite)
        self.report.notes += outcome.notes
        self.describe(outcome, entries.upperBound, commit: log.commit)
        try self.describeTime(log, outcome.requestID, last: entries.upperBound)
        return nil
    }

    /// Where the log ends before a revision, a database that has gone further may still reach it.
    private mutating func rewindInstead(_ revision: Int64) throws(RecoveryError) -> UInt32? {
        try self.plan.choose(.revision(revision), self.evidence, alone: true)
        try self.writer.begin()
        self.report.parts = []
        self.lastWrite = 0
        guard case .rewind(let index) = self.plan.base else {
            guard case .replay(let index?) = self.plan.base else {
                throw RecoveryError(.unreachable, "", "no source reaches revision \(revision)")
            }
            return try self.copy(self.evidence.databases[index]).hashKV
        }
        return try self.rewind(self.evidence.databases[index])
    }

    private mutating func describe(_ outcome: Replay.Outcome, _ last: UInt64, commit: UInt64) {
        if outcome.index > 0 {
            self.report.index = outcome.index
            self.report.term = outcome.term
        }
        for origin in outcome.origins where origin.first <= outcome.index {
            let entries = origin.first...min(origin.last, outcome.index)
            self.report.parts.append(
                .init(
                    file: self.evidence.logs[origin.log].facts.directory, entries: entries,
                    what: "entries \(entries.lowerBound) to \(entries.upperBound)"))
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
            self.report.losses.append(
                "entries \(leftOut.lowerBound) to \(leftOut.upperBound) are after the target, and are not restored")
        }
    }

    /// - Parameter requestID: Of the last entry; 0 where it is to be looked up.
    private mutating func describeTime(_ log: LogChoice.Choice, _ requestID: UInt64, last: UInt64) throws(RecoveryError) {
        guard let time = self.plan.time else { return }
        var requestID = requestID
        if requestID == 0 {
            // The last few entries may have none.
            let first = max(log.parts.first?.first ?? 1, self.report.index > 100 ? self.report.index - 100 : 1)
            var stream = EntryStream(self.evidence, log.parts, after: first - 1, disk: self.disk)
            while stream.next <= self.report.index, let entry = try stream.nextEntry() {
                if let id = (try? EntryContent(entry))?.requestID, id != 0 { requestID = id }
            }
        }
        var proof = RestoreReport.TimeEvidence(notAfter: time.bound.time, evidence: time.bound.evidence)
        proof.notBefore = TimeChoice.earliest(requestID: requestID, before: time.bound.time)
        proof.quietUntil = time.quietUntil
        proof.nextAt = time.next?.time
        proof.nextEvidence = time.next?.evidence
        proof.undecided = last > time.index ? last - time.index : 0
        self.report.time = proof
    }

    /// Copies a database, and removes everything after the revision.
    private mutating func rewind(_ database: DatabaseSummary) throws(RecoveryError) -> UInt32? {
        let facts = try self.copy(database)
        guard case .revision(let revision) = self.plan.goal, facts.revision > revision else { return facts.hashKV }
        self.report.revision = revision
        self.report.losses.append(
            revision + 1 == facts.revision
                ? "revision \(facts.revision) is after the target, and is not restored"
                : "revisions \(revision + 1) to \(facts.revision) are after the target, and are not restored")
        self.report.notes.append(
            "users, roles and alarms are those of revision \(facts.revision): a database keeps no history of them")
        try Rewind(path: self.writer.database, disk: self.disk).run(to: revision, leases: self.grants()) { note in
            self.report.notes.append(note)
        }
        return nil
    }

    /// Leases that the logs say were granted, with their TTL.
    private func grants() throws(RecoveryError) -> [Int64: Int64] {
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

    // MARK: The new cluster

    /// Reads the new database again, and checks it.
    /// - Parameter hash: HashKV of what was copied as it was.
    private mutating func survey(_ hash: UInt32?) throws(RecoveryError) {
        self.report.hashKV = hash
        guard hash == nil else { return }
        let facts = try DatabaseSurvey.run(self.made(), disk: self.disk, progress: self.progress)
        if let damage = facts.findings.first(where: \.isDamage) {
            throw RecoveryError(.damaged, damage.file, at: damage.offset, "the restored data is damaged: \(damage.what)")
        }
        self.report.hashKV = facts.hashKV
        self.report.revision = facts.revision
        self.report.compactRevision = facts.compactRevision
        self.report.isAuthEnabled = facts.isAuthEnabled
        self.report.databaseBytes = facts.size
    }

    /// The new database.
    private func made() throws(RecoveryError) -> DatabaseFile {
        let path = self.writer.database
        let info = try RecoveryError.onDisk { () throws(DiskError) in try self.disk.stat(path) }
        guard let info else { throw RecoveryError(.disk, path, "the database is gone") }
        return DatabaseFile(path: path, imageSize: info.size, hasHash: false, modified: info.modified)
    }

    private var bumpEvidence: RevisionBump.Evidence {
        let last = self.plan.entries?.upperBound ?? 0
        return RevisionBump.Evidence(
            restored: self.report.revision,
            highestSeen: max(self.request.lastSeen, self.evidence.databases.map(\.revision).max() ?? 0),
            entriesAfter: last > self.report.index ? last - self.report.index : 0, hasMajority: self.evidence.hasMajority)
    }

    private mutating func chooseBump() throws(RecoveryError) {
        let bumpEvidence = self.bumpEvidence
        self.report.bump = RevisionBump.amount(self.request.bump, bumpEvidence)
        self.report.bumpReason = Self.reason(self.request.bump, bumpEvidence)
        self.report.isMarkedCompacted = self.request.marksCompacted && self.report.bump > 0
        let (start, overflow) = self.report.revision.addingReportingOverflow(self.report.bump)
        guard !overflow, start < Int64.max / 2 else {
            throw RecoveryError(.refused, "", "--bump-revision \(self.report.bump) leaves no room for further revisions")
        }
        self.report.startRevision = start
    }

    /// The IDs of the new cluster. They are etcd's, except that the cluster ID of several members depends on the restored
    /// state. An unchanged snapshot keeps etcd's cluster ID, so that `etcdutl` can restore the other members from it.
    private mutating func chooseIdentity() throws(RecoveryError) -> ClusterIdentity {
        let identity = ClusterIdentity(self.request.cluster)
        guard identity.members.count > 1 else { return identity }
        let state = try RestoredState(self.made(), report: self.report, disk: self.disk)
        // etcdutl keeps the alarm NOSPACE, which is dropped here.
        if self.isUnchangedSnapshot, !state.hasAlarms {
            self.report.peerCheck = .unchecked
            return identity
        }
        self.report.peerCheck = .clusterID
        return identity.bound(to: state)
    }

    /// Whether the only source is a snapshot file, and nothing was replayed, rewound or bumped.
    private var isUnchangedSnapshot: Bool {
        guard self.request.chosen == nil, self.evidence.sources.count == 1, self.evidence.logs.isEmpty,
            let database = self.evidence.databases.first
        else { return false }
        return database.file.hasHash && database.revision == self.report.revision && self.report.bump == 0
    }

    private mutating func becomeNewCluster(_ identity: ClusterIdentity) throws(RecoveryError) {
        let rebirth = NewClusterWriter(
            identity: identity, bumpedRevision: self.report.bump > 0 ? self.report.startRevision : nil,
            marksCompacted: self.report.isMarkedCompacted, release: self.request.release)
        self.report.notes += try rebirth.run(self.writer.database, disk: self.disk)
        if self.report.isAuthEnabled {
            self.report.notes.append("authentication is enabled in it: users and passwords are restored too")
        }
    }

    private static func reason(_ request: RevisionBump.Request, _ evidence: RevisionBump.Evidence) -> String {
        guard case .fromEvidence = request else { return "as requested" }
        let margin = evidence.hasMajority ? RevisionBump.marginWithMajority : RevisionBump.marginWithoutMajority
        let why =
            evidence.hasMajority
            ? "the WALs of a majority are here, so no other write was acknowledged"
            : "members whose WALs are not here may have acknowledged more"
        return
            "the highest revision seen is \(max(evidence.restored, evidence.highestSeen)), "
            + "\(evidence.entriesAfter) entries that were not restored may each have added one, and a margin of "
            + "\(margin) is added: \(why)"
    }
}
