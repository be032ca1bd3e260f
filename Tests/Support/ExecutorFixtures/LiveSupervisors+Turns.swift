import ClusterState
import Logging
import Resources
import StateStore
import Synchronization
import Workers

@testable import Controller

// Takes the steps of a turn without a reconciler or a state store.

extension LiveSupervisors {
    /// Unlike turns, a test's calls for one cluster may overlap.
    private static let adding = Mutex(())

    /// The cluster's supervisor, which is created if there is none.
    func supervisor(of cluster: EtcdCluster) -> LiveSupervisor {
        if let known = self.find(cluster) { return known }
        Self.adding.withLock { _ in
            guard self.table.find(cluster) == nil else { return }
            _ = self.table.add(cluster, log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }, wake: {})
        }
        return self.supervisor(of: cluster)
    }

    /// Observes without a claim: the store is listed as for a plan.
    func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        let (supervisor, paths) = (self.supervisor(of: cluster), ClusterPaths(cluster))
        var claims = ClusterClaims()
        claims.listing = await supervisor.planCache.list(
            supervisor.stores.store(paths.backups), at: paths.backups, for: paths.snapshotOwner)
        return await supervisor.observe(cluster, claims)
    }

    /// The steps before a decision, except the search for the backups of lost clusters.
    func beginTurn(_ cluster: EtcdCluster, mayAct: Bool = true) async -> ObservedCluster {
        let supervisor = self.supervisor(of: cluster)
        let observed = await supervisor.observe(cluster, await supervisor.claim(cluster))
        return await supervisor.updateWorkers(for: cluster, observed) { mayAct }
    }

    /// A turn whose decision leaves the status as it is.
    func turn(_ cluster: EtcdCluster) async -> ObservedCluster {
        let observed = await self.beginTurn(cluster)
        let work = BackgroundWork(cluster, ClusterPaths(cluster), observed)
        await self.supervisor(of: cluster).supervise(work, for: cluster, observed)
        return observed
    }

    /// Ends the supervisor after the last action of a deletion, as the reconciler does.
    func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void = { _ in }
    ) async throws -> Outcome {
        let outcome = try await self.supervisor(of: cluster).perform(action, on: cluster, progress: progress)
        if action == .forget { await self.table.remove(cluster.storeKey)?.end(.stop) }
        return outcome
    }
}
