import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Codecs
@testable import Planning

@Suite("Changes of spec.backup take effect at once")
struct BackupSpecChangeTests {
    @Test("An identitySecret that matches no recipient is reported before any backup", .enabled(if: AgePrimitives.isAvailable))
    func identityMismatch() async throws {
        let fixtures = try await LifecycleFixtures.make(maxWrites: 0)
        var world = LifecycleWorld(fixtures)
        var spec = EtcdClusterSpec()
        spec.replicas = 1
        spec.backup = BackupSpec()
        let other = try AgeIdentity(key: [UInt8](repeating: 99, count: 32))
        spec.backup?.encryption = BackupEncryptionSpec(recipients: [other.recipient.description])
        spec.backup?.encryption?.identitySecret = IdentitySecretSpec(name: "identities")
        world.create(spec)
        try await world.settle()
        #expect(world.cluster?.status.conditions.first { $0.type == "BackupReady" }?.reason == "IdentityMismatch")

        world.edit { $0.backup?.encryption?.recipients.append(fixtures.identities[0].recipient.description) }
        try await world.settle()
        #expect(world.cluster?.status.conditions.first { $0.type == "BackupReady" }?.reason == "NoSnapshot")
    }
}
