package import Backups
package import Platform

/// The latest point that one backup store can restore, by its listing.
package struct BackupEnd: Sendable {
    package let clusterID: String
    package let time: Timestamp
    private let entry: UInt64
    private let ancestorClusterIDs: [String]

    /// Nil if it has no usable snapshot.
    package init?(_ catalog: BackupCatalog) {
        guard let snapshot = catalog.usableSnapshots.last, let timeline = catalog[snapshot.labels.clusterID] else { return nil }
        let path = timeline.path(from: snapshot)
        let marks = timeline.ranges.flatMap(\.segments).filter { $0.last <= path.lastEntry }.compactMap { $0.times?.upperBound }
        self.clusterID = timeline.clusterID
        self.time = marks.reduce(snapshot.labels.takenAt) { max($0, $1) }
        self.entry = path.lastEntry
        self.ancestorClusterIDs = snapshot.labels.ancestorClusterIDs
    }

    /// Whether it has more entries of the same timeline, or a timeline that follows it.
    package func isAhead(of other: BackupEnd) -> Bool {
        self.clusterID == other.clusterID ? self.entry > other.entry : self.ancestorClusterIDs.contains(other.clusterID)
    }
}
