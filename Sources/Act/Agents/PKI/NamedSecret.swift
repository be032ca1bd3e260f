package import ClusterState
internal import EtcdWire
internal import Resources

/// A Secret that a cluster's spec names, in the cluster's namespace.
package struct NamedSecret: Sendable {
    /// On a Secret: which clusters may adopt an etcd with it; names, with commas between them. Whoever writes a cluster's spec
    /// says where it is shown, and need not be one who may read it.
    package static let permission = "quorate.dev/adopted-by"

    var namespace: String
    var name: String
    package var annotations: [String: String] = [:]
    package var data: [String: [UInt8]]

    package init(namespace: String, name: String, annotations: [String: String] = [:], data: [String: [UInt8]]) {
        self.namespace = namespace
        self.name = name
        self.annotations = annotations
        self.data = data
    }

    /// Where it is, for people.
    var place: String { "the Secret \(self.namespace)/\(self.name)" }

    func bytes(_ key: String) throws(ActionError) -> [UInt8] {
        guard let bytes = self.data[key] else { throw Self.unreadable("\(self.place) has no key \(key)") }
        return bytes
    }

    func text(_ key: String) throws(ActionError) -> String { String(decoding: try self.bytes(key), as: UTF8.self) }

    /// What a client shows that has this Secret.
    /// - Parameter namesAuthorities: Whether it must say whom to believe.
    func credentials(namesAuthorities: Bool) throws(ActionError) -> ClientCredentials {
        ClientCredentials(
            certificate: try self.text("tls.crt"), key: try self.text("tls.key"),
            authorities: namesAuthorities || self.data["ca.crt"] != nil ? try self.text("ca.crt") : nil)
    }

    /// The cluster names in a value of the ``permission`` annotation.
    package static func permittedClusters(in annotation: String?) -> [String] {
        (annotation ?? "").split { $0 == "," || $0 == " " }.map(String.init)
    }

    func requirePermission(for cluster: String) throws(ActionError) {
        let permitted = Self.permittedClusters(in: self.annotations[Self.permission])
        guard !permitted.contains(cluster) else { return }
        // What stands there already may be anything, and this is for a shell.
        let names = permitted.filter { isLabel($0, isLowercase: true) } + [cluster]
        throw ActionError(
            action: "Secret", reason: .notPermitted,
            message: "\(self.place) does not permit \(cluster) to connect to an etcd with it. To permit it, someone who may "
                + "write the Secret runs:  kubectl -n \(self.namespace) annotate --overwrite secret \(self.name) "
                + "\(Self.permission)=\(names.joined(separator: ","))")
    }

    package static func unreadable(_ message: String) -> ActionError {
        ActionError(action: "Secret", reason: .unreadable, message: message)
    }
}

/// Reads a Secret; nil where there is none.
package typealias SecretReader = @Sendable (_ namespace: String, _ name: String) async throws(ActionError) -> NamedSecret?

extension ClusterAuthorities {
    /// - Parameter field: The field that names a file in its place, for a controller without Kubernetes.
    func secret(
        _ name: String, of cluster: EtcdCluster, insteadOf field: String
    ) async throws(ActionError) -> NamedSecret {
        guard let readSecret else {
            throw ActionError(
                action: "Secret", reason: .noSecrets,
                message: "this controller does not run on Kubernetes, and reads no Secrets: give \(field)")
        }
        let namespace = cluster.metadata.namespace
        guard let secret = try await readSecret(namespace, name) else {
            throw NamedSecret.unreadable("there is no Secret \(namespace)/\(name)")
        }
        return secret
    }

    /// A Secret that is shown to an etcd which the cluster adopts, or to an external one.
    func permittedSecret(
        _ name: String, of cluster: EtcdCluster, insteadOf field: String
    ) async throws(ActionError) -> NamedSecret {
        let secret = try await self.secret(name, of: cluster, insteadOf: field)
        try secret.requirePermission(for: cluster.metadata.name)
        return secret
    }
}
