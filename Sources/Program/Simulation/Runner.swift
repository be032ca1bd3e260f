internal import ClusterState
package import Controller
internal import Logging
internal import Platform
package import Resources
internal import StateStore

/// One run of the real controller in a simulated world: turns are taken in virtual time, and a controller that died is
/// begun anew with nothing but what is in the store and in the world.
package struct Runner {
    let world: World
    package let clock: VirtualClock
    /// The store as a user reaches it: without faults.
    let objects: ObjectStore
    private var reconciler: ClusterReconciler
    private var jobs = SimulatedJobs()
    /// The kinds of background jobs that make no progress, as on a backup store that hangs.
    var hungJobs: Set<JobKind> = []
    private let model: (any ModelSupervisor)?
    /// Controllers that died.
    package private(set) var crashes = 0

    /// Where relative paths of a spec start on the machine.
    static let baseDirectory = "/machine"

    /// - Parameter model: What the controller acts on; nil for the simulated machine.
    package init(
        plan: FaultPlan = FaultPlan(), machine: MachineOptions = MachineOptions(), model: (any ModelSupervisor)? = nil
    ) async {
        self.model = model
        self.clock = VirtualClock()
        self.world = World(clock: self.clock, plan: plan, machine: machine)
        self.objects = ObjectStore(SimulatedStore(self.world, isFaulty: false))
        self.reconciler = await Self.controller(self.world, model, self.jobs)
    }

    private static func controller(
        _ world: World, _ model: (any ModelSupervisor)?, _ jobs: SimulatedJobs
    ) async -> ClusterReconciler {
        let objects = ObjectStore(SimulatedStore(world))
        var log = Logger(label: "simulation") { _ in SwiftLogNoOpLogHandler() }
        log.logLevel = .critical
        let supervisors = if let model { SupervisorTable(model: model) } else { await SupervisorTable.simulated(in: world) }
        return ClusterReconciler(
            objects: objects, supervisors: supervisors, clock: world.clock, baseDirectory: self.baseDirectory,
            requests: ClusterReconciler.listedRequests(objects), zones: { _ in .utc }, mayAct: { true }, log: log,
            jobExecutor: jobs)
    }

    /// One turn for one cluster; time passes until the next is due.
    /// - Returns: Whether the cluster is still there.
    package mutating func turn(_ name: String) async -> Bool {
        var pause: Duration? = .milliseconds(100)
        do {
            pause = try await self.reconciler.reconcile("default", name)
        } catch {
            pause = .milliseconds(100)
        }
        let hung = self.hungJobs
        // The end of a job wakes the controller.
        if await self.jobs.run(except: { $0.jobKind.map(hung.contains) ?? false }), pause != nil { pause = .milliseconds(1) }
        if self.world.isCrashed {
            self.crashes += 1
            self.world.revive()
            self.jobs = SimulatedJobs()
            self.reconciler = await Self.controller(self.world, self.model, self.jobs)
            pause = .seconds(1)
        }
        await self.world.machine.pass(pause ?? .zero)
        return pause != nil
    }

    /// Takes turns for so long.
    package mutating func turn(_ name: String, for time: Duration) async {
        let end = self.clock.uptime() + time
        while self.clock.uptime() < end { _ = await self.turn(name) }
    }

    /// Takes turns until `isDone` holds, at most `limit` of them.
    /// - Returns: Whether it came to hold.
    package mutating func run(
        _ name: String, limit: Int = 2_000, until isDone: (ClusterStanding, EtcdCluster?) -> Bool
    ) async -> Bool {
        for _ in 0..<limit {
            let cluster = await self.cluster(name)
            if isDone(await self.world.standing, cluster) { return true }
            _ = await self.turn(name)
        }
        return false
    }

    /// Makes a cluster and takes turns until it is as its spec says.
    /// - Returns: Whether it came to be.
    package mutating func settle(_ name: String, replicas: Int) async -> Bool {
        var metadata = ObjectMeta(name: name)
        metadata.uid = name
        metadata.generation = 1
        metadata.creationTimestamp = self.clock.now()
        var spec = EtcdClusterSpec()
        spec.replicas = replicas
        _ = try? await self.objects.create(EtcdCluster(metadata: metadata, spec: spec))
        return await self.run(name) { _, cluster in
            cluster?.status.phase == .running && cluster?.status.operation == nil && cluster?.status.readyReplicas == replicas
        }
    }

    /// The object as it is stored.
    package func cluster(_ name: String) async -> EtcdCluster? {
        let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: "default", name: name)
        return try? await self.objects.get(EtcdCluster.self, key: key)
    }

    /// Changes the object as a user does.
    package func change(_ name: String, _ body: @Sendable (inout EtcdCluster) -> Void) async {
        guard var cluster = await self.cluster(name) else { return }
        body(&cluster)
        cluster.metadata.generation += 1
        _ = try? await self.objects.update(cluster)
    }
}

extension Runner {
    /// An object as it is stored.
    func object<Object: Resource & StoredObject>(_ type: Object.Type, _ name: String) async -> Object? {
        let key = ObjectKey.key(plural: Object.plural, namespace: "default", name: name)
        return try? await self.objects.get(type, key: key)
    }
}
