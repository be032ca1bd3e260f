internal import Platform

/// The resource types as Kubernetes defines them, generated from the field lists that read and write them.
package enum CustomResourceDefinitions {
    package struct File: Sendable, Hashable {
        /// `etcdclusters.yaml`, in the folder `manifests`.
        package var name: String
        /// YAML.
        package var text: String

        /// Without the comments that it begins with.
        var document: String {
            let lines = self.text.split(separator: "\n", omittingEmptySubsequences: false)
            return lines.drop { $0.hasPrefix("#") }.joined(separator: "\n")
        }
    }

    /// What the controller reads there. Machines with agents join it elsewhere.
    static var ofKubernetes: [File] { self.all.filter { $0.name != "\(EtcdHost.plural).yaml" } }

    package static var all: [File] {
        [
            self.file(
                EtcdCluster.self, singular: "etcdcluster", spec: Format<EtcdClusterSpec>.object,
                status: Format<EtcdClusterStatus>.object,
                scale: [
                    "specReplicasPath": ".spec.replicas", "statusReplicasPath": ".status.readyReplicas",
                    "labelSelectorPath": ".status.selector",
                ]),
            self.file(
                EtcdSnapshot.self, singular: "etcdsnapshot", spec: Format<EtcdSnapshotSpec>.object,
                status: Format<ReportedStatus<EtcdSnapshotStatus>>.object),
            self.file(
                EtcdRestore.self, singular: "etcdrestore", spec: Format<EtcdRestoreSpec>.object,
                status: Format<ReportedStatus<EtcdRestoreStatus>>.object),
            self.file(
                EtcdDrill.self, singular: "etcddrill", spec: Format<EtcdDrillSpec>.object,
                status: Format<ReportedStatus<EtcdDrillStatus>>.object),
            self.file(
                EtcdHost.self, singular: "etcdhost", spec: Format<EtcdHostSpec>.object,
                status: Format<ReportedStatus<EtcdHostStatus>>.object),
        ]
    }

    /// The columns that Kubernetes shows.
    private static func columns<Object>(_ rows: [Row<Object>]) -> Node {
        let printed = rows.compactMap { row in row.printed.map { (name: row.name, column: $0) } }
        let ordered = printed.filter { !$0.column.isLast } + printed.filter { $0.column.isLast }
        var columns = ordered.map { name, column -> Node in
            .mapping(["name": .string(name), "type": .string(column.type), "jsonPath": .string(column.path)])
        }
        if Object.self == EtcdCluster.self {
            // A cluster whose spec is refused, or whose rollout is stalled, looks healthy in every other column.
            let path = #".status.conditions[?(@.type=="\#(ConditionKind.ready)")].reason"#
            columns.append(.mapping(["name": "Reason", "type": "string", "jsonPath": .string(path)]))
        }
        return .sequence(columns)
    }

    private static func file<Object: ShownResource, Spec, Status>(
        _ type: Object.Type, singular: String, spec: Format<Spec>, status: Format<Status>, scale: Mapping? = nil
    ) -> File {
        var subresources: Mapping = ["status": .mapping([:])]
        if let scale { subresources["scale"] = .mapping(scale) }
        let (group, version) = self.groupAndVersion
        let schema = self.schema(type, spec: spec, status: status)
        let document: Mapping = [
            "apiVersion": "apiextensions.k8s.io/v1",
            "kind": "CustomResourceDefinition",
            "metadata": .mapping(["name": .string("\(type.plural).\(group)")]),
            "spec": .mapping([
                "group": .string(group),
                "names": .mapping([
                    "kind": .string(type.kind),
                    "listKind": .string("\(type.kind)List"),
                    "plural": .string(type.plural),
                    "singular": .string(singular),
                    "shortNames": [.string(type.shortName)],
                ]),
                "scope": "Namespaced",
                "versions": [
                    .mapping([
                        "name": .string(version),
                        "served": true,
                        "storage": true,
                        "subresources": .mapping(subresources),
                        "additionalPrinterColumns": self.columns(Object.rows),
                        "schema": .mapping(["openAPIV3Schema": .mapping(schema)]),
                    ])
                ],
            ]),
        ]
        let header = "# Generated from the resource types by `UPDATE=1 swift test --filter ManifestFileTests`.\n"
        return File(
            name: "\(type.plural).yaml", text: header + Installation.protectedFromPruning(Node.mapping(document).yaml()))
    }

    private static func schema<Object: ShownResource, Spec, Status>(
        _ type: Object.Type, spec: Format<Spec>, status: Format<Status>
    ) -> Mapping {
        var statusSchema = status.schema(false)
        statusSchema["description"] = "The observed state. Only the controller writes it."
        statusSchema["x-kubernetes-preserve-unknown-fields"] = true
        let resource = ResourceSchema.of(type).map { Node.mapping($0.schema) }
        var specSchema = spec.schema(true)
        specSchema["description"] = resource?["properties"]?["spec"]?["description"]
        // Without a status kstatus takes a new object for ready.
        statusSchema["default"] = .mapping(["observedGeneration": 0])
        // Kubernetes itself describes the other three fields of each object.
        var schema: Mapping = [
            "description": resource?["description"] ?? "",
            "type": "object",
            "required": ["spec"],
            "properties": .mapping([
                "apiVersion": .mapping(["type": "string"]),
                "kind": .mapping(["type": "string"]),
                "metadata": .mapping(["type": "object"]),
                "spec": self.forKubernetes(.mapping(specSchema), isSpecOf: type.kind),
                "status": self.forKubernetes(.mapping(statusSchema)),
            ]),
        ]
        schema["x-kubernetes-validations"] = ValidationRules.of(kind: type.kind)
        return schema
    }

    /// Lists whose elements are told apart by these fields, so that two can each apply some of them.
    private static let keys = [
        "conditions": ["type"], "imagePullSecrets": ["name"],
        "topologySpreadConstraints": ["topologyKey", "whenUnsatisfiable"],
    ]

    /// Adds what counts only there.
    private static func forKubernetes(_ schema: Node, isSpecOf kind: String = "") -> Node {
        guard var fields = schema.mapping else { return schema }
        if let items = fields["items"] { fields["items"] = self.forKubernetes(items) }
        guard let properties = fields["properties"]?.mapping else { return .mapping(fields) }
        let entries = properties.entries.map { entry -> (String, Node) in
            var field = self.forKubernetes(entry.value).mapping ?? [:]
            if let keys = self.keys[entry.key], field["type"] == "array" {
                field["x-kubernetes-list-type"] = "map"
                field["x-kubernetes-list-map-keys"] = .sequence(keys.map { .string($0) })
            }
            if kind == EtcdCluster.kind, entry.key == "runtime" {
                // Processes of the controller's machine would end with its pod, and their data with them.
                field["default"] = .mapping(["kubernetes": .mapping([:])])
                field["oneOf"] = [.mapping(["required": ["kubernetes"]]), .mapping(["required": ["hosts"]])]
            }
            return (entry.key, .mapping(field))
        }
        fields["properties"] = .mapping(Mapping(entries))
        return .mapping(fields)
    }

    private static var groupAndVersion: (group: String, version: String) {
        let parts = apiVersion.split(separator: "/")
        return (String(parts[0]), String(parts[1]))
    }
}
