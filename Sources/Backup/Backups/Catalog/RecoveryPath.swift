package import Platform

/// The files that a restore reads to reach a target. It opens no others, so a snapshot in cold storage does not stop a restore
/// that starts from another one.
package struct RecoveryPath: Sendable, Hashable {
    /// The timeline's cluster id, hexadecimal.
    package var clusterID: String
    /// Nil if the WAL archive is replayed from the cluster's first entry.
    package var snapshot: SnapshotManifest?
    /// Takes the place of the snapshot in a timeline that a restore has begun.
    package var rebuiltBase: RebuiltBase?
    /// See ``Timeline/time(of:)``.
    package var snapshotTime: Timestamp?
    /// In order.
    package var segments: [SegmentSummary] = []
    /// What keeps the path from reaching the target, or for a revision may keep it; nil if nothing does.
    package var gap: Timeline.Gap?
    /// Why a replay must not end at that gap; nil if it may. ``RestorePlanner`` sets it.
    package internal(set) var gapRefusal: RestoreRefusal?

    /// See ``TrustedTimes/backdated``.
    package var backdated: [TimeRun] = []

    /// Whether the archive is not wanted, as opposed to not being there.
    package var isSnapshotAlone = false

    /// A path without files, for a restore that has other sources.
    package init(clusterID: String) {
        self.clusterID = clusterID
    }

    /// The last entry of its files.
    package var lastEntry: UInt64 { max(self.baseEntry, self.segments.last?.last ?? 0) }

    /// Whether it has entries after its snapshot.
    package var replays: Bool { self.lastEntry > self.baseEntry }

    fileprivate var gapBeforeNextTimeline: Timeline.Gap? {
        guard self.unit.continuesInNextTimeline else { return nil }
        return Timeline.Gap(
            cause: .notArchived, after: self.lastEntry,
            message: "the backups have a gap between revision \(self.lastEntry) and the first snapshot of the next timeline")
    }
}

extension BackupCatalog {
    /// The paths that may lead to a target, best first; none if it cannot be restored. There are several only where replaying
    /// is the only way to find out: the archive's summaries have entries and times, but no revisions and no keys.
    /// - Parameter clusterID: The timeline that counts as the newest; nil for the newest of the store.
    package func paths(to target: RestoreTarget, preferring clusterID: String? = nil) -> [RecoveryPath] {
        let newestFirst = self.newestFirst(preferring: clusterID)
        switch target {
        case .latest: return Self.latest(newestFirst).map { [$0] } ?? []
        case .revision(let revision): return newestFirst.lazy.map { $0.paths(toRevision: revision) }.first { !$0.isEmpty } ?? []
        case .time(let time):
            // The end of an older timeline is not the state at a time when a newer one had begun.
            guard newestFirst.contains(where: { $0.startTime != nil }) else {
                return newestFirst.lazy.compactMap { $0.path(toTime: time) }.first.map { [$0] } ?? []
            }
            guard let place = newestFirst.firstIndex(where: { $0.startTime.map { $0 <= time } ?? false }),
                var path = newestFirst[place].path(toTime: time)
            else { return [] }
            if place > 0, newestFirst[place].windows.last.map({ $0.upperBound < time }) == true, path.snapshotTime != time {
                path.gap = path.gap ?? path.gapBeforeNextTimeline ?? self.gapForAnotherSite(after: path)
            }
            return [path]
        case .beforeDelete: return self.history(preferring: clusterID)
        }
    }

    /// The path from each snapshot to the next, newest first. Earlier timelines are included only if the history continues
    /// across them, as that of an external cluster does.
    func history(preferring clusterID: String?) -> [RecoveryPath] {
        let candidates = self.newestFirst(preferring: clusterID).lazy.map(\.pathsFromEachBase).filter { !$0.isEmpty }
        let continues = candidates.first?.first?.unit.continuesInNextTimeline == true
        return continues ? Array(candidates.joined()) : candidates.first ?? []
    }

    /// A gap if the next timeline continues a cluster that has no backups here. For example, cluster 1 is switched over to
    /// another site, runs there as 2, and returns as 3. The end of 1 is then not the state at a time before 3.
    func gapForAnotherSite(after path: RecoveryPath) -> Timeline.Gap? {
        guard let place = self.timelines.firstIndex(where: { $0.clusterID == path.clusterID }),
            let next = self.timelines[(place + 1)...].first?.snapshots.first?.labels
        else { return nil }
        let known = self.timelines.map(\.clusterID) + self.timelines[place].snapshots.flatMap(\.labels.ancestorClusterIDs)
        return next.ancestorClusterIDs.first { !known.contains($0) }.map { id in
            Timeline.Gap(
                cause: .notArchived, after: path.lastEntry,
                message:
                    "this store has no backups of cluster \(id), which may have run at that time. If that was at the other "
                    + "site, restore from its store, the one in spec.standby, with --from")
        }
    }

