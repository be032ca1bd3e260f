internal import Backups
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import WALArchive

/// A pass over the changes of some keys, through parts that may overlap. Each change is visited once, and those of each key
/// oldest first.
struct ChangeScan {
    typealias Change = HistoryReader.Change

    let keys: KeyRange
    let period: HistoryPeriod
    /// The last revision that was visited, and its timeline.
    private var revision: Int64 = 0
    private(set) var timeline: String?
    /// The keys at ``revision``, if no WAL continues from there. The next database is compared with them.
    private var existing: Set<[UInt8]>?
    /// Whether the end of the period was reached.
    private(set) var isFinished = false
    /// Whether the cluster was rolled back, so that some revisions were visited twice.
    private(set) var hasGoneBack = false
    /// The path whose snapshot has the state before the period, if that was not needed and so not read.
    private(set) var unreadStart: RecoveryPath?
    /// The revisions that may be in the period, and that no source has.
    private(set) var missingRevisions: [ClosedRange<Int64>] = []
    private(set) var notes: [String] = []

    init(keys: KeyRange, period: HistoryPeriod) {
        self.keys = keys
        self.period = period
    }

    /// - Parameter time: When the snapshot was taken, if that is known.
    mutating func read(_ database: PastState, time: Timestamp?, _ visit: (Change) -> Void) throws(RecoveryError) {
        let (last, compacted, existing) = (self.revision, database.compactRevision, self.existing.take())
        let precedesPeriod = self.period.follows(snapshotAt: database.revision, time: time)
        if !precedesPeriod, max(last, 1) < compacted, compacted >= self.period.firstRevision ?? 0 {
            self.missingRevisions.append((max(last, 1) + 1)...compacted)
            let effect = existing == nil ? "any changes in them may be missing" : "only the result of any changes is shown"
            self.notes.append(
                last == 0
                    ? "the history starts at revision \(compacted), because earlier changes are compacted or precede a restore"
                    : "revisions \(last + 1) to \(compacted) were skipped by a restore, or compacted before they were archived, "
                        + "so \(effect)")
        }
        func add(_ event: WatchEvent) {
            let revision = event.kv.modRevision
            guard revision <= self.period.lastRevision ?? .max else { return }
            var change = Change(event)
            if change.kind == .changed, last > 0, revision <= compacted, event.kv.createRevision > last {
                change.kind = .created
            }
            change.precedesPeriod =
                precedesPeriod || last == 0 && revision <= compacted || self.period.follows(revision: revision, time: nil)
            change.compactRevision = compacted
            visit(change)
        }
        if var vanished = existing, last < compacted {
            try database.scan { row, _ in
                if !row.revision.isTombstone, row.createRevision <= last { vanished.remove(Array(row.key)) }
            }
            // Only the earliest revision that can have deleted them is known.
            for key in vanished.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
                add(WatchEvent(type: .delete, kv: KeyValue(key: key, modRevision: last + 1)))
            }
        }
        try database.forEachVersion(in: self.keys, after: last, add)
        self.advance(to: database.revision)
    }

    mutating func read(_ part: HistoryPart, endsAtGap: Bool, _ visit: (Change) -> Void) throws(RecoveryError) {
        try part.checkDamage()
        let (base, path) = (try part.bases(for: .latest)[0], part.backups?.path)
        _ = try part.checkPath(to: .latest)
        var databases = base.database.map { [part.evidence.databases[$0]] } ?? []
        if path == nil, part.entries == nil { databases = part.evidence.databases.sorted { $0.revision < $1.revision } }
        for (position, summary) in databases.enumerated() {
            let database = PastState(summary, disk: part.disk)
            self.enter(path?.clusterID, at: database.revision)
            try self.read(database, time: path?.snapshotTime, visit)
            if !base.replays, path != nil || position + 1 < databases.count { try self.rememberKeys(of: database) }
        }
        self.timeline = path?.clusterID
        guard base.replays, !self.isFinished else { return }
        let times = EntryTimes(part.evidence.marks)
        let last = self.period.end.flatMap(times.lastEntry)
        let goal: Replay.Goal = last.map { .index($0) } ?? self.period.lastRevision.map { .revision($0) } ?? .latest
        let reached = try part.replay(from: base, to: goal, watching: self.keys) { replayed in
            guard replayed.revision > self.revision else { return }
            for event in replayed.events { self.period.visit(Change(event), at: times.time(of: replayed.index), visit) }
            self.revision = replayed.revision
        }
        self.advance(to: reached.revision)
        self.isFinished = self.isFinished || last != nil
        if endsAtGap { try self.rememberKeys(of: reached) }
    }

    mutating func read(_ listed: ListedPath, from reader: KeyListReader, _ visit: (Change) -> Void) throws(RecoveryError) {
        let path = listed.path
        if path.snapshot != nil { self.enter(path.clusterID, at: path.startRevision) }
        self.timeline = path.clusterID
        if self.revision == 0, self.period.follows(snapshotAt: path.startRevision, time: path.snapshotTime) {
            self.unreadStart = path
        } else if self.revision < path.startRevision, let snapshot = try reader.snapshot(of: path) {
            try self.read(snapshot, time: path.snapshotTime, visit)
        }
        self.existing = nil
        let last = self.period.end.flatMap(listed.times.lastEntry)
        // The closures run for each of millions of changes, so they capture only what they need.
        let (keys, period, visited, times, timeline) = (self.keys, self.period, self.revision, listed.times, path.clusterID)
        let hidden = try reader.hiddenDeletionStarts(of: keys, in: listed)
        try listed.forEachChange(where: { keys.contains($0) }) { key, stored in
            guard stored.revision > visited, stored.entry <= last ?? .max else { return }
            var change = stored
            if !hidden.isEmpty, hidden.contains(change.revision) { change.kind = .terminating }
            period.visit(Change(key, change, timeline: timeline), at: times.time(of: change.entry), visit)
        }
        self.advance(to: listed.lastRevision)
        self.isFinished = self.isFinished || last != nil
    }

    private mutating func enter(_ timeline: String?, at revision: Int64) {
        guard self.timeline != timeline, revision < self.revision else { return }
        self.notes.append("the cluster went back from revision \(self.revision) to \(revision)")
        self.hasGoneBack = true
        self.revision = 0
        self.existing = nil
    }

    private mutating func advance(to revision: Int64) {
        self.revision = max(self.revision, revision)
        if let last = self.period.lastRevision, self.revision >= last { self.isFinished = true }
    }

    private mutating func rememberKeys(of state: PastState) throws(RecoveryError) {
        guard !self.isFinished, state.revision == self.revision else { return }
        self.existing = Set(try state.rows { [keys] in keys.contains($0) }.keys)
    }
}

extension HistoryPeriod {
    /// Dates a change and visits it, unless it is after the period.
    fileprivate func visit(
        _ change: consuming HistoryReader.Change, at time: Timestamp?, _ visit: (HistoryReader.Change) -> Void
    ) {
        guard change.revision <= self.lastRevision ?? .max else { return }
        change.time = time?.roundedUp
        change.precedesPeriod = self.follows(revision: change.revision, time: time)
        visit(change)
    }
}
