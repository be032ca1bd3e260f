import Backups
import FakeBackupStore
import Platform
import Testing

/// What a store of snapshots promises, whatever its files are.
@Suite struct EitherStoreTests {
    private func store(_ kind: Kind) -> (store: FileSnapshotStore, files: any BackupFiles) {
        switch kind {
        case .memory:
            let files = kind.files()
            return (.of(files), files)
        case .directory:
            let disk = SimulatedDisk(seed: 1)
            let files = DirectoryFiles(path: "/backups", disk: disk) { _ in nil }
            let store = FileSnapshotStore(
                files: files, path: "/backups", disk: disk, known: KnownManifests(), inspect: Feed.inspect)
            return (store, files)
        }
    }

    @Test(arguments: Kind.allCases) func aSnapshotIsListedOnceItIsWhole(kind: Kind) async throws {
        let (store, files) = self.store(kind)
        #expect(try await store.list() == SnapshotListing(snapshots: [], damaged: [:]))
        let writer = try await store.begin("a")
        try await writer.write(Feed(revision: 1).bytes)
        #expect(try await store.list() == SnapshotListing(snapshots: [], damaged: [:]))
        let first = try await writer.commit(Feed.labels(1))
        #expect(first.uri == "\(files.uri)/a.snapshot")
        let second = try await store.receive("b", Feed(revision: 2), at: 2)
        #expect(second.previousName == "a" && second.number == 2)
        #expect(try await store.list() == SnapshotListing(snapshots: [first, second], damaged: [:]))
        for manifest in [first, second] { try await store.verify(manifest) }
        #expect(
            try files.list("").map(\.name) == ["a.manifest.json", "a.snapshot", "b.manifest.json", "b.snapshot"])
    }

    @Test func anObjectThatCannotBeDeletedStopsNoBackup() async throws {
        let files = MemoryFiles()
        let store = FileSnapshotStore.of(files)
        let first = try await store.receive("a", Feed(revision: 1), at: 1)
        _ = try await store.receive("b", Feed(revision: 2), at: 2)
        files.fail { operation, name in operation == .remove && name == "a.snapshot" ? .refusal(.denied) : nil }
        await #expect(throws: BackupError.self) { try await store.remove(first) }
        _ = try await store.receive("c", Feed(revision: 3), at: 3)
        #expect(try await store.list().snapshots.map(\.name) == ["b", "c"])
    }

    @Test(arguments: Kind.allCases) func whatIsNoSnapshotLeavesNothing(kind: Kind) async throws {
        let (store, files) = self.store(kind)
        for bytes in [[], Array(Feed(revision: 1).bytes.dropLast()), Feed(revision: 255).bytes] {
            let writer = try await store.begin("s")
            try await writer.write(bytes)
            await #expect(throws: BackupError.self) { try await writer.commit(Feed.labels(1)) }
            await #expect(throws: BackupError.self) { try await writer.commit(Feed.labels(1)) }
            #expect(try files.list("") == [])
        }
        let dropped = try await store.begin("s")
        try await dropped.write([1])
        await dropped.abandon()
        #expect(try files.list("") == [])
    }

    @Test(arguments: Kind.allCases) func removalKeepsTheChainAndTheLastGoodOne(kind: Kind) async throws {
        let (store, files) = self.store(kind)
        var manifests: [SnapshotManifest] = []
        for index in 0..<4 as Range<UInt8> {
            manifests.append(try await store.receive("s\(index)", Feed(revision: index), at: Int64(index)))
        }
        try await store.remove([manifests[0], manifests[1]])
        #expect(try await store.list() == SnapshotListing(snapshots: Array(manifests[2...]), damaged: [:]))
        let again = await #expect(throws: BackupError.self) { try await store.remove(manifests[0]) }
        #expect(again?.code == .notFound)
        try await store.remove(manifests[3])
        let last = await #expect(throws: BackupError.self) { try await store.remove(manifests[2]) }
        #expect(last?.code == .refused)
        #expect(try files.list("").map(\.name) == ["chain.json", "s2.manifest.json", "s2.snapshot"])
    }

    @Test(arguments: Kind.allCases) func marksSayWhoseASnapshotIs(kind: Kind) async throws {
        let (store, files) = self.store(kind)
        for index in 1...2 as ClosedRange<UInt8> {
            try await store.receive("s\(index)", Feed(revision: index), at: Int64(index))
        }
        let owner = SnapshotOwner(uid: "u1", key: "default/orders", clusterID: "cdf818194e3a8c32")
        #expect(try await store.tend(owner).snapshots.map(\.name) == ["s1", "s2"])
        #expect(try await store.list().snapshots.map(\.labels.uid) == ["u1", "u1"])
        try await store.release(owner)
        #expect(try await store.list().snapshots.map(\.labels.uid) == ["default/orders", "default/orders"])
        try await store.remove(try await store.list().snapshots[0])
        #expect(
            try files.list("").map(\.name) == [".s2.owner", "chain.json", "s2.manifest.json", "s2.snapshot"])
    }

    @Test(arguments: Kind.allCases) func damageIsNamedAndForeignFilesAreIgnored(kind: Kind) async throws {
        let (store, files) = self.store(kind)
        for (index, name) in ["a", "b", "c"].enumerated() {
            try await store.receive(name, Feed(revision: UInt8(index)), at: Int64(index))
        }
        try files.put("a.manifest.json", [1, 2, 3], if: .always)
        try files.remove(["b.snapshot"])
        for name in ["notes.txt", "hand.snapshot", "other/x", "archive/1-0/x.wal"] { try files.put(name, [0], if: .absent) }
        let listing = try await store.list()
        #expect(listing.snapshots.map(\.name) == ["c"])
        #expect(
            listing.damaged.keys.sorted() == ["a.manifest.json", "b.manifest.json", "hand.snapshot"])
        // What others have put here is never removed.
        await #expect(throws: BackupError.self) { try await store.begin("hand") }
        #expect(try files.stat("hand.snapshot") != nil)
    }

    /// In a bucket each request costs money and time.
    @Test func aLookAtAnUnchangedStoreIsOneList() async throws {
        let files = MemoryFiles()
        let store = FileSnapshotStore.of(files)
        for index in 0..<10 as Range<UInt8> {
            try await store.receive("s\(index)", Feed(revision: index), at: Int64(index))
        }
        _ = try await store.list()
        _ = files.takeCalls()
        _ = try await store.list()
        #expect(files.takeCalls() == [.list: 1])
        try await FileSnapshotStore.of(files).receive("next", Feed(revision: 11), at: 11)
        _ = files.takeCalls()
        #expect(try await store.list().snapshots.count == 11)
        #expect(files.takeCalls() == [.list: 1, .read: 1])
    }

    /// A store that does not answer says nothing about what is in it.
    @Test func silenceIsNoDamage() async throws {
        let files = MemoryFiles()
        try await FileSnapshotStore.of(files).receive("a", Feed(revision: 1), at: 1)
        for code in [.unavailable, .denied] as [BackupError.Code] {
            files.fail { operation, _ in operation == .read ? .refusal(code) : nil }
            let error = await #expect(throws: BackupError.self) { try await FileSnapshotStore.of(files).list() }
            #expect(error?.code == code)
        }
    }

    /// Without locks a writer counts as dead after a day.
    @Test func leftoversInABucketGoAfterADay() async throws {
        let files = MemoryFiles()
        let store = FileSnapshotStore.of(files)
        // The writer ends between the upload and the manifest.
        files.fail { operation, name in operation != .list && name == "dead.manifest.json" ? .refusal(.unavailable) : nil }
        await #expect(throws: BackupError.self) { try await store.receive("dead", Feed(revision: 1), at: 1) }
        files.fail(nil)
        let left = [".dead.manifest.json.tmp", "dead.snapshot"]
        #expect(try files.list("").map(\.name) == left)
        try await store.receive("a", Feed(revision: 2), at: 2)
        #expect(try await store.list().damaged == [:])
        #expect(try files.list("").map(\.name) == [left[0], "a.manifest.json", "a.snapshot", left[1]])
        files.advance(by: .seconds(90_000))
        try await store.receive("b", Feed(revision: 3), at: 3)
        try await store.receive("c", Feed(revision: 4), at: 4)
        #expect(try await store.names() == ["a", "b", "c"])
        #expect(try files.list("").count == 6)
    }
}
