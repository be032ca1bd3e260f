internal import Glibc
import Platform
import Resources
import Testing

/// The reference pages of the manual are generated from, or checked against, the schemas that the code uses.
@Suite struct ReferenceTests {
    /// Fields whose contents are those of Kubernetes, or are explained by the field itself.
    private static let opaque: Set = [
        "resources", "affinity", "topologySpreadConstraints", "securityContext", "client", "peer", "authority",
    ]
    /// Fields that only group others, and get no row.
    private static let groups: Set = [
        "engine", "storage", "options", "process", "store", "directory", "s3", "retention", "recovery", "quorumLoss",
        "memberLoss", "maintenance", "clientService", "load", "objectives", "runtime", "bootstrap",
    ]

    /// Fields that the page explains in prose, and that get no row.
    private static let explained = ["EtcdCluster.spec.bootstrap.restore.target"]

    /// One row of a table.
    private struct Row {
        /// The field's path from the root of the table, such as `storage.quota`.
        let name: String
        let markdown: String

        /// Whether the row is that of the field `path`, or of a field inside it.
        func isUnder(_ path: some StringProtocol) -> Bool { "\(self.name).".hasPrefix("\(path).") }
    }

    /// A line `<!-- fields: KIND spec.PATH FIELD… -SKIPPED… -->`, which stands before each generated table. The table has
    /// the named fields, or all if none is named, without the skipped ones.
    private struct Marker {
        /// The kind and the path, such as `EtcdCluster.spec.backup`.
        let root: String
        let rows: [Row]

        init?(_ line: Substring) throws {
            guard line.hasPrefix("<!-- fields: ") else { return nil }
            let words = line.split(separator: " ").dropFirst(2).dropLast().map { String($0) }
            let named = words.dropFirst(2).filter { !$0.hasPrefix("-") }
            let skipped = words.dropFirst(2).filter { $0.hasPrefix("-") }.map { $0.dropFirst() }
            let all = ReferenceTests.rows(of: try ReferenceTests.schema(kind: words[0], path: words[1]))
            self.root = "\(words[0]).\(words[1])"
            self.rows = all.filter { row in
                (named.isEmpty || named.contains { row.isUnder($0) }) && !skipped.contains { row.isUnder($0) }
            }
        }
    }

    private static func schema(kind: String, path: String) throws -> Node {
        let root = try #require(ResourceSchema.all.first { $0.kind == kind }).schema
        return try #require(path.split(separator: ".").reduce(Node.mapping(root)) { $0?["properties"]?[String($1)] })
    }

    /// The rows of all fields of a schema, at any depth.
    private static func rows(of schema: Node, prefix: String = "") -> [Row] {
        (schema["properties"]?.mapping?.entries ?? []).flatMap { entry -> [Row] in
            let (name, field) = (prefix + entry.key, entry.value)
            let isRequired = schema["required"]?.sequence?.contains(.string(entry.key)) == true
            let given = field["default"].map { $0.string ?? String(decoding: $0.json(), as: UTF8.self) }
            let fallback = isRequired ? "Required " : given.map { $0.isEmpty ? "" : "`\($0)` " } ?? ""
            var text = field["description"]?.string ?? ""
            if let least = field["minimum"]?.int, let most = field["maximum"]?.int { text += " From \(least) to \(most)." }
            let choices = (field["enum"]?.sequence ?? []).compactMap(\.string)
            if !choices.allSatisfy(text.contains) { text += " One of \(choices.joined(separator: ", "))." }
            let isGroup = Self.groups.contains(entry.key) && field["properties"] != nil
            let isOpaque = Self.opaque.contains(entry.key) || entry.key.hasSuffix("Secret")
            let row = Row(name: name, markdown: "| `\(name)` | \(fallback)| \(text) |")
            return (isGroup ? [] : [row]) + (isOpaque ? [] : Self.rows(of: field, prefix: "\(name)."))
        }
    }

    /// With `UPDATE=1` the page is written.
    @Test func theTablesOfTheSpecAreGenerated() throws {
        let page = String(decoding: try Repository.read("docs/reference/spec.md"), as: UTF8.self)
        var (lines, rest) = ([String](), page.split(separator: "\n", omittingEmptySubsequences: false)[...])
        while let line = rest.popFirst() {
            lines.append(String(line))
            guard let marker = try Marker(line) else { continue }
            lines += ["| Field | Default | Meaning |", "| --- | --- | --- |"] + marker.rows.map(\.markdown)
            rest = rest.drop { $0.hasPrefix("|") }
        }
        let generated = lines.joined(separator: "\n")
        if unsafe getenv("UPDATE") != nil { try Repository.write(Array(generated.utf8), to: "docs/reference/spec.md") }
        #expect(generated == page, "run again with UPDATE=1")
    }

    /// A field that is the root of a table, such as `backup`, is introduced by its section and needs no row.
    @Test(arguments: ["EtcdCluster", "EtcdDrill"])
    func everyFieldOfTheSpecIsListedOnce(kind: String) throws {
        let page = String(decoding: try Repository.read("docs/reference/spec.md"), as: UTF8.self)
        let markers = try page.split(separator: "\n").compactMap { try Marker($0) }
        let listed = markers.flatMap { marker in marker.rows.map { "\(marker.root).\($0.name)" } }
        let fields = Self.rows(of: try Self.schema(kind: kind, path: "spec"), prefix: "\(kind).spec.")
        let expected = fields.filter { field in
            !markers.contains { $0.root == field.name } && !Self.explained.contains { field.isUnder($0) }
        }
        let wrong = expected.map(\.name).filter { name in listed.count { $0 == name } != 1 }
        #expect(!expected.isEmpty)
        #expect(wrong == [], "name each of these in exactly one <!-- fields: … --> line of docs/reference/spec.md")
    }

    @Test func everyFieldOfTheStatusIsListed() throws {
        let page = String(decoding: try Repository.read("docs/reference/status.md"), as: UTF8.self)
        let status = try #require(ResourceSchema.of(EtcdCluster.self)?.schema["properties"]?["status"]?["properties"]?.mapping)
        let names = status.keys.filter { $0 != "phase" && $0 != "conditions" }
        #expect(names.filter { !page.contains("`\($0)`") && !page.contains("`\($0)[]`") } == [])
    }
}
