internal import Backups
package import Domain
package import EtcdWire
internal import KubernetesStorage
package import Platform

/// Reads earlier versions of keys from backups, from etcd's files, and from a snapshot of the running cluster.
///
/// Every call blocks. Nothing is written but one database in the scratch directory, so a ``PastState`` is valid only until
/// the next call.
package struct KeyHistory {
    /// One change of a key.
    package struct Change {
        package var event: WatchEvent
        /// When the WAL archive saw it; nil if it was read from a database or from a member's WAL.
        package var time: Timestamp?
        /// Whether it only tells the state at the start of the period.
        package var precedesPeriod: Bool
        /// Its database can be read from this revision on, which may be later than the change.
        package var compactRevision: Int64 = 0
    }

    /// A database, and the WAL that follows it.
    private struct Part {
        var evidence: RestoreEvidence
        var plan: RestorePlan
        var writer: DataDirectoryWriter
        /// Reads its WAL segments.
        var disk: any Disk

        var path: RecoveryPath? { self.plan.request.chosen?.path }
    }

    /// How far a pass over the changes has come.
    private struct Position {
        var revision: Int64 = 0
        var timeline: String?
        var isFinished = false
        var notes: [String] = []
    }

    private let request: RestoreRequest
    private let snapshot: DatabaseSummary?
    private let disk: any Disk
    private let progress: ProgressReport?
    /// Where the results are incomplete: a sentence each.
    package private(set) var notes: [String] = []

    /// - Parameters:
    ///   - request: The sources, which may be none. Its data directory is the scratch directory, and its target is not used.
    ///   - snapshot: The path of a snapshot that is newer than the sources.
    package init(
        _ request: RestoreRequest, snapshot: String? = nil, disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) {
        self.request = request
        self.disk = disk
        self.progress = progress
        let file = try snapshot.flatMap { path throws(RecoveryError) in try RecoverySource.open(path, disk: disk).database }
        self.snapshot = try file.flatMap { file throws(RecoveryError) in try DatabaseSummary(file, source: 0, disk: disk) }
    }

    private var hasSources: Bool { !self.request.sources.isEmpty || self.request.backups != nil }

    package mutating func state(at target: RestoreTarget) throws(RecoveryError) -> PastState {
        if let snapshot = self.snapshot {
            if target == .latest { return self.state(of: snapshot) }
            if case .revision(let revision) = target, snapshot.compactRevision <= revision, revision <= snapshot.revision {
                return PastState(file: snapshot.file, revision: revision, disk: self.disk)
            }
        }
        guard self.hasSources else {
            let range = self.snapshot.map { ", which goes from revision \(max(1, $0.compactRevision)) to \($0.revision)" } ?? ""
            throw RecoveryError(.unreachable, "", "\(target) is not in the cluster's history\(range)")
        }
        var request = self.request
        request.target = target
        let (file, report) = try Restore.materialize(request, disk: self.disk, progress: self.progress)
        self.notes += report.omitted
        if case .time(let time) = target, let known = report.time.map({ $0.quietUntil ?? $0.notAfter }) ?? report.writtenBy,
            time - known > .seconds(10)
        {
            self.notes.append("this is the state at \(known); the sources do not show what had changed by \(time)")
        }
        return PastState(file: file, revision: report.revision, disk: self.disk)
    }

    /// The state just before the last deletion of a key began; nil if none is found.
    /// - Parameter start: Backups that end before this time are not searched.
    package mutating func state(beforeDeleting key: [UInt8], since start: Timestamp?) throws(RecoveryError) -> PastState? {
        let trace = try self.snapshot.map(self.state(of:))?.trace(key)
        if let revision = trace?.tracker.revision { return try self.state(at: .revision(revision - 1)) }
        var earliest = trace?.earliestDeletion ?? 0
        var found: DeletionSearch.Deletion?
        var timeline: String?
        let notes = try self.forEachPart(from: start, to: nil, newestFirst: true) { part throws(RecoveryError) in
            let search = DeletionSearch(
                evidence: part.evidence, plan: part.plan, writer: part.writer, disk: part.disk, progress: self.progress,
                isNeverLeased: StorageKey(key)?.resource.isTransient == false)
            found = try search.lastDeletion(of: key, notBefore: &earliest)
            timeline = part.path?.clusterID
            return found == nil
        }
        self.notes += notes
        guard let found else { return nil }
        var state = PastState(file: found.database, revision: found.revision - 1, disk: self.disk)
        if try OpenedPoint(found.database, revision: found.revision, disk: self.disk).earlier(state.revision) == nil {
            var request = self.request
            request.backups?.currentClusterID = timeline
            var backups = try KeyHistory(request, disk: self.disk, progress: self.progress)
            state = try backups.state(at: .revision(state.revision))
        }
        state.deletionTime = found.time
        return state
    }

    /// Visits the state at the start of a period, and then each change in it once, oldest first.
    package mutating func forEachChange(
        in keys: KeyRange, from start: Timestamp?, to end: Timestamp?, _ visit: (Change) -> Void
    ) throws(RecoveryError) {
        var position = Position()
        let notes = try self.forEachPart(from: start, to: end, newestFirst: false) { part throws(RecoveryError) in
            try self.read(part, keys, from: start, to: end, &position, visit)
            return !position.isFinished
        }
        if let snapshot = self.snapshot, !position.isFinished {
            try self.read(snapshot, keys, precedesPeriod: false, &position, visit)
        }
        self.notes += notes + position.notes
    }

    private func state(of database: DatabaseSummary) -> PastState {
        PastState(file: database.file, revision: database.revision, disk: self.disk)
    }

    private func read(
        _ database: DatabaseSummary, _ keys: KeyRange, precedesPeriod: Bool, _ position: inout Position,
        _ visit: (Change) -> Void
    ) throws(RecoveryError) {
        let (last, compacted) = (position.revision, database.compactRevision)
        if !precedesPeriod, max(last, 1) < compacted {
            position.notes.append(
                last == 0
                    ? "the history starts at revision \(compacted), because earlier changes are compacted"
                    : "revisions \(last + 1) to \(compacted) are compacted and not archived, so changes in them may be missing")
        }
        try self.state(of: database).forEachVersion(in: keys, after: last) { event in
            let isEarlier = precedesPeriod || last == 0 && event.kv.modRevision <= compacted
            visit(Change(event: event, precedesPeriod: isEarlier, compactRevision: compacted))
        }
        position.revision = max(last, database.revision)
    }

    private func read(
        _ part: Part, _ keys: KeyRange, from start: Timestamp?, to end: Timestamp?, _ position: inout Position,
        _ visit: (Change) -> Void
    ) throws(RecoveryError) {
        var plan = part.plan
        try plan.checkDamage(part.evidence)
        try plan.choose(.latest, part.evidence)
        _ = try plan.checkPath(part.evidence)
        var lastEntry: UInt64 = 0
        try part.writer.begin()
        if case .replay(let index?) = plan.base {
            let base = part.evidence.databases[index]
            if position.timeline != part.path?.clusterID, base.revision < position.revision {
                position.notes.append("the cluster went back from revision \(position.revision) to \(base.revision)")
                position.revision = 0
            }
            let isEarlier = part.path?.snapshotTime.map { time in start.map { time <= $0 } ?? false } ?? false
            try self.read(base, keys, precedesPeriod: isEarlier, &position, visit)
            lastEntry = base.index
            if plan.entries?.upperBound ?? 0 > lastEntry { try part.writer.copy(base.file, progress: self.progress) }
        }
        position.timeline = part.path?.clusterID
        guard plan.entries?.upperBound ?? 0 > lastEntry else { return }
        let times = EntryTimes(part.evidence.marks)
        let replay = Replay(
            database: part.writer.database, evidence: part.evidence, plan: plan, disk: part.disk, progress: self.progress)
        let last = end.flatMap(times.lastEntry)
        let outcome = try replay.run(to: last.map { .index($0) } ?? .latest, watching: keys) { change in
            guard change.revision > position.revision else { return true }
            let time = times.time(of: change.index)
            let isEarlier = time.map { time in start.map { time < $0 } ?? false } ?? false
            for event in change.events { visit(Change(event: event, time: time?.roundedUp, precedesPeriod: isEarlier)) }
            position.revision = change.revision
            return true
        }
        position.revision = max(position.revision, outcome.revision)
        position.isFinished = last != nil
    }

    /// - Parameter shouldContinue: Is called again for a part if it throws, and the catalog has another copy of its files.
    /// - Returns: Notes on gaps.
    private func forEachPart(
        from start: Timestamp?, to end: Timestamp?, newestFirst: Bool, shouldContinue: (Part) throws(RecoveryError) -> Bool
    ) throws(RecoveryError) -> [String] {
        guard self.hasSources else { return [] }
        var request = self.request
        // The plan for this target chooses no database by itself.
        request.target = .beforeDelete("")
        request.toleratesHiddenDeletions = true
        func work(_ request: RestoreRequest, _ disk: any Disk) throws(RecoveryError) -> Bool {
            let (evidence, plan, writer) = try Restore.examine(request, disk, self.progress)
            return try shouldContinue(Part(evidence: evidence, plan: plan, writer: writer, disk: disk))
        }
        guard var restore = try CatalogRestore(request, disk: self.disk, progress: self.progress) else {
            _ = try work(request, self.disk)
            return []
        }
        return try restore.forEachPath(from: start, to: end, newestFirst: newestFirst, shouldContinue: work)
    }
}
