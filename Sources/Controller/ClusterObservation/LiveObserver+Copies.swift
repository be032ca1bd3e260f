package import BackupAccess
internal import Backups
package import ClusterState
internal import Platform
package import Resources

/// What plans and backup reports read beyond an observation.
public struct BackupLister: Sendable {
    package let copies: @Sendable (EtcdCluster, _ findsRecipients: Bool) async -> [CopyObservation]
    package let archiveListings: ArchiveListings?
    /// For a caller that lists the WAL archives itself. A week's archive takes about a hundred requests.
    package let observerWithoutArchives: any ClusterObserver
}

extension LiveObserver {
    public var backupLister: BackupLister? {
        var observer = self
        observer.archiveListings = nil
        return BackupLister(
            copies: { await self.observeCopies(of: $0, findsRecipients: $1) }, archiveListings: self.archiveListings,
            observerWithoutArchives: observer)
    }

    /// Lists a cluster's copies for a plan or a report, and changes nothing. One that cannot be listed is left out.
    /// - Parameter findsRecipients: Whether to list the WAL archives that may be encrypted.
    func observeCopies(of cluster: EtcdCluster, findsRecipients: Bool = false) async -> [CopyObservation] {
        guard cluster.status.clusterID != nil else { return [] }
        var paths = ClusterPaths(cluster)
        var copies: [CopyObservation] = []
        for location in paths.copies {
            // Nobody should wait for a copy that is known to be down, unless a removal from it may have to be approved.
            let isFailing = cluster.status.backup.copies.contains { $0.name == location.name && $0.reason == "CopyFailed" }
            if isFailing, !cluster.status.backup.pendingRemovals.contains(where: { $0.copy == location.name }) { continue }
            let (store, owner) = (self.store(location.store), paths.snapshotOwner(in: location))
            let result = await self.listings(location.store).look(at: location.store, for: owner) { () throws(BackupError) in
                try await store.list(of: owner)
            }
            guard let listing = result.snapshots, result.trouble == nil else { continue }
            var copy = CopyObservation(name: location.name)
            copy.snapshots = listing
            // Listing a WAL archive takes many requests, and only a pending removal and the recipients depend on it.
            paths.backups = location.store
            if StoreRetention(cluster, cluster.status, listing, copy: location.name)?.record.change != nil,
                cluster.spec.backup?.archive != nil, let archives = self.archiveListings?.withoutCache
            {
                copy.archives = await archives.listing(of: paths, listing.snapshots, archive: nil, damaged: [], waits: true)
            } else if findsRecipients,
                cluster.spec.backup?.encryption != nil
                    || !RequiredIdentities(snapshots: listing.snapshots).recipientIDs.isEmpty,
                let archives = self.archiveListings?.withoutCache
            {
                // A slow copy must not make the report fail. The second call returns the listing, or that it is pending.
                await within(.seconds(5), self.clock) { [paths] in
                    _ = await archives.listing(of: paths, listing.snapshots, archive: nil, damaged: [], waits: true)
                }
                copy.archives = await archives.listing(of: paths, listing.snapshots, archive: nil, damaged: [])
            }
            copies.append(copy)
        }
        return copies
    }
}
