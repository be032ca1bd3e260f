import Backups
import FakeBackupStore
import Glibc
import Platform
import Resources
import Synchronization
import TestSupport
import Testing

@testable internal import ExecutorFixtures

@Suite("Snapshots reach the copies as they are taken", .timeLimit(.minutes(2)))
struct SnapshotRelayTests {
    private static func snapshots(in files: MemoryFiles) throws -> [String] {
        try files.list("").map(\.name).filter { $0.hasSuffix(".snapshot") }
    }

    // The first store is a plain, a compressed and an encrypted bucket.
    @Test("The first store's file is read only by a copy that has missed the stream", arguments: [6, 7, 11])
    func reads(seed: Int) async throws {
        let world = try BackupFaultWorld(seed: UInt64(seed))
        defer { world.killController() }
        world.addCopy()
        world.startController()
        try await world.run(for: .seconds(60))
        for isFull in [false, true] {
            let (before, read) = (try Self.snapshots(in: world.bucket), Names())
            world.onBucketRead = { name in read.all.withLock { $0.append(name) } }
            world.copyError = isFull ? .full : nil
            try await world.idle(for: .seconds(3600))
            try await world.run(for: .seconds(30))
            world.copyError = nil
            try await world.run(for: .seconds(60))
            let name = try #require(try Self.snapshots(in: world.bucket).last { !before.contains($0) })
            let wasRead = read.all.withLock { $0.contains(name) }
            #expect(wasRead == isFull)
            #expect(try DamageableStore.bucket(world.copy).read(name) == world.store.read(name))
            #expect(try world.checkCopy(), "\(world.trace)")
        }
    }

    @Test("A copy that hangs is dropped, and delays neither the first store nor another copy beyond its budget")
    func hangingCopy() async throws {
        let world = try BackupFaultWorld(seed: 6)
        defer { world.killController() }
        world.startController()
        try await world.run(for: .seconds(60))
        let bytes = try world.store.read(try #require(try Self.snapshots(in: world.bucket).first))
        let files = ["first", "hanging", "healthy"].map { MemoryFiles(uri: "s3://relay-\($0)") }
        let stores = files.map { files in
            FileSnapshotStore(files: files, path: files.uri, disk: SimulatedDisk(seed: 1), known: KnownManifests()) { _, _ in
                SnapshotContents(revision: 1, compactRevision: 0, raftIndex: 1, raftTerm: 1, keys: 0, rows: 0, members: [])
            }
        }
        let hanging = Names()
        hanging.all.withLock { $0 = ["a.snapshot"] }
        defer { hanging.all.withLock { $0 = [] } }
        files[1].fail { operation, name in
            while operation == .write, hanging.all.withLock({ $0.contains(name) }) { usleep(5000) }
            return nil
        }
        let relays = [Duration.milliseconds(50), .seconds(100)].map {
            SnapshotRelay(capacity: 1024, budget: $0, clock: SystemClock())
        }
        let copies = zip(stores.dropFirst(), relays).map { store, relay in
            Task { try await store.receive("a", isEncoded: false, from: relay) { true } }
        }
        let writer = try await stores[0].begin("a")
        writer.relay(to: relays)
        for start in stride(from: 0, to: bytes.count, by: 4096) { try await writer.write(Array(bytes[start...].prefix(4096))) }
        let manifest = try await writer.commit(
            SnapshotLabels(cluster: "orders", uid: "u1", clusterID: "abc", member: "m1", takenAt: world.clock.now()))
        try await copies[1].value
        #expect(try await stores[2].list().snapshots.map(\.sha256) == [manifest.sha256])

        hanging.all.withLock { $0 = [] }
        await #expect(throws: BackupError.self) { try await copies[0].value }
        #expect(try files[1].list("").isEmpty && files[1].uploadCount == 0)
        let isCopied = try await stores[1].copy(manifest, from: files[0]) { true }
        #expect(isCopied)
    }
}

private final class Names: Sendable {
    let all = Mutex<[String]>([])
}
