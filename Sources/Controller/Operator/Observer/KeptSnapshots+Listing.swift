internal import Platform
internal import Backups
internal import ClusterState
internal import Resources
internal import WALArchive

extension KeptSnapshots {
    /// Nil if there are none, or one of them cannot be read: it may be the oldest.
    ///
    /// A predecessor's snapshots are left out, so that its archives are not pruned.
    init?(_ listing: SnapshotListing?, _ cluster: EtcdCluster, retention: StoreRetention?) {
        // A cluster that is giving up its store may no longer list the snapshots that it has already released.
        guard let listing, listing.damaged.isEmpty, cluster.metadata.deletionTimestamp == nil,
            !ReleaseRequest.isGiven(to: cluster.metadata)
        else { return nil }
        let verification = cluster.status.backup.verification
        let own = SnapshotLineage(cluster, cluster.status, listing).own
        let catalog = BackupCatalog(StoreContents(snapshots: own), verification?.results(for: []) ?? VerificationResults())
        // While retention is paused, it would keep pinned snapshots without their pins too.
        let isPaused = cluster.spec.paused || cluster.status.rollbackID != nil || verification?.damage != nil
        guard let usable = isPaused ? catalog.usableSnapshots : retention?.walBases(in: catalog),
            let since = usable.map(\.labels.takenAt).min()
        else { return nil }
        var oldest: [UInt64: UInt64] = [:]
        for snapshot in usable {
            guard let id = UInt64(snapshot.labels.clusterID, radix: 16) else { return nil }
            oldest[id] = min(oldest[id] ?? .max, snapshot.lastEntry)
        }
        self.init(oldest: oldest, since: since)
        let expired = Set(own.flatMap(\.labels.ancestorClusterIDs))
            .subtracting((listing.snapshots + listing.others).map(\.labels.clusterID))
        self.expiredAncestors = Set(expired.compactMap { UInt64($0, radix: 16) })
    }
}
