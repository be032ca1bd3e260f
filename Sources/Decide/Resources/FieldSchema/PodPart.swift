package import Platform

/// A part of a pod that stands in a spec as Kubernetes has it, such as `affinity`.
package struct PodPart: Sendable, Hashable {
    package var node: Node

    /// Compact, with sorted keys: equal parts give equal texts.
    package var json: String { String(decoding: self.node.json(), as: UTF8.self) }
}

extension Format where Value == PodPart {
    /// - Parameter schema: An OpenAPI schema, of which ``PodSchema`` has the words. What is read is held to it.
    package static func part(_ schema: Node) -> Format {
        Format(schema: schema.mapping ?? [:]) { node, reading in
            let before = reading.errors.count
            let sorted = PodSchema.read(node, schema, &reading)
            return reading.errors.count == before ? PodPart(node: sorted) : nil
        } write: {
            $0.node
        }
    }
}

/// The words of the schemas of pods' parts, and what they mean.
enum PodSchema {
    static func text(_ note: String, oneOf words: [String] = []) -> Node {
        var schema: Mapping = ["type": "string", "description": .string(note)]
        if !words.isEmpty { schema["enum"] = .sequence(words.map { .string($0) }) }
        return .mapping(schema)
    }

    static func number(_ note: String, _ range: ClosedRange<Int64>) -> Node {
        var schema: Mapping = [
            "type": "integer", "format": "int64", "description": .string(note), "minimum": .int(range.lowerBound),
        ]
        if range.upperBound != .max { schema["maximum"] = .int(range.upperBound) }
        return .mapping(schema)
    }

    static func list(_ note: String, of items: Node) -> Node {
        .mapping(["type": "array", "description": .string(note), "items": items])
    }

    static func map(_ note: String, of values: Node) -> Node {
        .mapping(["type": "object", "description": .string(note), "additionalProperties": values])
    }

    static func object(_ note: String, required: [String] = [], _ properties: Mapping) -> Node {
        var schema: Mapping = ["type": "object", "description": .string(note)]
        if !required.isEmpty { schema["required"] = .sequence(required.map { .string($0) }) }
        schema["properties"] = .mapping(properties)
        return .mapping(schema)
    }

    /// An amount as Kubernetes writes it: `500m`, `2`, `10Gi`.
    static let amount: Node = .mapping(["x-kubernetes-int-or-string": true, "pattern": .string(ResourceAmount.pattern)])

    /// An object whose fields the schema does not list, such as a container.
    static let anyObject: Node = .mapping(["type": "object", "x-kubernetes-preserve-unknown-fields": true])

    /// Holds a value to its schema.
    /// - Returns: The value, its keys sorted: Kubernetes gives them back in that order.
    static func read(_ node: Node, _ schema: Node, _ reading: inout DocumentReader) -> Node {
        if schema["x-kubernetes-int-or-string"] != nil { return self.readAmount(node, &reading) }
        switch schema["type"]?.string {
        case "array":
            guard let nodes = node.sequence else { return self.refuse(node, "must be a list", &reading) }
            let items = schema["items"] ?? .null
            return .sequence(
                nodes.enumerated().map { index, node in
                    reading.descend("[\(index)]") { self.read(node, items, &$0) }
                })
        case "object": return self.readObject(node, schema, &reading)
        case "integer":
            let limits = (schema["minimum"]?.int ?? 0, schema["maximum"]?.int ?? Int128(Int64.max))
            guard let number = node.int, number >= limits.0, number <= limits.1 else {
                return self.refuse(node, "must be a whole number, \(limits.0) to \(limits.1)", &reading)
            }
        case "boolean": if node.bool == nil { return self.refuse(node, "must be true or false", &reading) }
        default:
            guard let text = node.string else {
                let hint = node.source.map { "; write \(quoted($0))" } ?? ""
                return self.refuse(node, "must be a string\(hint)", &reading)
            }
            let words = schema["enum"]?.sequence?.compactMap(\.string) ?? []
            if !words.isEmpty, !words.contains(text) {
                let hint = nearest(text, in: words).map { "; did you mean \($0)?" } ?? ""
                return self.refuse(node, "must be \(alternatives(words))\(hint)", &reading)
            }
        }
        return node
    }

    private static func readObject(_ node: Node, _ schema: Node, _ reading: inout DocumentReader) -> Node {
        guard let mapping = node.mapping else { return self.refuse(node, "must be a mapping", &reading) }
        if schema["x-kubernetes-preserve-unknown-fields"] != nil { return self.normalized(node) }
        let properties = schema["properties"]?.mapping
        for name in schema["required"]?.sequence?.compactMap(\.string) ?? [] where mapping[name] == nil {
            reading.descend(name) { $0.fail(node.mark, "required") }
        }
        let entries = mapping.entries.map { entry -> (String, Node) in
            reading.descend(entry.key) { reading in
                guard let inner = properties?[entry.key] ?? schema["additionalProperties"] else {
                    let known = properties?.keys ?? []
                    let near = nearest(entry.key, in: known).map { "did you mean \($0)?" }
                    let hint = near ?? "the known fields are \(known.sorted().joined(separator: ", "))"
                    reading.fail(entry.keyMark, "unknown field; \(hint)")
                    return (entry.key, entry.value)
                }
                return (entry.key, self.read(entry.value, inner, &reading))
            }
        }
        return .mapping(Mapping(entries.sorted { $0.0 < $1.0 }))
    }

    /// Sorts keys and drops null fields. Fractions become strings, since a pod has them only as quantities.
    private static func normalized(_ node: Node) -> Node {
        switch node.value {
        case .mapping(let mapping):
            let entries = mapping.entries.filter { !$0.value.isNull }.sorted { $0.key < $1.key }
            return .mapping(Mapping(entries.map { ($0.key, self.normalized($0.value)) }))
        case .sequence(let items): return .sequence(items.map { self.normalized($0) })
        case .float: return .string(node.source ?? String(decoding: node.json(), as: UTF8.self))
        default: return node
        }
    }

    /// Numbers become texts, as Kubernetes writes them: `cpu: 0.5` and `cpu: "0.5"` are the same.
    private static func readAmount(_ node: Node, _ reading: inout DocumentReader) -> Node {
        var text = node.string
        switch node.value {
        case .int, .float: text = node.source ?? String(decoding: node.json(), as: UTF8.self)
        default: break
        }
        guard let text, ResourceAmount(text) != nil else {
            return self.refuse(node, "must be an amount such as 500m, 2 or 10Gi", &reading)
        }
        return .string(text)
    }

    private static func refuse(_ node: Node, _ message: String, _ reading: inout DocumentReader) -> Node {
        let _: Never? = reading.refuse(node, message)
        return node
    }
}

/// A container's request or limit, in billionths: `500m` of a processor, `10Gi`.
package struct ResourceAmount: Comparable, Sendable {
    static let pattern = "^[0-9]+([.][0-9]+)?(n|u|m|k|Ki|M|Mi|G|Gi|T|Ti|P|Pi|E|Ei|[eE][0-9]{1,2})?$"

    let billionths: Int128

    /// Nil where it is none, or too large for any machine.
    package init?(_ text: String) {
        guard let quantity = Quantity(text), quantity.whole.count <= 18, let billionths = quantity.billionths else {
            return nil
        }
        self.billionths = billionths
    }

    package static func < (left: ResourceAmount, right: ResourceAmount) -> Bool { left.billionths < right.billionths }
}
