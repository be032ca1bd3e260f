package import Backups
package import Platform

/// The latest point that one backup store can restore, by its listing.
package struct BackupEnd: Sendable {
    package let clusterID: String
    package let time: Timestamp
    /// The timeline of its newest snapshot. It is an earlier one while ``clusterID`` has only a ``RebuiltBase``.
    package let snapshotClusterID: String
    private let entry: UInt64
    private let ancestorClusterIDs: [String]

    /// Nil if it has no usable snapshot.
    package init?(_ catalog: BackupCatalog) {
        guard let snapshot = catalog.usableSnapshots.last else { return nil }
        let restored = catalog.borrowedSnapshotURI == nil ? nil : catalog.timelines.last
        guard let timeline = restored ?? catalog[snapshot.labels.clusterID] else { return nil }
        let path = timeline.path(from: restored == nil ? snapshot : nil)
        let marks = timeline.ranges.flatMap(\.segments).filter { $0.last <= path.lastEntry }.compactMap { $0.times?.upperBound }
        self.clusterID = timeline.clusterID
        self.time = marks.reduce(snapshot.labels.takenAt) { max($0, $1) }
        self.entry = path.lastEntry
        self.snapshotClusterID = snapshot.labels.clusterID
        let rebuiltFrom = restored == nil ? [] : path.lineage.dropFirst().map(\.clusterID) + [snapshot.labels.clusterID]
        self.ancestorClusterIDs = snapshot.labels.ancestorClusterIDs + rebuiltFrom
    }

    /// Whether it has more entries of the same timeline, or a timeline that follows it.
    package func isAhead(of other: BackupEnd) -> Bool {
        self.clusterID == other.clusterID ? self.entry > other.entry : self.ancestorClusterIDs.contains(other.clusterID)
    }
}
