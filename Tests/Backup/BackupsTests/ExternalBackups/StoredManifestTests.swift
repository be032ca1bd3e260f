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
}
