import EtcdWire
import Platform
import Store
import Testing

@testable import EtcdFiles
@testable import MemberCore

@Suite("A member starts from its saved key index")
struct IndexCacheTests {
    private static let path = "/m0/member/key-index"
    private static let all = RangeRequest(key: [0], rangeEnd: [0])

    /// One member that has 100 keys with two versions each, a lease and a deleted key, and has just saved its index.
    private static func saved() throws -> CoreCluster {
        let cluster = try CoreCluster(1) { ($0.indexCacheBytes, $0.indexCacheInterval) = (0, .seconds(30)) }
        #expect(try cluster.run { cluster.leader != nil })
        try Self.ask(cluster, .leaseGrant(LeaseGrantRequest(ttl: 3600, id: 7)))
        for number in 0..<200 { try Self.ask(cluster, Self.put("key-\(number % 100)", lease: number % 3 == 0 ? 7 : 0)) }
        try Self.ask(cluster, .deleteRange(DeleteRangeRequest(key: Array("key-99".utf8))))
        try Self.ask(cluster, .compact(CompactionRequest(revision: 2, physical: true)))
        #expect(try cluster.run { cluster.machines[0].core.files.backend.indexStamp?.revision == 202 })
        return cluster
    }

    private static func put(_ key: String, lease: Int64 = 0) -> ClientRequest {
        .put(PutRequest(key: Array(key.utf8), value: Array(key.utf8), lease: lease))
    }

    private static func ask(_ cluster: CoreCluster, _ request: ClientRequest) throws {
        _ = try #require(try cluster.ask(0, request)).get()
    }

    /// Cuts the power, and checks that the member has the same keys afterwards.
    /// - Returns: The rows that its start has read.
    private static func restart(_ cluster: CoreCluster, whileDown: (SimulatedDisk) throws -> Void = { _ in }) throws -> UInt64 {
        try cluster.commit(0)
        let store = Store(copying: cluster.machines[0].core.store)
        let (keys, hash) = (try store.range(Self.all).kvs, try store.hashKV(HashKVRequest()).hash)
        try whileDown(cluster.machines[0].disk)
        try cluster.restart(0)
        #expect(try cluster.machines[0].core.store.range(Self.all).kvs == keys)
        #expect(try cluster.machines[0].core.store.hashKV(HashKVRequest()).hash == hash)
        #expect(cluster.machines[0].core.store.counts.keys == keys.count)
        return cluster.machines[0].core.store.counts.loadedRows
    }

    @Test("It reads only the rows since then, and knows the keys of its leases")
    func laterRows() throws {
        let cluster = try Self.saved()
        for key in ["key-0", "new"] { try Self.ask(cluster, Self.put(key)) }
        let attached = try cluster.machines[0].core.store.range(Self.all).kvs.count { $0.lease == 7 }
        #expect(try Self.restart(cluster) == 2)
        #expect(try cluster.run { cluster.leader != nil })
        try Self.ask(cluster, .leaseRevoke(LeaseRevokeRequest(id: 7)))
        #expect(attached > 30 && cluster.machines[0].core.store.counts.keys == 100 - attached)
    }

    @Test("A compaction up to its revision leaves it valid, finished or not", arguments: [false, true])
    func earlierCompaction(isFinished: Bool) throws {
        let cluster = try Self.saved()
        try Self.ask(cluster, .compact(CompactionRequest(revision: 202, physical: isFinished)))
        #expect(try Self.restart(cluster) == 0)
        #expect(cluster.machines[0].core.store.isCompacting == !isFinished)
        #expect(try cluster.run { !cluster.machines[0].core.store.isCompacting })
        // 99 keys, and the tombstone at the compacted revision.
        #expect(try Store(backend: cluster.machines[0].core.store.backend).counts.loadedRows == 100)
    }

    @Test("A compaction that removes a later deletion ends it")
    func laterCompaction() throws {
        let cluster = try Self.saved()
        try Self.ask(cluster, .deleteRange(DeleteRangeRequest(key: Array("key-1".utf8))))
        try Self.ask(cluster, Self.put("new"))
        try Self.ask(cluster, .compact(CompactionRequest(revision: 204, physical: true)))
        #expect(try Self.restart(cluster) == 99)
    }

