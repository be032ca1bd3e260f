import Platform
import Testing

@testable import Backups

@Suite struct UserFingerprintTests {
    @Test("A manifest keeps it", arguments: [nil, UserFingerprint.Status(revision: 9, isEnabled: true)])
    func stored(status: UserFingerprint.Status?) throws {
        var labels = SnapshotLabels(cluster: "c", clusterID: "9", member: "m", takenAt: Timestamp(seconds: 1))
        labels.users = UserFingerprint(users: ["root", "app"], roles: ["root"], status: status)
        let contents = SnapshotContents(
            revision: 5, compactRevision: 0, raftIndex: 9, raftTerm: 2, keys: 1, rows: 1, members: [])
        let manifest = SnapshotManifest(
            name: "s", uri: "file:///s.snapshot", labels: labels, sizeBytes: 1, sha256: "s", contents: contents, previous: "")
        #expect(try SnapshotManifest(decoding: manifest.encoded(), of: "s", uri: manifest.uri) == manifest)
    }

    @Test("Its digest is stable, because stored ones are compared with it")
    func digest() {
        let names = UserFingerprint(users: ["root", "app"], roles: ["root"]).names
        #expect(names == "7a0d683c786ba110cce64e14f64a425c22a5d915d50ee363812de12e1bd2fca1")
    }
}
