internal import ClusterState
package import EtcdWire
package import Logging
package import Platform
package import Resources
package import StateStore
internal import Synchronization

/// The controller while it leads: informers for all objects, a queue of clusters, and the reconciler. Every write carries the
/// fence of its term.
package final class ClusterController: Sendable {
    private let client: any StoreClient
    private let supervisors: SupervisorTable
    private let clock: any WallClock
    private let baseDirectory: String
    private let zones: @Sendable (String) -> ZoneRules?
    private let metrics: ControllerMetrics
    private let clusterMetrics: ClusterMetricsSource
    private let log: Logger
    /// While it leads.
    private let copies = Mutex<Copies?>(nil)

    /// How many clusters are reconciled at once, not counting slow turns.
    package static let defaultWorkers = 8
    /// A turn that takes this long is waiting for a member, an agent or a store, and gives its worker to another cluster.
    static let slowTurn = Duration.milliseconds(250)

    /// - Parameters:
    ///   - baseDirectory: See ``ClusterReconciler``.
    ///   - zones: The rules of a time zone, by IANA name.
    package init(
        client: any StoreClient, supervisors: SupervisorTable, clock: any WallClock, baseDirectory: String,
        zones: @escaping @Sendable (String) -> ZoneRules?, metrics: ControllerMetrics, log: Logger
    ) {
        self.client = client
        self.supervisors = supervisors
        self.clock = clock
        self.baseDirectory = baseDirectory
        self.zones = zones
        self.metrics = metrics
        let clusterMetrics = ClusterMetricsSource(clock: clock, host: ProcessEnvironment.hostName)
        self.clusterMetrics = clusterMetrics
        metrics.registry.add { clusterMetrics.read() }
        self.log = log
    }

    /// The last hour of a cluster. It has no samples unless this controller leads.
    package func trends(of cluster: EtcdCluster) -> TrendReport { self.clusterMetrics.trends(of: cluster) }

    /// A cluster's backup copies as its last turn measured them, which can be minutes later than the stored status. Unless this
    /// controller leads, they are the stored ones.
    package func backupCopies(of cluster: EtcdCluster) -> [BackupCopyStatus] {
        (self.clusterMetrics.latestStatus(of: cluster) ?? cluster.status).backup.copies
    }

    /// Reconciles a cluster now, because its runtime has seen a change. Does nothing unless this controller leads.
    /// - Parameter key: The cluster's key in the state store.
    package func wake(_ key: String) { self.copies.withLock { $0 }?.wakeIfKnown(key) }

    /// Leads for one term; returns when the task is cancelled.
    /// - Parameters:
    ///   - ending: Called when the term is over.
    ///   - beside: What else is done while leading, with a store that writes under the same fence.
    package func lead(
        _ term: Leadership, workers: Int = defaultWorkers, ending: @escaping @Sendable () -> WorkEnding = { .stop },
        beside: @escaping @Sendable (ObjectStore) async -> Void
    ) async {
        let objects = ObjectStore(self.client, fence: term.fence)
        let queue = WorkQueue(
            workers: workers, slowThreshold: Self.slowTurn, clock: self.clock, seed: UInt64(self.clock.now().nanoseconds))
        let watchdog = StatusWatchdog()
        let copies = Copies(client: self.client, clock: self.clock, log: self.log) { key in
            watchdog.watch(key)
            queue.add(key)
        }
        let reconciler = ClusterReconciler(
            objects: objects, supervisors: self.supervisors, clock: self.clock, baseDirectory: self.baseDirectory,
            requests: copies.requests,
            zones: self.zones, mayAct: { [clock] in term.isHeld(now: clock.uptime()) }, log: self.log,
            onJobCompletion: { queue.add($0) })
        self.copies.withLock { $0 = copies }
        self.metrics.isLeader.set(1)
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await copies.clusters.run() }
            group.addTask { await copies.snapshots.run() }
            group.addTask { await copies.restores.run() }
            group.addTask { await beside(objects) }
            group.addTask {
                let keeper = HistoryKeeper(objects: objects, clock: self.clock, log: self.log)
                await keeper.run(copies.clusters, copies.snapshots, copies.restores)
            }
            group.addTask {
                // Reconcile nothing before all informers are filled: an empty cache proves nothing.
                await copies.waitUntilFilled()
                await queue.run { key in await self.turn(key, reconciler, queue, watchdog) }
                await reconciler.shutDown(ending())
            }
            group.addTask {
                await watchdog.run(objects, clock: self.clock) { cluster in
                    self.clusterMetrics.show(cluster)
                    self.log.warning(
                        "the status is stale: the cluster could not be observed for over 30 s",
                        metadata: .cluster(cluster))
                }
            }
            await group.waitForAll()
        }
        self.copies.withLock { $0 = nil }
        self.metrics.isLeader.set(0)
        self.metrics.queueDepth.set(0)
        self.clusterMetrics.forgetAll()
    }

    /// Whether a controller leads, and knows what it leads.
    package enum Standing: Sendable, Hashable {
        /// Another one leads, or none does yet.
        case waits
        /// It has not read all objects yet, and acts on none before.
        case reads
        /// For so long it has not heard what became of objects.
        case lags(Duration)
        case leads
    }

    package var standing: Standing { self.copies.withLock { $0 }?.standing ?? .waits }

    private func turn(
        _ key: String, _ reconciler: ClusterReconciler, _ queue: WorkQueue, _ watchdog: StatusWatchdog
    ) async -> WorkQueue.Outcome {
        let parts = key.split(separator: "/")
        guard parts.count >= 2 else { return .done }
        let (namespace, name) = (String(parts[parts.count - 2]), String(parts[parts.count - 1]))
        let began = self.clock.uptime()
        defer {
            self.metrics.reconcileDuration.observe((self.clock.uptime() - began).inSeconds, EtcdCluster.kind)
            self.metrics.queueDepth.set(Double(queue.depth))
        }
        do {
            let pause = try await reconciler.reconcile(namespace, name) { cluster, histories in
                watchdog.refreshed(key)
                self.clusterMetrics.show(cluster, histories)
            }
            watchdog.expect(key, after: pause)
            guard let pause else {
                self.clusterMetrics.forget(namespace, name)
                return .done
            }
            return .again(after: pause)
        } catch let error as ObjectStoreError where error.code == .conflict {
            return .again(after: .milliseconds(20))
        } catch {
            if Task.isCancelled { return .done }
            self.clusterMetrics.failed(namespace, name)
            self.log.warning("reconciling failed: \(error)", metadata: .cluster(name, in: namespace))
            return .failed
        }
    }
}

