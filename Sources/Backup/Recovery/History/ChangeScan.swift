internal import Backups
internal import Domain
internal import EtcdWire
internal import Platform

/// A pass over the changes of some keys, through parts that may overlap. Each change is visited once, oldest first.
struct ChangeScan {
    typealias Change = HistoryReader.Change

    let keys: KeyRange
    let period: CatalogSearch.Period
    /// The last revision that was visited, and its timeline.
    var revision: Int64 = 0
    var timeline: String?
    /// Whether the end of the period was reached.
    var isFinished = false
    var notes: [String] = []

    mutating func read(_ database: PastState, precedesPeriod: Bool, _ visit: (Change) -> Void) throws(RecoveryError) {
        let (last, compacted) = (self.revision, database.compactRevision)
        if !precedesPeriod, max(last, 1) < compacted {
            self.notes.append(
                last == 0
                    ? "the history starts at revision \(compacted), because earlier changes are compacted"
                    : "revisions \(last + 1) to \(compacted) are compacted and not archived, so changes in them may be missing")
        }
        try database.forEachVersion(in: self.keys, after: last) { event in
            let isEarlier = precedesPeriod || last == 0 && event.kv.modRevision <= compacted
            visit(Change(event: event, precedesPeriod: isEarlier, compactRevision: compacted))
        }
        self.revision = max(last, database.revision)
    }

    mutating func read(_ part: HistoryPart, _ visit: (Change) -> Void) throws(RecoveryError) {
        try part.checkDamage()
        let (base, path, start) = (try part.bases(for: .latest)[0], part.backups?.path, self.period.start)
        _ = try part.checkPath(to: .latest)
        if let database = base.database.map({ part.evidence.databases[$0] }) {
            if self.timeline != path?.clusterID, database.revision < self.revision {
                self.notes.append("the cluster went back from revision \(self.revision) to \(database.revision)")
                self.revision = 0
            }
            let isEarlier = path?.snapshotTime.map { time in start.map { time <= $0 } ?? false } ?? false
            try self.read(PastState(database, disk: part.disk), precedesPeriod: isEarlier, visit)
        }
        self.timeline = path?.clusterID
        guard base.replays else { return }
        let times = EntryTimes(part.evidence.marks)
        let last = self.period.end.flatMap(times.lastEntry)
        let reached = try part.replay(from: base, to: last.map { .index($0) } ?? .latest, watching: self.keys) { change in
            guard change.revision > self.revision else { return }
            let time = times.time(of: change.index)
            let isEarlier = time.map { time in start.map { time < $0 } ?? false } ?? false
            for event in change.events { visit(Change(event: event, time: time?.roundedUp, precedesPeriod: isEarlier)) }
            self.revision = change.revision
        }
        self.revision = max(self.revision, reached.revision)
        self.isFinished = last != nil
    }
}
