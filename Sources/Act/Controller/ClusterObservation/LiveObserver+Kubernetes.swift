internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Resources

extension LiveObserver {
    /// Whether a cluster that the controller runs has the keys of a kube-apiserver. It is asked only while its backups would go
    /// to a bucket in plaintext without the spec saying so.
    /// - Returns: Nil if no member answers, and the first backup must wait for that.
    func holdsKubernetesData(_ cluster: EtcdCluster, _ observed: ObservedCluster, _ leader: String?) async -> Bool? {
        guard cluster.status.applies(.encryption), !cluster.status.holdsKubernetesData, cluster.spec.unencryptedBucket != nil
        else { return false }
        let unknown: Bool? = cluster.status.awaitsFirstBackup ? nil : false
        let adopted = observed.adopted?.members.first { $0.status?.isLearner == false }
        guard let endpoint = observed.member(named: leader)?.endpoint ?? adopted?.endpoint else { return unknown }
        let connection = self.connect([endpoint], timeout: .seconds(3))
        // The second key is outside the API server's --etcd-prefix.
        for key in [ClusterFingerprint.kubeSystemKey, ExternalProbe.compactionKey] {
            guard let read = try? await connection.range(RangeRequest(key: key, serializable: true)) else { return unknown }
            if !read.kvs.isEmpty { return true }
        }
        return false
    }
}
