package import Backups
internal import ClusterState
package import EtcdWire
internal import ObjectRecovery
package import Platform
package import Resources
package import Runtimes
internal import StateStore
package import WALArchive
package import Workers

/// The production supervisors of one controller: what they share, and their table.
package struct LiveSupervisors: Sendable {
    let environment: LiveSupervisor.Environment
    package let table: SupervisorTable
    let prefixPreviews = PrefixPreviews()

    /// - Parameters:
    ///   - metrics: Nil if members' metrics are not scraped.
    ///   - boundsStoreWaits: False to wait for backup stores without a limit, as a deterministic simulation must.
    package init(
        runtime: any Runtime, connector: any EtcdConnector, store: @escaping @Sendable (BackupLocation) -> any SnapshotStore,
        archives: LogArchives,
        authorities: any CertificateAuthorities = NoAuthorities(), clock: any WallClock, disk: any Disk,
        metrics: (any MetricsReader)? = nil, boundsStoreWaits: Bool = true
    ) {
        self.init(
            LiveSupervisor.Environment(
                runtime: runtime, connector: connector, authorities: authorities,
                stores: StoreEnvironment(store: store, buckets: nil, archives: archives, disk: disk),
                scheduler: Scheduler(clock: clock, isInline: !boundsStoreWaits), metrics: metrics, archiver: archives))
    }

    /// Supervisors that keep snapshots in directories of the disk that members are on, and in buckets.
    /// - Parameters:
    ///   - disk: Reads by path what is in any store.
    ///   - freeBytes: The free space at a path, or nil where that is not known.
    ///   - metrics: Nil if members' metrics are not scraped.
    ///   - boundsStoreWaits: False to wait for backup stores without a limit, as a deterministic simulation must.
    package init(
        runtime: any Runtime, connector: any EtcdConnector, archives: LogArchives,
        authorities: any CertificateAuthorities = NoAuthorities(), clock: any WallClock, disk: any Disk,
        buckets: (any BackupStores)? = nil,
        freeBytes: @escaping @Sendable (_ path: String) -> Int64? = freeBytes(at:), metrics: (any MetricsReader)? = nil,
        boundsStoreWaits: Bool = true
    ) {
        let stores = SnapshotStores(buckets: buckets, disk: disk.paced(for: IOJob(.background)), freeBytes: freeBytes)
        self.init(
            LiveSupervisor.Environment(
                runtime: runtime, connector: connector, authorities: authorities,
                stores: StoreEnvironment(store: { stores.open($0) }, buckets: buckets, archives: archives, disk: disk),
                scheduler: Scheduler(clock: clock, isInline: !boundsStoreWaits), metrics: metrics, archiver: archives))
    }

    init(_ environment: LiveSupervisor.Environment) {
        self.environment = environment
        self.table = SupervisorTable { LiveSupervisor($0, environment, $1) }
    }

    /// The same supervisors, which compare members' data too.
    func comparingData() -> LiveSupervisors {
        var environment = self.environment
        environment.comparesData = true
        return LiveSupervisors(environment)
    }

    /// The same supervisors with all of a running controller's background work: data comparisons, size refreshes, heartbeats,
    /// and the election and host files of external clusters.
    /// - Parameters:
    ///   - host: The name of this host.
    ///   - allowedHeartbeats: The origins that specs may name, where tenants write them; nil for any.
    package func withBackgroundWork(
        on host: String, allowedHeartbeats: [String]?, _ request: @escaping Heartbeats.Request
    ) -> LiveSupervisors {
        var environment = self.comparingData().environment
        environment.service = .init(host: host, allowedHeartbeats: allowedHeartbeats, requestHeartbeat: request)
        return LiveSupervisors(environment)
    }

    /// The same supervisors for tenants that share this controller's disk and credentials.
    package func isolatingTenants(quota: DiskQuota?, permission: SourcePermission?) -> LiveSupervisors {
        var environment = self.environment
        environment.stores.quota = quota
        environment.stores.permission = permission
        return LiveSupervisors(environment)
    }

    /// The same supervisors in a pod with these volumes; nil outside a pod.
    package func running(with mounts: Mounts?) -> LiveSupervisors {
        var environment = self.environment
        environment.stores.mounts = mounts
        return LiveSupervisors(environment)
    }

    /// A table to use in place of ``table``, with each supervisor inside another, for example one that injects faults.
    package func table(wrapping wrap: @escaping @Sendable (any ClusterSupervisor) -> any ClusterSupervisor) -> SupervisorTable {
        SupervisorTable { [environment] in wrap(LiveSupervisor($0, environment, $1)) }
    }

    /// Nil unless this controller reconciles the cluster.
    func find(_ cluster: EtcdCluster) -> LiveSupervisor? { self.table.find(cluster)?.supervisor as? LiveSupervisor }

    /// Nil unless this controller reconciles the cluster.
    package func planCache(of cluster: EtcdCluster) -> PlanCache? { self.find(cluster)?.planCache }
}
