import Backups
import Platform
import Synchronization
import Testing

/// A disk that counts the files that are opened to be read.
private final class CountingDisk: Disk {
    private let disk: SimulatedDisk
    private let opened = Mutex<[String]>([])

    init(_ disk: SimulatedDisk) { self.disk = disk }

    /// What was opened since the last call.
    func takeOpened() -> [String] {
        self.opened.withLock { opened in
            defer { opened = [] }
            return opened
        }
    }

    func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        if mode == .read { self.opened.withLock { $0.append(path) } }
        return try self.disk.open(path, mode)
    }
    func rename(_ from: String, to: String) throws(DiskError) { try self.disk.rename(from, to: to) }
    func remove(_ path: String) throws(DiskError) { try self.disk.remove(path) }
    func makeDirectory(_ path: String) throws(DiskError) { try self.disk.makeDirectory(path) }
    func syncDirectory(_ path: String) throws(DiskError) { try self.disk.syncDirectory(path) }
    func list(_ path: String) throws(DiskError) -> [String] { try self.disk.list(path) }
    func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.disk.stat(path) }
}

@Suite struct KnownManifestsTests {
    private let disk = SimulatedDisk(seed: 1)
    private let counting: CountingDisk
    /// The store that remembers, and another process with the same directory.
    private let store: DirectorySnapshotStore
    private let other: DirectorySnapshotStore
    private let manifests: [SnapshotManifest]

    init() async throws {
        self.counting = CountingDisk(self.disk)
        self.store = DirectorySnapshotStore(path: "/backups", disk: self.counting, inspect: Feed.inspect)
        self.other = .of(self.disk)
        var manifests: [SnapshotManifest] = []
        for index in 0..<30 as Range<UInt8> {
            manifests.append(try await self.other.receive("s\(index)", Feed(revision: index), at: Int64(index)))
        }
        self.manifests = manifests
        #expect(try await self.store.list().snapshots == manifests)
        #expect(self.counting.takeOpened().count == 30)
    }

    /// The listing is as one that remembers nothing has it.
    private func look() async throws -> (listing: SnapshotListing, opened: [String]) {
        let listing = try await self.store.list()
        #expect(try await DirectorySnapshotStore.of(self.disk).list() == listing)
        return (listing, self.counting.takeOpened())
    }

    @Test func whatIsKnownIsNotReadAgain() async throws {
        #expect(try await self.look().opened == [])
        try await self.other.receive("next", Feed(revision: 40), at: 40)
        #expect(try await self.look().opened == ["/backups/next.manifest.json"])
        #expect(try await self.look().opened == [])
    }

    @Test func whatOthersChangeShowsAtTheNextLook() async throws {
        try await self.other.mark(self.manifests[3], as: "u1")
        #expect(try await self.look().listing.snapshots[3].labels.uid == "u1")
        try await self.other.mark(self.manifests[3], as: "u2")
        #expect(try await self.look().listing.snapshots[3].labels.uid == "u2")
        try await self.other.remove(self.manifests[0])
        #expect(try await self.look().listing.snapshots.count == 29)

        // A manifest that is written to, one that another takes the place of, a snapshot that is cut, and one that is gone.
        let file = try self.disk.open("/backups/s5.manifest.json", .readWrite)
        try file.write([0], at: 40)
        try file.close()
        try self.disk.rename("/backups/s7.manifest.json", to: "/backups/s8.manifest.json")
        try self.disk.edit("/backups/s10.snapshot") { $0.removeLast() }
        try self.disk.remove("/backups/s12.snapshot")
        let damaged = Set(try await self.look().listing.damaged.keys)
        let expected = [5, 8, 10, 12].map { "s\($0).manifest.json" } + ["s7.snapshot"]
        #expect(damaged.isSuperset(of: expected), "\(damaged.sorted())")
    }

    /// Bytes that rot change neither size nor time.
    @Test func whatNobodyWroteShowsAtTheNextVerification() async throws {
        try self.disk.edit("/backups/s5.manifest.json") { $0[40] ^= 1 }
        #expect(try await self.store.list().snapshots.count == 30)
        await #expect(throws: BackupError.self) { try await self.store.verify(self.manifests[5]) }
        #expect(try await self.look().listing.damaged.keys.sorted() == ["s5.manifest.json"])
    }

    @Test func manyAreRemovedAtOnceButNeverTheLastGoodOne() async throws {
        let error = await #expect(throws: BackupError.self) { try await self.store.remove(self.manifests) }
        #expect(error?.code == .refused)
        let left = try await self.look().listing
        #expect(left.damaged.isEmpty && left.snapshots == Array(self.manifests.suffix(10)))
        try await self.store.remove(Array(left.snapshots.dropLast()))
        #expect(try await self.look().listing == SnapshotListing(snapshots: [self.manifests[29]], damaged: [:]))
        #expect(try self.disk.list("/backups") == ["chain.json", "s29.manifest.json", "s29.snapshot"])
    }
}
