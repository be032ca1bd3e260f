internal import Platform

/// An OpenAPI schema with Kubernetes' additions, as definitions of custom resources have it.
struct Schema {
    let node: Node

    static let any = Schema(node: .mapping(["x-kubernetes-preserve-unknown-fields": true]))

    /// Of the value under a key; nil for keys that are unknown.
    func property(_ name: String) -> Schema? {
        if let property = self.node["properties"]?[name] { return Schema(node: property) }
        guard let values = self.node["additionalProperties"] else { return nil }
        return values.mapping == nil ? .any : Schema(node: values)
    }

    var items: Schema { self.node["items"].map { Schema(node: $0) } ?? .any }
    var keepsUnknown: Bool { self.flag("x-kubernetes-preserve-unknown-fields") }
    var isIntOrString: Bool { self.flag("x-kubernetes-int-or-string") }
    var isNullable: Bool { self.flag("nullable") }
    var type: String? { self.node["type"]?.string }

    /// Whether managers own a list or mapping as a whole.
    var isAtomic: Bool { self.node["x-kubernetes-map-type"] == "atomic" }
    var isSet: Bool { self.node["x-kubernetes-list-type"] == "set" }

    /// The fields that tell a list's elements apart; nil where the list is one value.
    var keys: [String]? {
        guard self.node["x-kubernetes-list-type"] == "map" else { return nil }
        return self.node["x-kubernetes-list-map-keys"]?.sequence?.compactMap(\.string)
    }

    /// How an element of such a list is called in `managedFields`: `k:{"port":80,"protocol":"TCP"}`.
    func step(to element: Node) -> String {
        var values: Mapping = [:]
        for key in self.keys ?? [] { values[key] = element[key] ?? self.items.property(key)?.node["default"] }
        return "k:" + String(decoding: Node.mapping(values).json(), as: UTF8.self)
    }

    private func flag(_ name: String) -> Bool { self.node[name]?.bool == true }
}
