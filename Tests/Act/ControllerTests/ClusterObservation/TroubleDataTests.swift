import EtcdWire
import Platform
import Resources
import Runtimes
import Synchronization
import Testing

@testable import ClusterState
@testable internal import Controller
@testable import Planning
@testable import PlanningTestSupport

@Suite("A member whose data differs")
struct TroubleDataTests {
    private static func condition(_ play: Play) -> Condition? {
        play.status.conditions.first { $0.type == "MemberDiffers" }
    }

    private static func settled(_ replicas: Int) -> Play {
        var play = Play(replicas: replicas)
        play.differing = []
        #expect(play.run { $0.isSettled && Self.condition($0)?.status == .false })
        (play.actions, play.events) = ([], [])
        return play
    }

    @Test(
        "It is replaced, be it the leader: another one leads first, and a new member joins before it goes", arguments: [3, 5])
    func replaced(replicas: Int) throws {
        var play = Self.settled(replicas)
        let bad = try #require(play.status.leader)
        play.differing = [bad]
        #expect(play.run { $0.isSettled && $0.model[memberNamed: bad] == nil })
        let names = play.actionNames
        #expect(names.first == "MoveLeader", "\(names)")
        let (joins, goes) = (try #require(names.firstIndex(of: "Promote")), try #require(names.firstIndex(of: "RemoveMember")))
        #expect(joins < goes, "\(names)")
        #expect(names.count { $0 == "RemoveMember" } == 1, "\(names)")
        let event = try #require(play.events.first { $0.reason == "MemberDiffers" })
        #expect(event.type == .warning && event.message.hasPrefix("\(bad) has different data from the majority"))
        #expect(play.run { Self.condition($0)?.status == .false })
    }

    @Test("A controller that is new knows by the status which member was to go")
    func newController() throws {
        var play = Self.settled(3)
        play.differing = ["orders-2"]
        #expect(play.run { $0.voters.count == 4 })
        play.memory = ClusterMemory()
        #expect(play.run { $0.isSettled })
        #expect(play.model[memberNamed: "orders-2"] == nil && play.actionNames.count { $0 == "RemoveMember" } == 1)
    }

    @Test("Where no other machine is free it goes first, and the new one takes its machine")
    func noFreeMachine() {
        var play = Play(replicas: 3) { ($0.runtime.hosts, $0.tls) = (HostsSpec(), TLSSpec()) }
        play.model.hosts = ["a", "b", "c"].map { Host(name: $0) }
        play.differing = []
        #expect(play.run { $0.isSettled && Self.condition($0)?.status == .false })
        (play.actions, play.differing) = ([], ["orders-2"])
        let id = play.model[memberNamed: "orders-2"]?.memberID
        #expect(play.run { play in play.isSettled && !play.voters.contains { $0.id == id } }, "\(play.actionNames)")
        #expect(play.actionNames.count { $0 == "RemoveMember" } == 1, "\(play.actionNames)")
        #expect(play.model.nodes.count == 3)
        // The new one may have its name. What is known of the old one is not true of it, whether or not data is compared.
        #expect(play.model[memberNamed: "orders-2"] != nil)
        play.obstacle = "orders-1 does not answer"
        for _ in 0..<60 { play.step() }
        #expect(play.actionNames.count { $0 == "RemoveMember" } == 1, "\(play.actionNames)")
    }

    @Test("What the status says of a member proves nothing: it goes once its data was compared anew")
    func oldNews() throws {
        var play = Self.settled(3)
        let index = try #require(play.cluster.status.members.firstIndex { $0.name == "orders-2" })
        play.cluster.status.members[index].hasDifferentData = true
        (play.memory, play.obstacle) = (ClusterMemory(), "they run different versions")
        for _ in 0..<30 { play.step() }
        #expect(!play.actionNames.contains("AddLearner") && !play.actionNames.contains("RemoveMember"), "\(play.actionNames)")
        #expect(play.status.blocked.contains { $0.action == "Replace orders-2" })
        play.obstacle = nil
        for _ in 0..<30 { play.step() }
        #expect(!play.actionNames.contains("RemoveMember") && play.status.blocked.isEmpty)
        #expect(play.status.members[index].errors.isEmpty)
    }

    @Test("A member that is silent for a moment does not go in its place")
    func silentOther() {
        var play = Self.settled(3)
        play.differing = ["orders-2"]
        #expect(play.run { $0.voters.count == 4 })
        play.model.change("orders-1") { $0.isHung = true }
        for _ in 0..<20 { play.step() }
        #expect(!play.actionNames.contains("RemoveMember"), "\(play.actionNames)")
        play.model.change("orders-1") { $0.isHung = false }
        #expect(play.run { $0.isSettled })
        #expect(play.model[memberNamed: "orders-1"] != nil && play.model[memberNamed: "orders-2"] == nil)
    }

    @Test("Where no majority agrees nobody is replaced, and a person is told")
    func split() {
        var play = Self.settled(3)
        play.differing = ["orders-1", "orders-2"]
        for _ in 0..<30 { play.step() }
        #expect(Self.condition(play)?.status == .true && Self.condition(play)?.reason == "NoMajority")
        #expect(play.actions.isEmpty, "\(play.actionNames)")
    }

    @Test("One comparison proves nothing, three in a row do; one that failed shows nothing")
    func proof() {
        var check = DataCheck()
        func compare(_ number: Int, _ hashes: [UInt32], failure: String? = nil) {
            let named = Dictionary(uniqueKeysWithValues: hashes.enumerated().map { (UInt64($0 + 1), $1) })
            check.follow(DataComparison(number: number, revision: 7, hashes: named, failure: failure))
        }
        compare(1, [5, 5, 5])
        #expect(check.proven == .same)
        compare(2, [5, 6, 5])
        compare(2, [5, 6, 5])
        compare(3, [5, 6, 5])
        #expect(check.proven == nil && check.count == 2)
        compare(4, [5, 5], failure: "orders-3 gave no hash")
        #expect(check.proven == nil && check.count == 2)
        compare(5, [5, 6, 5])
        #expect(check.proven == .differ([2]) && check.condemns(2) && !check.condemns(1) && !check.condemns(nil))
        compare(50, [], failure: "orders-3 does not answer")
        #expect(check.proven == .differ([2]) && !check.condemns(2), "nobody goes while data is not compared")
        compare(6, [5, 5, 5])
        #expect(check.proven == .same)
        compare(7, [5, 6])
        #expect(check.verdict == .split)
        compare(8, [5, 5, 6, 6])
        #expect(check.verdict == .split && check.count == 2)
    }

    @Test("A comparison that failed is Unknown, and says why")
    func failed() {
        var input = TroubleInput(histories: [:], cluster: Play().cluster, now: Timestamp(seconds: 1_800_000_000))
        input.data.follow(DataComparison(number: 1, revision: 7, hashes: [1: 5, 2: 5]))
        #expect(TroubleKind.memberDiffers.verdict(input, nil, isNew: false).status == .false)
        input.data.follow(DataComparison(number: 2, revision: 0, hashes: [:], failure: "orders-2 does not respond"))
        let verdict = TroubleKind.memberDiffers.verdict(input, nil, isNew: false)
        #expect(verdict.status == .unknown && verdict.reason == "NotCompared")
        let passed = Condition(
            type: "MemberDiffers", status: .false, reason: "NotFound", message: "", observedGeneration: 1,
            lastTransitionTime: input.now)
        #expect(TroubleKind.memberDiffers.verdict(input, passed, isNew: true) == verdict)
        #expect(verdict.message == "The members' data was not compared: orders-2 does not respond.")
    }

    @Test("All voters are asked for one revision that each of them has, and only where all run the same version")
    func plan() throws {
        var play = Self.settled(3)
        play.step()
        var observed = play.model.observe(play.cluster)
        let membership = try #require(observed.membership)
        for index in observed.probes.indices { observed.probes[index].status?.header.revision = Int64(9 - index) }
        let (voters, revision) = try VoterHashes.plan(observed, membership).get()
        #expect(voters.map(\.name).sorted() == ["orders-1", "orders-2", "orders-3"] && revision == 7)
        #expect(Set(voters.map(\.id)) == Set(membership.members.map(\.id)))
        var unmanaged = observed
        unmanaged.processes = []
        for (index, member) in observed.members.enumerated() { unmanaged.probes[index].endpoint = member.endpoint }
        #expect(try VoterHashes.plan(unmanaged, membership).get().0.map(\.endpoint) == voters.map(\.endpoint))
        var mixed = observed
        mixed.probes[1].status?.version = "3.5.99"
        #expect(throws: VoterHashes.Obstacle.self) { try VoterHashes.plan(mixed, membership).get() }
        var moving = observed
        for index in moving.processes.indices { moving.processes[index].engine = index == 0 ? .native : .etcd }
        #expect(throws: VoterHashes.Obstacle.self) { try VoterHashes.plan(moving, membership).get() }
        observed.probes[1].status = nil
        #expect(throws: VoterHashes.Obstacle.self) { try VoterHashes.plan(observed, membership).get() }
    }

    private static func voters(at revisions: [Int64]) -> [VoterHashes.Voter] {
        revisions.enumerated().map { index, revision in
            VoterHashes.Voter(
                name: "orders-\(index + 1)", id: UInt64(index + 1), endpoint: "http://127.0.0.1:1", revision: revision)
        }
    }

    private static func compare(
        _ revisions: [Int64] = [7, 8, 8], hasKeys: Bool? = true,
        _ response: @escaping @Sendable (_ id: UInt64, _ revision: Int64) -> (hash: UInt32, compacted: Int64)?
    ) async -> DataComparison {
        let hashes = VoterHashes(
            hash: { voter, revision in
                guard let response = response(voter.id, revision) else { return nil }
                let header = ResponseHeader(memberID: voter.id, revision: voter.revision)
                return HashKVResponse(header: header, hash: response.hash, compactRevision: response.compacted)
            },
            hasKeys: { _, _ in hasKeys })
        return await hashes.compareByScans(Self.voters(at: revisions), 1, at: revisions.min() ?? 0)
    }

    @Test("Hashes count only where all answer, and none has compacted more than another")
    func compare() async {
        let same = await Self.compare { _, _ in (5, 3) }
        #expect(same.verdict == .same && same.revision == 7)
        #expect(await Self.compare { id, _ in (id == 2 ? 6 : 5, 3) }.verdict == .differ([2]))
        let silent = await Self.compare { id, _ in id == 1 ? (5, 3) : nil }
        #expect(silent.verdict == nil && silent.failure == "orders-2 returned no hash for revision 7")
        let compacted = await Self.compare { id, _ in (5, id == 1 ? 3 : 4) }
        #expect(compacted.verdict == nil && compacted.failure != nil)
        // Where the cluster was compacted while they were asked, they are asked once more.
        let asked = Mutex(0)
        let again = await Self.compare { _, _ in
            let isFirst = asked.withLock { count in
                count += 1
                return count == 1
            }
            return (5, isFirst ? 3 : 4)
        }
        let count = asked.withLock { $0 }
        #expect(again.verdict == .same && count == 6)
    }

    @Test("An answer of whoever has a member's port by now is none of the member's")
    func otherMember() async {
        let hashes = VoterHashes(
            hash: { voter, _ in HashKVResponse(header: ResponseHeader(memberID: 1), hash: UInt32(voter.id)) },
            hasKeys: { _, _ in true })
        let comparison = await hashes.compareByScans(Self.voters(at: [7, 7, 7]), 1, at: 7)
        #expect(comparison.verdict == nil && comparison.failure == "orders-2 returned no hash for revision 7")
    }

    @Test("While nothing is written, data is compared though its last revision was compacted")
    func idle() async {
        // As etcd 3.5.1 answers, and a later one of whose members one has restarted since.
        let refused = await Self.compare([7, 7, 7]) { _, revision in revision == 0 ? (5, 7) : nil }
        #expect(refused.verdict == .same && refused.failure == nil)
        let restarted = await Self.compare([7, 7, 7]) { id, revision in revision == 0 ? (5, 7) : (5, id == 1 ? 7 : 3) }
        #expect(restarted.verdict == .same && restarted.failure == nil)
        // What members have now may be of different revisions.
        #expect(await Self.compare([7, 8, 8]) { _, revision in revision == 0 ? (5, 7) : nil }.verdict == nil)
    }

    @Test("Where no key is left a difference shows nothing: members may still be removing what was compacted")
    func emptied() async {
        #expect(await Self.compare(hasKeys: false) { id, _ in (id == 2 ? 6 : 5, 3) }.verdict == nil)
        #expect(await Self.compare(hasKeys: nil) { id, _ in (id == 2 ? 6 : 5, 3) }.verdict == nil)
        #expect(await Self.compare(hasKeys: false) { _, _ in (5, 3) }.verdict == .same)
    }

    @Test("A member that is alone is asked for nothing")
    func alone() async {
        #expect(await Self.compare([7]) { _, _ in nil }.verdict == .same)
    }
}