    /// The same after a crash, with a database that is mostly free pages, and larger than its quota.
    private static func crashedWithFreePages() throws -> CoreCluster {
        let cluster = try Self.saved()
        let value = [UInt8](repeating: 7, count: 100_000)
        for _ in 0..<20 { try Self.ask(cluster, .put(PutRequest(key: [1], value: value))) }
        try cluster.commit(0)
        try Self.ask(cluster, .compact(CompactionRequest(revision: 222, physical: true)))
        #expect(try cluster.run { cluster.machines[0].core.files.backend.indexStamp?.revision == 222 })
        cluster.machines[0].configuration.quotaBytes = 1_000_000
        #expect(try Self.restart(cluster) == 0)
        return cluster
    }

    @Test("After a crash it takes writes before it has found its free pages, and does not count them as in use")
    func freePages() throws {
        let cluster = try Self.crashedWithFreePages()
        let machine = cluster.machines[0]
        machine.isRecoveryStalled = true
        #expect(try cluster.run { cluster.leader != nil })
        let put = ClientRequest.put(PutRequest(key: [2], value: [UInt8](repeating: 7, count: 100_000)))
        let size = machine.core.files.sizeBytes
        try Self.ask(cluster, put)
        try cluster.commit(0)
        let grown = machine.core.files.sizeBytes
        #expect(size > 2_000_000 && grown > size)
        #expect(machine.core.files.inUseBytes < 700_000)
        machine.isRecoveryStalled = false
        #expect(try cluster.run { machine.core.files.knowsFreePages })
        try Self.ask(cluster, put)
        try cluster.commit(0)
        #expect(machine.core.files.sizeBytes == grown)
    }

    @Test("If the search for free pages finds damage, it stops, and refuses the next start")
    func damagedPage() throws {
        let cluster = try Self.crashedWithFreePages()
        let file = try cluster.machines[0].disk.open("/m0/member/snap/db", .readWrite)
        var cursor = try #require(try BoltFile(file).root.bucket("key")).cursor()
        let first = try #require(try cursor.next())
        try file.write([255, 255], at: first.offset / 4096 * 4096)
        try file.sync()
        #expect(#expect(throws: MemberError.self) { try cluster.run { false } }?.code == .corrupt)
        try cluster.machines[0].disk.syncDirectory("/m0/member")
        #expect(#expect(throws: MemberError.self) { try cluster.restart(0) }?.code == .corrupt)
    }

    @Test("It outlasts a defragmentation")
    func defragmentation() throws {
        let cluster = try Self.saved()
        try Self.ask(cluster, .defragment)
        let backend = cluster.machines[0].core.files.backend
        #expect(backend.committedStamp == backend.indexStamp?.id)
        #expect(try Self.restart(cluster) == 0)
    }

    @Test("A damaged or shortened file is not used, and is saved again", arguments: [0, 22, 40, 700, -1], [false, true])
    func damage(at offset: Int, isCut: Bool) throws {
        let cluster = try Self.saved()
        let rows = try Self.restart(cluster) { disk in
            let file = try disk.open(Self.path, .readWrite)
            let place = offset < 0 ? try file.size() - 1 : Int64(offset)
            if isCut {
                try file.truncate(to: place)
            } else {
                try file.write([try file.read(at: place, count: 1)[0] ^ 1], at: place)
            }
            try file.sync()
            try file.close()
        }
        #expect(rows == 201)
        #expect(try cluster.run { cluster.leader != nil })
        #expect(try Self.restart(cluster) == 0)
    }

    @Test("Any commit by another program ends it")
    func otherWriter() throws {
        let cluster = try Self.saved()
        let disk = cluster.machines[0].disk.afterCrash(.nothingUnsynced)
        func stamp(afterWriting writes: Bool) throws -> UInt64 {
            let backend = try BoltBackend(BoltDatabase.open("/m0/member/snap/db", disk: disk))
            if writes { try backend.saveFreelist() }
            try backend.close()
            let database = try BoltDatabase.open("/m0/member/snap/db", disk: disk)
            try database.close()
            return database.stamp
        }
        #expect(try stamp(afterWriting: false) == cluster.machines[0].core.files.backend.indexStamp?.id)
        #expect(try stamp(afterWriting: true) == 0)
    }

