package import Backups
package import ClusterState
package import EtcdWire
internal import ObjectRecovery
package import Platform
package import Resources
package import Runtimes
internal import StateStore
package import WALArchive
package import Workers

/// The production executor. It passes each action and observation to the supervisor of its cluster.
package struct LiveExecutor: ActionExecutor {
    let supervisors: ClusterSupervisors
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
            ClusterSupervisor.Environment(
                runtime: runtime, connector: connector, authorities: authorities,
                stores: StoreEnvironment(store: store, buckets: nil, archives: archives, disk: disk),
                scheduler: Scheduler(clock: clock, isInline: !boundsStoreWaits), metrics: metrics, archiver: archives))
    }

    /// An executor that keeps snapshots in directories of the disk that members are on, and in buckets.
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
            ClusterSupervisor.Environment(
                runtime: runtime, connector: connector, authorities: authorities,
                stores: StoreEnvironment(store: { stores.open($0) }, buckets: buckets, archives: archives, disk: disk),
                scheduler: Scheduler(clock: clock, isInline: !boundsStoreWaits), metrics: metrics, archiver: archives))
    }

    init(_ environment: ClusterSupervisor.Environment) {
        self.supervisors = ClusterSupervisors(environment)
    }

    /// The same executor, which compares members' data too.
    package func comparingData() -> LiveExecutor {
        var environment = self.supervisors.environment
        environment.comparesData = true
        return LiveExecutor(environment)
    }

    /// The same executor with all of a running controller's background work: data comparisons, size refreshes, heartbeats, and
    /// the election and host files of external clusters.
    /// - Parameters:
    ///   - host: The name of this host.
    ///   - allowedHeartbeats: The origins that specs may name, where tenants write them; nil for any.
    package func withBackgroundWork(
        on host: String, allowedHeartbeats: [String]?, _ request: @escaping Heartbeats.Request
    ) -> LiveExecutor {
        var environment = self.comparingData().supervisors.environment
        environment.service = .init(host: host, allowedHeartbeats: allowedHeartbeats, requestHeartbeat: request)
        return LiveExecutor(environment)
    }

    /// The same executor for tenants that share this controller's disk and credentials.
    package func isolatingTenants(quota: DiskQuota?, permission: SourcePermission?) -> LiveExecutor {
        var environment = self.supervisors.environment
        environment.stores.quota = quota
        environment.stores.permission = permission
        return LiveExecutor(environment)
    }

    /// The same executor in a pod with these volumes; nil outside a pod.
    package func running(with mounts: Mounts?) -> LiveExecutor {
        var environment = self.supervisors.environment
        environment.stores.mounts = mounts
        return LiveExecutor(environment)
    }

    package var hooks: ReconcilerHooks { ReconcilerHooks(supervisors: self.supervisors, pollsIdleClusters: true) }

    /// Nil unless this controller reconciles the cluster.
    package func planCache(of cluster: EtcdCluster) -> PlanCache? { self.supervisors.find(cluster)?.planCache }

    package func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        await self.supervisors.supervisor(of: cluster).observe(cluster)
    }

    package func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome {
        try await self.perform(action, on: cluster) { _ in }
    }

    package func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome {
        let outcome = try await self.supervisors.supervisor(of: cluster).perform(action, on: cluster, progress: progress)
        if action == .forget { await self.supervisors.end(key: cluster.storeKey, uid: cluster.metadata.uid, .stop) }
        return outcome
    }
}
