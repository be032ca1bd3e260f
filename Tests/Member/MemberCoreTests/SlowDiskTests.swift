import EtcdWire
import Platform
import Raft
import Store
import Testing

@testable import MemberCore

/// Other threads write the WAL and sync the database. These tests stall them.
struct SlowDiskTests {
    private static func started(
        _ count: Int, _ adjust: (inout MemberConfiguration) -> Void = { _ in }
    ) throws -> (cluster: CoreCluster, leader: Int) {
        let cluster = try CoreCluster(count, adjust)
        #expect(try cluster.run { cluster.leader != nil })
        try Self.wait(cluster, seconds: 2)
        return (cluster, try #require(cluster.leader))
    }

    private static func wait(_ cluster: CoreCluster, seconds: Int) throws {
        for _ in 0..<(seconds * 10) { try cluster.step() }
    }

    private static func put(_ key: String, size: Int = 10) -> ClientRequest {
        .put(PutRequest(key: Array(key.utf8), value: [UInt8](repeating: 7, count: size)))
    }

    private static func succeeded(_ response: MemberCore.Response?) -> Bool {
        if case .success = response { true } else { false }
    }

    @Test("A large batch is applied over several turns, each of which responds to its share")
    func largeBatch() throws {
        let (cluster, leader) = try Self.started(1) { $0.appliedBytesPerTurn = 10_000 }
        let calls = (0..<100).map { cluster.call(leader, Self.put("key-\($0)", size: 1000)) }
        try cluster.step()
        #expect(calls.allSatisfy { Self.succeeded(cluster.answers[$0]) })
        #expect((5...10).contains(cluster.mostAnswersInTurn))
    }

    @Test("A leader whose database sync takes long stays the leader, and acknowledges writes that survive a crash")
    func slowDatabase() throws {
        let (cluster, leader) = try Self.started(3) { $0.snapshotCount = 10 }
        let term = cluster.machines[leader].core.raft.term
        cluster.machines[leader].isDatabaseStalled = true
        for number in 0..<50 { #expect(Self.succeeded(try cluster.ask(leader, Self.put("key-\(number)")))) }
        let isSyncing = cluster.machines[leader].core.files.syncingSince != nil
        #expect(isSyncing)
        #expect(cluster.machines.map { $0.core.raft.term } == [term, term, term])
        cluster.cutOff = [leader]
        try cluster.restart(leader)
        cluster.cutOff = []
        #expect(try cluster.run { cluster.machines[leader].revision == 51 })
    }

    @Test("Reads are served during a WAL write, and writes are acknowledged only after it, with one sync for all")
    func slowLog() throws {
        let (cluster, _) = try Self.started(1)
        cluster.machines[0].isLogStalled = true
        var puts: [Int] = []
        for number in 0..<5 {
            puts.append(cluster.call(0, Self.put("key-\(number)")))
            #expect(Self.succeeded(try cluster.ask(0, .range(RangeRequest(key: [1])))))
        }
        #expect(puts.allSatisfy { cluster.answers[$0] == nil } && cluster.machines[0].revision == 1)
        let before = cluster.machines[0].disk.operationCount
        cluster.machines[0].isLogStalled = false
        try cluster.step()
        #expect(puts.allSatisfy { Self.succeeded(cluster.answers[$0]) })
        // The entries, their sync, and the new commit index.
        #expect(cluster.machines[0].disk.operationCount - before == 3)
    }

    @Test("A leader whose WAL is stalled transfers its leadership")
    func stalledLeader() throws {
        let (cluster, leader) = try Self.started(3)
        cluster.machines[leader].isLogStalled = true
        _ = cluster.call(leader, Self.put("a"))
        #expect(try cluster.run(upTo: .seconds(2)) { cluster.leader != nil && cluster.leader != leader })
        #expect(Self.succeeded(try cluster.ask(try #require(cluster.leader), Self.put("b"))))
    }

    @Test("If every member's WAL is stalled, the leader stays")
    func allStalled() throws {
        let (cluster, leader) = try Self.started(3)
        let term = cluster.machines[leader].core.raft.term
        for machine in cluster.machines { machine.isLogStalled = true }
        let put = cluster.call(leader, Self.put("a"))
        try Self.wait(cluster, seconds: 4)
        for machine in cluster.machines { machine.isLogStalled = false }
        try Self.wait(cluster, seconds: 1)
        #expect(Self.succeeded(cluster.answers[put]))
        #expect(cluster.machines.map { $0.core.raft.term } == [term, term, term])
    }

    @Test("A leader whose database stays stalled transfers its leadership once it holds back proposals")
    func stalledDatabase() throws {
        let (cluster, leader) = try Self.started(3) { ($0.maximumUnsyncedBytes, $0.snapshotCount) = (1000, 1) }
        cluster.machines[leader].isDatabaseStalled = true
        #expect(Self.succeeded(try cluster.ask(leader, Self.put("a", size: 2000))))
        #expect(!Self.succeeded(try cluster.ask(leader, Self.put("b"))) && cluster.leader == leader)
        #expect(try cluster.run(upTo: .seconds(30)) { cluster.leader != nil && cluster.leader != leader })
    }

    @Test("Entries that wait for the WAL are limited, and the rest follows later", arguments: [1, 3])
    func backPressure(members: Int) throws {
        let (cluster, leader) = try Self.started(members) { $0.maximumQueuedLogBytes = 5000 }
        // The only member, or a follower.
        let slow = cluster.machines[(leader + 1) % members]
        slow.isLogStalled = true
        for number in 0..<30 {
            _ = cluster.call(leader, Self.put("key-\(number)", size: 1000))
            try cluster.step()
        }
        let queued = slow.core.files.log.bytes
        #expect((5000..<6100).contains(queued))
        slow.isLogStalled = false
        #expect(try cluster.run(upTo: .seconds(3)) { slow.revision == 31 })
    }

    @Test("While the WAL is slow or stalled, a lease expires unless it is renewed", arguments: [true, false])
    func leases(isStalled: Bool) throws {
        let (cluster, _) = try Self.started(1)
        for id: Int64 in [1, 2] { #expect(Self.succeeded(try cluster.ask(0, .leaseGrant(LeaseGrantRequest(ttl: 5, id: id))))) }
        cluster.machines[0].isLogStalled = isStalled
        cluster.machines[0].logSyncSteps = 6
        for step in 0..<80 {
            _ = cluster.call(0, Self.put("a"))
            if step % 10 == 0 { cluster.keepAlive(0, 1) }
            if step == 60 { cluster.machines[0].isLogStalled = false }
            try cluster.step()
        }
        #expect(cluster.machines[0].leases == [1])
        #expect(cluster.renewals == Array(repeating: 5, count: 8))
    }

    @Test("A lease does not expire while its renewal waits for the leader's WAL")
    func waitingRenewal() throws {
        let (cluster, leader) = try Self.started(3)
        #expect(Self.succeeded(try cluster.ask(leader, .leaseGrant(LeaseGrantRequest(ttl: 3, id: 1)))))
        // The followers are too slow to take over, and commit without the leader.
        for machine in cluster.machines { machine.logSyncSteps = 8 }
        cluster.machines[leader].isLogStalled = true
        _ = cluster.call(leader, Self.put("a"))
        try Self.wait(cluster, seconds: 2)
        cluster.keepAlive(leader, 1)
        try Self.wait(cluster, seconds: 1)
        #expect(cluster.renewals.isEmpty)
        cluster.machines[leader].isLogStalled = false
        try Self.wait(cluster, seconds: 3)
        #expect(cluster.renewals == [3] && cluster.machines.allSatisfy { $0.leases == [1] })
    }

    /// Writes once per step.
    private static func write(_ cluster: CoreCluster, seconds: Int) throws {
        for _ in 0..<(seconds * 10) {
            if let leader = cluster.leader { _ = cluster.call(leader, Self.put("a")) }
            try cluster.step()
        }
    }

    @Test("If all disks are equally slow, the leader stays", arguments: [7, 15])
    func equallySlow(syncSteps: Int) throws {
        let (cluster, leader) = try Self.started(3)
        let term = cluster.machines[leader].core.raft.term
        for (number, machine) in cluster.machines.enumerated() {
            // The disks do not sync in step.
            machine.logSyncSteps = syncSteps + (number == leader ? 1 : 0)
        }
        try Self.write(cluster, seconds: 40)
        #expect(cluster.machines.map { $0.core.raft.term } == [term, term, term])
        #expect(cluster.machines[leader].revision > 300)
    }

    @Test("A leader with a slow disk transfers its leadership once, to the member with a fast one")
    func oneFastMember() throws {
        let (cluster, leader) = try Self.started(3)
        let (term, fast) = (cluster.machines[leader].core.raft.term, (leader + 2) % 3)
        for number in 0..<3 where number != fast { cluster.machines[number].logSyncSteps = 7 }
        try Self.write(cluster, seconds: 40)
        #expect(cluster.leader == fast && cluster.machines[fast].core.raft.term == term + 1)
    }

    @Test("If every member's database is stalled, leadership does not circulate")
    func allDatabasesStalled() throws {
        let (cluster, leader) = try Self.started(3) { ($0.maximumUnsyncedBytes, $0.snapshotCount) = (1000, 1) }
        let term = cluster.machines[leader].core.raft.term
        for machine in cluster.machines { machine.isDatabaseStalled = true }
        #expect(Self.succeeded(try cluster.ask(leader, Self.put("a", size: 2000))))
        try Self.wait(cluster, seconds: 120)
        #expect(cluster.leader != nil && cluster.machines.allSatisfy { $0.core.raft.term <= term + 1 })
    }

    @Test("A follower with a stalled WAL is sent the database once, and keeps no spare copy")
    func stalledFollower() throws {
        let (cluster, leader) = try Self.started(3) { ($0.snapshotCount, $0.snapshotCatchUpEntries) = (10, 5) }
        let follower = cluster.machines[(leader + 1) % 3]
        cluster.cutOff = [(leader + 1) % 3]
        try Self.write(cluster, seconds: 4)
        follower.isLogStalled = true
        cluster.cutOff = []
        try Self.write(cluster, seconds: 20)
        follower.isLogStalled = false
        #expect(try cluster.run { Set(cluster.machines.map(\.revision)).count == 1 })
        #expect(cluster.snapshotsSent == 1)
        #expect(try !follower.disk.list("/m\((leader + 1) % 3)/member/snap").contains { $0.hasSuffix(".snap.db") })
    }

    @Test("A member whose term is not durable does not lead")
    func stalledCandidate() throws {
        let (cluster, leader) = try Self.started(3)
        let candidate = cluster.machines[(leader + 1) % 3]
        let term = candidate.core.raft.term
        candidate.isLogStalled = true
        _ = cluster.call(leader, .moveLeader(MoveLeaderRequest(targetID: candidate.id)))
        try Self.wait(cluster, seconds: 10)
        #expect(candidate.core.raft.role == .candidate && candidate.core.raft.term == term + 1)
        #expect(cluster.leader == leader && cluster.machines[leader].core.raft.term == term)
        candidate.isLogStalled = false
        #expect(try cluster.run(upTo: .seconds(1)) { candidate.core.isLeader })
    }

    @Test("Rows that a defragmentation has made durable do not hold back later writes")
    func backlogAfterDefragmentation() throws {
        let (cluster, _) = try Self.started(1) { $0.maximumUnsyncedBytes = 1000 }
        cluster.defragmentationTime = .milliseconds(500)
        let defragmentation = cluster.call(0, .defragment)
        try cluster.step()
        #expect(Self.succeeded(try cluster.ask(0, Self.put("a", size: 2000))))
        #expect(try cluster.run { cluster.answers[defragmentation] != nil })
        #expect(Self.succeeded(try cluster.ask(0, Self.put("b"))))
    }

    @Test("The first failed sync stops the member", arguments: [true, false])
    func failedSync(ofLog: Bool) throws {
        let (cluster, _) = try Self.started(1)
        cluster.machines[0].isDatabaseStalled = true
        #expect(Self.succeeded(try cluster.ask(0, Self.put("a"))))
        try cluster.commit(0)
        cluster.machines[0].disk.failSyncs(from: cluster.machines[0].disk.operationCount + 1)
        let put = ofLog ? cluster.call(0, Self.put("b")) : -1
        cluster.machines[0].isDatabaseStalled = ofLog
        let error = #expect(throws: MemberError.self) { try cluster.step() }
        #expect(error?.code == .disk && error?.message.contains(ofLog ? "/wal" : "/snap/db") == true)
        #expect(cluster.answers[put] == nil)
    }

    @Test("A physical compaction is acknowledged only when it is durable in the database")
    func physicalCompaction() throws {
        let (cluster, _) = try Self.started(1)
        #expect(Self.succeeded(try cluster.ask(0, Self.put("a"))))
        cluster.machines[0].isDatabaseStalled = true
        let compaction = cluster.call(0, .compact(CompactionRequest(revision: 2, physical: true)))
        try Self.wait(cluster, seconds: 2)
        #expect(cluster.answers[compaction] == nil)
        cluster.machines[0].isDatabaseStalled = false
        try cluster.step()
        #expect(Self.succeeded(cluster.answers[compaction]))
    }
}
