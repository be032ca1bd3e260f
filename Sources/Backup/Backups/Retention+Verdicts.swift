internal import EtcdWire
package import Platform

extension Retention {
    /// Why a snapshot is kept.
    package enum Reason: String, Sendable, Hashable, CaseIterable, Comparable {
        case newest, last, hourly, daily, weekly, monthly, yearly
        /// Part of the WAL archive can be replayed onto no older snapshot; see ``BackupCatalog/verdicts(of:)``.
        case recoveryWindow
        /// It is a recent checkpoint; see ``Retention/verdicts(on:)``.
        case checkpoint
        /// A point within `Retention.window` is restored from it.
        case window
        /// The user has pinned it. That keeps the snapshot, and none of the WAL after it.
        case pinned

        package static func < (left: Reason, right: Reason) -> Bool {
            Self.allCases.firstIndex(of: left)! < Self.allCases.firstIndex(of: right)!
        }
    }

    /// A snapshot and why it is kept; with no reason, it may be removed.
    package struct Verdict: Sendable, Hashable {
        package var snapshot: SnapshotManifest
        package var reasons: [Reason]
        /// Whether it and the WAL after it stay only until the grace period of a ``RetentionChange`` ends.
        package var isInGracePeriod = false
        /// Whether it is older than the period for which the WAL is kept.
        package var isBeforeWAL = false
        /// Whether it is inherited from a cluster that was never deleted, and whose own policy still keeps it.
        package var isKeptByAncestor = false

        package var isKept: Bool { self.isInGracePeriod || self.isKeptByAncestor || !self.reasons.isEmpty }

        /// Whether the WAL after it is kept too.
        package var keepsWAL: Bool {
            self.isInGracePeriod || !self.isBeforeWAL && (self.isKeptByAncestor || self.reasons.contains { $0 != .pinned })
        }
    }

    /// The rules that keep the newest of each span of time, and of how many spans.
    package var spans: [(reason: Reason, span: CalendarSpan, limit: Int)] {
        [
            (.hourly, .hour, self.hourly), (.daily, .day, self.daily), (.weekly, .week, self.weekly),
            (.monthly, .month, self.monthly), (.yearly, .year, self.yearly),
        ]
    }

    /// A checkpoint stays while it is among this many newest snapshots. The second one serves a restore to shortly before the
    /// newest, and replaces the newest if that is damaged.
    package static let checkpointDepth = 2

    /// Whether each snapshot stays, and why; oldest first.
    ///
    /// The rules see only the snapshots that are not checkpoints, so they keep the same ones at any write rate.
    /// - Parameter snapshots: Whole ones only, in any order. Damaged ones are neither counted nor removed.
    package func verdicts(on snapshots: [SnapshotManifest]) -> [Verdict] { self.verdicts(on: snapshots, pinned: []) }

    /// - Parameter pinned: The names of the snapshots that stay in any case.
    package func verdicts(on snapshots: [SnapshotManifest], pinned: Set<String>) -> [Verdict] {
        var verdicts = self.ruleVerdicts(on: snapshots)
        self.keepRequested(in: &verdicts)
        for place in verdicts.indices where pinned.contains(verdicts[place].snapshot.name) && !planted(.retentionIgnoresPins) {
            verdicts[place].reasons.append(.pinned)
        }
        return verdicts
    }

    /// What the rules keep if the snapshots of the default schedule are not counted; oldest first. With `keepLast: 10` and a
    /// pipeline that takes one snapshot a week, that is ten weeks. Their WAL is kept only with `keepsRequestedWAL`: one old
    /// snapshot keeps it forever.
    package func keptRequests(among snapshots: [SnapshotManifest]) -> [Verdict] {
        var rules = self
        rules.window = self.requestedWindow
        let requested = snapshots.filter { !$0.labels.isByDefaultSchedule && !$0.labels.isCheckpoint }
        return rules.ruleVerdicts(on: requested).map { verdict in
            var verdict = verdict
            verdict.reasons.removeAll { $0 == .newest }
            if !self.keepsRequestedWAL { verdict.isBeforeWAL = true }
            return verdict
        }.filter(\.isKept)
    }

    private func keepRequested(in verdicts: inout [Verdict]) {
        guard verdicts.contains(where: \.snapshot.labels.isByDefaultSchedule) else { return }
        let kept = self.keptRequests(among: verdicts.map(\.snapshot))
        let requests = Dictionary(kept.map { ($0.snapshot.name, $0) }) { first, _ in first }
        let firstWithWAL = verdicts.firstIndex { $0.keepsWAL || requests[$0.snapshot.name]?.keepsWAL == true } ?? 0
        for place in verdicts.indices {
            if place >= firstWithWAL { verdicts[place].isBeforeWAL = false }
            guard !verdicts[place].isKept, let request = requests[verdicts[place].snapshot.name] else { continue }
            verdicts[place].reasons = request.reasons
            verdicts[place].isBeforeWAL = place < firstWithWAL
        }
    }

    /// When the window begins. It is counted back from the second-newest snapshot, and not from the clock: nothing expires
    /// while no snapshots are taken, or because one of them has a wrong date.
    private func windowStart(_ oldestFirst: [SnapshotManifest]) -> Timestamp? {
        let end = oldestFirst.filter { !$0.labels.isCheckpoint }.suffix(2).map(\.labels.takenAt).min()
        return self.window.flatMap { window in end.map { $0 - window } }
    }