    /// A member of 3231587 had a leased key, a deleted one, and one with many versions.
    @Test("The file and the meta pages that 3231587 stored belong together")
    func stored() throws {
        let metaPages =
            "AAAAAAAAAAAEAAAAAAAAAO3aDO0CAAAAABAAAAAAAAAEAAAAAAAAAAAAAAAAAAAAwyIAAAAAAABwKQAAAAAAACAAAAAAAAAABWgz"
            + "jgovD1k4cPIbgoR6EwEAAAAAAAAABAAAAAAAAADt2gztAgAAAAAQAAAAAAAABQAAAAAAAAAAAAAAAAAAAP//////////cCkAAAAA"
            + "AAAdAAAAAAAAADScw1t9vjXrCYQCzvUVQKE="
        let index =
            "cXVvcmF0ZSBrZXkgaW5kZXggMQo9GMGViKt1ShkCA2JpZxUFAAYABwAIAAkACgALAAwADQAOAA8AEAARABIAEwAUABUAFgAXABgA"
            + "GQAFFQAEZ29uZQIDAAQBBmxlYXNlZAECAAIBg+aSl9zf6KZpJe9PWA=="
        let (pages, bytes) = (try #require(Base64.decode(metaPages.utf8)), try #require(Base64.decode(index.utf8)))
        let disk = SimulatedDisk(seed: 1)
        let database = try disk.open("/db", .create)
        try database.write(Array(pages.prefix(88)), at: 0)
        try database.write(Array(pages.suffix(88)), at: 4096)
        try disk.open("/key-index", .create).write(bytes, at: 0)
        let stamp = try BoltFile.findMeta(database, size: database.size()).meta.stamp(in: database)
        #expect(try BoltFile.findMeta(database, size: database.size()).meta.usedPages(in: database) == nil)
        let file = StampedFile("/key-index", format: IndexImage.format, disk: disk)
        let image = try #require(file.read(stamp: stamp) { IndexImage(decoding: $0) })
        #expect(image.revision == 25 && image.compactRevision == 2)
        file.write(stamp: stamp, freeBytes: { nil }, image.encode)
        #expect(try disk.open("/key-index", .read).read(at: 0, count: 1000) == bytes)
    }

    /// A member of 8e83b986 was killed after a compaction, which had left 16 of its 179 pages in use.
    @Test("The meta pages that 8e83b986 stored have the number of pages in use")
    func storedUsedPages() throws {
        let metaPages =
            "AAAAAAAAAAAEAAAAAAAAAO3aDO0CAAAAABAAAAAAAAAFAAAAAAAAAAAAAAAAAAAA//////////+zAAAAAAAAAAQAAAAAAAAAEUXI"
            + "KDjHmBcAAAAAAAAAAJFFyCg4x5gXAQAAAAAAAAAEAAAAAAAAAO3aDO0CAAAAABAAAAAAAAACAAAAAAAAAAAAAAAAAAAA////////"
            + "//+zAAAAAAAAAAUAAAAAAAAA1xq7b2wc8woAAAAAAAAAAMcau29sHPMK"
        let pages = try #require(Base64.decode(metaPages.utf8))
        let database = try SimulatedDisk(seed: 1).open("/db", .create)
        try database.write(Array(pages.prefix(96)), at: 0)
        try database.write(Array(pages.suffix(96)), at: 4096)
        let meta = try BoltFile.findMeta(database, size: database.size()).meta
        #expect(try meta.usedPages(in: database) == 16 && meta.highWaterMark == 179)
    }

    @Test("It never takes the last of the disk")
    func fullDisk() throws {
        let disk = SimulatedDisk(seed: 1)
        let file = StampedFile("/cache", format: "test", disk: disk)
        file.write(stamp: 1, freeBytes: { 1 << 30 }, { _ = $0([1, 2, 3]) })
        #expect(file.read(stamp: 1) { $0.byteCount } == 3)
        #expect(file.read(stamp: 3) { $0.byteCount } == nil)
        file.write(stamp: 3, freeBytes: { 100 << 20 }, { _ = $0([1, 2, 3]) })
        #expect(try disk.list("/").isEmpty)
    }
}
