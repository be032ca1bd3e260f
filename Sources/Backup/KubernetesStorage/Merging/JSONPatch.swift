internal import Platform

/// The JSON patch (RFC 6902) between two versions of an object. Every change is preceded by a test of the value that it replaces.
struct JSONPatch {
    private(set) var operations: [Node] = []

    /// Tests the generation and not the resource version, which every status update would change.
    init(from old: Node, to new: Node) {
        for name in ["uid", "generation"] {
            if let value = old["metadata"]?[name] { self.append("test", "/metadata/\(name)", value) }
        }
        self.compare(old, new, at: "")
    }

    private mutating func compare(_ old: Node?, _ new: Node?, at pointer: String) {
        guard old != new else { return }
        if let before = old?.mapping, let after = new?.mapping {
            for key in Set(before.keys + after.keys).sorted() {
                let escaped = key.unicodeScalars.map { $0 == "~" ? "~0" : $0 == "/" ? "~1" : String($0) }.joined()
                self.compare(before[key], after[key], at: "\(pointer)/\(escaped)")
            }
        } else if let before = old?.sequence, let after = new?.sequence,
            before.map({ $0["name"] }) == after.map({ $0["name"] }),
            Set(before.compactMap { $0["name"] }).count == before.count
        {
            for index in before.indices where before[index] != after[index] {
                self.append("test", "\(pointer)/\(index)/name", before[index]["name"])
                self.compare(before[index], after[index], at: "\(pointer)/\(index)")
            }
        } else {
            // In the API server, a test for null also passes if the member is absent.
            self.append("test", pointer, old ?? .null)
            self.append(new == nil ? "remove" : old?.isNull == false ? "replace" : "add", pointer, new)
        }
    }

    private mutating func append(_ name: String, _ pointer: String, _ value: Node?) {
        var operation: Mapping = ["op": .string(name), "path": .string(pointer)]
        operation["value"] = value
        self.operations.append(.mapping(operation))
    }
}
