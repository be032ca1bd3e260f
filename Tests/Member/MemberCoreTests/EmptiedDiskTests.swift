import Testing

@testable import MemberCore

@Suite("An emptied disk, as the leader sees it")
struct EmptiedDiskTests {
    @Test("The leader's word of what the member had ends it")
    func whileRunning() throws {
        let cluster = try CoreCluster(3)
        #expect(try cluster.run { cluster.leader != nil && cluster.machines.allSatisfy { $0.core.isPublished } })
        let lost = (try #require(cluster.leader) + 1) % 3
        try cluster.restart(lost, isEmptied: true)
        let error = #expect(throws: MemberError.self) { try cluster.run { false } }
        #expect(error?.code == .corrupt && error?.message.contains("etcdctl member remove") == true)
    }
}
