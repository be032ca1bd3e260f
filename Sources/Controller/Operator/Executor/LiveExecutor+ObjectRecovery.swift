internal import Backups
internal import ClusterState
internal import EtcdAPI
package import ObjectRecovery
internal import Platform
internal import Recovery
public import Resources
internal import WALArchive

/// Reads and recovers the Kubernetes objects of running clusters.
package protocol ObjectService: Sendable {
    /// The work ends with the stream. Its events must not be logged, because objects can hold secrets.
    func run(_ request: ObjectRequest, in cluster: EtcdCluster) -> AsyncStream<ObjectEvent>
}

extension LiveExecutor: KeyUndeleter, ObjectService {
    public func undelete(_ order: UndeleteRequest, in cluster: EtcdCluster) -> AsyncStream<[UndeleteEvent]> {
        ExecutorCluster(executor: self, resource: cluster).undelete(order)
    }

    package func run(_ request: ObjectRequest, in cluster: EtcdCluster) -> AsyncStream<ObjectEvent> {
        ExecutorCluster(executor: self, resource: cluster).run(request)
    }
}

private struct ExecutorCluster: RunningCluster {
    let executor: LiveExecutor
    let resource: EtcdCluster

    private var paths: ClusterPaths { ClusterPaths(self.resource) }
    var clock: any WallClock { self.executor.stores.clock }
    var disk: any Disk { self.executor.stores.disk }
    var backupDisk: any Disk { self.executor.stores.backupDisk(for: self.paths) }
    var archives: LogArchives { self.executor.stores.archives }
    var key: String { self.resource.storeKey }
    var prefixPreviews: PrefixPreviews { self.executor.prefixPreviews }

    func observe() async -> ObservedCluster { await self.executor.observe(self.resource) }
    func connect(_ endpoints: [String]) -> any EtcdConnection {
        self.executor.members.scoped(to: self.resource).connect(endpoints)
    }

    func snapshots() async throws -> (own: [SnapshotManifest], others: [SnapshotManifest]) {
        let listing = try await self.executor.stores.store(self.paths.backups).list(of: self.paths.snapshotOwner)
        return (listing.snapshots, listing.others)
    }

    func backupSource(_ snapshots: [SnapshotManifest], currentTimeline: String?) -> BackupSource {
        self.paths.backupSource(snapshots, current: currentTimeline)
    }

    func holdingBackups(and source: String?, _ work: () async -> Void) async {
        await self.executor.stores.holdingBackups(of: self.paths, and: source, work)
    }
}
