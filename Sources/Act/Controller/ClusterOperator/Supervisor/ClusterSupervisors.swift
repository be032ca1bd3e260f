internal import Backups
internal import Resources
internal import StateStore
internal import Synchronization
internal import Workers

/// The supervisors of a controller's clusters.
final class ClusterSupervisors: Sendable {
    let environment: ClusterSupervisor.Environment
    /// By the cluster's key in the state store, and then by its uid.
    private let table = Mutex<[String: [String: ClusterSupervisor]]>([:])

    init(_ environment: ClusterSupervisor.Environment) {
        self.environment = environment
    }

    var all: [ClusterSupervisor] { self.table.withLock { $0.values.flatMap(\.values) } }

    func find(_ cluster: EtcdCluster) -> ClusterSupervisor? {
        self.table.withLock { $0[cluster.storeKey]?[cluster.metadata.uid] }
    }

    /// The cluster's supervisor, which is created if there is none.
    func supervisor(of cluster: EtcdCluster) -> ClusterSupervisor {
        self.table.withLock { table in
            if let known = table[cluster.storeKey]?[cluster.metadata.uid] { return known }
            let supervisor = self.makeTemporary(for: cluster)
            // A job that was cancelled with its cluster, and begins late, must not bring the supervisor back.
            if Task.isCancelled {
                supervisor.workers.close()
            } else {
                table[supervisor.key, default: [:]][supervisor.uid] = supervisor
            }
            return supervisor
        }
    }

    /// A supervisor that ends with its last reference, for reading a cluster that this controller does not reconcile.
    func makeTemporary(for cluster: EtcdCluster) -> ClusterSupervisor {
        ClusterSupervisor(cluster, self.environment) { [weak self] store in
            for supervisor in self?.all ?? [] { supervisor.stores.listings.invalidate(store) }
        }
    }

    /// Does nothing if the cluster has no supervisor.
    func end(key: String, uid: String, _ ending: WorkEnding) async {
        let supervisor = self.table.withLock { table in
            defer { if table[key]?.isEmpty == true { table[key] = nil } }
            return table[key]?.removeValue(forKey: uid)
        }
        await supervisor?.end(ending)
    }
}
