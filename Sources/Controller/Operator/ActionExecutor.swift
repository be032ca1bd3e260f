public import ClusterState
public import Resources

/// Observes a cluster, and cannot change it. Plans use this.
public protocol ClusterObserver: Sendable {
    /// Observes everything once, with at most one probe of each member. Never throws: the observation names what could not be
    /// read.
    func observe(_ cluster: EtcdCluster) async -> ObservedCluster
    /// See ``RuntimeReader/unusedMarks(of:)``.
    func unusedMarks(of cluster: EtcdCluster) async -> Set<String>
    /// Why members cannot be restarted with the engine of the spec; see ``RuntimeReader/checkEngine(of:)``.
    func engineRefusal(of cluster: EtcdCluster) async -> String?
}

extension ClusterObserver {
    public func engineRefusal(of cluster: EtcdCluster) async -> String? { nil }
}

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
}

extension ActionExecutor {
    public func unusedMarks(of cluster: EtcdCluster) async -> Set<String> { [] }

    public func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome {
        try await self.perform(action, on: cluster)
    }
}
