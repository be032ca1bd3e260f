import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Codecs
@testable internal import ExecutorFixtures
@testable import Planning
@testable import PlanningTestSupport

@Suite("Changes of spec.backup take effect at once")
struct BackupSpecChangeTests {
    @Test("An identitySecret that matches no recipient is reported before any backup")
    func identityMismatch() async throws {
        let fixtures = try await LifecycleFixtures.make()
        var world = LifecycleWorld(fixtures)
        var spec = EtcdClusterSpec()
        spec.replicas = 1
        spec.backup = BackupSpec.onRequest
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

    @Test("A new store gets its first snapshot at once", arguments: [true, false])
    func changeOfStore(hasArchive: Bool) {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.schedule = "0 3 * * *"
            spec.backup?.archive = hasArchive ? ArchiveSpec() : nil
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        play.cluster.spec.backup?.store.s3 = S3StoreSpec(bucket: "new")
        play.model.snapshots = []
        play.step()
        let message = play.status.conditions.first { $0.type == "BackupReady" }?.message
        #expect(message?.hasPrefix("s3://new/default/orders has no snapshot of this cluster.") == true)
        play.step(for: .seconds(5))
        #expect(play.model.snapshots.count == 1)
    }
}
