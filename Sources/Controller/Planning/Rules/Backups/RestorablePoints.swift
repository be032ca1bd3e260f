internal import Backups
internal import ClusterState
internal import Domain
internal import Platform
internal import Resources

/// The recovery window: the points for which a restore's planning function finds a path without a gap.
///
/// The status, `BackupReady`, the metrics and `quorate backups` all take it from here.
struct RestorablePoints {
    /// Without the snapshots that a restore does not trust.
    var catalog: BackupCatalog { self.planner.catalog }
    private let planner: RestorePlanner
    private let completeUntil: Timestamp?

    /// - Parameters:
    ///   - current: The timeline that the cluster writes to.
    ///   - completeUntil: Until when that timeline is known to have every write; nil if it never was. Its last time mark can be
    ///     later, because a mark does not show that no later entry had been committed.
    init(_ catalog: BackupCatalog, current: String?, divergences: [Divergence], completeUntil: Timestamp?) {
        self.planner = RestorePlanner(catalog, current: current, divergences: divergences)
        self.completeUntil = completeUntil
    }

    /// Of all timelines, oldest first.
    var periods: [RestorePlanner.Period] {
        self.catalog.timelines.flatMap { timeline in timeline.ranges.flatMap { self.periods(of: $0, timeline) } }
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
        guard let timeline = self.catalog[self.planner.current],
            let range = timeline.ranges.last(where: { !$0.snapshots.isEmpty }),
            timeline.gap(after: range.last)?.cause != .notArchived,
            let period = self.periods(of: range, timeline).last
        else { return nil }
        var window = RecoveryWindow(earliest: period.times.lowerBound, latest: period.times.upperBound)
        if let base = period.base, timeline.time(of: base) < window.earliest {
            window.byRevision = RevisionWindow(revision: base.contents.reached, time: timeline.time(of: base))
        }
        return window
    }

    private func periods(of range: Timeline.WALRange, _ timeline: Timeline) -> [RestorePlanner.Period] {
        guard timeline.clusterID == self.planner.current else { return self.planner.periods(of: range, timeline) }
        return self.completeUntil.map { self.planner.periods(of: range, timeline, until: $0) } ?? []
    }
}

extension RuleContext {
    /// What can be restored from the backup store alone.
    var storedPoints: RestorablePoints { self.restorablePoints(self.input.observed, includesSpool: false) }

    /// - Parameter includesSpool: Whether what only the controller's host has counts too, as it does for its restores.
    func restorablePoints(_ observed: ObservedCluster, includesSpool: Bool) -> RestorablePoints {
        let distrusted = self.distrusted(among: observed.snapshots?.snapshots ?? [])
        let catalog =
            distrusted.isEmpty && !includesSpool
            ? self.catalog
            : BackupCatalog(observed, self.status, includesSpool: includesSpool, skipped: distrusted)
        return RestorablePoints(
            catalog, current: self.status.currentTimeline, divergences: self.divergences,
            completeUntil: self.completeUntil(includesSpool: includesSpool))
    }

    /// Why a restore does not use a snapshot although it is intact, by its name.
    func distrusted(among snapshots: [SnapshotManifest]) -> [String: String] {
        self.divergences.distrusted(among: snapshots, namesRemedy: false)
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
        let start = self.earliest.roundedUp
        let revisions = self.byRevision.map { " Earlier writes can be restored by revision, from \($0.revision) on." }
        return " The recovery window starts at \(start).\(revisions ?? "")"
    }
}
