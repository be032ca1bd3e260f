internal import Backups
internal import ClusterState
internal import EtcdWire
package import ObjectRecovery
internal import Platform
internal import Recovery
package import Resources
internal import StateStore
internal import WALArchive
internal import Workers

/// Reads and recovers the Kubernetes objects of running clusters.
package protocol ObjectService: Sendable {
    /// The work ends with the stream. Its events must not be logged, because objects can hold secrets.
    func run(_ request: ObjectRequest, in cluster: EtcdCluster) -> AsyncStream<ObjectEvent>
}

extension LiveSupervisors: KeyUndeleter, ObjectService {
    package func undelete(_ order: UndeleteRequest, in cluster: EtcdCluster) -> AsyncStream<[UndeleteEvent]> {
        SupervisedCluster(supervisors: self, resource: cluster).undelete(order)
    }

    package func run(_ request: ObjectRequest, in cluster: EtcdCluster) -> AsyncStream<ObjectEvent> {
        SupervisedCluster(supervisors: self, resource: cluster).run(request)
    }
}

private struct SupervisedCluster: RunningCluster {
    let supervisor: LiveSupervisor
    let resource: EtcdCluster
    let prefixPreviews: PrefixPreviews

    init(supervisors: LiveSupervisors, resource: EtcdCluster) {
        // A controller that does not reconcile the cluster reads it with a supervisor that ends with the request.
        self.supervisor =
            supervisors.find(resource) ?? LiveSupervisor(resource, supervisors.environment, supervisors.table.signals())
        self.resource = resource
        self.prefixPreviews = supervisors.prefixPreviews
    }

    private var paths: ClusterPaths { ClusterPaths(self.resource) }
    var clock: any WallClock { self.supervisor.stores.clock }
    var disk: any Disk { self.supervisor.stores.disk.paced(for: IOJob(.background)) }
    var backupDisk: any Disk { self.supervisor.stores.backupDisk(for: self.paths).paced(for: IOJob(.background)) }
    var archives: LogArchives { self.supervisor.stores.archives }
    var key: String { self.resource.storeKey }

    func observeMembers() async -> ObservedCluster {
        var observed = await self.supervisor.observer.observeMembers(of: self.resource, self.paths)
        self.supervisor.monitor.addResults(of: self.resource, to: &observed)
        return observed
    }

    func confirmCommit() async {
        if let commit = await self.observeMembers().memberWAL?.commit { self.supervisor.confirm(commit) }
    }

    func connect(_ endpoints: [String]) -> any EtcdConnection { self.supervisor.members.connect(endpoints) }

    func storeOutage() async -> String? { await self.supervisor.stores.outage(of: self.paths.backups) }

    func snapshots() async throws -> (own: [SnapshotManifest], others: [SnapshotManifest]) {
        let listing = try await self.supervisor.stores.store(self.paths.backups).list(of: self.paths.snapshotOwner)
        return (listing.snapshots, listing.others)
    }

    func backupSource(_ snapshots: [SnapshotManifest], currentTimeline: String?) -> BackupSource {
        self.paths.backupSource(snapshots, current: currentTimeline)
    }

    func storedEncryptionConfigurations() throws -> [EncryptionConfiguration] {
        let stores = self.supervisor.stores
        return try HostFileStore(of: self.resource.metadata.name, in: try stores.files(of: self.paths.backups))
            .encryptionConfigurations(with: self.paths.identity?.readIfAvailable(stores.disk, stores.buckets) ?? [])
    }

    func holdingBackups(and source: String?, _ work: () async -> Void) async {
        await self.supervisor.stores.holdingBackups(of: self.paths, and: source, work)
    }
}
