package import ClusterState
package import Resources

/// Observes a cluster, and cannot change it. Plans use this.
package protocol ClusterObserver: Sendable {
    /// Observes everything once, with at most one probe of each member. Never throws: the observation names what could not be
    /// read.
    func observe(_ cluster: EtcdCluster) async -> ObservedCluster
    /// Why members cannot be restarted with the engine of the spec; see ``RuntimeReader/checkEngine(of:)``.
    func engineRefusal(of cluster: EtcdCluster) async -> String?
    /// Nil, the default, for an observer without real backup stores.
    var backupLister: BackupLister? { get }
}

extension ClusterObserver {
    package func engineRefusal(of cluster: EtcdCluster) async -> String? { nil }
    package var backupLister: BackupLister? { nil }
}
