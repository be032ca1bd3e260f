internal import Platform

/// How one value is merged, from the table of built-in kinds or from a CRD. Without either, objects are merged by member and
/// lists are atomic, as in server-side apply.
struct MergeSchema {
    /// The built-in message of the value, or of its elements.
    private(set) var message: String?
    private var openAPI: Node?
    private var isResource = false
    private var isAtomic = false
    private(set) var isUnion = false
    private var isMap = false
    /// See ``ProtobufSchema/Field/listKeys``.
    private(set) var listKeys: [String]?

    init(of object: StoredObject, definition: ObjectMerge.Definition?) {
        let version = object.apiVersion.split(separator: "/").last.map(String.init)
        let entry = definition?.spec["versions"]?.sequence?.first { $0["name"]?.string == version }
        self.init(openAPI: entry?["schema"]?["openAPIV3Schema"])
        (self.message, self.isResource, self.isAtomic) = (object.message, true, false)
        if object.apiVersion.hasPrefix("apiextensions.k8s.io/") { self.message = "CustomResourceDefinition" }
    }

    private init(openAPI: Node?) {
        guard let openAPI else { return }
        self.openAPI = openAPI
        self.isResource = openAPI["x-kubernetes-embedded-resource"]?.bool == true
        self.isAtomic = openAPI["x-kubernetes-map-type"]?.string == "atomic"
        self.isUnion = ["oneOf", "anyOf", "not", "minProperties", "maxProperties"].contains { openAPI[$0] != nil }
        self.isMap = openAPI["additionalProperties"] != nil
        switch openAPI["x-kubernetes-list-type"]?.string {
        case "set": self.listKeys = []
        case "map": self.listKeys = openAPI["x-kubernetes-list-map-keys"]?.sequence?.compactMap(\.string)
        default: break
        }
    }

    private init(message: String?) { self.message = message }

    /// Whether its elements are independent of one another, so that an absent value is the same as an empty one.
    var isCollection: Bool { self.isMap || self.listKeys != nil }

    var hasValidationRules: Bool { self.openAPI?["x-kubernetes-validations"] != nil }

    /// The schema of a member or element, by its step in a ``FieldPath``.
    func child(_ step: String) -> MergeSchema {
        guard step.hasPrefix("f:") else {
            var element = self.openAPI.map { MergeSchema(openAPI: $0["items"]) } ?? self
            element.listKeys = nil
            element.isAtomic = element.isAtomic || self.listKeys == []
            return element
        }
        let name = FieldPath.name(in: step)
        if self.isResource, name == "metadata" { return MergeSchema(message: "ObjectMeta") }
        guard let message else {
            return MergeSchema(openAPI: self.openAPI?["properties"]?[name] ?? self.openAPI?["additionalProperties"])
        }
        if self.isMap { return MergeSchema(message: message) }
        if message == "CustomResourceDefinition" { return MergeSchema(message: "CustomResourceDefinitionSpec") }
        guard let field = ProtobufSchema.builtIn.field(name, of: message) else { return MergeSchema(message: nil) }
        var child = MergeSchema(message: field.type)
        child.isAtomic = field.isAtomic || field.scalar == .embeddedJSON
        (child.isUnion, child.isMap, child.listKeys) = (field.isUnion, field.isMap, field.listKeys)
        return child
    }

    /// The members or elements of a value by their steps, in order. Nil if the value can only be replaced as a whole, which
    /// includes a list with duplicate keys: Kubernetes accepts those in `env` and `ports`.
    func children(of node: Node?) -> Mapping? {
        guard self.listKeys != nil || !self.isAtomic else { return nil }
        guard let node, !node.isNull else { return self.isCollection ? Mapping() : nil }
        guard let listKeys else { return node.mapping.map { Mapping($0.entries.map { ("f:" + $0.key, $0.value) }) } }
        guard let elements = node.sequence else { return nil }
        var result = Mapping()
        for element in elements {
            let keys = Mapping(listKeys.compactMap { key in element[key].map { (key, $0) } })
            let step =
                listKeys.isEmpty ? FieldPath.step("v:", identity: element) : FieldPath.step("k:", identity: .mapping(keys))
            guard result[step] == nil else { return nil }
            result[step] = element
        }
        return result
    }
}
