internal import Backups
package import ClusterState
package import Resources
internal import Workers

/// What plans and backup reports read beyond an observation.
package struct BackupLister: Sendable {
    package let copies: @Sendable (EtcdCluster, _ findsRecipients: Bool) async -> [CopyObservation]
    let archiveListings: @Sendable (EtcdCluster) -> ArchiveListings?
    /// The reconciler's; nil if this controller does not reconcile the cluster.
    let reconciledArchives: @Sendable (EtcdCluster) -> ArchiveListings?
    /// Nil if there is no disk to read other stores from.
    let orphanFinder: @Sendable (EtcdCluster) -> OrphanFinder?
    /// For a caller that lists the WAL archives itself. A week's archive takes about a hundred requests.
    let observerWithoutArchives: any ClusterObserver
}

extension LiveObserver {
    package var backupLister: BackupLister? {
        var observer = self
        observer.isForBackupReport = true
        return BackupLister(
            copies: { await self.observeCopies(of: $0, findsRecipients: $1) },
            archiveListings: { self.cache(of: $0).archiveListings },
            reconciledArchives: { self.cache(of: $0).stores?.archiveListings },
            orphanFinder: { cluster in
                self.disk.map { OrphanFinder(disk: $0, workers: self.cache(of: cluster).workers, permission: self.permission) }
            }, observerWithoutArchives: observer)
    }

    /// Lists a cluster's copies for a plan or a report, and changes nothing. One that cannot be listed is left out.
    /// - Parameter findsRecipients: Whether to list the WAL archives that may be encrypted.
    func observeCopies(of cluster: EtcdCluster, findsRecipients: Bool = false) async -> [CopyObservation] {
        guard cluster.status.clusterID != nil else { return [] }
        let cache = self.cache(of: cluster)
        var paths = ClusterPaths(cluster)
        var copies: [CopyObservation] = []
        for location in paths.copies {
            // Nobody should wait for a copy that is known to be down, unless a removal from it may have to be approved.
            let isFailing = cluster.status.backup.copies.contains {
                $0.name == location.name && $0.reason == Problem.copyFailed.reason
            }
            if isFailing, !cluster.status.backup.pendingRemovals.contains(where: { $0.copy == location.name }) { continue }
            let result = await cache.list(
                self.store(location.store), at: location.store, for: paths.snapshotOwner(in: location))
            guard let listing = result.snapshots, result.trouble == nil else { continue }
            var copy = CopyObservation(name: location.name)
            copy.snapshots = listing
            // Listing a WAL archive takes many requests, and only a removal and the recipients depend on it.
            paths.backups = location.store
            let archives = self.disk.map { ArchiveListings(disk: $0, workers: cache.workers) }
            let unpins = !listing.pinned.isDisjoint(with: PinRequest(in: cluster.metadata).unpinned)
            if unpins || StoreRetention(cluster, cluster.status, listing, copy: location.name)?.record.change != nil,
                cluster.spec.backup?.archive != nil, let archives
            {
                copy.archives = await archives.listing(
                    of: paths, listing.snapshots, archive: nil, damaged: [], waitingAtMost: nil)
            } else if findsRecipients,
                cluster.spec.backup?.encryption != nil
                    || !RequiredIdentities(snapshots: listing.snapshots).recipientIDs.isEmpty,
                let archives
            {
                // A slow copy must not make the report fail.
                copy.archives = await archives.listing(
                    of: paths, listing.snapshots, archive: nil, damaged: [], waitingAtMost: .seconds(5))
            }
            copies.append(copy)
        }
        return copies
    }
}
