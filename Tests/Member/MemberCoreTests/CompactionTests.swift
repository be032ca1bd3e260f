import EtcdWire
import Store
import Testing

@testable import MemberCore

@Suite("Compactions")
struct CompactionTests {
    @Test("A physical one is answered once the rows are gone, another one before", arguments: [false, true])
    func physical(isPhysical: Bool) throws {
        let cluster = try CoreCluster(1)
        #expect(try cluster.run { cluster.leader != nil })
        for value in 1...5 { _ = try #require(try cluster.ask(0, .put(PutRequest(key: [1], value: [UInt8(value)])))).get() }
        let request = CompactionRequest(revision: cluster.machines[0].revision, physical: isPhysical)
        _ = try #require(try cluster.ask(0, .compact(request))).get()
        #expect(cluster.machines[0].core.store.isCompacting == !isPhysical)
        #expect(cluster.machines[0].core.store.compactRevision == request.revision)
    }

    @Test("One that changes many pages waits for the disk, and writes do not wait for it")
    func paced() throws {
        let cluster = try CoreCluster(1)
        #expect(try cluster.run { cluster.leader != nil })
        let machine = cluster.machines[0]
        // Each of 1,000 leaves of 20 KB loses one of its two rows.
        for number in Array(0..<2000) + stride(from: 0, to: 2000, by: 2) {
            let value = [UInt8](repeating: 7, count: machine.revision <= 2000 ? 10_000 : 1)
            _ = cluster.call(0, .put(PutRequest(key: Array("key-\(number)".utf8), value: value)))
            if number % 100 >= 98 { try cluster.step() }
        }
        #expect(try cluster.run { machine.revision == 3001 })
        try cluster.commit(0)
        machine.isDatabaseStalled = true
        let compaction = cluster.call(0, .compact(CompactionRequest(revision: 3001, physical: true)))
        for _ in 0..<45 { try cluster.step() }
        let isWaiting = machine.core.store.isCompacting && !machine.core.hasWork
        #expect(isWaiting)
        // A batch has 200 rows. At most one is being synced, and one waits.
        #expect((200...400).contains(machine.core.store.counts.rowsCompacted))
        _ = try #require(try cluster.ask(0, .put(PutRequest(key: [1])))).get()
        machine.isDatabaseStalled = false
        #expect(try cluster.run { cluster.answers[compaction] != nil })
        #expect(machine.core.store.counts.rowsCompacted == 1000)
    }
}
