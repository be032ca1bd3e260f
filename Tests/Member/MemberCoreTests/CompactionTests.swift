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
}
