internal import BackupAccess
package import BackupJobs
public import Backups
public import ClusterObservation
public import ClusterState
public import EtcdAPI
internal import ExternalClusters
public import MemberAccess
internal import ObjectRecovery
public import Platform
public import Resources
internal import Restores
public import Runtimes
public import WALArchive
internal import WarmReplica

/// The production executor. It passes each action, and each part of an observation, to the collaborator for its subject.
public struct LiveExecutor: ActionExecutor {
    let runtime: any Runtime
    let authorities: any CertificateAuthorities
    let members: MemberClient
    let security: SecurityActions
    let stores: StoreAccess
    let copies: CopyWorkers
    let replicas: ReplicaKeeper
    let restorer: Restorer
    let sites: SiteObserver
    let records: RecordKeeper
    let prefixPreviews = PrefixPreviews()
    var observer: LiveObserver
    var monitor: MemberMonitor
    /// Nil if no heartbeats are sent.
    var heartbeats: Heartbeats?

    /// - Parameters:
    ///   - metrics: Nil where members are not to be asked for their figures.
    ///   - boundsStoreWaits: False to wait for backup stores without a limit, as a deterministic simulation must.
    public init(
        runtime: any Runtime, connector: any EtcdConnector, store: @escaping @Sendable (BackupLocation) -> any SnapshotStore,
        archives: LogArchives,
        authorities: any CertificateAuthorities = NoAuthorities(), clock: any WallClock, disk: any Disk,
        metrics: (any MetricsReader)? = nil, boundsStoreWaits: Bool = true
    ) {
        let access = StoreAccess(
            store: store, buckets: nil, archives: archives, disk: disk, clock: clock, boundsWaits: boundsStoreWaits)
        self.init(runtime, MemberClient(connector: connector), access, authorities, metrics, isAwaited: !boundsStoreWaits)
    }

    /// Hands that keep snapshots in directories of the disk that members are on, and in buckets.
    /// - Parameters:
    ///   - disk: Reads by path what is in any store.
    ///   - freeBytes: The room at a path, or nil where that is not known.
    ///   - metrics: Nil where members are not to be asked for their figures.
    ///   - boundsStoreWaits: False to wait for backup stores without a limit, as a deterministic simulation must.
    public init(
        runtime: any Runtime, connector: any EtcdConnector, archives: LogArchives,
        authorities: any CertificateAuthorities = NoAuthorities(), clock: any WallClock, disk: any Disk,
        buckets: (any BackupStores)? = nil,
        freeBytes: @escaping @Sendable (_ path: String) -> Int64? = freeBytes(at:), metrics: (any MetricsReader)? = nil,
        boundsStoreWaits: Bool = true
    ) {
        let stores = SnapshotStores(buckets: buckets, disk: disk, freeBytes: freeBytes)
        let access = StoreAccess(
            store: { stores.open($0) }, buckets: buckets, archives: archives, disk: disk, clock: clock,
            boundsWaits: boundsStoreWaits)
        self.init(runtime, MemberClient(connector: connector), access, authorities, metrics, isAwaited: !boundsStoreWaits)
    }

    private init(
        _ runtime: any Runtime, _ members: MemberClient, _ stores: StoreAccess, _ authorities: any CertificateAuthorities,
        _ metrics: (any MetricsReader)?, isAwaited: Bool
    ) {
        let replicas = ReplicaWorkers(disk: stores.disk, clock: stores.clock, isAwaited: isAwaited)
        self.runtime = runtime
        self.authorities = authorities
        self.members = members
        self.security = SecurityActions(members: members, authorities: authorities, clock: stores.clock)
        self.stores = stores
        self.copies = CopyWorkers(isAwaited: isAwaited)
        self.replicas = ReplicaKeeper(stores: stores, workers: replicas)
        self.restorer = Restorer(runtime: runtime, stores: stores, replicas: replicas)
        self.sites = SiteObserver(stores: stores)
        self.records = RecordKeeper(runtime: runtime, authorities: authorities, stores: stores)
        self.monitor = MemberMonitor(members: members, metrics: metrics, clock: stores.clock)
        self.observer = LiveObserver(runtime: runtime, members: members, stores: stores, authorities: authorities)
        self.observer.http = metrics as? any HTTPProbe
    }

