import EtcdWire
import Platform
import Raft
import Store
import Testing

@testable import MemberCore

@Suite("A member that is busy, or has just started")
struct BusyMemberTests {
    private static func started(_ count: Int) throws -> (CoreCluster, leader: Int) {
        let cluster = try CoreCluster(count)
        #expect(try cluster.run { cluster.machines.allSatisfy { $0.core.hasRejoined && $0.core.isPublished } })
        return (cluster, try #require(cluster.leader))
    }

    @Test("A renewal that waited during a long turn counts, although the lease ran out meanwhile")
    func lateRenewal() throws {
        let (cluster, _) = try Self.started(1)
        _ = try cluster.ask(0, .leaseGrant(LeaseGrantRequest(ttl: 2, id: 7)))
        for _ in 0..<18 { try cluster.step() }
        cluster.keepAlive(0, 7)
        cluster.stall(for: .seconds(1))
        #expect(try cluster.run { !cluster.renewals.isEmpty })
        #expect(cluster.renewals == [2] && cluster.machines[0].leases == [7])
    }

    @Test("A member that is elected during its replay expires no lease until it has applied its log")
    func leaseDuringReplay() throws {
        let cluster = try CoreCluster(1) { $0.appliedBytesPerTurn = 1 }
        _ = try cluster.ask(0, .leaseGrant(LeaseGrantRequest(ttl: 2, id: 7)))
        try cluster.commit(0)
        let puts = (UInt8(1)...100).map { cluster.call(0, .put(PutRequest(key: [$0], value: [1]))) }
        #expect(try cluster.run { puts.allSatisfy { cluster.answers[$0] != nil } })
        try cluster.restart(0)
        cluster.takesOneTurnPerStep = true
        #expect(try cluster.run { cluster.machines[0].core.hasRejoined })
        for _ in 0..<20 { try cluster.step() }
        #expect(cluster.machines[0].leases == [7])
        #expect(try cluster.run(upTo: .seconds(5)) { cluster.machines[0].leases.isEmpty })
    }

    @Test("Long turns of all members cause no election")
    func longTurns() throws {
        let (cluster, leader) = try Self.started(3)
        let id = cluster.machines[leader].id
        for _ in 0..<30 {
            cluster.stall(for: .seconds(5))
            try cluster.step()
            #expect(cluster.machines.map(\.leader) == [id, id, id])
        }
    }

    @Test("A restarted member has rejoined only with a quorum, and with all that was written before")
    func rejoining() throws {
        let (cluster, leader) = try Self.started(3)
        let follower = (leader + 1) % 3
        cluster.cutOff = [follower]
        for number in UInt8(1)...20 { _ = try cluster.ask(leader, .put(PutRequest(key: [number], value: [1]))) }
        try cluster.restart(follower)
        #expect(try cluster.run(upTo: .seconds(20)) { cluster.machines[follower].core.hasRejoined } == false)
        cluster.cutOff = []
        #expect(try cluster.run { cluster.machines[follower].core.hasRejoined })
        #expect(cluster.machines[follower].revision == 21)
    }

    @Test("The log knows the bytes after each entry, also after entries were replaced and compacted")
    func unappliedBytes() {
        func entries(_ indices: ClosedRange<UInt64>, size: Int) -> [RaftEntry] {
            indices.map { RaftEntry(term: 1, index: $0, data: [UInt8](repeating: 1, count: size)) }
        }
        let storage = MemoryStorage(entries: entries(1...6, size: 100))
        storage.append(entries(5...8, size: 1)[...])
        #expect([0, 3, 4, 7, 8].map { storage.bytes(after: $0) } == [404, 104, 4, 1, 0])
        storage.compact(through: 6)
        storage.append(entries(9...9, size: 10)[...])
        #expect([5, 6, 7, 8, 9].map { storage.bytes(after: $0) } == [12, 12, 11, 10, 0])
    }
}
