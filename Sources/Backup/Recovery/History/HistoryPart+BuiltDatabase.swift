internal import Backups
internal import Platform

extension HistoryPart {
    /// In the writer's temporary directory, so that it is removed with the rest of an interrupted restore.
    var replicaCopy: String { "\(self.writer.temporary)/replica" }

    /// The database of the planned base; nil for a snapshot. A replica is copied or taken, and rewound to the goal.
    func prepareBuiltDatabase(for goal: Replay.Goal) throws(RecoveryError) -> BuiltDatabase? {
        guard let backups else { return self.context.base }
        switch backups.base {
        case .snapshot: return nil
        case .preview(let database): return database
        case .replica(let files, _):
            try self.writer.begin()
            let handover = self.context.replicaUse == .take ? self.context.replicaHandover : nil
            let end = self.previewedEntry(along: backups.path)
            let goal = end.map(ReplayGoal.index) ?? goal
            let open = handover?.advance(to: goal, in: self)
            var built = files.database(
                for: goal, along: backups.path, at: self.replicaCopy, use: self.context.replicaUse, openIn: open)
            if built?.matchesFollower != true { handover?.close() }
            if let end, let path = built?.path, try DatabaseSummary.open(path, disk: self.disk).index == end {
                built?.endsBeforeNextRevision = true
            }
            return built
        }
    }

    /// Nil unless a path can end where the preview did. Each entry of an external cluster is a revision anyway.
    private func previewedEntry(along path: RecoveryPath) -> UInt64? {
        guard let end = self.context.previewedEnd, end.timeline == path.clusterID, !self.evidence.hasRevisionRecords,
            end.entry >= path.snapshot?.lastEntry ?? 0
        else { return nil }
        return end.entry
    }

    /// Adds a built database to the evidence, unless it is beyond the goal.
    /// - Returns: It as a base, if it gets as close to the goal as any other source could.
    mutating func add(_ built: BuiltDatabase, for goal: Replay.Goal) throws(RecoveryError) -> ReplayBase? {
        var database = try DatabaseSummary.open(built.path, disk: self.disk)
        if self.evidence.hasRevisionRecords {
            database.index = UInt64(clamping: database.revision)
            database.term = 0
        }
        // A cache must not restore more than the backups would.
        guard self.backups == nil || database.index <= self.lastEntry else { return nil }
        var needed = self.lastEntry
        switch goal {
        case .latest: break
        case .index(let index):
            guard database.index <= index else { return nil }
            needed = min(needed, index)
        case .revision(let revision):
            guard database.revision <= revision else { return nil }
            if database.revision == revision { needed = database.index }
        }
        self.evidence.add(built: database)
        // With backups, the timeline has identified the cluster.
        if self.backups == nil { try self.evidence.checkCluster(self.input, hasCatalogedSnapshot: false) }
        if database.term != 0, let term = self.term(at: database.index), term != database.term { return nil }
        let replays = self.entries.map { database.index < $0.upperBound && $0.lowerBound <= database.index + 1 } ?? false
        let reached = replays ? self.entries?.upperBound ?? 0 : database.index
        return reached >= needed ? ReplayBase(database: self.evidence.built, replays: replays) : nil
    }
}
