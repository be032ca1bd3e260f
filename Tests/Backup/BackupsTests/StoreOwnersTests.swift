import Dispatch
import FakeBackupStore
import Platform
import Synchronization
import Testing

@testable import Backups

@Suite("Who may write to a backup store")
struct StoreOwnersTests {
    private let disk = SimulatedDisk(seed: 1)
    private var store: DirectorySnapshotStore { .of(self.disk) }

    private static func owner(
        _ uid: String, name: String = "orders", term: Int64 = 0, _ succession: SnapshotOwner.Succession = .supersedes(nil)
    ) -> SnapshotOwner {
        var owner = SnapshotOwner(uid: uid, key: "default/\(name)", clusterID: nil)
        owner.writer.term = term
        owner.succession = succession
        owner.claimsStore = true
        return owner
    }

    /// Takes a snapshot.
    /// - Parameter isLegacy: Whether to write as earlier versions did, without taking ownership.
    private func take(_ second: Int64, as owner: SnapshotOwner, isLegacy: Bool = false) async throws {
        let store: any SnapshotStore = isLegacy ? self.store : try await self.store.claimed(by: owner)
        let writer = try await store.begin("s\(second)")
        try await writer.write(Feed(revision: 1).bytes)
        var labels = Feed.labels(second, cluster: owner.name)
        labels.uid = owner.uid
        _ = try await writer.commit(labels)
    }

    private func keepRecord(of owner: SnapshotOwner) async throws {
        let text = #"{"cluster":"\#(owner.key)","term":\#(owner.writer.term),"uid":"\#(owner.uid)"}"#
        try await self.store.keep(Array(text.utf8), of: owner.writer)
    }

    private func conflict(_ owner: SnapshotOwner) async throws -> OwnershipConflict? {
        try await self.store.tend(owner).conflict
    }

    @Test("A store that a cluster has used is not claimed again once it is empty")
    func missing() async throws {
        var owner = Self.owner("u1")
        try await self.take(1, as: owner)
        owner.hasUsedStore = true
        try self.disk.rename("/backups", to: "/unmounted")
        #expect(try await self.conflict(owner) == .missing)
        await #expect(throws: BackupError.self) { try await self.take(2, as: owner) }
        #expect(try self.disk.stat("/backups") == nil)

        try self.disk.rename("/unmounted", to: "/backups")
        try self.disk.remove("/backups/.owners.json")
        #expect(try await self.conflict(owner) == nil, "the snapshots show that it is the same store")
        try await self.store.release(owner)
        #expect(try await self.conflict(owner) == nil)
    }

    @Test("A volume that goes away after it was listed or claimed gets nothing below its mount point")
    func unmountedMeanwhile() async throws {
        var owner = Self.owner("u1")
        try await self.take(1, as: owner)
        owner.hasUsedStore = true
        let (listed, claimed) = (try await self.store.list().snapshots, try await self.store.claimed(by: owner))
        try self.disk.rename("/backups", to: "/unmounted")
        #expect(try await self.store.conflict(of: owner, among: listed, claiming: true) == .missing)
        await #expect(throws: BackupError.self) { _ = try await claimed.begin("s2") }
        #expect(try self.disk.stat("/backups") == nil)
    }

    @Test("A store keeps its ID when the file is lost, and one with another ID is refused", arguments: [false, true])
    func storeID(isRepairedByOther: Bool) async throws {
        var owner = Self.owner("u1")
        try await self.take(1, as: owner)
        let id = try #require(try await self.store.tend(owner).storeID)
        owner.hasUsedStore = true
        owner.storeID = id
        try self.disk.remove("/backups/.owners.json")
        if isRepairedByOther { try await self.take(2, as: Self.owner("u2", name: "bills")) }
        try await self.take(3, as: owner)
        let listing = try await self.store.tend(owner)
        #expect(listing.conflict == nil && (listing.storeID == id) != isRepairedByOther)
        owner.storeID = "another"
        #expect(try await self.conflict(owner) == .missing)
    }

