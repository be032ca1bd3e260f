import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport
@testable import Resources

@Suite("Reporting requests that have no effect")
struct IgnoredRequestTests {
    private static func settled() -> Play {
        var play = Play { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        return play
    }

    /// Sets an annotation, lets the controller act, and returns the condition's message.
    private static func request(_ name: String, _ value: String?, _ play: inout Play) -> String? {
        play.cluster.metadata.annotations["requests.quorate.dev/\(name)"] = value
        for _ in 0..<60 { _ = play.step() }
        return play.status.conditions.first { $0.type == "RequestIgnored" }?.message
    }

    @Test(
        "It has one event, and a condition until it is removed",
        arguments: [
            ("replace-member", "deadbeef"), ("replace-member", "orders-2"), ("replace-membre", "1"), ("restart", "1 orders-9"),
            ("maintenance", "1 vacuum"), ("maintenance", "2001-01-01T00:00:00Z compact"), ("rotate-authority", "abc"),
            ("release", "true"), ("abandon-adoption", "true"), ("accept-rollback", "abc"), ("accept-empty-store", "true"),
            ("remove-backups", "uid nightly"), ("run", "Copy"),
        ])
    func reported(name: String, value: String) {
        var play = Self.settled()
        #expect(Self.request(name, value, &play)?.contains(name) == true)
        #expect(play.status.conditions.contains { $0.type == "Ready" && $0.status == .true })
        #expect(Self.request(name, nil, &play) == nil)
        #expect(play.events.filter { $0.reason == "RequestIgnored" }.count == 1)
    }

    @Test("A request that was carried out may stay, or come back after another one")
    func carriedOut() {
        var play = Self.settled()
        let ids = play.status.members.map(\.id)
        for id in [ids[0], ids[1], ids[0]] {
            play.memory = ClusterMemory()
            #expect(Self.request("replace-member", id, &play) == nil)
            #expect(!play.status.members.contains { $0.id == id })
        }
        #expect(!play.events.contains { $0.reason == "RequestIgnored" })
    }

    @Test("A request that an earlier version may have carried out is not reported, but the next one is")
    func upgrade() {
        var play = Self.settled()
        play.cluster.status.acceptedRequests = nil
        #expect(Self.request("replace-member", "abc", &play) == nil)
        #expect(Self.request("replace-member", "abd", &play) != nil)
    }
}
