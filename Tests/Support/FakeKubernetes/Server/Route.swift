internal import KubernetesClient

/// What a path names.
struct Route {
    var kind: ServedKind
    var namespace: String?
    var name: String?
    var subresource: String?

    /// Nil for paths of no kind.
    init?(_ path: String, _ kinds: [ServedKind]) {
        var parts = path.split(separator: "/").map(String.init)[...]
        let group: String
        switch parts.popFirst() {
        case "api": group = ""
        case "apis": group = parts.popFirst() ?? ""
        default: return nil
        }
        guard let version = parts.popFirst() else { return nil }
        // `/api/v1/namespaces/shop` is an object itself; with more behind it, it is where others are.
        if parts.first == "namespaces", parts.count > 2, parts.dropFirst(2).first != "status" {
            self.namespace = parts.dropFirst().first
            parts = parts.dropFirst(2)
        }
        guard let plural = parts.popFirst(),
            let kind = kinds.first(where: { $0.kind.group == group && $0.kind.version == version && $0.kind.plural == plural })
        else { return nil }
        self.kind = kind
        self.name = parts.popFirst()
        self.subresource = parts.popFirst()
        if !parts.isEmpty || (self.namespace != nil && !kind.kind.isNamespaced) { return nil }
        if self.name != nil, kind.kind.isNamespaced, self.namespace == nil { return nil }
    }

    func key(_ name: String) -> ObjectKey {
        ObjectKey(resource: self.kind.resource, namespace: self.namespace ?? "", name: name)
    }
}
