internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Resources
internal import Runtimes
internal import StateStore
internal import Synchronization
internal import WALArchive
internal import Workers

/// The production supervisor. It owns a cluster's credentials and caches, and the tasks of its workers and jobs. It ends with
/// the cluster, or with the leadership term.
final class LiveSupervisor: ClusterSupervisor {
    /// What the supervisors of all clusters share.
    struct Environment: Sendable {
        let runtime: any Runtime
        let connector: any EtcdConnector
        let authorities: any CertificateAuthorities
        var stores: StoreEnvironment
        let scheduler: Scheduler
        let metrics: (any MetricsReader)?
        var archiver: any Archiver
        var comparesData = false
        /// Nil except in a running controller.
        var service: ServiceSettings?
    }

    /// See ``LiveSupervisors/withBackgroundWork(on:allowedHeartbeats:_:)``.
    struct ServiceSettings: Sendable {
        let host: String
        let allowedHeartbeats: [String]?
        let requestHeartbeat: Heartbeats.Request
    }

    /// How long the end waits for the copies, and then for cancelled workers. A call to a hung file server may never return.
    private static let gracePeriod = Duration.seconds(2)

    /// The cluster's key in the state store.
    let key: String
    let runtime: any Runtime
    let authorities: any CertificateAuthorities
    let archiver: any Archiver
    let workers: WorkerGroup
    let members: MemberClient
    let stores: StoreAccess
    let observer: LiveObserver
    let planCache: PlanCache
    private let idle: IdlePoller

    let archive: ArchiveWorker
    let copies: CopyWorkers
    let replica: ReplicaKeeper
    let sites: SiteWorker
    let records: RecordKeeper
    let life: LifeKeeper
    let monitor: MemberMonitor
    let hasher: SnapshotHasher
    let comparesData: Bool
    let restorer: Restorer
    /// Both are nil outside a running controller.
    let externalTasks: ExternalTasks?
    let heartbeats: Heartbeats?
    let state = Mutex(State())

    init(_ cluster: EtcdCluster, _ environment: Environment, _ signals: SupervisorTable.Signals) {
        let (runtime, authorities, service) = (environment.runtime, environment.authorities, environment.service)
        let workers = WorkerGroup(environment.scheduler)
        let members = MemberClient(connector: environment.connector)
        let stores = StoreAccess(environment.stores, workers: workers, noteChange: signals.storeChanged)
        self.key = cluster.storeKey
        self.runtime = runtime
        self.authorities = authorities
        self.archiver = environment.archiver
        self.workers = workers
        self.members = members
        self.stores = stores
        self.planCache = PlanCache(workers: workers, disk: stores.disk, stores: stores)
        self.idle = IdlePoller(
            monitor: LiveIdleMonitor(members: members, archives: stores.archives), clock: stores.clock, wake: signals.wake)
        self.archive = ArchiveWorker(archiver: environment.archiver, members: members, disk: stores.disk, quota: stores.quota)
        self.copies = CopyWorkers(stores: stores)
        self.replica = ReplicaKeeper(stores: stores)
        self.sites = SiteWorker(stores: stores, runtime: runtime as? any RemoteRuntime)
        self.records = RecordKeeper(runtime: runtime, authorities: authorities, stores: stores)
        self.life = LifeKeeper(stores: stores)
        self.monitor = MemberMonitor(
            members: members, metrics: environment.metrics, workers: workers, comparesData: environment.comparesData,
            refreshesSizes: service != nil, budget: stores.disk.ioBudget)
        self.hasher = SnapshotHasher(members: members, stores: stores)
        self.comparesData = environment.comparesData
        self.restorer = Restorer(runtime: runtime, stores: stores, replica: self.replica.worker)
        self.externalTasks = service.map { ExternalTasks(host: $0.host, stores: stores) }
        self.heartbeats = service.map {
            Heartbeats(
                allowedURLs: $0.allowedHeartbeats, disk: stores.disk, secrets: stores.buckets, workers: workers,
                request: $0.requestHeartbeat)
        }
        var observer = LiveObserver(
            runtime: runtime, members: members, stores: stores, authorities: authorities, externalTasks: self.externalTasks)
        observer.http = environment.metrics as? any HTTPProbe
        self.observer = observer
    }

    var security: SecurityActions {
        SecurityActions(members: self.members, authorities: self.authorities, clock: self.stores.clock)
    }

    var snapshots: SnapshotJobs {
        SnapshotJobs(members: self.members, stores: self.stores, copies: self.copies, replica: self.replica.worker)
    }

    func idlePause(after input: DecisionInput, _ decision: Decision) -> Duration? { self.idle.record(input, decision) }

    func invalidateListings(of store: BackupLocation) { self.stores.listings.invalidate(store) }

    func end(_ ending: WorkEnding) async {
        self.idle.stop()
        if ending != .handOver { self.workers.close() }
        // The caller may be cancelled, and could wait for nothing itself.
        await Task {
            // Another cluster of this name may have the archiver, unless this supervisor has run any work.
            if self.state.withLock({ $0.basis != nil }) {
                let archive = await self.archiver.end(self.key, sendingFor: ending == .handOver ? .seconds(10) : .zero)
                if let archive { await self.copies.flush(archive, within: Self.gracePeriod) }
            }
            self.workers.close()
            await self.workers.wait(atMost: Self.gracePeriod)
            if self.state.withLock({ $0.isForgotten }) {
                await self.externalTasks?.retire()
            } else if ending == .handOver {
                await self.externalTasks?.releaseLease()
            }
        }.value
    }
}
