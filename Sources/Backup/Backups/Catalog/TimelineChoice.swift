internal import Platform

/// Decides which timeline of a store a restore reads, and names the others.
package struct TimelineChoice {
    private let catalog: BackupCatalog
    /// Nil unless the store has backups from before a rollback.
    private let rollback: Rollback?

    private static let flag = "--timeline ID (in a spec: timeline)"

    package init(_ catalog: BackupCatalog) {
        self.catalog = catalog
        self.rollback = catalog.lastRollback().flatMap { $0.earlierTimelines.isEmpty ? nil : $0 }
    }

    /// Refuses a timeline that the store does not have.
    package func require(_ id: String) throws(RestoreRefusal) {
        guard self.catalog[id] == nil else { return }
        let known = self.catalog.timelines.isEmpty ? "none" : self.describe(self.catalog.timelines.map(\.clusterID))
        throw RestoreRefusal(.notFound, "the backups have no timeline \(id). They have: \(known)")
    }

    /// The timeline to try first for a request that names none; nil for the newest.
    /// - Throws: If the target means different data before and after a rollback that the user has not accepted.
    func preferred(for target: RestoreTarget) throws(RestoreRefusal) -> String? {
        guard let rollback else { return nil }
        switch target {
        case .time, .beforeDelete: return nil
        case .latest:
            guard !rollback.isAccepted else { return nil }
            throw self.refusal("its latest backup may lack data", among: self.withNewest(rollback.candidateTimelines))
        case .revision(let revision):
            let entry = UInt64(clamping: revision)
            let reaching = self.catalog.timelines.filter { timeline in
                let first = timeline.rebuiltBase?.origin.startRevision ?? timeline.snapshots.first?.contents.compactRevision
                return first.map { $0 <= revision } == true && entry <= timeline.lastKnownEntry
            }
            let covering = reaching.filter { $0.rebuiltBase != nil || $0.snapshots.contains { $0.lastEntry <= entry } }
                .map(\.clusterID)
            // In the stores of earlier versions, which recorded no rollbacks, a revision still means the newest timeline.
            if covering.count > 1, rollback.isRecorded, !rollback.isAccepted,
                covering.contains(where: rollback.earlierTimelines.contains)
            {
                throw self.refusal("it has had more than one revision \(revision)", among: covering)
            }
            return covering.last ?? reaching.last?.clusterID
        }
    }

    /// What a report must say of the timelines that a restore leaves out; nil if there was no rollback.
    /// - Returns: A sentence, and whether it may be a loss that the user does not know of.
    package func notice(restoring id: String) -> (text: String, isLoss: Bool)? {
        guard let rollback, self.catalog[id] != nil else { return nil }
        let others = self.describe(self.withNewest(rollback.abandonedTimelines).filter { $0 != id })
        let text = "the cluster was rolled back, and this is timeline \(id). \(Self.flag) chooses another: \(others)"
        return (text, !rollback.isAccepted)
    }

    private func withNewest(_ ids: [String]) -> [String] {
        let later = self.catalog.succession.last
        return ids + (later.map { [$0.clusterID] } ?? [])
    }

    private func refusal(_ cause: String, among ids: [String]) -> RestoreRefusal {
        RestoreRefusal(
            .rolledBack,
            "the cluster was rolled back, so \(cause). Restore to a time, or choose a timeline with \(Self.flag): "
                + self.describe(ids))
    }

    private func describe(_ ids: [String]) -> String {
        let texts = ids.compactMap { self.catalog[$0] }.map { timeline -> String in
            let side = self.rollback.map { $0.earlierTimelines.contains(timeline.clusterID) ? "before" : "after" }
            return "\(timeline.clusterID) (\(side.map { "\($0) the rollback, " } ?? "")\(timeline.extent))"
        }
        return texts.joined(separator: "; ")
    }
}

extension Timeline {
    /// The times that it covers, for a user who is to choose among timelines.
    package var extent: String {
        guard let first = self.snapshots.first?.labels.takenAt, let last = self.snapshots.last?.labels.takenAt else {
            guard self.beginsWithoutSnapshot, let start = self.windows.first, let end = self.windows.last else {
                return "no usable snapshot"
            }
            return "from \(start.lowerBound) until \(end.upperBound)"
        }
        let (start, end) = (self.windows.first?.lowerBound ?? first, self.windows.last?.upperBound ?? last)
        let times = "from \(min(start, first)) until \(max(end, last))"
        return self.unit == .revisions ? "\(times), up to revision \(self.lastKnownEntry)" : times
    }
}
