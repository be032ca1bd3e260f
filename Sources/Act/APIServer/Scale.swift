internal import Platform
internal import Resources

/// What `kubectl scale` and autoscalers read and write in place of a resource: `Scale` of `autoscaling/v1`.
struct Scale: Sendable {
    var metadata: ObjectMeta
    /// How many members are wanted.
    var wanted: Int
    /// How many are ready.
    var ready: Int

    static let apiVersion = "autoscaling/v1"
    static let kind = "Scale"

    var document: Node {
        var metadata: Mapping = [
            "name": .string(self.metadata.name), "namespace": .string(self.metadata.namespace),
            "uid": .string(self.metadata.uid), "resourceVersion": .string(self.metadata.resourceVersion),
        ]
        if let time = self.metadata.creationTimestamp { metadata["creationTimestamp"] = .string(time.description) }
        return .mapping([
            "apiVersion": .string(Self.apiVersion), "kind": .string(Self.kind), "metadata": .mapping(metadata),
            "spec": .mapping(["replicas": .int(self.wanted)]), "status": .mapping(["replicas": .int(self.ready)]),
        ])
    }

    /// The merge patch of the resource that a written scale comes to.
    static func patch(_ document: Node) throws(StatusError) -> Node {
        guard document["kind"]?.string == self.kind, document["apiVersion"]?.string == self.apiVersion else {
            throw .badRequest("the body must be a \(self.kind) of \(self.apiVersion)")
        }
        var metadata: Mapping = [:]
        for key in ["name", "namespace", "uid", "resourceVersion"] { metadata[key] = document["metadata"]?[key] }
        // Kubernetes' own clients leave out a number that is 0.
        let replicas = document["spec"]?["replicas"] ?? .null
        return .mapping(["metadata": .mapping(metadata), "spec": .mapping(["replicas": replicas.isNull ? 0 : replicas])])
    }
}
