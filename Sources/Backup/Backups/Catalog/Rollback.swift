internal import Platform

/// The last time that an external cluster was restored or replaced, so that it may lack data which its earlier backups have.
///
/// For example, timeline A ends at a gap, and B continues it up to revision 900. The member then starts empty, and C begins at
/// revision 1. The rollback has the ID of C, and A and B are the earlier timelines. The manifests of C and of all later
/// timelines name the rollback, so it is still known when C has passed revision 900 and lost its first snapshots to retention.
package struct Rollback: Sendable, Hashable {
    /// The ID of the timeline that began after it.
    package var id: String
    /// The IDs of the timelines before it that still have snapshots, oldest first.
    package var earlierTimelines: [String] = []
    /// Of those, each that was the last before this or an earlier rollback.
    package var abandonedTimelines: [String] = []
    /// Of those, each whose loss nobody had agreed to by the time of this rollback.
    package var candidateTimelines: [String] = []
    /// Whether a manifest names it. Otherwise only a comparison of the timelines shows it, or it has no snapshot yet.
    package var isRecorded = false
    /// The etcd cluster ID after it; nil until that has a snapshot.
    package var clusterID: String?
    /// Whether a manifest records that the user has accepted the loss of the earlier timelines.
    package var hasAcceptance = false
    /// Nil unless `restore-host` has made it, from data that no unaccepted rollback precedes.
    package var origin: RestoreOrigin?
    /// Whether a manifest has that origin or, before the first one, the timeline's `origin.json`. Otherwise a snapshot is due.
    package var isOriginRecorded = false
    /// The revisions of the origin's timeline that the restore was meant to keep, and lacks.
    package var lostRevisions: ClosedRange<Int64>?

    /// Whether the user has agreed to all that it has discarded: by accepting it, or by approving the restore that made it.
    package var isAccepted: Bool { self.hasAcceptance || self.origin != nil && self.lostRevisions == nil }

    /// Whether a restore, which reads only the store, sees that too.
    package var isAcceptanceRecorded: Bool { self.hasAcceptance || self.isAccepted && self.isOriginRecorded }
}

/// A revision, and the place in the Raft log at which the cluster had it.
package struct HistoryPosition: Sendable, Hashable {
    /// By how many revisions a cluster may seem to have outrun its Raft log. A member's status reads the two at different
    /// times, and a member whose data differs counts fewer revisions than the others.
    private static let revisionTolerance: Int128 = 500

    private var revision: Int64
    private var raftIndex: UInt64
    private var raftTerm: UInt64

    package init(revision: Int64, raftIndex: UInt64, raftTerm: UInt64) {
        self.revision = revision
        self.raftIndex = raftIndex
        self.raftTerm = raftTerm
    }

    /// A compaction removes tombstones, so the highest revision of a snapshot's keys can be below its compacted revision.
    package init(_ contents: SnapshotContents) {
        self.init(
            revision: max(contents.reached, contents.compactRevision), raftIndex: contents.raftIndex,
            raftTerm: contents.raftTerm)
    }

    /// Why the Raft log shows that this position does not continue an earlier one; nil if it may.
    ///
    /// Every restore starts Raft over, also if it bumps the revision. Each entry makes at most one revision.
    package func discontinuity(since earlier: HistoryPosition) -> String? {
        if self.raftIndex < earlier.raftIndex { return "its Raft index went back to \(self.raftIndex)" }
        // The snapshots of etcd 3.4 have no term.
        if self.raftTerm > 0, self.raftTerm < earlier.raftTerm { return "its Raft term went back to \(self.raftTerm)" }
        let skipped = Int128(self.revision) - Int128(earlier.revision) - Int128(self.raftIndex - earlier.raftIndex)
        return skipped > Self.revisionTolerance ? "its revision was bumped to \(self.revision)" : nil
    }

    fileprivate func isBefore(revision: UInt64) -> Bool { UInt64(clamping: self.revision) < revision }
}

extension BackupCatalog {
    /// Nil if the backups show no rollback, or the newest ones are not of an external cluster.
    /// - Parameters:
    ///   - detected: The ID of a rollback that the controller has seen, and that may have no snapshot yet.
    ///   - lineage: Of the cluster after that rollback. It shows the origin until a manifest has that.
    package func lastRollback(detected: String? = nil, lineage: RestoreLineage? = nil) -> Rollback? {
        let chained = self.succession
        guard detected != nil || chained.last?.unit.continuesInNextTimeline == true else { return nil }
        let timelines = chained.filter(\.unit.continuesInNextTimeline)
        var starts: [(id: String, place: Int)] = []
        for (place, timeline) in timelines.enumerated() {
            let named = timeline.manifests.compactMap(\.labels.rollbackID).last { id in !starts.contains { $0.id == id } }
            if let named {
                starts.append((named, place))
            } else if timeline.clusterID == detected || place > 0 && !timeline.mayContinue(timelines[place - 1]) {
                starts.append((timeline.clusterID, place))
            }
        }
        if let detected, !starts.contains(where: { $0.id == detected }) { starts.append((detected, timelines.count)) }
        guard let last = starts.last else { return nil }
        var rollback = Rollback(last.id, at: last.place, in: timelines)
        rollback.abandonedTimelines = starts.filter { $0.place > 0 }.map { timelines[$0.place - 1].clusterID }
        let earlier = Array(timelines[..<last.place])
        var unaccepted: [Int] = []
        for (id, place) in starts.dropLast() {
            var step = Rollback(id, at: place, in: earlier)
            step.adoptRecord(at: place, in: earlier, after: unaccepted)
            unaccepted = step.isAccepted ? [] : unaccepted + [place]
        }
        rollback.candidateTimelines = (unaccepted + [last.place]).filter { $0 > 0 }.map { timelines[$0 - 1].clusterID }
        rollback.adoptRecord(at: last.place, in: timelines, after: unaccepted)
        guard let lineage, !rollback.isAccepted, rollback.origin == nil,
            rollback.clusterID ?? lineage.clusterID == lineage.clusterID
        else { return rollback }
        if let previous = earlier.last, previous.externalClusterID == lineage.clusterID {
            // Every restore makes a new cluster ID. Only the undo of one that was never backed up continues the old one.
            guard lineage.restores.first?.isUndo == true, !rollback.isRecorded,
                timelines.dropFirst(last.place).first?.mayContinue(previous) != false
            else { return rollback }
        }
        if let origin = lineage.origin(among: earlier) { rollback.adopt(origin, among: earlier, after: unaccepted) }
        return rollback
    }

