import EtcdWire
import Store
import Testing

@testable import MemberCore

@Suite("Hashes that are worked out while the member goes on")
struct KeyHasherTests {
    @Test("They are of the keys as they were when asked for")
    func later() throws {
        let cluster = try CoreCluster(1)
        #expect(try cluster.run { cluster.leader != nil })
        func put(_ count: Int, _ value: UInt8) throws {
            for number in 0..<count { _ = try cluster.ask(0, .put(PutRequest(key: [UInt8(number % 7)], value: [value]))) }
        }
        try put(30, 1)
        _ = try cluster.ask(0, .deleteRange(DeleteRangeRequest(key: [3])))
        _ = try cluster.ask(0, .compact(CompactionRequest(revision: 20)))
        try put(5, 2)
        var late: [(expected: HashKVResponse, work: () throws -> HashKVResponse)] = []
        for revision in [0, 20, 25] as [Int64] {
            let request = HashKVRequest(revision: revision)
            let hasher = try cluster.machines[0].core.store.keyHasher(request)
            let snapshot = try cluster.machines[0].core.snapshot()
            late.append((try cluster.machines[0].core.store.hashKV(request), { try hasher.hash(snapshot) }))
        }
        try put(40, 3)
        _ = try cluster.ask(0, .compact(CompactionRequest(revision: 60)))
        try put(40, 4)
        for (expected, work) in late { #expect(try work() == expected) }
        #expect(Set(late.map(\.expected.hash)).count == 3)
    }
}
