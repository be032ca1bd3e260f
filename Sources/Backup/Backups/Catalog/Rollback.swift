/// The last time that an external cluster was restored or replaced by someone else, so that it may lack data which its earlier
/// backups have.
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
    /// Whether a manifest names it. Otherwise only a comparison of the timelines shows it, or it has no snapshot yet.
    package var isRecorded = false
    /// Whether the user has accepted the loss of the earlier timelines.
    package var isAccepted = false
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
    /// - Parameter detected: The ID of a rollback that the controller has seen, and that may have no snapshot yet.
    package func lastRollback(detected: String? = nil) -> Rollback? {
        let chained = self.timelines.filter(\.isChained)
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
        let labels = timelines[last.place...].flatMap(\.manifests).map(\.labels)
        return Rollback(
            id: last.id, earlierTimelines: timelines[..<last.place].map(\.clusterID),
            abandonedTimelines: starts.filter { $0.place > 0 }.map { timelines[$0.place - 1].clusterID },
            isRecorded: labels.contains { $0.rollbackID == last.id },
            isAccepted: labels.contains { $0.acceptedRollbackID == last.id })
    }
}

extension Timeline {
    /// Also those of damaged snapshots, in the order of their revisions.
    fileprivate var manifests: [SnapshotManifest] {
        self.allSnapshots.filter(\.hasManifest).oldestFirst
    }

    /// False if the backups show that more than a gap lies between the two.
    fileprivate func mayContinue(_ earlier: Timeline) -> Bool {
        guard let first = self.manifests.first, let last = earlier.manifests.last else { return true }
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