    private func newestFirst(preferring clusterID: String?) -> [Timeline] {
        self.timelines.filter { $0.clusterID == clusterID } + self.timelines.reversed().filter { $0.clusterID != clusterID }
    }

    /// The end of the newest timeline that can be restored. Damage in a newer one is the path's gap.
    private static func latest(_ newestFirst: [Timeline]) -> RecoveryPath? {
        guard let place = newestFirst.firstIndex(where: { !$0.snapshots.isEmpty || $0.beginsWithoutSnapshot }) else {
            return nil
        }
        var path = newestFirst[place].path(from: newestFirst[place].snapshots.last)
        if newestFirst[..<place].contains(where: { !$0.ranges.isEmpty }) { path.gap = path.gap ?? path.gapBeforeNextTimeline }
        for newer in newestFirst[..<place].reversed() {
            guard let snapshot = newer.unusableSnapshots.last else { continue }
            path.gap = newer.gap(of: snapshot, after: path.lastEntry)
        }
        return path
    }
}

extension Timeline {
    /// A path from each usable snapshot to the next one or to the end of its range, newest first; then one from the first
    /// entry. Of snapshots that end at the same entry, only the newest has a path.
    package var pathsFromEachBase: [RecoveryPath] {
        // The first snapshot after a restore has the history since then, and costs less to read than a rebuilt base.
        let isNeeded = self.beginsWithoutSnapshot && (self.rebuiltBase == nil || self.snapshots.isEmpty)
        let fromStart = isNeeded ? [self.path(from: nil)] : []
        var entries: Set<UInt64> = []
        let bases = self.snapshots.reversed().filter { entries.insert($0.lastEntry).inserted }
        return bases.map { self.path(from: $0) } + fromStart
    }

    /// The path from a snapshot, or from the first entry, to the next usable snapshot or to the end of its range.
    package func path(from snapshot: SnapshotManifest?) -> RecoveryPath {
        var path = RecoveryPath(clusterID: self.clusterID)
        path.snapshot = snapshot
        path.snapshotTime = snapshot.map(self.time)
        if snapshot == nil { path.rebuiltBase = self.rebuiltBase }
        let index = path.baseEntry
        let range = self.range(continuing: index)
        let next = range?.snapshots.first { $0.lastEntry > index }?.lastEntry
        // The segment with the snapshot's last entry is included: it has the time mark of that entry.
        let segments = range?.segments ?? []
        // The segments of a range are in the order of their last entries, and each continues those before it.
        var (first, end) = (0, segments.count)
        while first < end {
            let middle = (first + end) / 2
            if segments[middle].last < index { first = middle + 1 } else { end = middle }
        }
        path.segments = Array(segments[first...].prefix { $0.after < next ?? .max })
        path.backdated = range?.times.backdated ?? []
        if next == nil { path.gap = self.gap(after: range?.last ?? index) }
        return path
    }

    /// Replays onto the newest snapshot at or before the revision. If the archive does not reach it, a later snapshot may still
    /// have it in its history.
    fileprivate func paths(toRevision revision: Int64) -> [RecoveryPath] {
        var paths: [RecoveryPath] = []
        if let base = self.snapshots.last(where: { $0.contents.reached <= revision }) {
            paths.append(self.path(from: base))
        } else if self.beginsWithoutSnapshot, self.rebuiltBase?.origin.startRevision ?? .min <= revision {
            paths.append(self.path(from: nil))
        }
        let later = self.snapshots.first { $0.contents.reached > revision && $0.contents.compactRevision <= revision }
        if let later {
            var path = self.path(from: later)
            (path.segments, path.gap, path.isSnapshotAlone) = ([], nil, true)
            paths.append(path)
        }
        return paths
    }

    fileprivate func path(toTime time: Timestamp) -> RecoveryPath? {
        let base = self.snapshots.last { self.time(of: $0) <= time }
        var path = self.path(from: base)
        let range = self.range(continuing: path.baseEntry)
        let windows = range?.windows ?? []
        guard base != nil || range?.needsNoSnapshot == true && windows.contains(where: { $0.lowerBound <= time }) else {
            return nil
        }
        if windows.contains(where: { $0.contains(time) }) || path.snapshotTime == time {
            path.gap = nil
        } else if let lost = path.segments.last(where: { $0.lacksTimes && $0.times.map { $0.lowerBound <= time } ?? true }) {
            path.gap = Gap(
                cause: .lostTimes, after: lost.after,
                message: "the timestamps of \(lost.path) are damaged or missing, so its entries can be restored only by "
                    + "revision")
        } else if let gap = self.gap(at: time, from: path.baseEntry) {
            path.gap = gap
        } else if path.gap?.cause.isOfSnapshot == true {
            let skipped = self.unusableSnapshots.last { $0.lastEntry > path.lastEntry && self.time(of: $0) <= time }
            path.gap = skipped.map { self.gap(of: $0, after: path.lastEntry) }
        }
        return path
    }
}
