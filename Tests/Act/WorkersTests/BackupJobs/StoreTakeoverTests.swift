import Backups
import FakeBackupStore
import Platform
import Resources
import Testing

@testable import ClusterState
@testable internal import ExecutorFixtures

@Suite("A controller beside another cluster's sign of life")
struct StoreTakeoverTests {
    @Test("It takes neither the store nor the copy while the other cluster answers, and both once that has stopped")
    func takeover() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(60))
        world.killController()
        let first = ClusterPaths(world.stored.cluster).snapshotOwner.uid
        func owners() throws -> [String?] {
            try [world.bucket, world.copy].map { try StoreOwners(reading: $0)[first]?.supersededBy }
        }

        world.stored.cluster.metadata.uid = "successor"
        world.stored.cluster.status.backup = .init()
        world.stored.cluster.spec.backup?.supersedes = first
        world.startController()
        for _ in 0..<12 {
            try await world.run(for: .seconds(10))
            for files in [world.bucket, world.copy] {
                var sign = try #require(try SignOfLife.read(of: first, in: files))
                sign.renew(at: Timestamp(seconds: 0))
                try sign.write(to: files)
            }
        }
        #expect(try owners() == [nil, nil])
        #expect(world.backupReady?.reason == "StoreNotOwned" && world.backupReady?.message.contains("has answered") == true)

        try await world.run(for: .seconds(180))
        #expect(try owners() == ["successor", "successor"])
    }

    @Test("Nor does a later term of the same cluster, which does not answer in the former controller's place")
    func laterTerm() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(60))
        let uid = ClusterPaths(world.stored.cluster).snapshotOwner.uid
        func terms() throws -> [Int64?] { try [world.bucket, world.copy].map { try StoreOwners(reading: $0)[uid]?.term } }

        world.stored.cluster.spec.backup?.supersedes = uid
        try world.changeWriter()
        for _ in 0..<12 {
            try await world.run(for: .seconds(10))
            for files in [world.bucket, world.copy] {
                var sign = try #require(try SignOfLife.read(of: uid, in: files))
                sign.renew(at: Timestamp(seconds: 0))
                try sign.write(to: files)
            }
        }
        #expect(try terms() == [0, 0])
        #expect(world.backupReady?.message.contains("another controller of orders uses the backup store") == true)

        try await world.run(for: .seconds(180))
        #expect(try terms() == [1, 1])
        #expect(try SignOfLife.read(of: uid, in: world.bucket)?.state == .alive)
    }
}
