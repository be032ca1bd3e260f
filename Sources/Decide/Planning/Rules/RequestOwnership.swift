package import ClusterState
package import Resources

/// The uid of the cluster that has taken up a request. Another cluster of the same name does not go on with it.
package let clusterUIDAnnotation = "quorate.dev/cluster-uid"

extension Requests {
    /// Takes out, and returns, what another cluster of the same name had taken up.
    package mutating func removeOthers(than cluster: EtcdCluster) -> Requests {
        func isAnothers(_ metadata: ObjectMeta) -> Bool {
            metadata.annotations[clusterUIDAnnotation].map { $0 != cluster.metadata.uid } ?? false
        }
        var others = Requests()
        others.snapshots = self.snapshots.filter { isAnothers($0.metadata) }
        others.restores = self.restores.filter { isAnothers($0.metadata) }
        self.snapshots.removeAll { isAnothers($0.metadata) }
        self.restores.removeAll { isAnothers($0.metadata) }
        return others
    }
}
