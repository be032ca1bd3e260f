internal import Platform

/// The location of a field, in the notation of `managedFields`: `f:NAME` for a member, `k:JSON` for the list element with those
/// keys, and `v:JSON` for an element of a set.
struct FieldPath: Hashable, CustomStringConvertible {
    var steps: [String] = []

    /// What Go's JSON escapes in addition.
    private static let escapes: [Unicode.Scalar: String] = ["<": #"\u003c"#, ">": #"\u003e"#, "&": #"\u0026"#]

    static func step(_ prefix: some StringProtocol, identity: Node) -> String {
        let json = String(decoding: identity.sortingKeys().json(), as: UTF8.self)
        return String(prefix) + json.unicodeScalars.map { Self.escapes[$0] ?? String($0) }.joined()
    }

    static func identity(in step: String) -> Node? {
        step.hasPrefix("f:") ? nil : try? Node.read(stored: Array(step.utf8.dropFirst(2)))
    }

    static func name(in step: String) -> String { String(decoding: step.utf8.dropFirst(2), as: UTF8.self) }

    func appending(_ step: String) -> FieldPath { FieldPath(steps: self.steps + [step]) }

    func starts(with members: String...) -> Bool { self.steps.starts(with: members.map { "f:" + $0 }) }

    /// Whether one path equals or contains the other.
    func overlaps(_ other: FieldPath) -> Bool { zip(self.steps, other.steps).allSatisfy { $0 == $1 } }

    /// The key, if this is one of the object's own annotations.
    var annotation: String? {
        self.starts(with: "metadata", "annotations") ? self.steps.dropFirst(2).first.map(Self.name) : nil
    }

    /// Whether kubectl rewrites the field with every edit. It is undone along with an edit, but is neither an edit nor a conflict.
    var describesEdit: Bool {
        ["kubectl.kubernetes.io/last-applied-configuration", "kubernetes.io/change-cause"].contains(self.annotation)
    }

    var description: String {
        self.steps.reduce("") { text, step in
            guard let identity = Self.identity(in: step) else {
                return text + (text.isEmpty ? "" : ".") + pathComponent(Self.name(in: step))
            }
            let values = identity.mapping == nil ? [identity] : identity.entries.map(\.value)
            let label = values.map { $0.string ?? String(decoding: $0.json(), as: UTF8.self) }.joined(separator: "/")
            return "\(text)[\(pathComponent(label))]"
        }
    }
}

/// A change to one field. Nil is a field that is absent.
struct FieldEdit: CustomStringConvertible {
    var path: FieldPath
    var old: Node?
    var new: Node?
    /// Whether only the order of the list's elements changes. Such an edit holds no values.
    var isReordering = false

    var description: String { self.path.description + (self.isReordering ? " (order)" : "") }

    /// Whether it is, or contains, a protobuf field that the schema lacks.
    var hasUnknownFields: Bool {
        func containsUnknown(_ node: Node) -> Bool {
            node.sequence?.contains(where: containsUnknown)
                ?? node.entries.contains { $0.key.hasPrefix(ProtobufEncoder.unknownMarker) || containsUnknown($0.value) }
        }
        return self.path.steps.last?.hasPrefix("f:" + ProtobufEncoder.unknownMarker) == true
            || [self.old, self.new].compactMap(\.self).contains(where: containsUnknown)
    }
}
