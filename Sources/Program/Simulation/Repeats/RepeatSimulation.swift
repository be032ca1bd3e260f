internal import ClusterState
internal import Controller
internal import Logging
internal import Planning
internal import Platform
internal import Resources
internal import StateStore
internal import Synchronization

/// Checks that the controller does not repeat itself without bound. For a long time, one kind of action fails or has no effect.
/// The attempts at every kind must stay within their ``RepeatBound``, the status must report the problem, and the controller
/// must try again once the fault is gone and the spec has changed.
package struct RepeatSimulation: Sendable, CustomStringConvertible {
    enum Fault: String, Sendable, CaseIterable {
        case fails
        case hasNoEffect = "has no effect"
    }

    let kind: ActionID.Kind
    let fault: Fault
    let story: RepeatStory

    /// Each kind of action, with each fault, in each of its stories.
    package static let all: [RepeatSimulation] = ActionID.Kind.allCases.flatMap { kind in
        RepeatStory.stories(of: kind).flatMap { story in Fault.allCases.map { Self(kind: kind, fault: $0, story: story) } }
    }

    /// An hour, or ten minutes for an action that is attempted twice a minute anyway.
    private var faultPeriod: Duration {
        RepeatBound(for: self.kind, self.fault).interval == .seconds(30) ? .seconds(600) : .seconds(3600)
    }

    package var description: String { "\(self.kind.rawValue) \(self.fault.rawValue) (\(self.story.name))" }

    /// - Returns: How often the action was attempted during the fault, and what did not hold.
    package func run() async -> (attempts: Int, violations: [String]) {
        let controller = await ModelController(self.story)
        for step in self.story.steps {
            await controller.settle()
            controller.executor.state.withLock { $0.attempts = [] }
            await controller.apply(step)
        }
        controller.executor.state.withLock { $0.fault = (self.kind, self.fault) }
        var violations = await self.watch(controller)
        let attempts = controller.attempts(at: self.kind)
        if attempts == 0 { violations.append("the story never reaches the action") }
        // After a single attempt, the controller could not tell that it had no effect, or has left it to a schedule.
        guard attempts > 1, violations.isEmpty else { return (attempts, violations) }
        if let cluster = await controller.cluster, cluster.status.blocked.isEmpty, cluster.troubles.isEmpty {
            violations.append("the status does not report it")
        }
        controller.executor.state.withLock { $0.fault = nil }
        await controller.apply(.change { _ in })
        for _ in 0..<100 where controller.attempts(at: self.kind) == attempts { await controller.turn(idle: .seconds(2)) }
        if controller.attempts(at: self.kind) == attempts { violations.append("it is not retried after a change of the spec") }
        return (attempts, violations)
    }

    /// Takes turns until the fault period is over, or a bound is exceeded.
    private func watch(_ controller: ModelController) async -> [String] {
        let start = controller.clock.uptime()
        var elapsed = Duration.zero
        while elapsed < self.faultPeriod {
            // Idle turns become rarer, or an hour would take thousands. An action without backoff still runs in each one.
            guard await controller.turn(idle: min(elapsed / 4, .seconds(100))) != nil else { break }
            elapsed = controller.clock.uptime() - start
            // Other kinds succeed, and must not be repeated along with the one that does not.
            for kind in ActionID.Kind.allCases {
                let attempts = controller.attempts(at: kind)
                let bound = RepeatBound(for: kind, kind == self.kind ? self.fault : .fails)
                guard !bound.allows(attempts, within: elapsed) else { continue }
                return ["\(kind.rawValue) was attempted \(attempts) times in \(elapsed.components.seconds) s"]
            }
        }
        return []
    }
}

/// The real reconciler and state store, acting on a model cluster in virtual time.
private struct ModelController {
    let clock = VirtualClock()
    let executor: ModelExecutor
    private let objects: ObjectStore
    private let jobs = SimulatedJobs()
    private let reconciler: ClusterReconciler

    init(_ story: RepeatStory) async {
        self.executor = ModelExecutor(story.model, clock: self.clock)
        self.objects = ObjectStore(SimulatedStore(World(clock: self.clock), isFaulty: false))
        self.reconciler = ClusterReconciler(
            objects: self.objects, supervisors: SupervisorTable(model: self.executor), clock: self.clock,
            baseDirectory: Runner.baseDirectory,
            requests: ClusterReconciler.listedRequests(self.objects), zones: { _ in .utc }, mayAct: { true },
            log: Logger(label: "simulation") { _ in SwiftLogNoOpLogHandler() }, jobExecutor: self.jobs)
        var metadata = ObjectMeta(name: Scenario.cluster)
        metadata.uid = "8a5c1e02"
        metadata.generation = 1
        metadata.creationTimestamp = self.clock.now()
        _ = try? await self.objects.create(EtcdCluster(metadata: metadata, spec: story.spec))
    }

    var cluster: EtcdCluster? {
        get async {
            let key = ObjectKey.key(plural: EtcdCluster.plural, namespace: "default", name: Scenario.cluster)
            return try? await self.objects.get(EtcdCluster.self, key: key)
        }
    }

    func attempts(at kind: ActionID.Kind) -> Int { self.executor.state.withLock { $0.attempts.count { $0 == kind } } }

    /// - Parameter idle: The least time that passes after a turn without an action.
    /// - Returns: The delay that the controller asked for; nil if the cluster is gone.
    @discardableResult
    func turn(idle: Duration = .zero) async -> Duration? {
        guard let delay = try? await self.reconciler.reconcile("default", Scenario.cluster) else { return nil }
        _ = await self.jobs.run { _ in false }
        self.clock.advance(by: delay > .milliseconds(1) ? max(delay, idle) : delay)
        return delay
    }

    /// Takes turns until the controller has nothing to do.
    func settle() async {
        for _ in 0..<500 {
            guard let delay = await self.turn(), delay < DecisionBuilder.steadyInterval else { return }
        }
    }

    func apply(_ step: RepeatStory.Step) async {
        switch step {
        case .change(let change):
            guard var cluster = await self.cluster else { return }
            change(&cluster)
            cluster.metadata.generation += 1
            _ = try? await self.objects.update(cluster)
        case .changeModel(let change):
            self.executor.state.withLock { change(&$0.model) }
        case .snapshot(let name):
            let spec = EtcdSnapshotSpec(clusterRef: Scenario.cluster)
            _ = try? await self.objects.create(EtcdSnapshot(metadata: ObjectMeta(name: name), spec: spec))
        case .restore:
            var restore = EtcdRestore(metadata: ObjectMeta(name: "back"), spec: EtcdRestoreSpec(clusterRef: Scenario.cluster))
            restore.spec.approved = true
            _ = try? await self.objects.create(restore)
        case .withdrawnRestore:
            await self.apply(.restore)
            for _ in 0..<20 where self.attempts(at: .resolveTarget) == 0 { await self.turn() }
            let key = ObjectKey.key(plural: EtcdRestore.plural, namespace: "default", name: "back")
            guard var restore = try? await self.objects.get(EtcdRestore.self, key: key) else { return }
            restore.spec.approved = false
            _ = try? await self.objects.update(restore)
        case .wait(let duration):
            self.clock.advance(by: duration)
        case .delete:
            let now = self.clock.now()
            await self.apply(.change { $0.metadata.deletionTimestamp = now })
        }
    }
}
