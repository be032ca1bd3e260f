internal import Platform

/// Schemas of the kinds that are built into Kubernetes, with the fields that an operator may use.
///
/// One line says what a field is: `string`, `integer`, `boolean`, `intstr`, `time`, `micro` (time with microseconds),
/// `bytes` (a map of base64), `map` (of texts), `selector` (a map that is owned as a whole), `any`, or another shape.
/// `= VALUE` is a default, `!` behind a name means required. `[Port, port, protocol]` is a list whose elements these fields
/// tell apart.
enum Shapes {
    static let all: [String: Schema] = {
        guard let shapes = Node.read(yaml: Array(text.utf8)).first?.root?.mapping else {
            preconditionFailure("the shapes are no YAML: \(Node.read(yaml: Array(text.utf8)))")
        }
        return Dictionary(uniqueKeysWithValues: shapes.entries.map { ($0.key, Schema(node: schema($0.value, shapes))) })
    }()

    /// Of a kind's whole object.
    static func schema(of kind: String) -> Schema { self.withMetadata(self.all[kind]?.node ?? Schema.any.node) }

    /// A schema with what all objects have, whatever it says of that itself.
    static func withMetadata(_ schema: Node) -> Schema {
        var node = schema
        for field in ["apiVersion", "kind"] { node.set(.mapping(["type": "string"]), "properties", field) }
        node.set(self.all["ObjectMeta"]?.node, "properties", "metadata")
        return Schema(node: node)
    }

    private static func schema(_ shape: Node, _ shapes: Mapping) -> Node {
        if let fields = shape.mapping {
            var properties: Mapping = [:]
            var required: [Node] = []
            for field in fields.entries {
                let isRequired = field.key.hasSuffix("!")
                let name = isRequired ? String(field.key.dropLast()) : field.key
                properties[name] = self.schema(field.value, shapes)
                if isRequired { required.append(.string(name)) }
            }
            return .mapping(["type": "object", "properties": .mapping(properties), "required": .sequence(required)])
        }
        if let list = shape.sequence {
            var node: Mapping = ["type": "array", "items": self.schema(list[0], shapes)]
            let keys = list.dropFirst()
            if keys.first == "set" {
                node["x-kubernetes-list-type"] = "set"
            } else if !keys.isEmpty {
                node["x-kubernetes-list-type"] = "map"
                node["x-kubernetes-list-map-keys"] = .sequence(Array(keys))
            }
            return .mapping(node)
        }
        return self.scalar(shape.string ?? "", shapes)
    }

    private static func scalar(_ text: String, _ shapes: Mapping) -> Node {
        let words = text.split(separator: " ").map(String.init)
        let string: Node = .mapping(["type": "string"])
        var node: Node
        switch words.first {
        case "string", "integer", "boolean": node = .mapping(["type": .string(words[0])])
        case "intstr": node = .mapping(["x-kubernetes-int-or-string": true])
        case "time": node = .mapping(["type": "string", "format": "date-time"])
        case "micro": node = .mapping(["type": "string", "format": "micro-time"])
        case "bytes":
            node = .mapping([
                "type": "object", "additionalProperties": .mapping(["type": "string", "format": "byte"]),
            ])
        case "map": node = .mapping(["type": "object", "additionalProperties": string])
        case "selector":
            node = .mapping(["type": "object", "additionalProperties": string, "x-kubernetes-map-type": "atomic"])
        case "any": node = Schema.any.node
        case let name?:
            guard let shape = shapes[name] else { preconditionFailure("there is no shape \(name)") }
            node = self.schema(shape, shapes)
        case nil: preconditionFailure("a field of the shapes has no type")
        }
        if words.count == 3, words[1] == "=" {
            node.set(Int64(words[2]).map { .int($0) } ?? .string(words[2]), "default")
        }
        return node
    }
}
