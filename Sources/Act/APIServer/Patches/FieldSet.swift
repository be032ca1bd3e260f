internal import Platform

/// Some fields of an object, as a tree: those that one manager applied. A list is one field: our resource definitions have none
/// with elements of their own.
struct FieldSet: Hashable, Sendable {
    /// Whether the field itself belongs to the set, beside what is in it.
    private(set) var isMember = false
    /// By key.
    private(set) var fields: [String: FieldSet] = [:]

    var isEmpty: Bool { !self.isMember && self.fields.isEmpty }

    init() {}

    /// The fields that stand in a document. What is null is none.
    init(of value: Node) {
        let entries = value.mapping?.entries ?? []
        self.isMember = entries.isEmpty
        for entry in entries where !entry.value.isNull {
            let set = FieldSet(of: entry.value)
            if !set.isEmpty { self.fields[entry.key] = set }
        }
    }

    /// The fields that have another value than before, or had none.
    init(of new: Node, since old: Node?) {
        guard let entries = new.mapping?.entries, !entries.isEmpty else {
            // An empty mapping that is there as before has only lost something.
            self.isMember = new != old && !(new.mapping != nil && old?.mapping != nil)
            return
        }
        for entry in entries {
            let set = FieldSet(of: entry.value, since: old?[entry.key])
            if !set.isEmpty { self.fields[entry.key] = set }
        }
    }

    func union(_ other: FieldSet) -> FieldSet {
        var union = self
        union.isMember = self.isMember || other.isMember
        union.fields.merge(other.fields) { $0.union($1) }
        return union
    }

    /// Each field, in the order of keys.
    var paths: [[String]] {
        let inner = self.fields.sorted { $0.key < $1.key }.flatMap { key, set in set.paths.map { [key] + $0 } }
        return (self.isMember ? [[]] : []) + inner
    }

    /// What of the set is at a path.
    subscript(path: [String]) -> FieldSet {
        path.reduce(self) { $0.fields[$1] ?? FieldSet() }
    }

    mutating func remove(_ path: some Collection<String>) {
        guard let key = path.first else {
            self.isMember = false
            return
        }
        self.fields[key]?.remove(Array(path.dropFirst()))
        if self.fields[key]?.isEmpty == true { self.fields[key] = nil }
    }
}

/// In the form that Kubernetes calls `FieldsV1`: `{"f:spec":{"f:replicas":{}}}`.
extension FieldSet {
    /// What is no such form counts as nothing.
    init(fieldsV1 node: Node) {
        for path in FieldsV1.paths(in: node, step: Self.key) { self.insert(path[...]) }
    }

    var fieldsV1: Node { FieldsV1.tree(of: self.paths.map { $0.map(Self.element) }) }

    private mutating func insert(_ path: ArraySlice<String>) {
        if let key = path.first { self.fields[key, default: FieldSet()].insert(path.dropFirst()) } else { self.isMember = true }
    }

    private static func element(of key: String) -> String {
        key.hasPrefix("[=") ? "v:\(key.dropFirst(2).dropLast())" : "f:\(key)"
    }

    private static func key(of element: String) -> String? {
        if element.hasPrefix("f:") { return String(element.dropFirst(2)) }
        return element.hasPrefix("v:") ? "[=\(element.dropFirst(2))]" : nil
    }

    /// A path as Kubernetes writes it: `.spec.replicas`.
    static func text(of path: [String]) -> String {
        path.map { $0.hasPrefix("[=") ? $0 : ".\($0)" }.joined()
    }
}

extension Node {
    /// What its owners may apply of an object: labels, annotations, finalizers and the spec. Each finalizer is a field, named
    /// by its value, since each has an owner of its own.
    var applicable: Node {
        var metadata: Mapping = [:]
        for key in ["labels", "annotations"] {
            let entries = (self["metadata"]?[key]?.mapping?.entries ?? [])
                .filter { key == "labels" || !Admission.isOwn($0.key) }
            if !entries.isEmpty { metadata[key] = .mapping(Mapping(entries.map { ($0.key, $0.value) })) }
        }
        let finalizers = (self["metadata"]?["finalizers"]?.sequence ?? []).compactMap(\.string)
            .filter { !Admission.isOwn($0) }
        if !finalizers.isEmpty {
            metadata["finalizers"] = .mapping(Mapping(finalizers.map { ("[=\(quoted($0))]", .string($0)) }))
        }
        var document: Mapping = [:]
        if !metadata.isEmpty { document["metadata"] = .mapping(metadata) }
        document["spec"] = self["spec"]
        return .mapping(document)
    }

    /// An object's document with these of its fields, and none of the others that can be applied.
    func replacing(applicable: Node) -> Node {
        var metadata = self["metadata"]?.mapping ?? [:]
        for key in ["labels", "annotations"] { metadata[key] = applicable["metadata"]?[key] }
        metadata["finalizers"] = (applicable["metadata"]?["finalizers"]?.mapping).map { .sequence($0.entries.map(\.value)) }
        var document = self.mapping ?? [:]
        document["metadata"] = .mapping(metadata)
        document["spec"] = applicable["spec"]
        return .mapping(document)
    }

    func value(at path: some Collection<String>) -> Node? {
        path.reduce(self as Node?) { $0?[$1] }
    }

    /// The document with another value at a path.
    func setting(_ path: [String], _ value: Node) -> Node {
        guard let key = path.first else { return value }
        var mapping = self.mapping ?? [:]
        mapping[key] = (mapping[key] ?? .mapping([:])).setting(Array(path.dropFirst()), value)
        return .mapping(mapping)
    }
}
