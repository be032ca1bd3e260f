import FakeBackupStore
import Platform
import Testing
import WALArchive

@testable import Backups

@Suite("The index of a bucket's snapshots")
struct SnapshotIndexTests {
    private struct Stores: BackupStores {
        let only: MemoryFiles

        func files(of place: BackupLocation) throws(BackupError) -> any BackupFiles { self.only }
        func files(at uri: String) throws(BackupError) -> (files: any BackupFiles, name: String) {
            (self.only, String(uri.dropFirst(self.only.uri.count + 1)))
        }
    }

    private let files = MemoryFiles()
    private var owner = SnapshotOwner(uid: "u1", key: "default/orders", clusterID: "cdf818194e3a8c32")

    /// A store with 40 snapshots and no index, as earlier versions left it.
    init() async throws {
        self.owner.claimsStore = true
        let store = FileSnapshotStore.of(self.files)
        for number in 0..<40 as Range<UInt8> {
            let manifest = try await store.receive("s\(number)", Feed(revision: number), at: Int64(number))
            try await store.mark(manifest, as: "u1")
        }
    }

    /// What a process that has read nothing yet lists, and how many files it reads for that.
    private func listAfterRestart() async throws -> (listing: SnapshotListing, reads: Int) {
        _ = self.files.takeCalls()
        let listing = try await FileSnapshotStore.of(self.files).list()
        return (listing, self.files.takeCalls()[.read] ?? 0)
    }

    @Test("Only the owner writes it, and then a listing takes one read")
    func writtenByOwner() async throws {
        let before = try await self.listAfterRestart()
        _ = try await FileSnapshotStore.of(self.files).list(of: self.owner)
        #expect(try before.reads == 80 && self.files.stat(SnapshotIndex.fileName) == nil)

        let store = FileSnapshotStore.of(self.files)
        _ = try await store.tend(self.owner)
        let after = try await self.listAfterRestart()
        #expect(after.listing == before.listing && after.reads == 1)
        _ = try await store.tend(self.owner)
        _ = try await FileSnapshotStore.of(self.files).tend(self.owner)
        #expect(self.files.takeCalls()[.put] == nil)
    }

    @Test("Commands without a controller use it too", arguments: [false, true])
    func readByPath(throughViews: Bool) async throws {
        let expected = try await FileSnapshotStore.of(self.files).tend(self.owner).snapshots.map(\.sha256)
        var disk: any Disk = BackupDisk(SimulatedDisk(seed: 1), stores: Stores(only: self.files), scratch: "/scratch")
        // As `BackupAccess` builds it.
        if throughViews { disk = DecodingDisk(ArchiveDisk(disk), keyring: Keyring(remedy: ""), scratch: "/scratch") }
        _ = self.files.takeCalls()
        let found = try SnapshotManifest.beside((0..<40).map { "s\($0).snapshot" }, in: self.files.uri, disk: disk)
        #expect(found.map { $0?.sha256 } == expected && self.files.takeCalls().values.reduce(0, +) <= 3)
        self.files.moveToColdStorage("s1.snapshot")
        #expect(disk.coldFiles(in: self.files.uri) == ["s1.snapshot": "GLACIER"])
    }

    @Test("A stale or damaged index changes no listing")
    func staleOrDamaged() async throws {
        let store = FileSnapshotStore.of(self.files)
        let snapshots = try await store.tend(self.owner).snapshots
        try await store.remove(snapshots[0])
        try await store.mark(snapshots[1], as: "u2")
        try await store.receive("new", Feed(revision: 50), at: 50)
        try self.files.put("s5.manifest.json", Array("{}".utf8), if: .always)
        try self.files.remove(["s7.manifest.json"])
        let stale = try await self.listAfterRestart()
        self.files.edit(SnapshotIndex.fileName) { $0[100] ^= 1 }
        let unindexed = try await self.listAfterRestart()
        #expect(stale.listing == unindexed.listing && stale.reads <= 5 && unindexed.reads > 70)
        #expect(stale.listing.damaged.keys.sorted() == ["s5.manifest.json", "s7.manifest.json", "s7.snapshot"])

        _ = try await FileSnapshotStore.of(self.files).tend(self.owner)
        // The index, chain.json, the damaged manifest, and the mark that the new snapshot got after the index was rebuilt.
        #expect(try await self.listAfterRestart().reads == 4)
    }

    @Test("It does not hide damage that verification has found")
    func rottenManifest() async throws {
        let snapshots = try await FileSnapshotStore.of(self.files).tend(self.owner).snapshots
        self.files.edit("s5.manifest.json") { $0[40] ^= 1 }
        let store = FileSnapshotStore.of(self.files)
        await #expect(throws: BackupError.self) { try await store.verify(snapshots[5]) }
        #expect(try await store.list().damaged.keys.sorted() == ["s5.manifest.json"])
    }
}
