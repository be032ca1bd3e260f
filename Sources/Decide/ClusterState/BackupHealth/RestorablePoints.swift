package import Backups
package import Platform
package import Resources

/// The recovery window: the points for which a restore's planning function finds a path without a gap.
///
/// The status, `BackupReady`, the metrics and `quorate backups` all take it from here.
package struct RestorablePoints {
    /// Without the snapshots that a restore does not trust.
    package var catalog: BackupCatalog { self.planner.catalog }
    package let planner: RestorePlanner
    private let completeUntil: Timestamp?

    /// - Parameters:
    ///   - current: The timeline that the cluster writes to.
    ///   - completeUntil: Until when that timeline is known to have every write; nil if it never was. Its last time mark can be
    ///     later, because a mark does not show that no later entry had been committed.
    package init(_ catalog: BackupCatalog, current: String?, divergences: [Divergence], completeUntil: Timestamp?) {
        self.planner = RestorePlanner(catalog, current: current, divergences: divergences)
        self.completeUntil = completeUntil
    }

    /// Of all timelines, oldest first.
    package var periods: [RestorePlanner.Period] {
        self.catalog.timelines.flatMap { timeline in timeline.ranges.flatMap { self.periods(of: $0, timeline) } }
            .sorted { ($0.times.lowerBound, $0.times.upperBound) < ($1.times.lowerBound, $1.times.upperBound) }
    }

    /// The times whose writes are all in the WAL archive, oldest first. Each reaches from one period to the last one that the
    /// same WAL continues to without a gap. Between its periods, writes can be restored only by revision.
    package var archivedTimes: [ClosedRange<Timestamp>] {
        var spans: [RestorePlanner.Period] = []
        for period in self.periods {
            if let last = spans.last, last.clusterID == period.clusterID, last.rangeStart == period.rangeStart {
                spans[spans.count - 1].times = last.times.lowerBound...max(last.times.upperBound, period.times.upperBound)
            } else {
                spans.append(period)
            }
        }
        return spans.map(\.times)
    }

    /// The newest period of the current timeline. Nil after a gap in the WAL archive, until a snapshot follows it.
    package var window: RecoveryWindow? {
        guard let timeline = self.catalog[self.planner.current],
            let range = timeline.ranges.last(where: { !$0.snapshots.isEmpty || $0.continuesRebuiltBase }),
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
