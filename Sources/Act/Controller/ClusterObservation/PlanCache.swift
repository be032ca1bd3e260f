package import Backups
package import Platform
package import StateStore
package import Workers

/// What plans and reports remember of one cluster. It is separate from the reconciler's caches, because a plan is for another
/// spec, and must not change what the next turn sees.
package struct PlanCache: Sendable {
    /// Nil if there is no disk to read WAL archives from.
    let archiveListings: ArchiveListings?
    let workers: WorkerGroup
    let credentials = ClusterCredentials()
    /// Has the reconciler's listings, which a report shows while a store does not respond. Nil without a supervisor.
    let stores: StoreAccess?
    private let buckets: RemoteListings

    package init(workers: WorkerGroup, disk: (any Disk)?, stores: StoreAccess? = nil) {
        self.workers = workers
        self.stores = stores
        self.archiveListings = disk.map { ArchiveListings(disk: $0, workers: workers) }
        // A user wants to see what is there now, and waits longer than the controller does. The first listing of a bucket
        // reads the manifest of every snapshot.
        self.buckets = RemoteListings(workers, lifetime: .zero, timeout: .seconds(10), refreshTimeout: .seconds(10))
    }

    /// The reconciler's last listing of a bucket that does not respond within seconds; nil for any other store.
    func lastListing(ifUnavailable location: BackupLocation) async -> RemoteListings.Listing? {
        guard location.isInBucket, let stores, let outage = await stores.outage(of: location) else { return nil }
        return stores.listings.lastListing(of: location, despite: outage)
    }

    /// Lists a store, and changes nothing there.
    package func list(
        _ store: any SnapshotReader, at location: BackupLocation, for owner: SnapshotOwner
    ) async -> RemoteListings.Listing {
        let listings = location.isInBucket ? self.buckets : RemoteListings(self.workers, timeout: .seconds(5))
        return await listings.listing(of: location, for: owner) { () throws(BackupError) in try await store.list(of: owner) }
    }
}
