import Backups
import Codecs
import Platform
import Resources
import Testing

@testable internal import ExecutorFixtures

@Suite("Verification of checksums")
struct ChecksumVerificationTests {
    @Test("Without an identity, only the stored bytes of an encrypted snapshot are checked", arguments: [true, false])
    func encrypted(hasIdentity: Bool) async throws {
        let world = try BackupFaultWorld(seed: 2)
        defer { world.killController() }
        var verification = VerificationSpec(schedule: "* * * * *")
        verification.level = .checksum
        world.stored.cluster.spec.backup?.verification = verification
        try #require(world.stored.cluster.spec.backup?.encryption != nil, "the seed selects encryption")
        world.stored.cluster.spec.backup?.encryption?.identityFile = hasIdentity ? BackupFaultWorld.identityPath : nil
        world.startController()
        try await world.run(for: .seconds(130))
        let verified = world.status.conditions.first { $0.type == "BackupVerified" }
        #expect(verified?.status == .true && verified?.reason == (hasIdentity ? "SnapshotChecked" : "SnapshotBytesChecked"))
    }
}