    @Test("A later term takes the store, and the earlier one changes nothing more, not even what it had begun")
    func terms() async throws {
        let (former, next) = (Self.owner("u1"), Self.owner("u1", term: 7))
        for second: Int64 in [1, 2] { try await self.take(second, as: former) }
        let stale = try await self.store.claimed(by: former)
        let upload = try await stale.begin("late")
        try await upload.write(Feed(revision: 1).bytes)

        #expect(try await self.conflict(next) == nil)
        #expect(try await self.conflict(former) == .laterTerm(7))
        let first = try #require(try await self.store.list().snapshots.first)
        await #expect(throws: BackupError.self) { _ = try await upload.commit(Feed.labels(3)) }
        await #expect(throws: BackupError.self) { try await stale.remove(first) }
        await #expect(throws: BackupError.self) { try await stale.mark(first, as: "other") }
        await #expect(throws: BackupError.self) { try await self.keepRecord(of: former) }
        await #expect(throws: BackupError.self) { try await self.take(4, as: former) }
        try await self.store.release(former)
        #expect(try await self.store.list(of: next).snapshots.map(\.name) == ["s1", "s2"])
    }

    @Test(
        "No cluster is superseded before its sign of life has expired",
        arguments: [SnapshotOwner.Succession.supersedesAny, .supersedes("u1")])
    func signOfLife(succession: SnapshotOwner.Succession) async throws {
        let (first, second) = (Self.owner("u1"), Self.owner("u2", succession))
        try await self.take(1, as: first)
        var sign = SignOfLife(uid: "u1")
        for state in [SignOfLife.State.alive, .asked] {
            sign.state = state
            try sign.write(to: self.store.files)
            let listing = try await self.store.tend(second)
            #expect(listing.conflict == .otherCluster(uid: "u1") && listing.otherClusters.holder == sign)
            await #expect(throws: BackupError.self) { try await self.take(2, as: second) }
            #expect(try await self.conflict(first) == nil)
        }
        #expect(try await self.conflict(Self.owner("u3", name: "bills", succession)) == nil)

        sign.state = .expired
        try sign.write(to: self.store.files)
        #expect(try await self.conflict(second) == nil)
        #expect(try await self.conflict(first) == .superseded(by: "u2"))
        #expect(try await self.store.tend(second).otherClusters.undeleted == ["u1"])
        sign.renew(at: Timestamp(seconds: 5))
        try sign.write(to: self.store.files)
        let listing = try await self.store.tend(second)
        #expect(listing.conflict == nil && listing.otherClusters.freshSigns == ["u1": sign])
    }

    @Test("A deleted cluster leaves no sign of life, and is no ancestor whose policy still applies")
    func signOfDeletedCluster() async throws {
        let first = Self.owner("u1")
        try await self.take(1, as: first)
        try SignOfLife(uid: "u1").write(to: self.store.files)
        try await self.store.release(first)
        #expect(try SignOfLife.read(of: "u1", in: self.store.files) == nil)
        let listing = try await self.store.tend(Self.owner("u2"))
        #expect(listing.conflict == nil && listing.snapshots.count == 1 && listing.otherClusters == OtherClusters())
    }

    @Test("A lost cluster that took no snapshot stays the ancestor of those that it had inherited, and of no later ones")
    func ancestorWithoutSnapshot() async throws {
        let deleted = Self.owner("u1")
        try await self.take(1, as: deleted)
        try await self.store.release(deleted)
        #expect(try await self.conflict(Self.owner("u2")) == nil)
        for (second, uid, lost) in [(Int64(2), "u3", "u2"), (3, "u4", "u3")] {
            var next = Self.owner(uid, .supersedesAny)
            next.predecessorUID = lost
            #expect(try await self.store.tend(next).otherClusters.inherited["u2"] == ["s1"])
            try await self.take(second, as: next)
        }
        // A later restore has replaced the status that named the predecessor.
        let others = try await self.store.tend(Self.owner("u4")).otherClusters
        #expect(others.undeleted == ["u2", "u3"] && others.inherited == ["u2": ["s1"], "u3": ["s1"]])
    }

