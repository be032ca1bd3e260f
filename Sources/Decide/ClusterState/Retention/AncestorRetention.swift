internal import Backups
internal import Platform
internal import Resources

/// Keeps the snapshots that a cluster has inherited from an ancestor that was never deleted, for as long as the ancestor's own
/// policy would have. Pure.
///
/// For example, A keeps the last 10 of its hourly snapshots, and is lost. B is restored from it, and takes 10 snapshots in a
/// minute. A's stay for another 10 hours. Without a schedule, nothing would ever have replaced them, and they stay.
struct AncestorRetention: Sendable {
    private static let spanLengths: [CalendarSpan: Duration] = [
        .hour: .seconds(3600), .day: .seconds(86_400), .week: .seconds(7 * 86_400), .month: .seconds(31 * 86_400),
        .year: .seconds(366 * 86_400),
    ]

    let listing: SnapshotListing
    /// Applies to an ancestor that has recorded no policy.
    let ownPolicy: RetentionPolicy
    /// When this cluster was created. An ancestor's time runs from then at the earliest, because its clock may have been behind.
    let createdAt: Timestamp?

    /// Adds what the ancestors keep to the verdicts of the cluster's own rules.
    /// - Parameter verdicts: Oldest first.
    func apply(to verdicts: inout [Retention.Verdict]) {
        let others = self.listing.otherClusters
        guard !others.undeleted.isEmpty else { return }
        // As for a window, time passes with the second-newest snapshot, so that one wrong date removes nothing.
        let own = verdicts.map(\.snapshot).filter { !others.had($0) }
        let now = own.suffix(2).map(\.labels.takenAt).min()
        for uid in others.undeleted.sorted() {
            // Its policy has also applied to the older ones, which it had inherited itself.
            guard let last = verdicts.lastIndex(where: { others.had($0.snapshot, in: uid) }) else { continue }
            let places = 0...last
            let kept = self.kept(
                of: places.map { verdicts[$0].snapshot }, by: uid, at: others.freshSigns[uid] == nil ? now : nil)
            for place in places {
                guard let verdict = kept[verdicts[place].snapshot.name] else { continue }
                verdicts[place].isBeforeWAL = !verdicts[place].keepsWAL && verdict.isBeforeWAL
                verdicts[place].isKeptByAncestor = true
            }
        }
    }

    /// The verdicts on the snapshots that one ancestor still keeps, by name.
    /// - Parameter now: Nil if no time has passed for it: it still runs, and takes no snapshots in this store.
    private func kept(of snapshots: [SnapshotManifest], by uid: String, at now: Timestamp?) -> [String: Retention.Verdict] {
        guard let last = snapshots.map(\.labels.takenAt).max() else { return [:] }
        var (policy, now) = (self.ownPolicy, now)
        switch self.listing.retentionRecords?[uid] {
        case .readable(let record)?:
            policy = record.policy
            if policy.isScheduleDisabled { policy.schedule = nil }
            policy.rules = record.change?.earlierRules.union(policy.rules) ?? policy.rules
        case .unreadable?: now = nil
        case nil: break
        }
        let ended = now.map { Self.endedRules(of: policy, from: max(last, self.createdAt ?? last), to: $0) } ?? []
        var kept: [String: Retention.Verdict] = [:]
        for var verdict in policy.rules.verdicts(on: snapshots) {
            // Its retention has left the others too, such as the base of a recovery window.
            let isRecent = verdict.reasons.isEmpty || verdict.reasons.contains { $0 == .newest || $0 == .checkpoint }
            let recent: [Retention.Reason] = policy.rules.window == nil || verdict.isBeforeWAL ? [.last] : [.last, .window]
            let reasons = verdict.reasons.filter { $0 != .newest && $0 != .checkpoint } + (isRecent ? recent : [])
            verdict.reasons = reasons.filter { !ended.contains($0) }
            if verdict.isKept { kept[verdict.snapshot.name] = verdict }
        }
        // Snapshots of the default schedule would never have replaced the requested ones.
        guard policy.schedule == BackupSpec.defaultSchedule else { return kept }
        for verdict in policy.rules.keptRequests(among: snapshots) where kept[verdict.snapshot.name] == nil || verdict.keepsWAL
        {
            kept[verdict.snapshot.name] = verdict
        }
        return kept
    }

    /// The rules that would keep no snapshot from before `start` any more, had the schedule run until `end`.
    private static func endedRules(
        of policy: RetentionPolicy, from start: Timestamp, to end: Timestamp
    ) -> Set<Retention.Reason> {
        guard let cron = policy.schedule.flatMap({ try? Cron($0) }) else { return [] }
        /// Whether there are this many runs, each at least `gap` after the one before.
        func hasRuns(_ count: Int, apart gap: Duration = .seconds(1), after start: Timestamp) -> Bool {
            var time = start
            for _ in 0..<max(count, 0) {
                guard let next = cron.next(after: time + gap - .seconds(1), in: .utc), next <= end else { return false }
                time = next
            }
            return true
        }
        var ended: Set<Retention.Reason> = []
        // Cron has at most one run a minute, which bounds the work for a large count.
        let keepLast = max(1, policy.rules.keepLast)
        if end - start >= .seconds(60) * (keepLast - 1), hasRuns(keepLast, after: start) { ended.insert(.last) }
        if let window = policy.rules.window, end - start > window, hasRuns(2, after: start + window) { ended.insert(.window) }
        for rule in policy.rules.spans {
            guard let length = Self.spanLengths[rule.span], hasRuns(rule.limit, apart: length, after: start) else { continue }
            ended.insert(rule.reason)
        }
        return ended
    }
}
