internal import Platform

/// The way to a field, as `managedFields` writes it: `f:spec`, `f:ports`, `k:{"port":2379}`, `f:name`.
typealias FieldPath = [String]

/// Documents seen as fields that managers can own.
enum FieldPaths {
    /// Nobody owns what the server itself says.
    private static let unowned: Set<FieldPath> = [
        ["f:apiVersion"], ["f:kind"], ["f:metadata", "f:name"], ["f:metadata", "f:namespace"], ["f:metadata", "f:uid"],
        ["f:metadata", "f:resourceVersion"], ["f:metadata", "f:generation"], ["f:metadata", "f:creationTimestamp"],
        ["f:metadata", "f:deletionTimestamp"], ["f:metadata", "f:deletionGracePeriodSeconds"], ["f:metadata", "f:selfLink"],
    ]

    /// The smallest parts that have an owner, with their values. An element of a keyed list counts itself too.
    static func leaves(_ document: Node, _ schema: Schema) -> [FieldPath: Node] {
        var document = document
        document.set(nil, "metadata", "managedFields")
        var leaves: [FieldPath: Node] = [:]
        Self.collect(document, schema, [], &leaves)
        return leaves.filter { !Self.unowned.contains($0.key) && $0.key != ["f:metadata"] }
    }

    private static func collect(_ node: Node, _ schema: Schema, _ path: FieldPath, _ leaves: inout [FieldPath: Node]) {
        if let mapping = node.mapping, !mapping.isEmpty, !schema.isAtomic {
            for entry in mapping.entries {
                Self.collect(entry.value, schema.property(entry.key) ?? .any, path + ["f:\(entry.key)"], &leaves)
            }
        } else if let elements = node.sequence, schema.isSet {
            for element in elements { leaves[path + [Self.step(toValue: element)]] = element }
        } else if let elements = node.sequence, schema.keys != nil {
            for element in elements {
                let place = path + [schema.step(to: element)]
                Self.collect(element, schema.items, place, &leaves)
                leaves[place] = .null
            }
        } else {
            leaves[path] = node.canonical
        }
    }

    static func step(toValue value: Node) -> String { "v:" + String(decoding: value.json(), as: UTF8.self) }

    /// As `fieldsV1` writes paths: mappings inside each other, `.` for the element itself.
    static func fieldsV1(_ paths: Set<FieldPath>) -> Node { Self.tree(paths.map { $0[...] }) }

    private static func tree(_ paths: [ArraySlice<String>]) -> Node {
        var node: Mapping = [:]
        if paths.contains(where: \.isEmpty), paths.count > 1 { node["."] = .mapping([:]) }
        for (step, inner) in Dictionary(grouping: paths.filter { !$0.isEmpty }, by: { $0.first ?? "" }).sorted(by: {
            $0.key < $1.key
        }) {
            node[step] = Self.tree(inner.map { $0.dropFirst() })
        }
        return .mapping(node)
    }
}

extension Node {
    /// This document with what a manager applies: keyed lists and sets keep the elements of others.
    func applying(_ patch: Node, _ schema: Schema) -> Node {
        if let changes = patch.mapping, var result = self.mapping, !schema.isAtomic {
            for entry in changes.entries {
                let inner = schema.property(entry.key) ?? .any
                result[entry.key] = result[entry.key]?.applying(entry.value, inner) ?? entry.value
            }
            return .mapping(result)
        }
        guard let elements = patch.sequence, var result = self.sequence else { return patch }
        if schema.isSet { return .sequence(result + elements.filter { !result.contains($0) }) }
        guard schema.keys != nil else { return patch }
        for element in elements {
            let step = schema.step(to: element)
            if let index = result.firstIndex(where: { schema.step(to: $0) == step }) {
                result[index] = result[index].applying(element, schema.items)
            } else {
                result.append(element)
            }
        }
        return .sequence(result)
    }

    /// This document without some leaves, and without what they leave empty; nil where nothing remains.
    /// - Parameter kept: What others own: elements of lists stay as long as they have any of it.
    func without(_ leaves: Set<FieldPath>, keeping kept: Set<FieldPath>, _ schema: Schema, at path: FieldPath = []) -> Node? {
        if leaves.contains(path) {
            let isShared = kept.contains { $0.starts(with: path) }
            if !isShared { return nil }
        }
        if let mapping = self.mapping, !mapping.isEmpty, !schema.isAtomic {
            var result: Mapping = [:]
            for entry in mapping.entries {
                let inner = schema.property(entry.key) ?? .any
                result[entry.key] = entry.value.without(leaves, keeping: kept, inner, at: path + ["f:\(entry.key)"])
            }
            return result.isEmpty ? nil : .mapping(result)
        }
        guard let elements = self.sequence, !elements.isEmpty, schema.isSet || schema.keys != nil else { return self }
        let result = elements.compactMap { element -> Node? in
            let step = schema.isSet ? FieldPaths.step(toValue: element) : schema.step(to: element)
            return element.without(leaves, keeping: kept, schema.items, at: path + [step])
        }
        return result.isEmpty ? nil : .sequence(result)
    }
}
