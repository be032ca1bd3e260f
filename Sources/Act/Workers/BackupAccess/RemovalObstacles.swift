package import Backups
internal import ClusterState
package import Platform
package import Resources

/// Finds out whether other clusters still need their snapshots in a cluster's store. A preview and the removal itself both ask, so
/// that no request is made that would wait until such a cluster is deleted. Every call blocks.
package struct RemovalObstacles: Sendable {
    private let cluster: EtcdCluster
    private let clusters: [EtcdCluster]
    private let listing: SnapshotListing
    private let store: OtherStore

    /// - Parameter clusters: The clusters in the state store.
    package init(_ cluster: EtcdCluster, among clusters: [EtcdCluster], _ listing: SnapshotListing, disk: any Disk) {
        self.cluster = cluster
        self.clusters = clusters
        self.listing = listing
        self.store = OtherStore(ClusterPaths(cluster).backups, disk)
    }

    /// Why snapshots must be kept, by the uid that they are marked with.
    /// - Parameter files: Those of the store, if they are open already.
    package func find(_ snapshots: [SnapshotLabels], in files: (any BackupFiles)? = nil) throws -> [String: String] {
        let owner = ClusterPaths(self.cluster).snapshotOwner
        var seen: Set<String> = ["", owner.uid, owner.key]
        let foreign = snapshots.filter { seen.insert($0.uid).inserted }
        guard !foreign.isEmpty else { return [:] }
        let files = try files ?? self.store.files()
        let owners = try StoreOwners(reading: files)
        var obstacles: [String: String] = [:]
        for labels in foreign {
            let entry = owners[labels.uid]
            // A cluster that another has replaced is fenced out of the store, but may still run.
            if entry?.supersededBy == nil, entry?.cluster != owner.key {
                obstacles[labels.uid] =
                    labels.removalObstacle(for: self.cluster, among: self.clusters, self.listing, recordedKey: entry?.cluster)
                    ?? self.activity(of: labels, recordedKey: entry?.cluster)
            }
            if obstacles[labels.uid] == nil, !labels.isReleased {
                obstacles[labels.uid] = SignOfLife.fresh(of: labels.uid, in: files)?.removalObstacle
            }
        }
        return obstacles
    }

    private func activity(of labels: SnapshotLabels, recordedKey: String?) -> String? {
        guard !labels.isReleased, recordedKey != nil || labels.cluster != self.cluster.metadata.name,
            let newest = (self.listing.others + self.listing.snapshots).last(where: { $0.labels.uid == labels.uid })
        else { return nil }
        let activity = self.store.activity(after: newest)
        guard activity.isComplete else {
            return "the backups of \(recordedKey ?? labels.cluster) are kept until its cluster record and its WAL archive can "
                + "be read, which show whether it is still being backed up"
        }
        // The time of creation is rounded down to a second.
        let createdBy = self.cluster.metadata.creationTimestamp.map { $0 + .seconds(1) } ?? activity.end
        guard activity.hasOtherController || activity.end > createdBy else { return nil }
        return
            "the backups of \(recordedKey ?? labels.cluster) are kept, because another controller manages it, or has backed it up "
            + "since this cluster was created: delete that cluster first"
    }
}
