internal import Glibc
import Resources
import Testing
import YAML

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

    /// A Markdown table of the fields of a schema, without those in `skipped`.
    private static func table(_ schema: Node, skipping skipped: [Substring]) -> [String] {
        func rows(_ schema: Node, _ prefix: String) -> [String] {
            (schema["properties"]?.mapping?.entries ?? []).flatMap { entry -> [String] in
                let (name, field) = (prefix + entry.key, entry.value)
                guard !skipped.contains(name[...]) else { return [] }
                let isRequired = schema["required"]?.sequence?.contains(.string(entry.key)) == true
                let given = field["default"].map { $0.string ?? String(decoding: $0.json(), as: UTF8.self) }
                let fallback = isRequired ? "Required " : given.map { $0.isEmpty ? "" : "`\($0)` " } ?? ""
                var text = field["description"]?.string ?? ""
                if let least = field["minimum"]?.int, let most = field["maximum"]?.int { text += " From \(least) to \(most)." }
                let choices = (field["enum"]?.sequence ?? []).compactMap(\.string)
                if !choices.allSatisfy(text.contains) { text += " One of \(choices.joined(separator: ", "))." }
                let isGroup = Self.groups.contains(entry.key) && field["properties"] != nil
                let isOpaque = Self.opaque.contains(entry.key) || entry.key.hasSuffix("Secret")
                return (isGroup ? [] : ["| `\(name)` | \(fallback)| \(text) |"]) + (isOpaque ? [] : rows(field, "\(name)."))
            }
        }
        return ["| Field | Default | Meaning |", "| --- | --- | --- |"] + rows(schema, "")
    }

    /// A line `<!-- fields: KIND spec.PATH -SKIPPED… -->` stands before each table. With `UPDATE=1` the page is written.
    @Test func theTablesOfTheSpecAreGenerated() throws {
        let page = String(decoding: try Repository.read("docs/reference/spec.md"), as: UTF8.self)
        var (lines, rest) = ([String](), page.split(separator: "\n", omittingEmptySubsequences: false)[...])
        while let line = rest.popFirst() {
            lines.append(String(line))
            guard line.hasPrefix("<!-- fields: ") else { continue }
            let words = Array(line.split(separator: " ").dropFirst(2).dropLast())
            let root = try #require(ResourceSchema.all.first { $0.kind == words[0] }).schema
            let schema = try #require(
                words[1].split(separator: ".").reduce(Node.mapping(root)) { $0?["properties"]?[String($1)] })
            lines += Self.table(schema, skipping: words.dropFirst(2).map { $0.dropFirst() })
            rest = rest.drop { $0.hasPrefix("|") }
        }
        let generated = lines.joined(separator: "\n")
        if unsafe getenv("UPDATE") != nil { try Repository.write(Array(generated.utf8), to: "docs/reference/spec.md") }
        #expect(generated == page, "run again with UPDATE=1")
    }

    @Test func everyFieldOfTheStatusIsListed() throws {
        let page = String(decoding: try Repository.read("docs/reference/status.md"), as: UTF8.self)
        let status = try #require(ResourceSchema.of(EtcdCluster.self)?.schema["properties"]?["status"]?["properties"]?.mapping)
        let names = status.keys.filter { $0 != "phase" && $0 != "conditions" }
        #expect(names.filter { !page.contains("`\($0)`") && !page.contains("`\($0)[]`") } == [])
    }
}
