import Testing

@testable import Resources

@Suite("Non-breaking spaces in specs")
struct UnusualSpaceTests {
    /// The spec starts in line 6, and `~` stands for a non-breaking space.
    private func messages(_ spec: String) -> [String] {
        let text = "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata:\n  name: a\nspec:\n\(spec)\n".replacing(
            "~", with: "\u{A0}")
        return Manifest.read(Array(text.utf8), file: "a.yaml", skipsForeign: false).errors.map(\.message)
    }

    @Test(
        "The error names the character and its position",
        arguments: [
            ("  replicas:~3\n  engine: etcd", 6, 12), ("  replicas:~3", 6, 12), ("  replicas: 3~", 6, 14),
            ("  replicas: 3\n~~engine: etcd", 7, 1), ("  replicas: 3\n  engine:~etcd\n\n  paused: true", 7, 10),
            ("  replicas: 3\n  engine:~etcd", 7, 10),
        ])
    func named(spec: String, line: Int, column: Int) {
        let hint = "line \(line) has a non-breaking space, U+00A0, in column \(column)"
        #expect(self.messages(spec).contains { $0.contains(hint) })
    }

    @Test(
        "One at either end of a path gets a warning",
        arguments: [("\u{A0}/backups", true), ("/backups\u{A0}", true), ("\u{200B}/backups", true), ("/my backups", false)])
    func path(value: String, warns: Bool) {
        let text = """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata: {name: a}
            spec: {backup: {store: {directory: {path: \(value)}}}}
            """
        let reading = Manifest.read(Array(text.utf8), file: "a.yaml", skipsForeign: false)
        #expect(reading.errors.isEmpty)
        #expect(reading.warnings.contains { $0.message.contains("invisible character") } == warns)
    }

    @Test("One in a comment is neither refused nor blamed")
    func comment() {
        #expect(self.messages("  replicas: 3 # a~b").isEmpty)
        #expect(self.messages("  replicas: many # a~b").map { $0.contains("U+00A0") } == [false])
    }
}
