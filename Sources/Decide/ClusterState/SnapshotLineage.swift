package import Backups
package import Resources

/// Sorts the snapshots in a cluster's store by whether the cluster's data supersedes them. Retention removes no others.
///
/// Snapshots are connected by the uid of the cluster that took them, by their etcd cluster ID, and by the ancestors that their
/// manifests name. For example, `orders` with uid A and cluster ID 1 is deleted and created again with uid B. If B resumes on
/// the retained data, its ID is 1 too. If B is restored from A's snapshot, its status and later manifests name 1. If B starts
/// empty, nothing connects the two, and A is a predecessor.
package struct SnapshotLineage: Sendable {
    /// The snapshots that retention applies to, oldest first.
    package let own: [SnapshotManifest]
    /// The snapshots of earlier clusters of this name that were deleted. Whatever its name, also those of the cluster that
    /// `spec.backup.supersedes` names, or of a deleted one that this was restored from. Only a `BackupRemovalRequest` removes
    /// them. Empty while the cluster has no ID, because its data is not known yet.
    package let predecessors: [SnapshotManifest]
    /// What the next manifest records, so that the lineage stays connected when retention removes the snapshots in between.
    package let ancestorClusterIDs: [String]

    /// - Parameter status: The cluster's status, which may be newer than the one in `cluster`.
    package init(_ cluster: EtcdCluster, _ status: EtcdClusterStatus, _ listing: SnapshotListing?) {
        let snapshots = listing?.snapshots ?? []
        let source = status.lastRestore?.sourceClusterID ?? ""
        var links = Links(
            uids: [status.backup.writer?.uid ?? cluster.metadata.uid], clusterIDs: [status.currentTimeline ?? "", source])
        links.connect(snapshots)
        let connected = snapshots.filter { links.contains($0) }
        // An ancestor's policy keeps its snapshots. Naming it is how the user gets to remove them sooner.
        var count: Int?
        if let uid = cluster.spec.backup?.supersedes, let ancestors = listing?.otherClusters, ancestors.undeleted.contains(uid),
            status.currentTimeline != nil
        {
            count = connected.lastIndex { ancestors.had($0, in: uid) }.map { $0 + 1 }
        }
        self.own = Array(connected.dropFirst(count ?? 0))
        let ids = Set(connected.map(\.labels.clusterID) + [source])
        self.ancestorClusterIDs = ids.subtracting(["", status.currentTimeline ?? ""]).sorted()
        guard let backup = cluster.spec.backup, status.currentTimeline != nil else {
            self.predecessors = []
            return
        }
        let others = listing?.others ?? []
        let deleted = others.map(\.labels).filter(\.isReleased)
        let key = deleted.last { $0.originUID == backup.supersedes || !source.isEmpty && $0.clusterID == source }?.uid
        let superseded = others.filter { $0.labels.uid == backup.supersedes || $0.labels.uid == key }
        self.predecessors = superseded + snapshots.filter { !links.contains($0) } + connected.prefix(count ?? 0)
    }
}

extension SnapshotLabels {
    /// Whether the snapshot's cluster was deleted. It is then marked with `NAMESPACE/NAME` instead of a uid, for the next cluster
    /// of that name.
    package var isReleased: Bool { self.uid.contains("/") }

    /// Why the snapshot is kept although `cluster` may request its removal, and the remedy; nil if no other cluster is known to
    /// need it.
    /// - Parameters:
    ///   - clusters: The clusters in the state store.
    ///   - listing: Of the snapshot's store.
    ///   - recordedKey: `NAMESPACE/NAME` of the snapshot's cluster, if the store's owners were read and have it.
    package func removalObstacle(
        for cluster: EtcdCluster, among clusters: [EtcdCluster], _ listing: SnapshotListing?, recordedKey: String? = nil
    ) -> String? {
        func key(_ cluster: EtcdCluster) -> String { "\(cluster.metadata.namespace)/\(cluster.metadata.name)" }
        let ownerKey = self.isReleased ? self.uid : recordedKey
        if let owner = clusters.first(where: {
            key($0) != key(cluster) && ($0.metadata.uid == self.uid || key($0) == ownerKey)
        }) {
            return "the backups of \(key(owner)) are kept for as long as that cluster exists"
        }
        let isOther = ownerKey.map { $0 != key(cluster) } ?? (self.cluster != cluster.metadata.name)
        guard isOther, !self.isReleased else { return nil }
        let kept = "the backups of \(ownerKey ?? self.cluster) are kept, because that cluster"
        if listing?.hibernatedClusters.contains(self.cluster) == true {
            return "\(kept) is hibernated. If it is lost, delete the file \(HibernationRecord.prefix)\(self.cluster).json in "
                + "the backup store"
        }
        // A cluster whose controller is down looks like a lost one, so its backups go only with one that has its data.
        let all = (listing.map { $0.others + $0.snapshots } ?? []).map(\.labels)
        let recorded = all.filter { $0.uid == cluster.metadata.uid }.flatMap(\.ancestorClusterIDs)
        let ancestors = Set(recorded + [cluster.status.lastRestore?.sourceClusterID].compactMap(\.self))
        if all.contains(where: { $0.uid == self.uid && ancestors.contains($0.clusterID) }) { return nil }
        return "\(kept) was never deleted, and this one is not known to have its data. If it is lost, apply a cluster with its "
            + "name and namespace and with spec.backup.supersedes: \(self.uid), and remove them with that one"
    }
}

/// The uids and etcd cluster IDs of a lineage. An empty one is unknown, and connects nothing.
private struct Links {
    var uids: Set<String>
    var clusterIDs: Set<String>

    func contains(_ snapshot: SnapshotManifest) -> Bool {
        let labels = snapshot.labels
        // A store's listing marks what it attributes to the cluster, so a snapshot without any mark was not inherited.
        return labels.uid.isEmpty || !labels.originUID.isEmpty && self.uids.contains(labels.originUID)
            || !labels.clusterID.isEmpty && self.clusterIDs.contains(labels.clusterID)
    }

    /// Adds what the connected snapshots name, until that connects no more.
    mutating func connect(_ snapshots: [SnapshotManifest]) {
        var count = 0
        while count < self.uids.count + self.clusterIDs.count {
            count = self.uids.count + self.clusterIDs.count
            for snapshot in snapshots.reversed() where self.contains(snapshot) {
                self.uids.insert(snapshot.labels.originUID)
                self.clusterIDs.insert(snapshot.labels.clusterID)
                self.clusterIDs.formUnion(snapshot.labels.ancestorClusterIDs)
            }
        }
    }
}
