internal import ClusterState
internal import Controller
internal import EtcdWire
internal import Planning
internal import Resources
internal import Synchronization

/// Carries out actions on a model cluster, and makes one kind of them fail or have no effect. Unlike the simulated machine, the
/// model has certificates, users and foreign processes, so every kind of action can occur.
final class ModelExecutor: ModelSupervisor {
    struct State {
        var model: ModelCluster
        var fault: (kind: ActionID.Kind, effect: RepeatSimulation.Fault)?
        /// Oldest first.
        var attempts: [ActionID.Kind] = []
    }

    let state: Mutex<State>
    private let clock: VirtualClock

    init(_ model: ModelCluster, clock: VirtualClock) {
        self.state = Mutex(State(model: model))
        self.clock = clock
    }

    func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        let observed = self.state.withLock { state in
            state.model.pass(until: self.clock.now())
            return state.model.observe(cluster)
        }
        return cluster.mode.runsMembers ? observed : Self.asExternal(observed)
    }

    func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome {
        try cluster.mode.check(action)
        return try self.state.withLock { state throws -> Outcome in
            state.attempts.append(action.id.kind)
            guard let fault = state.fault, fault.kind == action.id.kind else {
                return try state.model.perform(action, now: self.clock.now())
            }
            if fault.effect == .fails { throw ActionError(action: action.description, reason: .other, message: "injected") }
            if fault.kind == .resolveTarget { return .resolved(.refused("injected")) }
            var copy = state.model
            return try copy.perform(action, now: self.clock.now())
        }
    }

    /// Keeps what a client can see.
    private static func asExternal(_ managed: ObservedCluster) -> ObservedCluster {
        var observed = managed
        observed.processes = []
        observed.probes = (managed.membership?.members ?? []).compactMap { entry in
            var probe = managed.probes.first { $0.status?.header.memberID == entry.id }
            probe?.endpoint = managed.member(named: entry.name)?.endpoint
            return probe
        }
        var external = ExternalObservation()
        external.revision = observed.probes.first?.status?.header.revision
        observed.external = external
        return observed
    }
}
