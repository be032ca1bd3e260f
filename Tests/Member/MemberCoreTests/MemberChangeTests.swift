import EtcdWire
import Platform
import Raft
import Store
import Testing

@testable import MemberCore

@Suite("Changes of members")
struct MemberChangeTests {
    private static let range = ClientRequest.range(RangeRequest(key: [1]))

    private func cluster(_ adjust: (inout MemberConfiguration) -> Void = { _ in }) throws -> CoreCluster {
        let cluster = try CoreCluster(1, adjust)
        #expect(try cluster.run { cluster.leader != nil && cluster.machines[0].core.isPublished })
        _ = try #require(try cluster.ask(0, .put(PutRequest(key: [1], value: [2])))).get()
        return cluster
    }

    /// Starts the only member again, and expects it to answer with what it held.
    private func expectToServe(_ cluster: CoreCluster) throws {
        try cluster.restart(0)
        #expect(try cluster.run { cluster.leader != nil })
        guard case .success(.range(let response))? = try cluster.ask(0, Self.range) else {
            Issue.record("no answer")
            return
        }
        #expect(response.kvs.map(\.value) == [[2]])
    }

    @Test("The only member that votes cannot be removed, whatever the settings", arguments: [true, false])
    func lastVoter(isStrict: Bool) throws {
        let cluster = try self.cluster { $0.strictReconfigCheck = isStrict }
        let request = ClientRequest.memberRemove(MemberRemoveRequest(id: cluster.machines[0].id))
        let refusal = StoreError(
            code: 9, message: "etcdserver: re-configuration failed due to not enough started members")
        #expect(throws: refusal) { try cluster.ask(0, request)?.get() }
        // A learner cannot take its place.
        let learner = MemberAddRequest(peerURLs: ["http://learner:2380"], isLearner: true)
        _ = try #require(try cluster.ask(0, .memberAdd(learner))).get()
        #expect(throws: refusal) { try cluster.ask(0, request)?.get() }
        try self.expectToServe(cluster)
    }

    @Test("A log in which the only member was removed can be read")
    func lastVoterWasRemoved() throws {
        let cluster = try self.cluster()
        let machine = cluster.machines[0]
        let (index, term) = (machine.core.raft.lastIndex + 1, machine.core.raft.term)
        let removal = ConfChange(kind: .removeNode, nodeID: machine.id).encoded()
        let write = LogWrite(
            entries: [RaftEntry(kind: .confChange, term: term, index: index, data: removal)],
            hardState: HardState(term: term, vote: machine.id, commit: index))
        _ = machine.core.logWriter.write([write])
        try self.expectToServe(cluster)
    }

    private func addLearner(_ name: String, _ cluster: CoreCluster) throws -> MemberCore.Response {
        let request = MemberAddRequest(peerURLs: ["http://\(name):2380"], isLearner: true)
        return try #require(try cluster.ask(0, .memberAdd(request)))
    }

    /// Lets time pass, after which all that was applied is in the database.
    private func commit(_ cluster: CoreCluster) throws {
        let end = cluster.uptime + .seconds(10)
        #expect(try cluster.run { cluster.uptime >= end })
    }

    @Test("A change that was refused is not made when the member starts again")
    func refused() throws {
        let cluster = try self.cluster()
        _ = try self.addLearner("a", cluster).get()
        #expect(throws: StoreError.tooManyLearners) { try self.addLearner("b", cluster).get() }
        try self.commit(cluster)
        let before = cluster.machines[0].core.raft.confState
        try self.expectToServe(cluster)
        let after = cluster.machines[0].core.raft.confState
        #expect(before.learners.count == 1 && after == before)
    }

    /// Three members that have heard each other for long enough to take changes.
    private func settledCluster(_ adjust: (inout MemberConfiguration) -> Void = { _ in }) throws -> CoreCluster {
        let cluster = try CoreCluster(3, adjust)
        #expect(try cluster.run { cluster.leader != nil && cluster.machines.allSatisfy { $0.core.isPublished } })
        try self.commit(cluster)
        return cluster
    }

    private func remove(_ number: Int, at place: Int, _ cluster: CoreCluster) throws -> MemberCore.Response {
        try #require(try cluster.ask(place, .memberRemove(MemberRemoveRequest(id: cluster.machines[number].id))))
    }

    private func add(isLearner: Bool, at place: Int, _ cluster: CoreCluster) throws -> MemberCore.Response {
        let request = MemberAddRequest(peerURLs: ["http://new:2380"], isLearner: isLearner)
        return try #require(try cluster.ask(place, .memberAdd(request)))
    }

    @Test("While a member is dead it alone can be removed, and none added")
    func deadMember() throws {
        let cluster = try self.settledCluster()
        let leader = try #require(cluster.leader)
        let (dead, follower) = ((leader + 1) % 3, (leader + 2) % 3)
        cluster.kill(dead)
        for place in [leader, follower] {
            #expect(throws: StoreError.unhealthy) { try self.remove(follower, at: place, cluster).get() }
            #expect(throws: StoreError.unhealthy) { try self.remove(leader, at: place, cluster).get() }
            #expect(throws: StoreError.unhealthy) { try self.add(isLearner: true, at: place, cluster).get() }
            #expect(throws: StoreError.unhealthy) { try self.add(isLearner: false, at: place, cluster).get() }
        }
        _ = try self.remove(dead, at: follower, cluster).get()
        _ = try self.add(isLearner: true, at: leader, cluster).get()
        #expect(cluster.machines[leader].core.store.members.count == 3)
    }

    @Test("Without the strict check a member is added while another is dead")
    func notStrict() throws {
        let cluster = try self.settledCluster { $0.strictReconfigCheck = false }
        let leader = try #require(cluster.leader)
        cluster.kill((leader + 1) % 3)
        _ = try self.add(isLearner: true, at: leader, cluster).get()
        #expect(cluster.machines[leader].core.store.members.count == 4)
    }

    @Test("A connection that was just made is not counted on for 5 s")
    func newConnection() throws {
        let cluster = try self.settledCluster()
        let leader = try #require(cluster.leader)
        cluster.disconnect(leader, from: (leader + 1) % 3)
        #expect(throws: StoreError.unhealthy) { try self.remove((leader + 2) % 3, at: leader, cluster).get() }
        try self.commit(cluster)
        _ = try self.remove((leader + 2) % 3, at: leader, cluster).get()
        #expect(cluster.machines[leader].core.store.members.count == 2)
    }

    @Test("As many learners are taken as the members are set to")
    func learners() throws {
        let cluster = try self.cluster { $0.maximumLearners = 2 }
        for name in ["a", "b"] { _ = try self.addLearner(name, cluster).get() }
        #expect(throws: StoreError.tooManyLearners) { try self.addLearner("c", cluster).get() }
    }

    @Test("A member that was removed says so when it is started again")
    func removed() throws {
        let cluster = try self.settledCluster()
        let leader = try #require(cluster.leader)
        let removed = (leader + 1) % 3
        _ = try #require(try cluster.ask(leader, .memberRemove(MemberRemoveRequest(id: cluster.machines[removed].id)))).get()
        try self.commit(cluster)
        #expect(throws: MemberError.removed) { try cluster.restart(removed) }
    }
}
