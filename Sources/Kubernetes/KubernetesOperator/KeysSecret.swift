internal import Agents
package import ClusterState
package import KubernetesClient
internal import Platform
package import Resources
package import StateStore

/// A cluster's CAs and former root passwords, in a Secret of its own namespace. With it, a backup of that namespace is whole,
/// and a reinstalled operator goes on with the CA that members and clients trust.
///
/// It has no owner, like the members' claims, and is deleted with their data. Its keys are not encrypted with the operator's
/// key file, since it must outlive that.
package struct KeysSecret: KeysBackup {
    private static let field = "record.json"
    private static let clusterLabel = "quorate.dev/cluster"

    package let client: KubernetesClient

    package init(client: KubernetesClient) { self.client = client }

    /// The record with its secrets in plaintext; nil if there is no Secret.
    package func read(of cluster: EtcdCluster) async throws(ActionError) -> AuthorityRecord? {
        guard let secret = try await self.find(cluster) else { return nil }
        guard let bytes = secret.secretData(Self.field), var record = try? AuthorityRecord(stored: bytes, modRevision: 0) else {
            throw Self.failure(cluster, "it has no readable \(Self.field): restore it, or delete it")
        }
        record.cluster = "\(cluster.metadata.namespace)/\(cluster.metadata.name)"
        return record
    }

    package func write(_ record: AuthorityRecord, of cluster: EtcdCluster) async throws(ActionError) {
        let isThere = try await self.find(cluster) != nil
        let (namespace, name) = (cluster.metadata.namespace, Self.name(cluster))
        let secret = Node.ownSecret(
            name, namespace, [Self.field: record.storedBytes()], labels: [Self.clusterLabel: cluster.metadata.name])
        let metadata = cluster.spec.runtime.kubernetes?.additionalMetadata
        let new = AdditionalMetadata(labels: metadata?.labels, annotations: metadata?.annotations).added(to: secret)
        do throws(KubernetesError) {
            _ = try await isThere ? self.client.merge(.secret, namespace, name, secret) : self.client.create(.secret, new)
        } catch { throw Self.failure(cluster, error.message) }
    }

    package func delete(of cluster: EtcdCluster) async throws(ActionError) {
        guard let uid = try await self.find(cluster)?["metadata"]?["uid"]?.string else { return }
        do throws(KubernetesError) {
            try await self.client.delete(.secret, cluster.metadata.namespace, Self.name(cluster), uid: uid)
        } catch { throw Self.failure(cluster, error.message) }
    }

    private func find(_ cluster: EtcdCluster) async throws(ActionError) -> Node? {
        let found: Node?
        do throws(KubernetesError) {
            found = try await self.client.get(.secret, cluster.metadata.namespace, Self.name(cluster))
        } catch { throw Self.failure(cluster, error.message) }
        if let found, found["metadata"]?["labels"]?[Self.clusterLabel]?.string != cluster.metadata.name {
            throw Self.failure(cluster, "it does not belong to this cluster: rename it")
        }
        return found
    }

    private static func name(_ cluster: EtcdCluster) -> String { cluster.metadata.name + keysSecretSuffix }

    private static func failure(_ cluster: EtcdCluster, _ reason: String) -> ActionError {
        NamedSecret.unreadable("the Secret \(cluster.metadata.namespace)/\(self.name(cluster)): \(reason)")
    }
}
