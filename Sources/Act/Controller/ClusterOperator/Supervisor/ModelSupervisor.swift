package import Backups
package import ClusterState
package import Resources
package import StateStore

/// The supervisor of a model of a cluster, in a simulation, a test or a benchmark. It has no claims and no background work, so
/// one can serve all clusters.
package protocol ModelSupervisor: ClusterSupervisor {
    func observe(_ cluster: EtcdCluster) async -> ObservedCluster
    func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome
}

extension ModelSupervisor {
    package func sharePolicy(of cluster: EtcdCluster) async -> BackupPolicyStatus? { nil }
    package func claim(_ cluster: EtcdCluster) async -> ClusterClaims { ClusterClaims() }
    package func observe(_ cluster: EtcdCluster, _ claims: ClusterClaims) async -> ObservedCluster {
        await self.observe(cluster)
    }

    package func catchUp(
        with cluster: EtcdCluster, _ observed: ObservedCluster, among objects: ObjectReader, mayAct: () -> Bool
    ) async -> ObservedCluster { observed }

    package func idlePause(after input: DecisionInput, _ decision: Decision) -> Duration? { nil }
    package func supervise(_ work: BackgroundWork, for cluster: EtcdCluster, _ observed: ObservedCluster) async -> Bool { true }
    package func storeProbe(for job: Action, on cluster: EtcdCluster) -> (@Sendable () async -> Void)? { nil }
    package func check(_ job: Action, on cluster: EtcdCluster, among objects: ObjectReader) async throws {}

    package func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome {
        try await self.perform(action, on: cluster)
    }

    package func invalidateListings(of store: BackupLocation) {}
    package func end(_ ending: WorkEnding) async {}
}