    @Test("A new cluster takes a lost one's store only by naming it", arguments: [true, false], [true, false])
    func lost(hasRecord: Bool, isLegacy: Bool) async throws {
        let lost = Self.owner("u1")
        try await self.take(1, as: lost, isLegacy: isLegacy)
        if hasRecord { try await self.keepRecord(of: lost) }
        let before = self.disk.operationCount
        #expect(try await self.conflict(Self.owner("u2")) == .otherCluster(uid: "u1"))
        #expect(try await self.conflict(Self.owner("u2", .supersedes("u0"))) == .otherCluster(uid: "u1"))
        #expect(self.disk.operationCount == before)

        try await self.take(2, as: Self.owner("u2", .supersedes("u1")))
        #expect(try await self.conflict(Self.owner("u2")) == nil, "the spec need not name it for ever")
        #expect(try await self.conflict(Self.owner("u1", .supersedesAny)) == .superseded(by: "u2"))
        #expect(try await self.store.list(of: lost).snapshots.map(\.name) == ["s1"])
        // The same spec does not approve an empty start after the next loss.
        #expect(try await self.conflict(Self.owner("u3", .supersedes("u1"))) == .otherCluster(uid: "u2"))

        #expect(try await self.conflict(Self.owner("u1", term: 7)) == nil, "it is recovered after all")
        #expect(try await self.conflict(Self.owner("u2")) == .superseded(by: "u1"))
    }

    @Test("A successor that is lost before its first backup does not hide the cluster before it")
    func lostSuccessor() async throws {
        try await self.take(1, as: Self.owner("u1"))
        #expect(try await self.conflict(Self.owner("u2", .supersedesAny)) == nil)
        #expect(try await self.conflict(Self.owner("u3")) == .otherCluster(uid: "u1"))
    }

    @Test("A deleted cluster leaves the store to the next one, but not its snapshots to a recovered one")
    func deleted() async throws {
        let (lost, empty) = (Self.owner("u1"), Self.owner("u2", .supersedes("u1")))
        for (second, owner) in [(Int64(1), lost), (2, empty)] {
            try await self.take(second, as: owner)
            try await self.keepRecord(of: owner)
        }
        try await self.store.release(empty)
        let next = try await self.store.list(of: Self.owner("u3"))
        #expect(next.conflict == nil && next.snapshots.map(\.name) == ["s2"])
        #expect(try await self.store.tend(Self.owner("u1", term: 7)).snapshots.map(\.name) == ["s1"])
    }

    @Test("A cluster that was created from a lost one's latest backup keeps its snapshots")
    func recoveredLineage() async throws {
        try await self.take(1, as: Self.owner("u1"))
        var next = Self.owner("u2", .supersedesAny)
        #expect(try await self.store.tend(next).snapshots.isEmpty)
        next.predecessorUID = "u1"
        #expect(try await self.store.tend(next).snapshots.map(\.labels.originUID) == ["u1"])
        #expect(try await self.store.list(of: Self.owner("u2")).snapshots.map(\.name) == ["s1"], "the mark is stored")
    }

    @Test("A successor that is deleted before its first backup has not replaced a lost cluster")
    func unfinishedRecovery() async throws {
        try await self.take(1, as: Self.owner("u1"))
        let unfinished = Self.owner("u2", .supersedesAny)
        #expect(try await self.conflict(unfinished) == nil)
        try await self.store.release(unfinished)
        #expect(try await self.conflict(Self.owner("u3")) == .otherCluster(uid: "u1"))
    }

    @Test("Inheriting a deleted cluster's snapshots does not let a new cluster share the store with a lost one")
    func inherited() async throws {
        let deleted = Self.owner("u0")
        try await self.take(1, as: deleted)
        try await self.store.release(deleted)
        try await self.take(2, as: Self.owner("u1"))
        var next = Self.owner("u2", .supersedesAny)
        for claimsStore in [false, true] {
            next.claimsStore = claimsStore
            #expect(try await self.conflict(next) == nil)
        }
        #expect(try await self.conflict(Self.owner("u1")) == .superseded(by: "u2"))
    }

