internal import BackupAccess
internal import BackupJobs
public import ClusterState
internal import ExternalClusters
public import Resources

/// Observes a cluster and carries out actions on it, in production or in a simulation. `decide` never calls it.
public protocol ActionExecutor: Sendable {
    /// Observes like a ``ClusterObserver``, and repairs ownership marks on the way.
    func observe(_ cluster: EtcdCluster) async -> ObservedCluster
    /// See ``RuntimeReader/unusedMarks(of:)``.
    func unusedMarks(of cluster: EtcdCluster) async -> Set<String>
    /// Carries out one action.
    func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome
    /// Carries out one action, and reports its progress where it can.
    func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome
    /// What else takes part in each turn; by default, nothing.
    var hooks: ReconcilerHooks { get }
}

/// The reconciler's optional collaborators. An executor without real members and backup stores has none.
public struct ReconcilerHooks: Sendable {
    var idleMonitor: (any IdleClusters.Monitor)?
    var heartbeats: Heartbeats?
    var externalTasks: ExternalTasks?
    var stores: StoreAccess?
}

extension ActionExecutor {
    public var hooks: ReconcilerHooks { ReconcilerHooks() }
    public func unusedMarks(of cluster: EtcdCluster) async -> Set<String> { [] }

    public func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome {
        try await self.perform(action, on: cluster)
    }
}
