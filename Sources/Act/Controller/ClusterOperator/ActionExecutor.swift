package import ClusterState
package import Resources

/// Observes a cluster and carries out actions on it, in production or in a simulation. `decide` never calls it.
package protocol ActionExecutor: Sendable {
    /// Observes like a ``ClusterObserver``, and adds the results of the cluster's background work. It only reads.
    func observe(_ cluster: EtcdCluster) async -> ObservedCluster
    /// Carries out one action.
    func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome
    /// Carries out one action, and reports its progress where it can.
    func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome
    /// Lets the reconciler run background work. An executor that wraps another one forwards this.
    var hooks: ReconcilerHooks { get }
}

/// The reconciler's optional collaborators. An executor without real members and backup stores has none.
package struct ReconcilerHooks: Sendable {
    var supervisors: ClusterSupervisors?
    var pollsIdleClusters = false
}

extension ActionExecutor {
    package var hooks: ReconcilerHooks { ReconcilerHooks() }

    package func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome {
        try await self.perform(action, on: cluster)
    }
}
