package import Platform
internal import Resources
package import Runtimes

/// The settings that a member's pod was made from, as its PVC records them:
/// `{"engine":"Etcd","version":"3.5","certificateSecrets":[],"kubernetes":{"image":"etcd:3.5"}}`.
package struct PodRecord: Sendable {
    /// The engine that the image has.
    package var engine: EngineType
    package var version: String
    package var pods: PodConfiguration

    /// The spec's settings.
    package init(_ pods: PodConfiguration, engine: EngineChoice) {
        let engine = pods.imageEngine ?? engine
        self.engine = engine.type
        self.version = engine.version
        self.pods = pods
    }

    /// Nil unless the text passes the same rules as a spec, because tenants can edit a PVC's annotations.
    /// - Parameter current: Supplies the settings that replace no pod, such as the storage size.
    package init?(text: String, current: PodConfiguration) {
        var reader = DocumentReader(file: "", origin: .file)
        guard let node = try? Node.read(json: Array(text.utf8)), let fields = node["kubernetes"],
            let engine = node["engine"]?.string.flatMap({ EngineType(rawValue: $0) }), let version = node["version"]?.string,
            let spec = Format<KubernetesRuntimeSpec>.object.read(fields, &reader), reader.errors.isEmpty
        else { return nil }
        let secrets = (node["certificateSecrets"]?.sequence ?? []).compactMap(\.string)
        // Each name becomes part of a mount path.
        guard secrets.allSatisfy({ !$0.isEmpty && !$0.hasPrefix(".") && !$0.contains("/") }) else { return nil }
        self.engine = engine
        self.version = version
        self.pods = PodConfiguration(spec)
        self.pods.certificateSecrets = secrets.isEmpty ? nil : secrets
        self.pods.storageSize = current.storageSize
        self.pods.storageClass = current.storageClass
        self.pods.additionalLabels = current.additionalLabels
        self.pods.additionalAnnotations = current.additionalAnnotations
    }

    package var text: String {
        func json(_ node: Node) -> String { String(decoding: node.json(), as: UTF8.self) }
        func string(_ text: String?) -> String? { text.flatMap { $0.isEmpty ? nil : json(.string($0)) } }
        func map(_ values: [String: String]) -> String? {
            values.isEmpty ? nil : object(values.sorted { $0.key < $1.key }.map { ($0.key, json(.string($0.value))) })
        }
        func object(_ fields: [(String, String?)]) -> String {
            "{\(fields.compactMap { name, value in value.map { "\(json(.string(name))):\($0)" } }.joined(separator: ","))}"
        }
        let pods = self.pods
        let fields: [(String, String?)] = [
            ("image", string(pods.image)), ("imagePullPolicy", string(pods.agentImagePullPolicy)),
            ("resources", pods.resources), ("affinity", pods.affinity),
            ("topologySpreadConstraints", pods.topologySpreadConstraints), ("tolerations", pods.tolerations),
            ("nodeSelector", pods.nodeSelector), ("imagePullSecrets", pods.imagePullSecrets),
            ("securityContext", pods.securityContext), ("priorityClassName", string(pods.priorityClassName)),
            ("serviceAccountName", string(pods.serviceAccountName)), ("labels", map(pods.labels)),
            ("annotations", map(pods.annotations)), ("podTemplate", pods.podTemplate),
        ]
        let secrets = (pods.certificateSecrets ?? []).map { Node.string($0) }
        return object([
            ("engine", string(self.engine.rawValue)), ("version", json(.string(self.version))),
            ("certificateSecrets", json(.sequence(secrets))), ("kubernetes", object(fields)),
        ])
    }
}