    /// The same executor, which compares members' data too.
    public func comparingData() -> LiveExecutor {
        var executor = self
        executor.monitor.dataWatch = DataWatch(self.stores.clock)
        executor.monitor.migrationWatch = MigrationWatch(self.stores.clock)
        return executor
    }

    /// The same executor with all of a running controller's background work: data comparisons, size refreshes, heartbeats, and
    /// the election and host files of external clusters.
    /// - Parameters:
    ///   - host: The name of this host.
    ///   - allowedHeartbeats: The origins that specs may name, where tenants write them; nil for any.
    package func withBackgroundWork(
        on host: String, allowedHeartbeats: [String]?, _ request: @escaping Heartbeats.Request
    ) -> LiveExecutor {
        var executor = self.comparingData()
        executor.monitor.sizeRefresher = SizeRefresher(self.stores.clock)
        executor.observer.externalTasks = ExternalTasks(host: host, stores: self.stores)
        executor.heartbeats = Heartbeats(
            allowedURLs: allowedHeartbeats, disk: self.stores.disk, secrets: self.stores.buckets, clock: self.stores.clock,
            request: request)
        return executor
    }

    public var hooks: ReconcilerHooks {
        ReconcilerHooks(
            idleMonitor: LiveIdleMonitor(members: self.members, archives: self.stores.archives), heartbeats: self.heartbeats,
            externalTasks: self.observer.externalTasks, stores: self.stores)
    }

    func snapshots(of cluster: EtcdCluster) -> SnapshotJobs {
        SnapshotJobs(
            members: self.members.scoped(to: cluster), stores: self.stores, copies: self.copies, replicas: self.replicas.workers
        )
    }

    /// Observes, and keeps in order what it comes by: places and snapshots without a mark get one, and the archive follows what
    /// it is to follow.
    public func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        var unsynchronized: String?
        do { if cluster.mode.runsMembers { try await self.authorities.synchronize(cluster) } } catch {
            unsynchronized = error.message
        }
        let paths = ClusterPaths(cluster)
        if paths.formerSpool != nil, cluster.spec.backup?.archive != nil, !self.stores.archives.isFollowing(cluster.storeKey) {
            // If this fails, the archive continues from the bucket, as on a new host.
            try? await blocking { [disk = self.stores.disk] in try paths.migrateSpool(on: disk) }
        }
        let observedAt = self.stores.clock.now()
        var observed = await self.observer.observe(cluster)
        if let unsynchronized {
            observed.authorities = nil
            observed.authorityFailure = unsynchronized
        }
        let place = paths.cluster
        observed.isBackupStoreHeld = self.stores.archives.holds.isHeld(paths.backups.path)
        if cluster.mode.runsMembers { observed.stagedFiles = (try? StagedData(place, disk: self.stores.disk).names()) ?? [] }
        observed.identityIDs = await self.stores.observeIdentityIDs(paths)
        observed.hasIdentityMismatch = paths.matchesNoRecipient(observed.identityIDs)
        observed.metrics = self.monitor.latestMetrics(of: observed.members, in: cluster)
        await self.records.keepRecord(of: cluster, observed)
        observed.copies = await self.copies.observe(cluster, paths, observed, stores: self.stores)
        observed.site = await self.sites.observeSites(of: cluster, paths, observed)
        observed.heartbeatFailure = self.heartbeats?.failure(of: cluster)
        // People may have made root themselves: when the spec names another password, theirs is needed to change it.
        if let root = observed.root, root.login == .asSpecified, !root.isKept, observed.isAuthEnabled == true {
            _ = try? await self.authorities.keepRootPassword(of: cluster)
        }
        await self.monitor.check(cluster, paths, &observed, observedAt: observedAt)
        if observed.replica == nil { observed.replica = await self.replicas.observeReplica(of: cluster, paths, observed) }
        return observed
    }

    public func unusedMarks(of cluster: EtcdCluster) async -> Set<String> {
        await self.observer.unusedMarks(of: cluster)
    }

    /// Stops following backup stores, when this controller no longer leads.
    package func stopReplicas() { self.replicas.workers.stop() }

    /// See ``ExternalTasks/releaseLeases()``.
    package func releaseLeases() async { await self.observer.externalTasks?.releaseLeases() }
}
