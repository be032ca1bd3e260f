internal import Backups
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import WALArchive

/// The key lists that continue the snapshot of a ``RecoveryPath`` without a gap. They may end before the path does.
struct ListedPath {
    let path: RecoveryPath
    private(set) var lastRevision: Int64
    /// No entry up to this one made a later revision.
    private(set) var lastEntry: UInt64 = 0
    /// Whether they reach the end of the path.
    private(set) var isComplete = false
    let times: EntryTimes
    private var lists: [KeyList] = []

    /// - Parameter lists: Of the path's timeline, in any order. They may overlap.
    init(_ path: RecoveryPath, lists: [KeyList]) {
        self.path = path
        self.lastRevision = path.startRevision
        for list in lists.sorted(by: { ($0.afterRevision, $0.lastEntry) < ($1.afterRevision, $1.lastEntry) }) {
            guard !self.isComplete, list.afterRevision <= self.lastRevision else { break }
            self.lists.append(list)
            self.lastRevision = max(self.lastRevision, list.lastRevision)
            self.lastEntry = max(self.lastEntry, list.lastEntry)
            self.isComplete = list.lastEntry >= path.lastEntry
        }
        self.times = EntryTimes(self.lists.flatMap(\.marks).filter { mark in !path.backdated.contains { $0.contains(mark) } })
    }

    /// Whether they have all that the path has of a period.
    /// - Parameter endsAtGap: Only a replay gives the keys before a gap, which are compared with those after it.
    func covers(_ period: HistoryPeriod, endsAtGap: Bool) -> Bool {
        self.isComplete && !endsAtGap || period.lastRevision.map { $0 <= self.lastRevision } == true
            || period.end.flatMap(self.times.lastEntry) != nil
    }

    /// The revision that a restore would end at; nil if the lists do not show it.
    func revision(at target: RestoreTarget) -> Int64? {
        switch target {
        case .latest: return self.isComplete ? self.lastRevision : nil
        case .revision(let revision): return (self.path.startRevision...self.lastRevision).contains(revision) ? revision : nil
        case .beforeDelete: return nil
        case .time(let time):
            guard let entry = self.times.lastEntry(by: time), entry > 0 || self.path.snapshot != nil else { return nil }
            var revision = self.lists.filter { $0.lastEntry <= entry }.map(\.lastRevision).reduce(self.path.startRevision, max)
            for list in self.lists.filter({ $0.lastEntry > entry }).prefix(2) {
                let isValid = list.forEachChange(where: { _ in true }) { _, change in
                    if change.entry <= entry { revision = max(revision, change.revision) }
                }
                guard isValid else { return nil }
            }
            return revision
        }
    }

    /// Visits the changes after the snapshot, without their values. Those of each key are in order.
    func forEachChange(
        where isWanted: ([UInt8]) -> Bool, _ visit: (_ key: [UInt8], KeyList.Change) -> Void
    ) throws(RecoveryError) {
        var reached = self.path.startRevision
        for list in self.lists where list.lastRevision > reached {
            let isValid = list.forEachChange(where: isWanted) { key, change in
                if change.revision > reached { visit(key, change) }
            }
            guard isValid else { throw RecoveryError(.damaged, "", "a key list is malformed").causedByKeyLists }
            reached = list.lastRevision
        }
    }
}

extension RecoveryPath {
    /// The revision of its base, or that of an empty store.
    var startRevision: Int64 {
        self.snapshot.map { max($0.contents.reached, $0.contents.compactRevision) } ?? self.rebuiltBase?.origin.startRevision
            ?? 1
    }
}

extension HistoryReader.Change {
    /// A change whose value is still in the WAL archive.
    init(_ key: [UInt8], _ listed: KeyList.Change, timeline: String) {
        let stored = KeyValue(
            key: key, createRevision: listed.createRevision, modRevision: listed.revision, version: listed.version)
        let isDeleted = listed.kind == .deleted
        self.init(
            event: WatchEvent(type: isDeleted ? .delete : .put, kv: stored), kind: listed.kind, size: listed.size,
            location: isDeleted ? nil : (timeline, listed.entry))
    }
}

extension RecoveryError {
    /// The same error, after which the work is repeated by replay, unless that would fail for the same reason.
    var causedByKeyLists: RecoveryError {
        var error = self
        error.needsReplay = !self.isStoreAway && !self.isOutOfSpace && self.code != .needsIdentity
        return error
    }
}
