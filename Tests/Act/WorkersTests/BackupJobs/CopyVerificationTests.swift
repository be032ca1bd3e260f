import Backups
import FakeBackupStore
import Platform
import Resources
import Testing

@testable internal import ExecutorFixtures

@Suite("Scheduled verification of copies")
struct CopyVerificationTests {
    @Test("A changed byte in a copy is found, does not count against the first store, and ends with a newer snapshot")
    func changedByte() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 4)
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(90))
        for file in try world.copy.list("") where file.name.hasSuffix(".snapshot") {
            world.copy.edit(file.name) { $0[100] ^= 0x10 }
        }
        world.stored.cluster.spec.backup?.verification = VerificationSpec(schedule: "* * * * *")
        // Without a replacement, the damage stays the latest result.
        world.stored.cluster.spec.backup?.suspend = true
        try await world.run(for: .seconds(75))
        let finding = try #require(world.status.backup.findings.first { $0.reason == "SnapshotDamaged" })
        #expect(finding.copy == "offsite" && finding.severity == .critical && finding.condition == "BackupVerified")
        #expect(world.status.backup.verification?.lastGood != nil && world.status.backup.verification?.damage == nil)

        world.stored.cluster.spec.backup?.suspend = false
        world.stored.cluster.spec.backup?.schedule = "*/2 * * * *"
        try await world.run(for: .seconds(200))
        #expect(world.copyStatus?.verification?.lastGood != nil)
        #expect(world.status.backup.findings.filter { $0.copy != nil }.map(\.reason) == ["OlderFilesDamaged"])
    }
}
