package import Platform

/// What a file says about one object: the fields that stand in the file, and no others. Values have the form in which they are
/// stored, so that order, comments and spelling (`60s`, `1m`) make no difference.
package struct SpecStatement: Sendable, Hashable {
    /// `{metadata: {labels, annotations}, spec}`
    package let fields: Node

    /// - Parameters:
    ///   - root: The document as it was read.
    ///   - written: The object that was made of it, as it is stored.
    init(_ root: Node, written: Node) {
        var metadata = Mapping()
        for name in ["labels", "annotations"] {
            let said = Self.project(root["metadata"]?[name] ?? .mapping([:]), onto: written["metadata"]?[name])
            // Of what the controller itself notes there, an owner says nothing.
            let entries = (said.mapping?.entries ?? []).filter { !$0.key.hasPrefix(controllerPrefix) }
            metadata[name] = .mapping(Mapping(entries.map { ($0.key, $0.value) }))
        }
        let spec = Self.project(root["spec"] ?? .mapping([:]), onto: written["spec"])
        self.fields = .mapping(["metadata": .mapping(metadata), "spec": spec])
    }

    /// Reads what an earlier version may have stored, in the form that this version gives it.
    package init(stored fields: Node, kind: String) {
        var document: Mapping = ["apiVersion": .string(apiVersion), "kind": .string(kind)]
        var metadata = fields["metadata"]?.mapping ?? [:]
        metadata["name"] = "x"
        document["metadata"] = .mapping(metadata)
        document["spec"] = fields["spec"] ?? .mapping([:])
        let root = Node.mapping(document)
        self.init(root, written: Manifest.resource(root)?.document ?? root)
    }

    package var spec: Node { self.fields["spec"] ?? .mapping([:]) }

    /// An object's document with those fields changed that this says otherwise than `before` did. What only `before` has goes
    /// back to its default.
    /// - Parameter before: Nil where nothing was said before: then every field counts.
    package func changing(_ object: Node, since before: SpecStatement?) -> Node {
        Self.merge(object, before?.fields, self.fields) ?? object
    }

    /// The fields that this says otherwise than `before` did: `spec.replicas`.
    package func changes(since before: SpecStatement?) -> [String] {
        var paths: [String] = []
        let none: Mapping = [
            "metadata": .mapping(["labels": .mapping([:]), "annotations": .mapping([:])]), "spec": .mapping([:]),
        ]
        Self.compare(before?.fields ?? .mapping(none), self.fields, []) { path, _, _ in paths.append(path) }
        return paths
    }

    /// Calls `tell` with each field in which two documents differ.
    static func compare(_ old: Node?, _ new: Node?, _ path: [String], _ tell: (String, Node?, Node?) -> Void) {
        if old == new { return }
        guard let before = old?.mapping, let after = new?.mapping, !self.isOneValue(path) else {
            return tell(path.joined(separator: "."), old, new)
        }
        for key in before.keys + after.keys.filter({ before[$0] == nil }) {
            self.compare(before[key], after[key], path + [key], tell)
        }
    }

    /// Of a target exactly one field is given, so that two of them cannot be mixed.
    private static func isOneValue(_ path: [String]) -> Bool { path.last == "target" }

    private static func project(_ said: Node, onto written: Node?) -> Node {
        guard let fields = said.mapping, let whole = written?.mapping else { return written ?? said }
        var result = Mapping()
        for entry in whole.entries {
            if let value = fields[entry.key] { result[entry.key] = self.project(value, onto: entry.value) }
        }
        // What is not written where it says nothing, such as an empty list.
        for key in fields.keys.sorted() where result[key] == nil { result[key] = fields[key] }
        return .mapping(result)
    }

    private static func merge(_ object: Node?, _ before: Node?, _ now: Node?, _ path: [String] = []) -> Node? {
        guard let now else { return before == nil ? object : nil }
        if now == before { return object }
        guard let new = now.mapping, var result = object?.mapping, !self.isOneValue(path) else { return now }
        let old = before?.mapping ?? [:]
        for key in old.keys + new.keys.filter({ old[$0] == nil }) {
            result[key] = self.merge(result[key], old[key], new[key], path + [key])
        }
        return .mapping(result)
    }
}

/// Annotations of the controller's own begin with it.
let controllerPrefix = "quorate.dev/"

extension Node {
    /// The line of each field, by its path from here: `spec.backup.schedule`.
    func lines(_ path: String = "") -> [String: Int] {
        var lines: [String: Int] = [:]
        for entry in self.mapping?.entries ?? [] {
            let path = path.isEmpty ? entry.key : "\(path).\(entry.key)"
            lines[path] = entry.keyMark.line
            lines.merge(entry.value.lines(path)) { first, _ in first }
        }
        return lines
    }
}
