import Platform
import Resources
import Testing

/// Files that kubectl accepts mean the same here.
@Suite struct OrdinaryFileTests {
    private static let head = "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata:\n  name: a\n"

    private func read(_ text: String) -> ManifestReading { Manifest.read(Array(text.utf8), file: "a.yaml") }

    @Test(arguments: [
        ("  labels:\n  annotations:\nspec: {options: {extraArgs: }}", "spec: {}"),
        ("spec: {storage: {quota: 8.589934592e+09}, replicas: 5.0}", "spec: {storage: {quota: 8Gi}, replicas: 5}"),
        ("spec: {paused: yes}", "spec: {paused: true}"),
        ("  ownerReferences: [{kind: Application, name: b}]\nspec: {}", "spec: {}"),
    ])
    func meansTheSame(text: String, clean: String) {
        let reading = self.read(Self.head + text)
        #expect(reading.errors == [])
        #expect(reading.resources.map(\.resource) == self.read(Self.head + clean).resources.map(\.resource))
    }

    @Test func readsTheItemsOfAList() {
        let items = ["a", "b"].map {
            "- {apiVersion: quorate.dev/v1alpha1, kind: EtcdCluster, metadata: {name: \($0)}, spec: {}}"
        }
        let reading = self.read("apiVersion: v1\nkind: List\nitems:\n" + items.joined(separator: "\n"))
        #expect(reading.errors == [] && reading.documents.map(\.place) == ["a.yaml:4", "a.yaml:5"])
    }

    @Test(arguments: [("~/backups", "is not expanded"), ("$HOME/backups", "is not expanded"), ("s3://b/x", "store.s3")])
    func warnsOfAPathThatIsNone(path: String, warning: String) {
        let reading = self.read(Self.head + "spec: {backup: {store: {directory: {path: '\(path)'}}}}")
        #expect(reading.errors == [] && reading.warnings.contains { $0.message.contains(warning) })
    }

    @Test func escapesUnknownFields() throws {
        let error = try #require(self.read(Self.head + #"spec: {"\e[2J\n": 1}"#).errors.first)
        #expect(error.path == #"spec."\u001b[2J\n""#)
    }
}
