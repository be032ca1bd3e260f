package import Agents
internal import Backups
internal import ClusterState
internal import KubernetesClient
internal import NIOCore
internal import NIOPosix
internal import Platform
internal import Resources
package import S3

extension OperatorDeployment {
    /// For clusters whose spec names a Secret.
    package var readSecret: SecretReader {
        let client = self.client
        return { (namespace, name) throws(ActionError) in try await NamedSecret.read(namespace, name, from: client) }
    }

    /// The same for the threads of backup stores, which block.
    package var readStoreSecret: S3Files.ReadSecret {
        let read = self.readSecret
        return { (name) throws(BackupError) in
            let promise = MultiThreadedEventLoopGroup.singleton.next().makePromise(of: NamedSecret?.self)
            promise.completeWithTask { try await read(name.namespace, name.name) }
            let found: NamedSecret?
            do { found = try promise.futureResult.wait() } catch {
                throw BackupError(.unavailable, (error as? ActionError)?.message ?? "\(error)")
            }
            guard let found else { throw BackupError(.denied, "\(name), which the spec names, does not exist") }
            return found.data.mapValues { String(decoding: $0, as: UTF8.self) }
        }
    }
}

extension NamedSecret {
    static func read(
        _ namespace: String, _ name: String, from client: KubernetesClient
    ) async throws(ActionError) -> NamedSecret? {
        // Anything else would be another path of the API.
        let labels = name.split(separator: ".", omittingEmptySubsequences: false)
        guard name.utf8.count <= 253, labels.allSatisfy({ isLabel($0, isLowercase: true) }) else { return nil }
        do throws(KubernetesError) {
            guard let found = try await client.get(.secret, namespace, name) else { return nil }
            var secret = NamedSecret(namespace: namespace, name: name, data: [:])
            for entry in found["metadata"]?["annotations"]?.mapping?.entries ?? [] {
                secret.annotations[entry.key] = entry.value.string
            }
            for entry in found["data"]?.mapping?.entries ?? [] { secret.data[entry.key] = found.secretData(entry.key) }
            return secret
        } catch {
            throw Self.unreadable("the Secret \(namespace)/\(name): \(error)")
        }
    }
}
