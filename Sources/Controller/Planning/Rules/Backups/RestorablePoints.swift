internal import Backups
internal import ClusterState
internal import Domain
internal import Platform
internal import Resources

/// The recovery window: the points for which a restore's planning function finds a path without a gap.
///
/// The status, `BackupReady`, the metrics and `quorate backups` all take it from here.
struct RestorablePoints {
    /// Every time in it can be restored.
    struct Period: Hashable {
        var clusterID: String
        var times: ClosedRange<Timestamp>
        /// The oldest snapshot from which the WAL leads to it without a gap; nil if that has none.
        var base: SnapshotManifest?
        /// Identifies that part of the WAL by the entry before its first.
        var rangeStart: UInt64
    }

    /// Without the snapshots that a restore does not trust.
    let catalog: BackupCatalog
    private let current: String?
    private let divergences: [Divergence]
    private let completeUntil: Timestamp?

    /// - Parameters:
    ///   - current: The timeline that the cluster writes to.
    ///   - completeUntil: Until when that timeline is known to have every write; nil if it never was. Its last time mark can be
    ///     later, because a mark does not show that no later entry had been committed.
    init(_ catalog: BackupCatalog, current: String?, divergences: [Divergence], completeUntil: Timestamp?) {
        self.catalog = catalog
        self.current = current
        self.divergences = divergences
        self.completeUntil = completeUntil
    }

    /// Of all timelines, oldest first.
    var periods: [Period] {
        self.catalog.timelines
            .flatMap { timeline in
                timeline.ranges.flatMap { range in range.windows.flatMap { self.periods(in: $0, of: range, timeline) } }
            }
            .sorted { ($0.times.lowerBound, $0.times.upperBound) < ($1.times.lowerBound, $1.times.upperBound) }
    }

    /// The times between two periods whose writes are all in the WAL archive, oldest first.
    var revisionOnly: [ClosedRange<Timestamp>] {
        let periods = self.periods
        return zip(periods, periods.dropFirst()).compactMap { earlier, later in
            let isSameRange = earlier.clusterID == later.clusterID && earlier.rangeStart == later.rangeStart
            return isSameRange ? earlier.times.upperBound...max(earlier.times.upperBound, later.times.lowerBound) : nil
        }
    }

    /// The newest period of the current timeline. Nil after a gap in the WAL archive, until a snapshot follows it.
    var window: RecoveryWindow? {
        guard let timeline = self.catalog[self.current], let range = timeline.ranges.last(where: { !$0.snapshots.isEmpty }),
            timeline.gap(after: range.last)?.cause != .notArchived,
            let period = range.windows.reversed().lazy.compactMap({ self.periods(in: $0, of: range, timeline).last }).first
        else { return nil }
        var window = RecoveryWindow(earliest: period.times.lowerBound, latest: period.times.upperBound)
        if let base = period.base, timeline.time(of: base) < window.earliest {
            window.byRevision = RevisionWindow(revision: base.contents.reached, time: timeline.time(of: base))
        }
        return window
    }

    /// The parts of a window that the planning function reaches. Its result changes only at a few times, so it is asked once
    /// for each part between them.
    private func periods(in window: ClosedRange<Timestamp>, of range: Timeline.WALRange, _ timeline: Timeline) -> [Period] {
        guard let end = self.end(of: timeline).map({ min($0, window.upperBound) }), window.lowerBound <= end else { return [] }
        let foreign = timeline.snapshots.filter { !(range.after...range.last).contains($0.lastEntry) }
        let changes = self.catalog.timelines.compactMap(\.startTime) + foreign.map(timeline.time)
        let starts = Set(changes.filter { window.lowerBound < $0 && $0 <= end } + [window.lowerBound]).sorted()
        var periods: [Period] = []
        for (start, last) in zip(starts, starts.dropFirst().map { $0 - .nanoseconds(1) } + [end]) {
            guard let path = self.catalog.paths(to: .time(start), preferring: self.current).first, path.gap == nil,
                path.clusterID == timeline.clusterID, (range.after...range.last).contains(path.snapshot?.lastEntry ?? 0)
            else { continue }
            var first = start
            if periods.last?.times.upperBound == start - .nanoseconds(1) { first = periods.removeLast().times.lowerBound }
            periods.append(
                Period(clusterID: path.clusterID, times: first...last, base: range.snapshots.first, rangeStart: range.after))
        }
        return periods
    }

    /// The last time at which a timeline's archive is complete and trusted; nil if there is none.
    private func end(of timeline: Timeline) -> Timestamp? {
        let distrusted = self.divergences.filter { $0.affectsArchive && $0.timelineID == timeline.clusterID }
        let ends = distrusted.map(\.agreedAt) + (timeline.clusterID == self.current ? [self.completeUntil] : [])
        return ends.contains(nil) ? nil : ends.compactMap(\.self).min() ?? Timestamp(nanoseconds: .max)
    }
}

extension RuleContext {
    /// What can be restored from the backup store alone.
    var storedPoints: RestorablePoints { self.restorablePoints(self.input.observed, includesSpool: false) }

    /// - Parameter includesSpool: Whether what only the controller's host has counts too, as it does for its restores.
    func restorablePoints(_ observed: ObservedCluster, includesSpool: Bool) -> RestorablePoints {
        let divergences = self.divergences
        let distrusted = self.distrusted(among: observed.snapshots?.snapshots ?? [])
        let catalog =
            distrusted.isEmpty && !includesSpool
            ? self.catalog
            : BackupCatalog(observed, self.status, includesSpool: includesSpool, skipped: distrusted)
        return RestorablePoints(
            catalog, current: self.status.currentTimeline, divergences: divergences,
            completeUntil: self.completeUntil(includesSpool: includesSpool))
    }

    /// Why a restore does not use a snapshot although it is intact, by its name.
    func distrusted(among snapshots: [SnapshotManifest]) -> [String: String] {
        let divergences = self.divergences
        let reasons = snapshots.compactMap { snapshot in
            divergences.first { $0.affects(snapshot.labels) }.map { (snapshot.name, "it \($0.explanation)") }
        }
        return Dictionary(reasons) { $1 }
    }

    private func completeUntil(includesSpool: Bool) -> Timestamp? {
        let (archive, timeline) = (self.input.observed.archive, self.status.currentTimeline)
        // Without an archiver, only the time marks are known.
        guard let archive, archive.clusterID == timeline else { return self.now }
        let spool = archive.spool.flatMap { includesSpool && $0.clusterID == timeline ? $0.completeUntil : nil }
        // What the status recorded before a restart still holds, unless the clock was ahead then.
        let recorded = self.cluster.status.backup.recoveryWindow.flatMap { $0.latest <= self.now ? $0.latest : nil }
        return [archive.completeUntil, spool, recorded].compactMap(\.self).max().map { min($0, self.now) }
    }
}

extension RecoveryWindow {
    /// Sentences for `BackupReady`, each after a space. They leave out the end, which would change the message all the time.
    var summary: String {
        // Rounded up, so that the time as printed is in the window.
        let start = Timestamp(seconds: (self.earliest - .nanoseconds(1)).seconds + 1)
        let revisions = self.byRevision.map { " Earlier writes can be restored by revision, from \($0.revision) on." }
        return " The recovery window starts at \(start).\(revisions ?? "")"
    }
}
