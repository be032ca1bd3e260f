import Platform
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport
@testable import Resources

@Suite("Compacting, defragmenting and replacing on request")
struct RequestedChangeTests {
    private static func settled(replicas: Int = 3) -> Play {
        var play = Play(replicas: replicas)
        #expect(play.run { $0.isSettled })
        play.actions = []
        return play
    }

    private static func request(_ value: String, _ play: inout Play) {
        play.cluster.metadata.annotations[MaintenanceRequest.annotation] = value
        #expect(play.run { $0.status.maintenance.request.map { $0.value == value && !$0.isPending } == true })
    }

    /// Shows that a request which stays on the object is not repeated, even by a new controller.
    private static func expectNoMoreActions(_ play: inout Play) {
        play.actions = []
        play.memory = ClusterMemory()
        for _ in 0..<50 { _ = play.step() }
        #expect(play.actions.isEmpty)
    }

    @Test("Every member is defragmented once for each request, and the leader hands over first")
    func defragment() {
        var play = Self.settled()
        for id in 1...4 {
            Self.request("\(id) defragment", &play)
            #expect(play.actionNames == ["Defragment", "Defragment", "MoveLeader", "Defragment"], "request \(id)")
            play.actions = []
        }
        Self.expectNoMoreActions(&play)
    }

    @Test("A compaction keeps the requested number of revisions, and does not follow later writes")
    func compact() {
        var play = Self.settled()
        for _ in 0..<500 { _ = play.model.put() }
        _ = play.step()
        let revision = play.status.revision
        Self.request("1 compact 100", &play)
        #expect(play.actionNames == ["Compact"] && play.status.maintenance.lastCompactedRevision == revision - 100)
        for _ in 0..<500 { _ = play.model.put() }
        Self.expectNoMoreActions(&play)
        Self.request("2 compact 5000", &play)
        // Git brings the first request back.
        Self.request("1 compact 100", &play)
        #expect(play.actions.isEmpty)
    }

    @Test(arguments: ["2001-01-01T00:00:00Z compact", "1 compact -1", "compact", "1 defragment all", "1 vacuum"])
    func refused(value: String) {
        var play = Self.settled()
        for _ in 0..<500 { _ = play.model.put() }
        Self.request(value, &play)
        #expect(play.status.maintenance.request?.refusal != nil && play.actions.isEmpty)
    }

    @Test("A healthy member leaves only after its replacement votes", arguments: [1, 3], [true, false])
    func replace(replicas: Int, isLeader: Bool) throws {
        var play = Self.settled(replicas: replicas)
        let before = play.status.members
        let old = before.first { ($0.name == play.status.leader) == isLeader } ?? before[0]
        play.cluster.metadata.annotations[replaceMemberAnnotation] = old.id
        #expect(play.run { $0.isSettled && !$0.status.members.contains { $0.id == old.id } })
        let names = play.actionNames
        #expect(try #require(names.firstIndex(of: "Promote")) < #require(names.firstIndex(of: "RemoveMember")))
        #expect(Set(before.map(\.id)).subtracting(play.status.members.map(\.id)) == [old.id])
        Self.expectNoMoreActions(&play)
    }

    @Test("Without a free host, a member is replaced on its own host")
    func replaceInPlace() throws {
        var play = Play { $0.runtime.hosts = HostsSpec() }
        play.model.hosts = ["a", "b", "c"].map { Host(name: $0) }
        #expect(play.run { $0.isSettled })
        let old = try #require(play.status.members.first)
        play.cluster.metadata.annotations[replaceMemberAnnotation] = old.id
        #expect(play.run { $0.isSettled && !$0.status.members.contains { $0.id == old.id } })
        #expect(play.status.members.compactMap(\.host).sorted() == ["a", "b", "c"])
    }

}
