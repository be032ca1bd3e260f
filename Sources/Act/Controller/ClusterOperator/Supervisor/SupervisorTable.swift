internal import Backups
internal import ClusterState
internal import Logging
package import Resources
internal import StateStore
internal import Synchronization

/// The clusters that a controller reconciles, each with its supervisor. The reconciler adds and removes them.
package final class SupervisorTable: Sendable {
    /// What a supervisor reports between turns.
    struct Signals: Sendable {
        /// Starts a turn of its cluster.
        let wake: @Sendable () -> Void
        /// Tells all supervisors that it has changed a backup store, which clusters can share.
        let storeChanged: @Sendable (BackupLocation) -> Void
    }

    /// All that one turn of a cluster leaves to the next.
    final class Entry: Sendable {
        let uid: String
        let supervisor: any ClusterSupervisor
        let problems: ProblemLog
        private let lastMemory = Mutex(ClusterMemory())

        fileprivate init(uid: String, supervisor: any ClusterSupervisor, problems: ProblemLog) {
            self.uid = uid
            self.supervisor = supervisor
            self.problems = problems
        }

        var memory: ClusterMemory { self.lastMemory.withLock { $0 } }

        func remember(_ memory: ClusterMemory) { self.lastMemory.withLock { $0 = memory } }
    }

    private let make: @Sendable (EtcdCluster, Signals) -> any ClusterSupervisor
    /// By the cluster's key in the state store.
    private let entries = Mutex<[String: Entry]>([:])

    init(make: @escaping @Sendable (EtcdCluster, Signals) -> any ClusterSupervisor) {
        self.make = make
    }

    /// A table in which one model serves all clusters.
    package convenience init(model: any ModelSupervisor) {
        self.init(make: { _, _ in model })
    }

    var keys: [String] { self.entries.withLock { Array($0.keys) } }

    /// Nil also if the entry is that of an earlier cluster of the same name.
    func find(_ cluster: EtcdCluster) -> Entry? {
        let entry = self.entries.withLock { $0[cluster.storeKey] }
        return entry?.uid == cluster.metadata.uid ? entry : nil
    }

    /// Adds a cluster with a new supervisor. The caller has ended that of any earlier cluster of the same name.
    func add(_ cluster: EtcdCluster, log: Logger, wake: @escaping @Sendable () -> Void) -> Entry {
        let supervisor = self.makeSupervisor(for: cluster, wake: wake)
        let entry = Entry(uid: cluster.metadata.uid, supervisor: supervisor, problems: ProblemLog(log))
        self.entries.withLock { $0[cluster.storeKey] = entry }
        return entry
    }

    /// - Returns: The supervisor, for the caller to end; nil if there is none.
    func remove(_ key: String) -> (any ClusterSupervisor)? { self.entries.withLock { $0.removeValue(forKey: key) }?.supervisor }

    /// A supervisor that is not in the table, and ends with its last reference.
    package func makeSupervisor(for cluster: EtcdCluster, wake: @escaping @Sendable () -> Void = {}) -> any ClusterSupervisor {
        self.make(cluster, self.signals(wake: wake))
    }

    func signals(wake: @escaping @Sendable () -> Void = {}) -> Signals {
        Signals(wake: wake) { [weak self] store in
            let entries = self?.entries.withLock { Array($0.values) } ?? []
            for entry in entries { entry.supervisor.invalidateListings(of: store) }
        }
    }
}
