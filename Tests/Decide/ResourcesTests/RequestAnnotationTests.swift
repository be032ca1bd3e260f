internal import Glibc
import Resources
import Testing

@Suite struct RequestAnnotationTests {
    @Test(
        "An ignored request is a warning at its line, and the object is still read",
        arguments: [
            ("requests.quorate.dev/restrat: a", "the closest is requests.quorate.dev/restart"),
            ("request.quorate.dev/restart: a", "the closest is requests.quorate.dev/restart"),
            ("quorate.dev/restart: a", "the closest is requests.quorate.dev/restart"),
            ("requests.quorate.dev/vacuum: a", "the requests are restart, "),
            ("requests.quorate.dev/replace-member: orders-2", "hexadecimal ID"),
            ("requests.quorate.dev/maintenance: defragment", "`ID defragment`"),
            ("requests.quorate.dev/restart: ''", "must be an ID"),
            ("requests.quorate.dev/accept-rollback: a", "with spec.external"),
            ("requests.quorate.dev/pin-snapshots: a", "with spec.backup"),
            ("requests.quorate.dev/run: Copy", "only to an EtcdDrill"),
            ("requests.quorate.dev/restart: a orders-1", ""), ("example.com/restart: a", ""), ("quorate.dev/term: '1'", ""),
        ])
    func warnings(annotation: String, expected: String) {
        let text = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata:
              name: orders
              annotations:
                \(annotation)
            spec: {replicas: 3}
            """
        let reading = Manifest.read(Array(text.utf8), file: "orders.yaml")
        #expect(reading.errors.isEmpty && reading.resources.count == 1)
        #expect(reading.warnings.count == (expected.isEmpty ? 0 : 1))
        #expect(reading.warnings.allSatisfy { $0.line == 6 && $0.message.contains(expected) }, "\(reading.warnings)")
    }

    @Test func theReferenceIsGenerated() throws {
        let path = "docs/reference/requests.md"
        let page = String(decoding: try Repository.read(path), as: UTF8.self)
        let lines = page.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
        let header = try #require(lines.firstIndex { $0.hasPrefix("| Name |") })
        var generated = Array(lines[...header]) + ["| --- | --- | --- | --- |"]
        generated += RequestAnnotation.all.map { "| `\($0.name)` | \($0.scope.rawValue) | \($0.value) | \($0.effect) |" }
        generated += lines[header...].drop { $0.hasPrefix("|") }
        if unsafe getenv("UPDATE") != nil { try Repository.write(Array(generated.joined(separator: "\n").utf8), to: path) }
        #expect(generated == lines, "run again with UPDATE=1")
    }
}
