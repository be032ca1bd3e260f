import TestSupport
import Testing

@testable import Backups

@Suite struct StoredManifestTests {
    @Test func theDefaultsOfItsClusterAreRead() throws {
        let path = Repository.path("Tests/Project/EndToEndTests/Stored/6d25c20.manifest.json")
        let manifest = try SnapshotManifest(decoding: Array(TemporaryDirectory.readText(path).utf8), of: path, uri: "")
        #expect(manifest.labels.defaults == ["TLS", "KeepRemoved", "Encryption"])
        #expect(manifest.labels.isByDefaultSchedule)
    }
}
