package import Platform

/// Why a target is not restored from a catalog.
package struct RestoreRefusal: Error, Hashable {
    package enum Reason: Sendable { case notFound, unreachable, damaged, coldStorage, rolledBack, distrusted }

    package let reason: Reason
    /// The cause and the remedy, without a final full stop.
    package let message: String

    init(_ reason: Reason, _ message: String) {
        self.reason = reason
        self.message = message
    }
}

/// The files for a target, or why its restore is refused.
package enum RestorePlan {
    case files(RecoveryPath)
    /// With the files that come closest, if there are any.
    case refused(RestoreRefusal, closest: RecoveryPath?)

    package var path: RecoveryPath? {
        switch self {
        case .files(let path): path
        case .refused(_, let closest): closest
        }
    }

    package var refusal: RestoreRefusal? { if case .refused(let refusal, _) = self { refusal } else { nil } }
}

/// Decides which files a restore reads, or why it is refused. It is pure, and every recovery window comes from it.
package struct RestorePlanner {
    /// Has the snapshots that a restore does not trust as damaged.
    package let catalog: BackupCatalog
    /// The timeline that the cluster writes to; nil if only the store is known.
    package let current: String?
    private let divergences: [Divergence]
    private var options: RecoveryOptions
    /// Whether the restore also has members' data of the current timeline.
    package var hasOtherSources = false
    /// Whether the latest point includes the WAL archive.
    package var replaysArchive = true
    package var skipsDamagedSnapshots = false

    package init(_ catalog: BackupCatalog, current: String?, divergences: [Divergence], options: RecoveryOptions = .init()) {
        self.catalog = options.allowsDamagedLog ? catalog : catalog.distrusting(divergences)
        self.current = current
        self.divergences = divergences
        self.options = options
    }

    /// The files for a target. A restore asks again when reading has changed the catalog, or a replay has fallen short.
    /// - Parameters:
    ///   - asked: What the user asked for, if the target is the revision before a deletion.
    ///   - timeline: The timeline that has the target, if that is known.
    ///   - isTried: Whether a path was replayed already, and did not reach the target.
    package func plan(
        to target: RestoreTarget, askedFor asked: RestoreTarget? = nil, preferring timeline: String? = nil,
        skipping isTried: (RecoveryPath) -> Bool = { _ in false }
    ) -> RestorePlan {
        var preferred = timeline
        // Neither the user nor a running cluster determines the timeline.
        if timeline == nil, self.options.timeline == nil, self.current == nil {
            do { preferred = try TimelineChoice(self.catalog).preferred(for: asked ?? target) } catch {
                return .refused(error, closest: self.paths(to: target, preferring: nil).first)
            }
        }
        guard let path = self.paths(to: target, preferring: preferred).first(where: { !isTried($0) }) else {
            return .refused(self.nothing(reaches: target), closest: nil)
        }
        if let refusal = self.distrust(of: path, to: target) { return .refused(refusal, closest: path) }
        // Only a replay shows whether a revision lies before the gap.
        if case .revision = target { return .files(path) }
        return path.gapRefusal.map { .refused($0, closest: path) } ?? .files(path)
    }

    /// The path from each snapshot to the next, newest first, for readers of history.
    package func history(preferring timeline: String?) -> [RecoveryPath] {
        self.paths(to: nil, preferring: timeline)
    }

    /// Whether all of a path may be replayed, because none of it came from a member whose data differed.
    package func trusts(_ path: RecoveryPath) -> Bool { self.distrust(of: path, to: .latest) == nil }

    /// - Parameter target: Nil for the whole history.
    private func paths(to target: RestoreTarget?, preferring timeline: String?) -> [RecoveryPath] {
        self.candidates(for: target, preferring: timeline).map { candidate in
            var path = candidate
            path.gapRefusal = self.gapRefusal(of: candidate, to: target)
            return path
        }
    }

    /// The catalog's paths, within the chosen timeline, and those that only the other sources complete.
    private func candidates(for target: RestoreTarget?, preferring timeline: String?) -> [RecoveryPath] {
        let (chosen, current) = (self.options.timeline, self.current)
        let preferred = chosen ?? timeline ?? current
        var paths =
            target.map { self.catalog.paths(to: $0, preferring: preferred) } ?? self.catalog.history(preferring: preferred)
        paths.removeAll { chosen ?? $0.clusterID != $0.clusterID }
        if target == .latest, !self.replaysArchive {
            let newest =
                self.catalog[chosen ?? current]?.snapshots.last ?? (chosen == nil ? self.catalog.usableSnapshots.last : nil)
            paths = self.catalog.timelines.filter { $0.clusterID == newest?.labels.clusterID }.map { timeline in
                var path = timeline.path(from: timeline.snapshots.last)
                (path.segments, path.isSnapshotAlone) = ([], true)
                if path.gap?.cause.isOfSnapshot != true { path.gap = nil }
                return path
            }
        }
        guard self.hasOtherSources, chosen == nil || chosen == current else { return paths }
        // The other sources may bridge a gap of the archive, or need no snapshot at all.
        let own = paths.filter { current == nil || $0.clusterID == current }
        let ranges = self.catalog[current]?.ranges ?? []
        let bridged = own.filter { $0.gap != nil }.map { path in
            var longer = path
            longer.segments += ranges.filter { $0.after > path.lastEntry }.flatMap(\.segments)
            return longer
        }
        var alone = RecoveryPath(clusterID: current ?? "")
        alone.segments = ranges.last?.segments ?? []
        let rest = [alone, RecoveryPath(clusterID: current ?? "")]
        // An earlier timeline is an answer only to a target that lies in it.
        if own.isEmpty, !paths.isEmpty, target != .latest { return paths + rest }
        // A survivor's database saves rebuilding the base.
        return (own.first?.rebuiltBase == nil ? [] : [alone]) + bridged + own + rest
    }

    /// Refuses a target that only distrusted revisions reach.
    private func distrust(of path: RecoveryPath, to target: RestoreTarget) -> RestoreRefusal? {
        guard !self.options.allowsDamagedLog, let divergence = self.divergences.divergence(along: path, to: target) else {
            return nil
        }
        return RestoreRefusal(
            .distrusted,
            "the archive of that point may lack writes, or have wrong ones: it \(divergence.explanation). Restore a point "
                + "outside that period or, \([Divergence].remedy)")
    }

    /// Why a restore must not end at a path's gap; nil if it may.
    private func gapRefusal(of path: RecoveryPath, to target: RestoreTarget?) -> RestoreRefusal? {
        guard let gap = path.gap, !self.options.allowsDamagedLog else { return nil }
        if self.skipsDamagedSnapshots && gap.cause == .damagedSnapshot { return nil }
        guard gap.cause == .notArchived, let timeline = self.catalog[path.clusterID] else { return gap.refusal }
        // Reports give the end of a timeline in whole seconds, rounded up, and that time must be restorable.
        if case .time(let time) = target,
            timeline.windows.contains(where: { time > $0.upperBound && time <= $0.upperBound.roundedUp })
        {
            return nil
        }
        let isBetween = timeline.unit.continuesInNextTimeline || gap == self.catalog.gapForAnotherSite(after: path)
        guard isBetween, !timeline.gaps.contains(gap) else { return gap.refusal }
        let remedy =
            "To restore the end of the earlier timeline (\(timeline.extent)), add --timeline \(timeline.clusterID) "
            + "(in a spec: timeline)"
        return RestoreRefusal(.unreachable, "\(gap.message). \(remedy)")
    }

    /// Why the catalog has no path to a target.
    package func nothing(reaches target: RestoreTarget) -> RestoreRefusal {
        let chosen = self.options.timeline
        let timelines = self.catalog.timelines.filter { chosen ?? $0.clusterID == $0.clusterID }
        let snapshots = self.catalog.usableSnapshots.filter { chosen ?? $0.labels.clusterID == $0.labels.clusterID }
        if let notice = self.catalog.coldStorageNotice {
            return RestoreRefusal(.unreachable, "no readable backup can restore \(target); \(notice)")
        }
        guard let oldest = snapshots.first else {
            let damaged = self.catalog.damageReasons.min { $0.key < $1.key }.map { "; \($0.key): \($0.value)" } ?? ""
            return RestoreRefusal(.notFound, "there is no usable snapshot to restore from\(damaged)")
        }
        if case .revision(let revision) = target {
            let lowest = snapshots.map { max($0.contents.compactRevision, 1) }.min() ?? 1
            return RestoreRefusal(
                .unreachable, "revision \(revision) was compacted: the oldest restorable revision is \(lowest)")
        }
        let windows = timelines.flatMap(\.windows).map { "\($0.lowerBound.rfc3339) to \($0.upperBound)" }
        let offered =
            windows.isEmpty
            ? "the oldest snapshot is from \(oldest.labels.takenAt)"
            : "the recovery window is \(windows.joined(separator: ", and "))"
        return RestoreRefusal(.unreachable, "no backup can restore \(target); \(offered)")
    }

    // MARK: Recovery windows

    /// Every time in it can be restored.
    package struct Period: Hashable {
        package var clusterID: String
        package var times: ClosedRange<Timestamp>
        /// The oldest snapshot from which the WAL leads to it without a gap; nil if that has none.
        package var base: SnapshotManifest?
        /// Identifies that part of the WAL by the entry before its first.
        package var rangeStart: UInt64
    }

    /// The times that can be restored from a timeline of ``catalog`` by naming it, oldest first.
    package func windows(of timeline: Timeline) -> [ClosedRange<Timestamp>] {
        var planner = self
        planner.options.timeline = timeline.clusterID
        return timeline.ranges.flatMap { planner.periods(of: $0, timeline) }.map(\.times)
    }

    /// The times that can be restored from a range, oldest first.
    package func periods(
        of range: Timeline.WALRange, _ timeline: Timeline, until: Timestamp = Timestamp(nanoseconds: .max)
    ) -> [Period] {
        let end = self.divergences.affectingArchive(of: timeline.clusterID).map(\.trustedUntil).reduce(until, min)
        return range.windows.flatMap { self.periods(in: $0, of: range, timeline, until: end) }
    }

    /// The parts of a window that the planning function reaches. Its result changes only at a few times, so it is asked once
    /// for each part between them.
    private func periods(
        in window: ClosedRange<Timestamp>, of range: Timeline.WALRange, _ timeline: Timeline, until: Timestamp
    ) -> [Period] {
        let end = min(until, window.upperBound)
        guard window.lowerBound <= end else { return [] }
        let foreign = timeline.snapshots.filter { !(range.after...range.last).contains($0.lastEntry) }
        let changes = self.catalog.timelines.compactMap(\.startTime) + foreign.map(timeline.time)
        let starts = Set(changes.filter { window.lowerBound < $0 && $0 <= end } + [window.lowerBound]).sorted()
        var periods: [Period] = []
        for (start, last) in zip(starts, starts.dropFirst().map { $0 - .nanoseconds(1) } + [end]) {
            guard case .files(let path) = self.plan(to: .time(start)), path.gap == nil,
                path.clusterID == timeline.clusterID, (range.after...range.last).contains(path.baseEntry)
            else { continue }
            var first = start
            if periods.last?.times.upperBound == start - .nanoseconds(1) { first = periods.removeLast().times.lowerBound }
            periods.append(
                Period(clusterID: path.clusterID, times: first...last, base: range.snapshots.first, rangeStart: range.after))
        }
        return periods
    }
}

extension Timeline.Gap {
    /// Refuses a restore that would end here.
    package var refusal: RestoreRefusal {
        let remedy = self.cause.isColdStorage ? ". \(ColdStorage.remedy)" : ""
        return RestoreRefusal(
            self.cause.isColdStorage ? .coldStorage : .damaged,
            "\(self.message)\(remedy). To restore everything before that, and lose what follows, add --allow-damaged-log "
                + "(in a spec: allowDamagedLog: true)")
    }
}

extension Timestamp {
    /// The next whole second, unless it is one. Times are shown in whole seconds, and an upper bound must stay one.
    package var roundedUp: Timestamp { Timestamp(seconds: (self - .nanoseconds(1)).seconds + 1) }
}