    /// The timelines that have a manifest, and those of an external cluster that are rebuilt from an earlier one; oldest first.
    package var succession: [Timeline] {
        self.timelines.reduce(into: []) { earlier, timeline in
            let parent = timeline.unit == .revisions ? timeline.rebuiltBase?.origin.parent.timelineID : nil
            if timeline.isChained || earlier.contains(where: { $0.clusterID == parent }) { earlier.append(timeline) }
        }
    }
}

extension Rollback {
    /// What the manifests say of the rollback before the timeline at `place`.
    fileprivate init(_ id: String, at place: Int, in timelines: [Timeline]) {
        let labels = timelines[place...].flatMap(\.manifests).map(\.labels)
        self.init(id: id, earlierTimelines: timelines[..<place].map(\.clusterID))
        self.clusterID = labels.first?.externalClusterID
        self.isRecorded = labels.contains { $0.rollbackID == id }
        self.hasAcceptance = labels.contains { $0.acceptedRollbackID == id }
        guard let origin = labels.last(where: { $0.rollbackID == id && $0.restoreOrigin != nil })?.restoreOrigin else { return }
        self.setOrigin(origin, in: timelines)
        self.isOriginRecorded = true
    }

    /// Takes the origin from the `origin.json` of the timeline at `place`, unless the manifests have settled the rollback.
    fileprivate mutating func adoptRecord(at place: Int, in timelines: [Timeline], after unaccepted: [Int]) {
        guard !self.isAccepted, self.origin == nil, timelines.indices.contains(place),
            let record = timelines[place].origin?.record, let external = record.external,
            // The same cluster has gone back after its restore.
            timelines[..<place].last?.externalClusterID != external.clusterID
        else { return }
        let origin = RestoreOrigin(
            timelineID: record.parent.timelineID, latestRevision: external.isToEnd ? record.parent.revision : nil)
        self.adopt(origin, among: Array(timelines[..<place]), after: unaccepted)
        // Retention removes the record with the start of the WAL archive, so a manifest must get it.
        self.isOriginRecorded = self.origin != nil && !timelines[place...].contains(where: \.isChained)
    }

    /// Sets the origin, unless the restore has discarded more than its user can have known.
    /// - Parameter unaccepted: The places of the rollbacks since the last accepted one.
    fileprivate mutating func adopt(_ origin: RestoreOrigin, among earlier: [Timeline], after unaccepted: [Int]) {
        let source = earlier.firstIndex { $0.clusterID == origin.timelineID }
        // A restore that was to keep every write has not seen a later timeline.
        if origin.latestRevision != nil, !earlier.isEmpty, source != earlier.count - 1 { return }
        // Data from after an unaccepted rollback lacks whatever that has lost.
        if let source, unaccepted.contains(where: { (1..<source + 1).contains($0) }) { return }
        self.setOrigin(origin, in: earlier)
    }

    private mutating func setOrigin(_ origin: RestoreOrigin, in timelines: [Timeline]) {
        self.origin = origin
        guard let kept = origin.latestRevision, let source = timelines.first(where: { $0.clusterID == origin.timelineID })
        else { return }
        let last = Int64(clamping: source.lastKnownEntry)
        if last > kept { self.lostRevisions = (kept + 1)...last }
    }
}

extension Timeline {
    /// The etcd cluster ID, if it is an external cluster's timeline.
    package var externalClusterID: String? {
        self.manifests.last?.labels.externalClusterID ?? self.origin?.record.external?.clusterID
    }

    /// Also those of damaged snapshots, in the order of their revisions.
    fileprivate var manifests: [SnapshotManifest] {
        self.allSnapshots.filter(\.hasManifest).oldestFirst
    }

    /// False if the backups show that more than a gap lies between the two.
    fileprivate func mayContinue(_ earlier: Timeline) -> Bool {
        guard let first = self.manifests.first, let last = earlier.manifests.last else {
            let wentBack = self.manifests.first.map { HistoryPosition($0.contents).isBefore(revision: earlier.lastKnownEntry) }
            return self.externalClusterID == earlier.externalClusterID && wentBack != true
        }
        // The revisions of a member whose data differed say nothing about the cluster's.
        if first.labels.divergences.contains(where: { $0.timelineID == earlier.clusterID }) {
            return first.labels.externalClusterID == last.labels.externalClusterID
                && first.contents.raftIndex >= last.contents.raftIndex
        }
        let position = HistoryPosition(first.contents)
        return first.labels.externalClusterID == last.labels.externalClusterID
            && !position.isBefore(revision: earlier.lastKnownEntry)
            && position.discontinuity(since: HistoryPosition(last.contents)) == nil
    }
}
