import Platform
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

    @Test func theSnapshotsOfSupersededClustersAreRead() {
        let path = Repository.path("Tests/Project/EndToEndTests/Stored/2be5ff3.owners.json")
        let owners = StoreOwners(decoding: Array(TemporaryDirectory.readText(path).utf8))
        #expect(owners.entries.map(\.lastSnapshotNumber) == [nil, 2, 4])
    }

    @Test func theRetentionOfAnUpgradedClusterIsReadAndWritten() throws {
        let path = Repository.path("Tests/Project/EndToEndTests/Stored/2be5ff3.retention.json")
        let record = try RetentionRecord(decoding: Array(TemporaryDirectory.readText(path).utf8), of: path)
        let policy = record.policy
        #expect(policy.isScheduleDisabled && policy.rules.keepsRequestedWAL && policy.rules.requestedWindow == .seconds(60))
        #expect(try RetentionRecord(decoding: record.encoded(), of: path) == record)
    }
}
