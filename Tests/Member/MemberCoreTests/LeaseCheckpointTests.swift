import EtcdWire
import Platform
import Raft
import Testing

@testable import MemberCore

@Suite("What is left of leases over changes of leader")
struct LeaseCheckpointTests {
    /// What the leader says is left of lease 7, in seconds.
    private func left(_ cluster: CoreCluster) throws -> Int64 {
        let leader = try #require(cluster.leader)
        let answer = try cluster.ask(leader, .leaseTimeToLive(LeaseTimeToLiveRequest(id: 7)))
        guard case .success(.other(let response as LeaseTimeToLiveResponse)) = answer else { return -2 }
        return response.ttl
    }

    private func changeLeader(_ cluster: CoreCluster) throws {
        let old = try #require(cluster.leader)
        cluster.cutOff = [old]
        #expect(try cluster.run { cluster.leader != nil })
        cluster.cutOff = []
        #expect(try cluster.run { cluster.machines.allSatisfy { $0.leader == cluster.machines[cluster.leader ?? 0].id } })
    }

    @Test(
        "A lease loses at most five minutes by a change of leader, and all of it is back once it is renewed",
        arguments: [true, false])
    func overChanges(isOn: Bool) throws {
        let cluster = try CoreCluster(3) { $0.leaseCheckpoint = isOn }
        #expect(try cluster.run { cluster.leader != nil })
        _ = try cluster.ask(try #require(cluster.leader), .leaseGrant(LeaseGrantRequest(ttl: 3600, id: 7)))
        let granted = cluster.uptime
        #expect(try cluster.run(upTo: .seconds(1600)) { cluster.uptime - granted > .seconds(1500) })
        #expect(try (2095...2100).contains(self.left(cluster)))
        try self.changeLeader(cluster)
        let left = try self.left(cluster)
        #expect((isOn ? 2090...2470 : 3590...3605).contains(left), "\(left)")

        cluster.keepAlive(try #require(cluster.leader), 7)
        #expect(try cluster.run { !cluster.renewals.isEmpty })
        #expect(cluster.renewals == [3600])
        try self.changeLeader(cluster)
        #expect(try self.left(cluster) > 3590)
    }

    @Test("A renewal that overtakes a checkpoint on slow disks still holds after a change of leader")
    func renewalDuringCheckpoint() throws {
        let cluster = try CoreCluster(3) { $0.leaseCheckpoint = true }
        #expect(try cluster.run { cluster.leader != nil })
        let leader = try #require(cluster.leader)
        _ = try cluster.ask(leader, .leaseGrant(LeaseGrantRequest(ttl: 3600, id: 7)))
        #expect(try cluster.run(upTo: .seconds(400)) { cluster.uptime > .seconds(200) })
        for machine in cluster.machines { machine.isLogStalled = true }
        let index = cluster.machines[leader].core.raft.lastIndex
        #expect(try cluster.run(upTo: .seconds(400)) { cluster.machines[leader].core.raft.lastIndex > index })
        cluster.keepAlive(leader, 7)
        for _ in 0..<10 { try cluster.step() }
        for machine in cluster.machines { machine.isLogStalled = false }
        for _ in 0..<20 { try cluster.step() }
        #expect(cluster.renewals == [3600])
        try self.changeLeader(cluster)
        #expect(try self.left(cluster) > 3590)
    }
}
