internal import Platform
internal import Resources

/// Kubernetes' discovery documents: the groups, versions and resources of the API.
enum Discovery {
    static let versions: Node = .mapping([
        "kind": "APIVersions", "versions": ["v1"], "serverAddressByClientCIDRs": .sequence([]),
    ])

    static let groups: Node = .mapping([
        "kind": "APIGroupList", "apiVersion": "v1", "groups": .sequence([Self.groupFields]),
    ])

    static var group: Node {
        var group = Self.groupFields.mapping ?? [:]
        group["kind"] = "APIGroup"
        group["apiVersion"] = "v1"
        return .mapping(group)
    }

    private static var groupFields: Node {
        let version = Node.mapping(["groupVersion": .string(apiVersion), "version": .string(Names.version)])
        return .mapping([
            "name": .string(Names.group), "versions": .sequence([version]), "preferredVersion": version,
        ])
    }

    /// The resources of `quorate.dev/v1alpha1`.
    static var resources: Node {
        let entries = ResourceSchema.all.flatMap { type in
            [
                self.resource(
                    type.plural, type.kind, type.shortName, ["create", "delete", "get", "list", "patch", "update", "watch"]),
                self.resource("\(type.plural)/status", type.kind, nil, ["get", "patch", "update"]),
            ]
        }
        var scale = self.resource("\(EtcdCluster.plural)/scale", Scale.kind, nil, ["get", "patch", "update"])
        let version = Scale.apiVersion.split(separator: "/").map(String.init)
        (scale["group"], scale["version"]) = (.string(version[0]), .string(version[1]))
        return self.list(apiVersion, entries + [scale])
    }

    static var coreResources: Node {
        self.list(
            "v1",
            [
                Self.resource("events", "Event", "ev", ["list", "watch"]),
                Self.resource("namespaces", "Namespace", "ns", ["get", "list"], isNamespaced: false),
            ])
    }

    private static func list(_ version: String, _ resources: [Mapping]) -> Node {
        .mapping([
            "kind": "APIResourceList", "apiVersion": "v1", "groupVersion": .string(version),
            "resources": .sequence(resources.map { .mapping($0) }),
        ])
    }

    private static func resource(
        _ name: String, _ kind: String, _ shortName: String?, _ verbs: [String], isNamespaced: Bool = true
    ) -> Mapping {
        var resource: Mapping = [
            "name": .string(name), "singularName": .string(name.contains("/") ? "" : kind.lowercased()),
            "namespaced": .bool(isNamespaced), "kind": .string(kind), "verbs": .sequence(verbs.map { .string($0) }),
        ]
        if let shortName { resource["shortNames"] = .sequence([.string(shortName)]) }
        return resource
    }

    static func namespace(_ name: String) -> Node {
        .mapping([
            "kind": "Namespace", "apiVersion": "v1", "metadata": .mapping(["name": .string(name)]),
            "status": .mapping(["phase": "Active"]),
        ])
    }

    static var namespaces: Node {
        .mapping([
            "kind": "NamespaceList", "apiVersion": "v1", "metadata": .mapping(["resourceVersion": "1"]),
            "items": .sequence([Self.namespace("default")]),
        ])
    }

    /// - Parameter version: The program's.
    static func version(_ version: String) -> Node {
        .mapping([
            // The level of Kubernetes' API whose shapes are followed.
            "major": "1", "minor": "32", "gitVersion": .string("v1.32.0+quorate-\(version)"),
            "version": .string(version),
        ])
    }
}
