internal import Platform

/// A change of a document that is sent instead of the document.
enum Patch: Sendable {
    /// RFC 7386.
    case merge(Node)
    case json(JSONPatch)

    func applied(to document: Node) throws(StatusError) -> Node {
        switch self {
        case .merge(let patch): document.merged(with: patch)
        case .json(let patch): try patch.applied(to: document)
        }
    }
}

/// Operations on the parts of a document, in their order (RFC 6902).
struct JSONPatch: Sendable {
    private enum Kind: String {
        case add, remove, replace, move, copy, test
    }

    private struct Operation: Sendable {
        var kind: Kind
        var path: [String]
        var from: [String]
        var value: Node
    }

    private static let limit = 1000
    /// Bytes that all copies together may have: a few would else fill the memory.
    private static let copyLimit = 1 << 20

    private var operations: [Operation] = []

    init(_ document: Node) throws(StatusError) {
        guard let list = document.sequence, list.count <= Self.limit else {
            throw .badRequest("a JSON patch must be a list of at most \(Self.limit) operations")
        }
        for (index, node) in list.enumerated() {
            guard let kind = node["op"]?.string.flatMap(Kind.init(rawValue:)) else {
                throw .badRequest("[\(index)].op: must be add, remove, replace, move, copy or test")
            }
            let path = try Self.pointer(node["path"], "[\(index)].path")
            let hasSource = kind == .move || kind == .copy
            let from = hasSource ? try Self.pointer(node["from"], "[\(index)].from") : []
            let value = node["value"]
            if value == nil, kind == .add || kind == .replace || kind == .test {
                throw .badRequest("[\(index)].value: \(kind.rawValue) needs one")
            }
            self.operations.append(Operation(kind: kind, path: path, from: from, value: value ?? .null))
        }
    }

    func applied(to document: Node) throws(StatusError) -> Node {
        var (result, copied) = (document, 0)
        for operation in self.operations {
            switch operation.kind {
            case .add: result = try result.adding(operation.value, at: operation.path[...])
            case .remove: result = try result.removing(operation.path[...])
            case .replace:
                result = try result.removing(operation.path[...]).adding(operation.value, at: operation.path[...])
            case .move:
                let value = try result.part(operation.from)
                result = try result.removing(operation.from[...]).adding(value, at: operation.path[...])
            case .copy:
                let value = try result.part(operation.from)
                copied += value.json().count
                guard copied <= Self.copyLimit else { throw .unpatchable("it copies more than \(Self.copyLimit) bytes") }
                result = try result.adding(value, at: operation.path[...])
            case .test:
                guard try result.part(operation.path).isSame(as: operation.value) else {
                    let path = quoted("/" + operation.path.joined(separator: "/"))
                    throw .unpatchable("\(path) does not have the value that the patch tests for")
                }
            }
        }
        return result
    }

    /// The keys of a JSON pointer (RFC 6901).
    private static func pointer(_ node: Node?, _ place: String) throws(StatusError) -> [String] {
        guard let text = node?.string, text.isEmpty || text.hasPrefix("/") else {
            throw .badRequest("\(place): must be a path such as /metadata/labels")
        }
        return text.split(separator: "/", omittingEmptySubsequences: false).dropFirst().map {
            String($0).replacing("~1", with: "/").replacing("~0", with: "~")
        }
    }
}

extension StatusError {
    fileprivate static func unpatchable(_ reason: String) -> StatusError {
        StatusError(422, "Invalid", "the patch cannot be applied, and nothing was done: \(reason)")
    }

    fileprivate static func missing(_ key: String) -> StatusError { .unpatchable("there is no \(quoted(key)) at that path") }
}

extension Node {
    fileprivate func part(_ path: [String]) throws(StatusError) -> Node {
        var place = self
        for key in path {
            guard let next = place.mapping?[key] ?? Int(key).flatMap({ place[$0] }) else { throw .missing(key) }
            place = next
        }
        return place
    }

    /// Sets a key, or inserts before an index; `-` is the end.
    fileprivate func adding(_ value: Node, at path: ArraySlice<String>) throws(StatusError) -> Node {
        guard let key = path.first else { return value }
        let isLast = path.count == 1
        if var mapping = self.mapping {
            guard isLast || mapping[key] != nil else { throw .missing(key) }
            mapping[key] = isLast ? value : try mapping[key]?.adding(value, at: path.dropFirst())
            return .mapping(mapping)
        }
        guard var list = self.sequence, let index = key == "-" && isLast ? list.count : Int(key), index >= 0,
            index < list.count || isLast && index == list.count
        else { throw .missing(key) }
        if isLast {
            list.insert(value, at: index)
        } else {
            list[index] = try list[index].adding(value, at: path.dropFirst())
        }
        return .sequence(list)
    }

    fileprivate func removing(_ path: ArraySlice<String>) throws(StatusError) -> Node {
        guard let key = path.first else { return .null }
        if var mapping = self.mapping {
            guard let value = mapping[key] else { throw .missing(key) }
            mapping[key] = path.count == 1 ? nil : try value.removing(path.dropFirst())
            return .mapping(mapping)
        }
        guard var list = self.sequence, let index = Int(key), list.indices.contains(index) else { throw .missing(key) }
        if path.count == 1 { list.remove(at: index) } else { list[index] = try list[index].removing(path.dropFirst()) }
        return .sequence(list)
    }

    /// Whether two values are equal in whatever order their keys stand.
    fileprivate func isSame(as other: Node) -> Bool {
        if let own = self.mapping, let others = other.mapping {
            return own.keys.count == others.keys.count
                && own.entries.allSatisfy { entry in others[entry.key].map { entry.value.isSame(as: $0) } ?? false }
        }
        if let own = self.sequence, let others = other.sequence {
            return own.count == others.count && zip(own, others).allSatisfy { $0.isSame(as: $1) }
        }
        return self == other
    }
}
