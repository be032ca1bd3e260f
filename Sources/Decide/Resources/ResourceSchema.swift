package import Platform

/// The schema of a resource type, generated from the field list that reads and writes its objects.
package struct ResourceSchema: Sendable {
    /// `EtcdCluster`
    package var kind: String
    /// `etcdclusters`
    package var plural: String
    /// `ec`
    package var shortName: String
    /// Of the whole object, in the words that OpenAPI 2 and 3 share.
    package var schema: Mapping

    package static let all = [
        ResourceSchema(
            EtcdCluster.self, Format<EtcdClusterSpec>.object,
            "An etcd cluster: its desired and its observed state."),
        ResourceSchema(
            EtcdSnapshot.self, Format<EtcdSnapshotSpec>.object, "One snapshot of a cluster, scheduled or on request."),
        ResourceSchema(EtcdRestore.self, Format<EtcdRestoreSpec>.object, "One restore of a cluster from its backups."),
        ResourceSchema(
            EtcdDrill.self, Format<EtcdDrillSpec>.object,
            "A failure drill on a copy of a cluster, run once or on a schedule."),
        ResourceSchema(
            EtcdHost.self, Format<EtcdHostSpec>.object, "A host on which an agent runs members."),
    ]

    package static func of(_ type: (some Resource).Type) -> ResourceSchema? { self.all.first { $0.kind == type.kind } }

    /// Whether objects have such a field with one value: `["spec", "clusterRef"]`.
    package func hasField(_ path: [String]) -> Bool {
        var place = Node.mapping(self.schema)
        for key in path {
            guard let next = place["properties"]?[key] ?? place["additionalProperties"] else { return false }
            place = next
        }
        return place["type"]?.string != "object" && place["type"]?.string != "array"
    }

    private init<Object: Resource & Fielded, Spec>(_ type: Object.Type, _ spec: Format<Spec>, _ note: String) {
        self.kind = Object.kind
        self.plural = Object.plural
        self.shortName = Object.shortName
        var schema = Format<Object>.object.schema(false)
        schema["description"] = .string(note)
        var properties = schema["properties"]?.mapping ?? [:]
        // Defaults are of what an owner writes.
        var described = spec.schema(true)
        described["description"] = properties["spec"]?["description"]
        properties["spec"] = .mapping(described)
        properties["metadata"] = properties["metadata"].map(Self.withKubernetesOwn)
        schema["properties"] = .mapping(properties)
        self.schema = schema
    }

    /// Names what Kubernetes writes beside our metadata: kubectl before 1.25 refuses every field that is not named.
    private static func withKubernetesOwn(_ metadata: Node) -> Node {
        var metadata = metadata.mapping ?? [:]
        var properties = metadata["properties"]?.mapping ?? [:]
        let objects: Mapping = ["type": "array", "items": .mapping(["type": "object"])]
        let others: [(String, Mapping)] = [
            ("ownerReferences", objects), ("selfLink", ["type": "string"]),
        ]
        for (name, schema) in others {
            var schema = schema
            schema["description"] = "Set by Kubernetes: accepted, but not stored."
            properties[name] = .mapping(schema)
        }
        metadata["properties"] = .mapping(properties)
        return .mapping(metadata)
    }
}
