package import Platform

extension Timeline {
    /// What the entries of a timeline's WAL archive are, and so what their numbers count.
    package enum Unit: Sendable, Hashable {
        /// Raft entries from a member's WAL. Each makes at most one revision.
        case raftEntries
        /// Revisions from the watch API. Raft entries cannot be replayed together with them.
        case revisions

        /// Whether the cluster keeps taking writes when such a timeline ends. Its history then continues in the next timeline,
        /// after a gap. Otherwise a timeline ends only with a restore, and the cluster is down until the next one begins.
        package var continuesInNextTimeline: Bool { self == .revisions }
    }

    package var unit: Unit {
        (self.snapshots.first ?? self.unusableSnapshots.first)?.labels.unit ?? self.origin?.record.unit ?? .raftEntries
    }
}

extension TimelineOrigin {
    /// The unit of the timeline that it begins.
    package var unit: Timeline.Unit { self.external == nil ? .raftEntries : .revisions }
}

extension SnapshotLabels {
    /// The unit of the snapshot's timeline.
    package var unit: Timeline.Unit { self.externalClusterID == nil ? .raftEntries : .revisions }
}

extension RecoveryPath {
    /// The unit of the path's timeline. A timeline of revisions always begins with a snapshot or a rebuilt base.
    package var unit: Timeline.Unit { self.snapshot?.labels.unit ?? self.rebuiltBase?.origin.unit ?? .raftEntries }
}
