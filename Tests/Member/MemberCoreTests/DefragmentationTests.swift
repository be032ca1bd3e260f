import EtcdFiles
import EtcdWire
import Platform
import Store
import Testing

@testable import MemberCore

/// A database is copied without its free pages while the member goes on.
struct DefragmentationTests {
    /// One member with many versions of few keys, all but the last of each compacted.
    private static func fragmented(_ adjust: (inout MemberConfiguration) -> Void = { _ in }) throws -> CoreCluster {
        let cluster = try CoreCluster(1, adjust)
        #expect(try cluster.run { cluster.leader != nil })
        for number in 0..<400 { _ = cluster.call(0, Self.put("key-\(number % 50)", size: 2000)) }
        #expect(try cluster.run { cluster.machines[0].revision == 401 })
        try cluster.commit(0)
        #expect(try cluster.ask(0, .compact(CompactionRequest(revision: 401))).isSuccess)
        #expect(try cluster.run { !cluster.machines[0].core.store.isCompacting })
        try cluster.commit(0)
        return cluster
    }

    private static func put(_ key: String, size: Int = 10) -> ClientRequest {
        .put(PutRequest(key: Array(key.utf8), value: [UInt8](repeating: 7, count: size)))
    }

    private static func hash(_ cluster: CoreCluster) throws -> UInt32 {
        try cluster.machines[0].core.store.hashKV(HashKVRequest()).hash
    }

    private static func parts(_ cluster: CoreCluster) throws -> [String] {
        try cluster.machines[0].disk.list("/m0/member/snap").filter { $0 != "db" && !$0.hasSuffix(".snap") }
    }

    @Test("What is written, deleted and compacted meanwhile is in the new file, and nothing waits")
    func writesGoOn() throws {
        let cluster = try Self.fragmented()
        cluster.defragmentationTime = .seconds(2)
        let call = cluster.call(0, .defragment)
        let second = cluster.call(0, .defragment)
        var written = 0
        while cluster.answers[call] == nil {
            // Faster than what the last step may leave to the member's own thread, at first.
            let count = written < 5000 ? 700 : 1
            let puts = (0..<count).map { cluster.call(0, Self.put("new-\((written + $0) % 900)")) }
            try cluster.step()
            for put in puts { #expect(cluster.answers[put]?.isSuccess == true) }
            written += count
            if written == 3500 {
                #expect(try cluster.ask(0, .deleteRange(DeleteRangeRequest(key: Array("key-1".utf8)))).isSuccess)
                #expect(try cluster.ask(0, .compact(CompactionRequest(revision: 2000))).isSuccess)
            }
        }
        #expect(written > 5000)
        #expect(cluster.answers[call]?.isSuccess == true && cluster.answers[second]?.isSuccess == true)
        #expect(try Self.parts(cluster).isEmpty)
        let hash = try Self.hash(cluster)
        try cluster.commit(0)
        try cluster.restart(0)
        #expect(try cluster.run { cluster.leader != nil })
        #expect(try Self.hash(cluster) == hash)
    }

    @Test("A crash in the midst leaves the old file, and nothing beside it")
    func crash() throws {
        let cluster = try Self.fragmented()
        let hash = try Self.hash(cluster)
        for steps in 1...3 {
            cluster.defragmentationTime = .milliseconds(100)
            _ = cluster.call(0, .defragment)
            for _ in 0..<steps {
                _ = cluster.call(0, Self.put("meanwhile"))
                try cluster.step()
            }
            try cluster.restart(0)
            #expect(try Self.parts(cluster).isEmpty)
            #expect(try cluster.run { cluster.leader != nil })
        }
        #expect(try Self.hash(cluster) != hash)
        #expect(try cluster.ask(0, .defragment).isSuccess)
    }

    @Test("Where the disk is too full for a copy, the member says so and goes on")
    func fullDisk() throws {
        let cluster = try Self.fragmented()
        let disk = cluster.machines[0].disk
        disk.setCapacity(disk.usedBytes + 50_000)
        guard case .failure(let error)? = try cluster.ask(0, .defragment) else {
            Issue.record("defragmented without room")
            return
        }
        #expect(error.message.contains("goes on as it was"), "\(error)")
        #expect(try Self.parts(cluster).isEmpty)
        #expect(try cluster.ask(0, Self.put("after")).isSuccess)
        disk.setCapacity(.max)
        let size = cluster.machines[0].core.files.sizeBytes
        #expect(try cluster.ask(0, .defragment).isSuccess)
        #expect(cluster.machines[0].core.files.sizeBytes < size)
    }

    @Test("When a leader's database comes meanwhile, that one is defragmented")
    func installed() throws {
        let cluster = try CoreCluster(3) { ($0.snapshotCount, $0.snapshotCatchUpEntries) = (20, 5) }
        #expect(try cluster.run { cluster.leader != nil })
        let leader = try #require(cluster.leader)
        let behind = (leader + 1) % 3
        cluster.cutOff = [behind]
        for number in 0..<60 { #expect(try cluster.ask(leader, Self.put("\(number)")).isSuccess) }
        cluster.defragmentationTime = .seconds(5)
        let call = cluster.call(behind, .defragment)
        try cluster.step()
        cluster.cutOff = []
        #expect(try cluster.run { cluster.machines[behind].revision == 61 })
        #expect(cluster.snapshotsSent > 0 && cluster.answers[call] == nil)
        #expect(try cluster.run { cluster.answers[call] != nil })
        #expect(cluster.answers[call]?.isSuccess == true)
        let hashes = try [leader, behind].map { try cluster.machines[$0].core.store.hashKV(HashKVRequest()).hash }
        #expect(hashes[0] == hashes[1])
    }
}

extension MemberCore.Response? {
    fileprivate var isSuccess: Bool { if case .success? = self { true } else { false } }
}

extension MemberCore.Response {
    fileprivate var isSuccess: Bool { if case .success = self { true } else { false } }
}
