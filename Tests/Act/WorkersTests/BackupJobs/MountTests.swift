import Backups
import FakeBackupStore
import Platform
import Resources
import Testing

@testable import ClusterState
@testable internal import ExecutorFixtures

@Suite("Stores that are not mounted, or mounted twice")
struct MountTests {
    private static func addCopy(_ name: String, to world: BackupFaultWorld, _ edit: (inout BackupCopySpec) -> Void) {
        var copy = BackupCopySpec(name: name)
        edit(&copy)
        world.stored.cluster.spec.backup?.copies.append(copy)
    }

    private static func snapshotCount(in files: any BackupFiles) throws -> Int {
        try files.entries("").count { $0.name.hasSuffix(".snapshot") }
    }

    @Test("Nothing is created below a mount point, by a managed or an external cluster, or for a copy", arguments: [0, 1])
    func unmounted(seed: UInt64) async throws {
        let world = try BackupFaultWorld(seed: seed)
        defer { world.killController() }
        let copyPath = "\(ControllerHost.mountPoint)/copy"
        Self.addCopy("second", to: world) { $0.store.directory = DirectoryStoreSpec(path: copyPath) }
        world.setMounted(false)
        world.startController()
        try await world.run(for: .seconds(60))
        #expect(try world.host.local.list(ControllerHost.mountPoint) == [])
        #expect(world.backupReady?.message.contains("does not exist") == true, "\(world.trace)")

        world.setMounted(true)
        try await world.run(for: .seconds(120))
        #expect(world.backupReady?.status == .true, "\(world.trace)")
        #expect(world.copyStatus?.ready == .false && world.copyStatus?.message.contains("mkdir -p \(copyPath)") == true)
        try world.host.volume.makeDirectory(copyPath)
        try await world.run(for: .seconds(120))
        #expect(world.copyStatus?.ready == .true, "\(world.copyStatus?.message ?? "")")
    }

    @Test("A second name of the first store or of a copy is refused, and removes nothing", arguments: [false, true])
    func alias(isOfCopy: Bool) async throws {
        // The world's client has the first store's files for every bucket that it does not know.
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.stored.cluster.spec.backup?.retention = Retention(keepLast: 10)
        if isOfCopy { world.addCopy() }
        world.startController()
        try await world.run(for: .seconds(90))
        for _ in 0..<2 { try await world.pass(hours: 1) }
        let files = isOfCopy ? world.copy : world.bucket
        let before = try Self.snapshotCount(in: files)
        try #require(before >= 3)

        Self.addCopy("alias", to: world) { copy in
            copy.store.s3 = S3StoreSpec(bucket: isOfCopy ? "offsite" : "alias")
            copy.store.s3?.prefix = "default/orders-alias"
            copy.retention = Retention(keepLast: 1)
        }
        // The copy that has been used takes precedence, wherever it is in the spec.
        world.stored.cluster.spec.backup?.copies.reverse()
        try await world.run(for: .seconds(90))
        world.approvePendingRemovals()
        try await world.run(for: .seconds(90))
        let alias = try #require(world.copyStatus)
        #expect(alias.ready == .false && alias.message.contains("is the same store as \(files.uri)"), "\(alias.message)")
        #expect(try Self.snapshotCount(in: files) == before)
        #expect(world.backupReady?.status == .true && world.status.backup.copies.dropFirst().allSatisfy { $0.ready == .true })
        #expect(try !files.entries("").contains { $0.name.hasPrefix(".probe") })
    }

    @Test("A copy that was filled with all files of the first store has its ID, and is still a copy")
    func seeded() async throws {
        let world = try BackupFaultWorld(seed: 0)
        defer { world.killController() }
        world.startController()
        try await world.run(for: .seconds(90))
        try DamageableStore.bucket(world.copy).replace(with: try world.store.contents())
        world.addCopy(retention: Retention(keepLast: 1))
        try await world.pass(hours: 1)
        #expect(world.copyStatus?.storeID == world.status.backup.storeID)
        #expect(world.copyStatus?.ready == .true, "\(world.copyStatus?.message ?? "")")
    }
}
