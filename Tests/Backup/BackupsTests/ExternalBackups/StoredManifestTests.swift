internal import Backups
internal import Platform
internal import TestSupport
internal import Testing

@Suite struct StoredManifestTests {
    @Test("The users that commit d53f91a recorded are recognized")
    func users() throws {
        let path = Repository.path("Tests/Project/EndToEndTests/Stored/d53f91a.snapshot")
        let manifest = try #require(try SnapshotManifest.beside(path, disk: RealDisk()))
        let users = UserFingerprint(users: ["root", "current"], roles: ["app"], status: .init(revision: 10, isEnabled: true))
        #expect(manifest.labels.users == users)
    }

    @Test("The origin of a restore that commit 46f6839 recorded is read")
    func restoreOrigin() throws {
        let path = Repository.path("Tests/Project/EndToEndTests/Stored/46f6839.snapshot")
        let manifest = try #require(try SnapshotManifest.beside(path, disk: RealDisk()))
        #expect(manifest.labels.restoreOrigin == RestoreOrigin(timelineID: "6b427e539a316dd2", latestRevision: 3))
    }
}
