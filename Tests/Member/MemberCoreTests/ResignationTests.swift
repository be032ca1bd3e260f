import Platform
import Testing

@testable import MemberCore

@Suite("The successor of a stopping leader")
struct ResignationTests {
    /// An idle cluster in which all members have the whole log. The followers are sorted by ID.
    private func idle(_ size: Int) throws -> (cluster: CoreCluster, leader: Int, followers: [Int]) {
        let cluster = try CoreCluster(size) { $0.electionTimeout = .seconds(4) }
        #expect(try cluster.run { cluster.leader != nil })
        for _ in 0..<20 { try cluster.step() }
        let leader = try #require(cluster.leader)
        return (
            cluster, leader, (0..<size).filter { $0 != leader }.sorted { cluster.machines[$0].id < cluster.machines[$1].id }
        )
    }

    @Test("A follower that has exited is not chosen", arguments: [0, 3])
    func exited(position: Int) throws {
        let (cluster, leader, followers) = try self.idle(5)
        cluster.kill(followers[position])
        let call = cluster.resign(leader)
        #expect(try cluster.run(upTo: .milliseconds(600)) { cluster.answers[call] != nil })
        #expect(cluster.leader != nil && cluster.leader != leader)
    }

    @Test("A follower that hangs with open connections is skipped or replaced", arguments: [0, 10])
    func hung(heartbeats: Int) throws {
        let (cluster, leader, followers) = try self.idle(5)
        cluster.keepsConnections = true
        cluster.cutOff = [followers[0]]
        for _ in 0..<heartbeats { try cluster.step() }
        let call = cluster.resign(leader)
        #expect(try cluster.run(upTo: .milliseconds(heartbeats == 0 ? 1200 : 600)) { cluster.answers[call] != nil })
        #expect(cluster.leader != nil && cluster.leader != leader)
    }

    @Test("A leader whose followers have all exited does not wait")
    func last() throws {
        let (cluster, leader, followers) = try self.idle(3)
        for follower in followers { cluster.kill(follower) }
        let call = cluster.resign(leader)
        try cluster.step()
        #expect(cluster.answers[call] != nil)
    }
}