    private func ruleVerdicts(on snapshots: [SnapshotManifest]) -> [Verdict] {
        let ordered = snapshots.oldestFirst
        let (newestFirst, start) = (ordered.reversed(), self.windowStart(ordered))
        // The first point of the window needs the snapshot before the oldest one in it.
        let firstInWindow = start.flatMap { start in ordered.firstIndex { $0.labels.takenAt > start } }
        let base = firstInWindow.map { ordered[..<$0].lastIndex { !$0.labels.isCheckpoint } ?? $0 } ?? ordered.count
        var rules = self.spans.map { (reason: $0.reason, buckets: Buckets(span: $0.span, limit: $0.limit)) }
        var verdicts: [Verdict] = []
        var counted = 0
        for (index, snapshot) in newestFirst.enumerated() {
            guard !snapshot.labels.isCheckpoint else {
                verdicts.append(Verdict(snapshot: snapshot, reasons: index < Self.checkpointDepth ? [.checkpoint] : []))
                continue
            }
            var reasons: [Reason] = []
            if counted == 0 { reasons.append(.newest) }
            if counted + (planted(.retentionKeepsTooFew) ? 1 : 0) < self.keepLast { reasons.append(.last) }
            counted += 1
            for rule in rules.indices where rules[rule].buckets.admits(snapshot.labels.takenAt) {
                reasons.append(rules[rule].reason)
            }
            if ordered.count - 1 - index >= base { reasons.append(.window) }
            verdicts.append(Verdict(snapshot: snapshot, reasons: reasons))
        }
        verdicts.reverse()
        if self.walOnlyInWindow, firstInWindow != nil {
            for index in 0..<base { verdicts[index].isBeforeWAL = true }
        }
        return verdicts
    }

    /// Spans of time, each of which keeps one snapshot. They may be out of order where the clock was set.
    private struct Buckets {
        let span: CalendarSpan
        let limit: Int
        var taken: Set<Int64> = []

        init(span: CalendarSpan, limit: Int) {
            self.span = span
            self.limit = limit
        }

        mutating func admits(_ time: Timestamp) -> Bool {
            self.taken.count < self.limit && self.taken.insert(self.span.number(of: time)).inserted
        }
    }
}

/// Hours, days, ISO weeks, months and years of UTC, each numbered without a gap.
package enum CalendarSpan: Sendable, Hashable, CaseIterable {
    case hour, day, week, month, year

    /// The number of the one that has a time. Later ones have higher numbers.
    package func number(of time: Timestamp) -> Int64 {
        let seconds = time.seconds
        switch self {
        case .hour: return Self.floor(seconds, 3600)
        case .day: return Self.floor(seconds, 86_400)
        // The epoch was a Thursday, and these weeks begin on Monday.
        case .week: return Self.floor(Self.floor(seconds, 86_400) + 3, 7)
        case .month:
            let date = CivilTime(secondsSinceEpoch: seconds)
            return Int64(date.year) * 12 + Int64(date.month) - 1
        case .year: return Int64(CivilTime(secondsSinceEpoch: seconds).year)
        }
    }

    /// When the one of a number begins. The number is that of a ``Timestamp``, or the one after.
    package func start(of number: Int64) -> Timestamp {
        switch self {
        case .hour: return Timestamp(seconds: number * 3600)
        case .day: return Timestamp(seconds: number * 86_400)
        case .week: return Timestamp(seconds: (number * 7 - 3) * 86_400)
        case .month:
            let year = Self.floor(number, 12)
            return Timestamp(
                seconds: CivilTime(year: Int(year), month: Int(number - year * 12) + 1, day: 1).secondsSinceEpoch)
        case .year: return Timestamp(seconds: CivilTime(year: Int(number), month: 1, day: 1).secondsSinceEpoch)
        }
    }

    private static func floor(_ value: Int64, _ divisor: Int64) -> Int64 {
        let (quotient, remainder) = value.quotientAndRemainder(dividingBy: divisor)
        return remainder < 0 ? quotient - 1 : quotient
    }
}

extension SnapshotManifest {
    /// By number; without numbers, by the time they were taken, then by name.
    static func isOlder(_ left: SnapshotManifest, _ right: SnapshotManifest) -> Bool {
        if left.number != right.number { return left.number < right.number }
        if left.labels.takenAt != right.labels.takenAt { return left.labels.takenAt < right.labels.takenAt }
        return left.name.utf8.lexicographicallyPrecedes(right.name.utf8)
    }
}

extension [SnapshotManifest] {
    /// By the chain, and those of one cluster by how much they hold: a clock may have been ahead while one was taken.
    package var oldestFirst: [SnapshotManifest] {
        var ordered = self.sorted(by: SnapshotManifest.isOlder)
        let clusters = Dictionary(grouping: ordered.indices) { ordered[$0].labels.clusterID }
        for places in clusters.values {
            let cluster = places.map { ordered[$0] }.enumerated().sorted { left, right in
                let (one, other) = (left.element, right.element)
                return (one.lastEntry, one.contents.revision, left.offset) < (
                    other.lastEntry, other.contents.revision, right.offset
                )
            }
            for (place, snapshot) in zip(places, cluster) { ordered[place] = snapshot.element }
        }
        return ordered
    }
}
