import EtcdWire
import Platform
import Raft
import Testing

@testable import MemberCore

/// A follower does not repeat its acknowledgement for an append that only advances the commit index.
struct AcknowledgementTests {
    private let cluster: CoreCluster
    private let leader: CoreCluster.Machine
    private let followerNumber: Int
    /// The index of the put.
    private let index: UInt64

    /// Starts three members. The leader has sent one put, which the followers receive in the next round.
    init() throws {
        let cluster = try CoreCluster(3)
        _ = try cluster.run { cluster.leader != nil }
        for _ in 0..<30 { try cluster.step() }
        for _ in 0..<10 { _ = try cluster.exchangeMessages() }
        let leader = try #require(cluster.leader)
        _ = cluster.call(leader, .put(PutRequest(key: [1], value: [2])))
        _ = try cluster.exchangeMessages()
        self.cluster = cluster
        self.leader = cluster.machines[leader]
        self.followerNumber = (leader + 1) % 3
        self.index = cluster.machines[leader].core.raft.lastIndex
    }

    private var follower: CoreCluster.Machine { self.cluster.machines[self.followerNumber] }

    private var progress: RaftStatus.Progress? {
        let id = self.follower.id
        return self.leader.core.raft.status.progress.first { $0.id == id }
    }

    /// Exchanges messages without heartbeats, and returns the indexes that the follower acknowledges.
    private func acknowledgements(rounds: Int) throws -> [UInt64] {
        var messages: [RaftMessage] = []
        for _ in 0..<rounds { messages += try self.cluster.exchangeMessages() }
        let id = self.follower.id
        return messages.filter { $0.from == id && $0.kind == .appendResponse && !$0.reject }.map { $0.index }
    }

    @Test("A follower acknowledges a put once, applies it, and writes the commit index")
    func onePut() throws {
        let first = try self.acknowledgements(rounds: 1)
        #expect(first == [self.index])
        self.follower.isLogStalled = true
        var later = try self.acknowledgements(rounds: 5)
        let commits = self.follower.writes.compactMap { $0.hardState?.commit }
        #expect(commits == [self.index])
        #expect(self.follower.revision == 2)
        let operations = self.follower.disk.operationCount
        self.follower.isLogStalled = false
        later += try self.acknowledgements(rounds: 5)
        #expect(self.follower.disk.operationCount > operations)
        #expect(later.isEmpty)
    }

    @Test("After a lost acknowledgement, one heartbeat updates the match index", arguments: [false, true])
    func lostAcknowledgement(isProbing: Bool) throws {
        self.cluster.keepsConnections = true
        self.cluster.cutOff = [self.followerNumber]
        let lost = try self.acknowledgements(rounds: 1)
        #expect(lost == [self.index])
        self.cluster.cutOff = []
        let id = self.follower.id
        if isProbing { self.leader.core.raft.reportUnreachable(id) }
        _ = try self.acknowledgements(rounds: 5)
        #expect(self.follower.revision == 2)
        let previous = self.index - 1
        #expect(self.progress?.match == previous)

        try self.cluster.step()
        let repeated = try self.acknowledgements(rounds: 5)
        #expect(repeated.contains(self.index))
        #expect(self.progress?.match == self.index)
        #expect(self.progress?.state == .replicate)
    }

    @Test("The first append of a new term is acknowledged, also at the same index", arguments: [false, true])
    func newTerm(isTermKnown: Bool) throws {
        let first = try self.acknowledgements(rounds: 1)
        #expect(first == [self.index])
        self.cluster.keepsConnections = true
        self.cluster.cutOff = [self.followerNumber]
        let term = self.follower.core.raft.term
        let successor = self.cluster.machines[(self.followerNumber + 1) % 3].id
        if isTermKnown {
            let heartbeat = RaftMessage(.heartbeat, to: self.follower.id, from: successor, term: term + 1)
            self.cluster.deliver(heartbeat, to: self.followerNumber)
            _ = try self.cluster.exchangeMessages()
        }
        let committed = self.follower.core.raft.committed
        #expect(committed < self.index)
        var append = RaftMessage(.append, to: self.follower.id, from: successor, term: term + 1)
        append.index = self.index
        append.logTerm = term
        append.commit = self.index
        self.cluster.deliver(append, to: self.followerNumber)
        let second = try self.acknowledgements(rounds: 1)
        #expect(second == [self.index])
        #expect(self.follower.revision == 2)
    }
}
