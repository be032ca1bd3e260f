internal import Logging
package import Resources

extension Logger.Metadata {
    /// The fields of a log line about a cluster. Clusters in different namespaces often have the same name.
    package static func cluster(_ name: String, in namespace: String) -> Self {
        ["cluster": .string(name), "namespace": .string(namespace)]
    }

    package static func cluster(_ cluster: EtcdCluster) -> Self {
        .cluster(cluster.metadata.name, in: cluster.metadata.namespace)
    }

    /// The fields of a line `REASON: MESSAGE`, which reports an event or a problem.
    package static func cluster(_ cluster: EtcdCluster, reason: String) -> Self {
        Self.cluster(cluster).merging(["reason": .string(reason)]) { $1 }
    }
}
