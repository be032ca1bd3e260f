internal import ClusterState
internal import EtcdAPI
internal import EtcdWire
internal import ExternalBackups
internal import Resources

extension LiveObserver {
    /// Whether a cluster that the controller runs has the keys of a kube-apiserver. It is asked only while the answer could keep
    /// its first backup from going to a bucket in plaintext.
    /// - Returns: Nil if no member answers.
    func holdsKubernetesData(_ cluster: EtcdCluster, _ observed: ObservedCluster, _ leader: String?) async -> Bool? {
        guard cluster.status.awaitsFirstBackup, !cluster.status.holdsKubernetesData, cluster.spec.unencryptedBucket != nil
        else { return false }
        let adopted = observed.adopted?.members.first { $0.status?.isLearner == false }
        guard let endpoint = observed.member(named: leader)?.endpoint ?? adopted?.endpoint else { return nil }
        let connection = self.connect([endpoint], timeout: .seconds(3))
        // The second key is outside the API server's --etcd-prefix.
        for key in [ClusterFingerprint.kubeSystemKey, ExternalProbe.compactionKey] {
            guard let read = try? await connection.range(RangeRequest(key: key, serializable: true)) else { return nil }
            if !read.kvs.isEmpty { return true }
        }
        return false
    }
}