/// The informers of all objects that decisions depend on.
private struct Copies: Sendable {
    let clusters: Informer<EtcdCluster>
    let snapshots: Informer<EtcdSnapshot>
    let restores: Informer<EtcdRestore>
    let wakeIfKnown: @Sendable (String) -> Void

    /// - Parameter wake: Receives the key of a cluster that has changed, or whose requests have.
    init(client: any StoreClient, clock: any WallClock, log: Logger, wake: @escaping @Sendable (String) -> Void) {
        let seed = UInt64(clock.now().nanoseconds)
        self.clusters = Informer(client: client, clock: clock, seed: seed, logger: log) { key in wake(key) }
        // A request wakes its own cluster alone. One that is not known yet is woken once it is.
        let clusters = self.clusters
        let onRequest: @Sendable (String) -> Void = { cluster in if clusters.has(cluster) { wake(cluster) } }
        self.wakeIfKnown = onRequest
        self.snapshots = Informer(
            client: client, clock: clock, seed: seed &+ 1, logger: log, groupedBy: { $0.followingCluster }, onChange: onRequest
        )
        self.restores = Informer(
            client: client, clock: clock, seed: seed &+ 2, logger: log, groupedBy: { $0.waitingCluster }, onChange: onRequest)
    }

    var standing: ClusterController.Standing {
        guard self.clusters.isFilled, self.snapshots.isFilled, self.restores.isFilled else { return .reads }
        let lag = [self.clusters.lag, self.snapshots.lag, self.restores.lag].compactMap(\.self).max()
        return lag.map { .lags($0) } ?? .leads
    }

    func waitUntilFilled() async {
        await self.clusters.waitUntilFilled()
        await self.snapshots.waitUntilFilled()
        await self.restores.waitUntilFilled()
    }

    var requests: ClusterReconciler.RequestSource {
        { cluster in
            let key = cluster.storeKey
            return Requests(
                of: cluster, snapshots: self.snapshots.objects(in: key), restores: self.restores.objects(in: key)
            )
            .withNamedSnapshots(of: cluster) { self.snapshots.snapshot.objects[$0] }
        }
    }
}
