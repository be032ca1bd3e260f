internal import KubernetesClient
internal import Platform

/// What a request needs a right for: `patch etcdclusters.quorate.dev/status`.
struct NeededRight: Hashable {
    var verb: String
    var group: String
    var plural: String
    var subresource: String?
    var namespace: String?
    var name: String?

    /// What a request needs. An apply that makes its object must be allowed to create, too. And who gives an object an owner,
    /// with which it goes, must be allowed to delete it: OpenShift asks for that.
    static func all(for request: KubernetesRequest, _ server: APIServer) -> [NeededRight] {
        guard let route = Route(request.path, server.kinds) else { return [] }
        var rights = [NeededRight(request, route)]
        func add(_ verb: String) {
            var right = rights[0]
            right.verb = verb
            if !rights.contains(right) { rights.append(right) }
        }
        let isApplying = request.contentType.hasPrefix("application/apply-patch")
        if isApplying, let name = route.name, server.table[route.key(name)] == nil { add("create") }
        let owners = request.body.isEmpty ? nil : (try? Node.read(json: request.body))?["metadata"]?["ownerReferences"]
        if owners?.sequence?.isEmpty == false { add("delete") }
        return rights
    }

    /// What a `Role` or `ClusterRole` gives, each right as ``text``.
    static func texts(in role: Node) -> [String] {
        (role["rules"]?.sequence ?? []).flatMap { rule in
            func values(_ field: String) -> [String] { (rule[field]?.sequence ?? []).compactMap(\.string) }
            return values("apiGroups").flatMap { group in
                values("resources").flatMap { resource in
                    let parts = resource.split(separator: "/", maxSplits: 1).map(String.init)
                    let kind =
                        (parts.first ?? "") + (group.isEmpty ? "" : ".\(group)") + parts.dropFirst().map { "/\($0)" }.joined()
                    return values("verbs").map { "\($0) \(kind)" }
                }
            }
        }
    }

    private init(_ request: KubernetesRequest, _ route: Route) {
        self.verb =
            switch request.method {
            case "GET" where route.name != nil: "get"
            case "GET": ["1", "true"].contains(request.query["watch"]) ? "watch" : "list"
            case "POST": "create"
            case "PUT": "update"
            default: request.method.lowercased()
            }
        self.group = route.kind.kind.group
        self.plural = route.kind.kind.plural
        self.subresource = route.subresource
        self.namespace = route.namespace
        self.name = route.name
    }

    var resource: String { self.subresource.map { "\(self.plural)/\($0)" } ?? self.plural }

    /// Without namespace and name: `list pods`.
    var text: String {
        let group = self.group.isEmpty ? "" : ".\(self.group)"
        return "\(self.verb) \(self.plural)\(group)" + (self.subresource.map { "/\($0)" } ?? "")
    }

    /// Whether one of some `Role`s and `ClusterRole`s gives it.
    func isGiven(by roles: [Node]) -> Bool { roles.contains { self.isGiven(by: $0) } }

    private func isGiven(by role: Node) -> Bool {
        if role["kind"] == "Role", role.metadata["namespace"]?.string != self.namespace { return false }
        return (role["rules"]?.sequence ?? []).contains { rule in
            func has(_ field: String, _ value: String) -> Bool {
                rule[field]?.sequence?.contains { $0.string == value || $0 == "*" } == true
            }
            let names = rule["resourceNames"]?.sequence ?? []
            return has("apiGroups", self.group) && has("resources", self.resource) && has("verbs", self.verb)
                && (names.isEmpty || names.contains { $0.string == self.name })
        }
    }

    var refusal: RequestFault {
        let place = self.namespace.map { "in the namespace \"\($0)\"" } ?? "at the cluster scope"
        return .refused(
            status: 403, reason: "Forbidden",
            message: "\(self.resource) is forbidden: User \"quorate\" cannot \(self.verb) resource \"\(self.resource)\" "
                + "in API group \"\(self.group)\" \(place)")
    }
}