    @Test("Clusters that share a store of an earlier version all go on, even those of one name")
    func shared() async throws {
        let owners = [Self.owner("u1"), Self.owner("u2", .supersedesAny), Self.owner("u3", name: "bills")]
        for (index, owner) in owners.enumerated() { try await self.take(Int64(index), as: owner, isLegacy: true) }
        try await self.keepRecord(of: owners[0])
        for owner in owners + owners + [Self.owner("u4", name: "carts")] { #expect(try await self.conflict(owner) == nil) }
    }

    @Test("A cluster that was recovered from a copy does not take the original store")
    func original() async throws {
        try await self.take(1, as: Self.owner("u1"), isLegacy: true)
        var copy = Self.owner("u1", term: 7)
        copy.writer.replacesEarlierTerm = false
        #expect(try await self.conflict(copy) == .original)
        #expect(try await self.conflict(Self.owner("u1")) == nil)
        #expect(try await self.conflict(copy) == .original)
    }

    @Test("An elected writer takes a copy from the former one at once, whatever the sign of life says")
    func elected() async throws {
        try await self.take(1, as: Self.owner("u1"))
        try SignOfLife(uid: "u1").write(to: DirectoryFiles(path: "/backups", disk: self.disk))
        var next = Self.owner("u1", term: 1)
        #expect(try await self.conflict(next) == .otherCluster(uid: "u1"))
        next.isElected = true
        #expect(try await self.conflict(next) == nil)
        #expect(try await self.conflict(Self.owner("u1")) == .laterTerm(1))
    }

    @Test("A damaged list of owners is written anew, and the record's term counts meanwhile")
    func damaged() async throws {
        let next = Self.owner("u1", term: 7)
        try await self.take(1, as: next)
        try await self.keepRecord(of: next)
        let files = DirectoryFiles(path: "/backups", disk: self.disk)
        try files.put(".owners.json", Array("{\"own".utf8), if: .always)
        #expect(try await self.conflict(Self.owner("u1")) == .laterTerm(7))
        #expect(try await self.conflict(next) == nil)
        #expect(try StoreOwners(reading: files)["u1"]?.term == 7)
    }

    @Test("A bucket's snapshots are released several at a time, and then the newest one and the store")
    func concurrentRelease() async throws {
        let files = MemoryFiles(uri: "s3://release")
        let store = FileSnapshotStore.of(files)
        var owner = SnapshotOwner(uid: "u1", key: "default/orders", clusterID: "cdf818194e3a8c32")
        owner.claimsStore = true
        for number in 0..<10 as Range<UInt8> {
            let manifest = try await store.receive("s\(number)", Feed(revision: number), at: Int64(number))
            try await store.mark(manifest, as: "u1")
        }
        _ = try await store.tend(owner)

        let started = DispatchSemaphore(value: 0)
        let overlaps = Atomic(0)
        files.fail { operation, name in
            guard operation == .put else { return nil }
            if name == ".s1.owner" { started.signal() }
            if name == ".s0.owner", started.wait(timeout: .now() + 20) == .success { overlaps.add(1, ordering: .relaxed) }
            return name == ".s5.owner" ? .refusal(.unavailable) : nil
        }
        await #expect(throws: BackupError.self) { try await store.release(owner) }
        let overlapCount = overlaps.load(ordering: .relaxed)
        #expect(overlapCount == 1)
        let newest = try await store.list().snapshots.last
        #expect(newest?.labels.uid == "u1")
        #expect(try StoreOwners(reading: files)["u1"] != nil)

        files.fail(nil)
        try await store.release(owner)
        let marks = try await store.list().snapshots.map(\.labels.uid)
        #expect(marks == Array(repeating: "default/orders", count: 10))
        #expect(try StoreOwners(reading: files)["u1"] == nil)
    }
}
