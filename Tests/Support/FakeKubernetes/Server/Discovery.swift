internal import KubernetesClient
internal import Platform

/// What the server says of itself: its version, groups and kinds.
extension APIServer {
    /// Nil for paths that are not about the server.
    func discover(_ request: KubernetesRequest) -> Node? {
        guard request.method == "GET" else { return nil }
        let parts = request.path.split(separator: "/").map(String.init)
        switch (parts.first, parts.count) {
        case ("version", 1):
            let minor = self.isOld ? "20" : "34"
            return .mapping(["major": "1", "minor": .string(minor), "gitVersion": .string("v1.\(minor).0")])
        case ("livez", 1), ("readyz", 1): return "ok"
        case ("apis", 1):
            let groups = Set(self.kinds.map(\.kind.group)).subtracting([""]).sorted()
            return .mapping([
                "kind": "APIGroupList", "apiVersion": "v1", "groups": .sequence(groups.compactMap { self.group($0) }),
            ])
        case ("apis", 2): return self.group(parts[1])
        case ("api", 2): return self.resources("", parts[1])
        case ("apis", 3): return self.resources(parts[1], parts[2])
        default: return nil
        }
    }

    private func group(_ name: String) -> Node? {
        let versions = Set(self.kinds.filter { $0.kind.group == name }.map(\.kind.version)).sorted().map { version in
            Node.mapping(["groupVersion": .string("\(name)/\(version)"), "version": .string(version)])
        }
        guard let first = versions.first else { return nil }
        return .mapping([
            "kind": "APIGroup", "apiVersion": "v1", "name": .string(name), "versions": .sequence(versions),
            "preferredVersion": first,
        ])
    }

    private func resources(_ group: String, _ version: String) -> Node? {
        let kinds = self.kinds.filter { $0.kind.group == group && $0.kind.version == version }
        guard let first = kinds.first else { return nil }
        let resources = kinds.flatMap { kind in
            (kind.hasStatus ? ["", "/status"] : [""]).map { suffix in
                Node.mapping([
                    "name": .string(kind.kind.plural + suffix), "singularName": .string(kind.kind.kind.lowercased()),
                    "namespaced": .bool(kind.kind.isNamespaced), "kind": .string(kind.kind.kind),
                    "verbs": suffix.isEmpty
                        ? ["create", "delete", "get", "list", "patch", "update", "watch"] : ["get", "patch", "update"],
                ])
            }
        }
        return .mapping([
            "kind": "APIResourceList", "apiVersion": "v1", "groupVersion": .string(first.kind.apiVersion),
            "resources": .sequence(resources),
        ])
    }
}
