import EtcdFiles
import EtcdWire
import Platform
import Raft
import Store
import Testing

@testable import MemberCore

/// What clients see of a change of the leader.
@Suite("Elections")
struct ElectionTests {
    private static func put(_ text: String) -> ClientRequest { .put(PutRequest(key: Array(text.utf8), value: [1])) }

    private static func succeeded(_ response: MemberCore.Response?) -> Bool {
        if case .success = response { true } else { false }
    }

    private static func rows(of backup: BoltReadTransaction) throws -> [[UInt8]] {
        var rows: [[UInt8]] = []
        try backup.forEach(in: Array("key".utf8)) { _, value in
            rows.append([UInt8](copying: value))
            return true
        }
        return rows
    }

    @Test("A killed leader is followed in a few heartbeats, and writes that came meanwhile are carried out, once each")
    func killed() throws {
        let cluster = try CoreCluster(5)
        for _ in 0..<2 {
            #expect(try cluster.run { cluster.leader != nil })
            let leader = try #require(cluster.leader)
            let rest = (0..<5).filter { !cluster.cutOff.contains($0) && $0 != leader }
            // All have applied the same.
            #expect(try cluster.run { Set(rest.map { cluster.machines[$0].revision }).count == 1 })
            let revision = cluster.machines[rest[0]].revision
            cluster.kill(leader)
            let calls = rest.flatMap { number in (0..<3).map { cluster.call(number, Self.put("\(number)-\($0)")) } }
            let read = cluster.call(rest[0], .range(RangeRequest(key: [1])))
            let begin = cluster.uptime
            #expect(try cluster.run { (calls + [read]).allSatisfy { cluster.answers[$0] != nil } })
            #expect((calls + [read]).allSatisfy { Self.succeeded(cluster.answers[$0]) })
            #expect(cluster.uptime - begin <= .milliseconds(1000), "raft's own timeout is 1 to 2 s")
            #expect(cluster.machines[rest[0]].revision == revision + Int64(calls.count))
        }
    }

    @Test("The only voter leads without waiting for an election timeout, and one of three waits")
    func onlyVoter() throws {
        let (one, three) = (try CoreCluster(1), try CoreCluster(3))
        #expect(try one.run(upTo: .milliseconds(500)) { one.leader != nil })
        #expect(try !three.run(upTo: .milliseconds(500)) { three.leader != nil })
    }

    @Test("Connections that break while the leader leads on change nothing")
    func broken() throws {
        let cluster = try CoreCluster(3)
        #expect(try cluster.run { cluster.leader != nil })
        let leader = try #require(cluster.leader)
        let term = cluster.machines[leader].core.raft.term
        for _ in 0..<10 {
            cluster.disconnect((leader + 1) % 3, from: leader)
            let call = cluster.call((leader + 1) % 3, Self.put("k"))
            #expect(try cluster.run(upTo: .seconds(1)) { cluster.answers[call] != nil })
        }
        #expect(cluster.leader == leader && cluster.machines[leader].core.raft.term == term)
    }

    @Test("Writes that come while the leader hands over are carried out")
    func handedOver() throws {
        let cluster = try CoreCluster(3)
        #expect(try cluster.run { cluster.leader != nil })
        for round in 0..<5 {
            let leader = try #require(cluster.leader)
            let done = cluster.resign(leader)
            let calls = (0..<9).map { cluster.call($0 % 3, Self.put("\($0)")) }
            let begin = cluster.uptime
            #expect(try cluster.run { (calls + [done]).allSatisfy { cluster.answers[$0] != nil } })
            #expect((calls + [done]).allSatisfy { Self.succeeded(cluster.answers[$0]) })
            // Nine steps, each for one message. The first leader is so new that its successor must first receive its entries.
            #expect(cluster.leader != leader && cluster.uptime - begin <= .milliseconds(round == 0 ? 1200 : 900))
        }
        // Alone, there is nobody to hand over to.
        let alone = try CoreCluster(1)
        #expect(try alone.run { alone.leader != nil })
        let done = alone.resign(0)
        try alone.step()
        #expect(Self.succeeded(alone.answers[done]))
    }

    @Test("Reads succeed where an answer takes longer than a question is waited for")
    func slowRounds() throws {
        let cluster = try CoreCluster(3) { $0.electionTimeout = .seconds(5) }
        #expect(try cluster.run { cluster.leader != nil })
        let leader = try #require(cluster.leader)
        // 0.8 s there and back.
        cluster.delay = 3
        for number in [leader, (leader + 1) % 3] {
            #expect(Self.succeeded(try cluster.ask(number, .range(RangeRequest(key: [1])))))
        }
    }

    @Test("A backup that is being read goes on while the member takes over a leader's state")
    func backupOfFollower() throws {
        let cluster = try CoreCluster(3) { ($0.snapshotCount, $0.snapshotCatchUpEntries) = (20, 5) }
        #expect(try cluster.run { cluster.leader != nil })
        let leader = try #require(cluster.leader)
        let behind = (leader + 1) % 3
        #expect(Self.succeeded(try cluster.ask(leader, Self.put("before"))))
        #expect(try cluster.run { cluster.machines[behind].revision == 2 })
        let backup = try cluster.machines[behind].core.snapshot()
        let rows = try Self.rows(of: backup)
        #expect(rows.count == 1)
        cluster.cutOff = [behind]
        for number in 0..<60 { #expect(Self.succeeded(try cluster.ask(leader, Self.put("\(number)")))) }
        cluster.cutOff = []
        #expect(try cluster.run { cluster.machines[behind].revision == 62 })
        #expect(cluster.snapshotsSent > 0)
        #expect(try cluster.ask(behind, .defragment).map { Self.succeeded($0) } == true)
        #expect(try Self.rows(of: backup) == rows)
        #expect(try backup.image(at: 0, count: .max).count == backup.imageBytes)
        backup.close()
    }
}
