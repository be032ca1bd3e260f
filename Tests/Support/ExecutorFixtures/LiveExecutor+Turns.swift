import ClusterState
import Resources

@testable import Controller

extension LiveExecutor {
    func supervisor(of cluster: EtcdCluster) -> ClusterSupervisor { self.supervisors.supervisor(of: cluster) }

    /// Renews the cluster's claims and observes it, as the reconciler does before it decides.
    func beginTurn(_ cluster: EtcdCluster) async -> ObservedCluster {
        await self.supervisor(of: cluster).beginTurn(cluster, mayAct: { true }, observe: self.observe)
    }

    /// A turn whose decision leaves the status as it is.
    func turn(_ cluster: EtcdCluster) async -> ObservedCluster {
        let observed = await self.beginTurn(cluster)
        await self.supervisor(of: cluster).run(BackgroundWork(cluster, ClusterPaths(cluster), observed), for: cluster, observed)
        return observed
    }
}
