import EtcdWire
import Platform
import Runtimes
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import ClusterState
@testable internal import Controller

@Suite("Members are asked for their figures", .timeLimit(.minutes(5)))
struct MetricsPollerTests {
    private let clock = TestClock()
    private var workers: WorkerGroup { WorkerGroup(Scheduler(clock: self.clock)) }

    private static func member(_ name: String, space: MemberSpace? = nil) -> ObservedMember {
        let place = MemberLocation(
            name: name, clientURL: "http://\(name)", peerURL: "http://\(name)-peer", dataDirectory: "/\(name)")
        var member = MemberProcess(place: place, pid: 1, startedAt: nil, data: .present)
        member.space = space
        return ObservedMember(name: name, endpoint: place.clientURL, process: member)
    }

    /// Looks until it holds. Every look returns at once.
    private func look(
        _ watch: MetricsPoller, at members: [ObservedMember], until isDone: ([String: MemberMetrics]) -> Bool
    ) async throws -> [String: MemberMetrics] {
        try await poll(every: .milliseconds(1), "the metrics arrive") {
            await watch.scrape(members) { _ in nil }
            let metrics = watch.latest(of: members)
            return isDone(metrics) ? metrics : nil
        }
    }

    @Test("Every 15 seconds, side by side; one that does not answer delays nobody, and is given up")
    func interval() async throws {
        let reader = ScriptedReader()
        let watch = MetricsPoller(reader, self.workers)
        let members = [Self.member("m1"), Self.member("m2"), Self.member("silent")]
        let first = try await self.look(watch, at: members) { $0.count == 2 && reader.asked("silent") == 1 }
        #expect(first["m1"]?.slowApplies == 1 && first["m1"]?.time == self.clock.now())

        self.clock.advance(by: .seconds(14))
        await watch.scrape(members) { _ in nil }
        #expect(watch.latest(of: members) == first)
        self.clock.advance(by: .seconds(1))
        let second = try await self.look(watch, at: members) { $0["m1"]?.slowApplies == 2 && $0["m2"]?.slowApplies == 2 }
        #expect(second["silent"] == nil)
        #expect(reader.asked("m1") == 2)
        // While a question is out no other goes there. Its time ends.
        try await waitUntil("the request times out") {
            self.clock.advance(by: .seconds(5))
            return reader.state.withLock { $0.givenUp } > 0
        }
        _ = try await self.look(watch, at: members) { _ in reader.asked("silent") > 1 }
        // Who has no place any more has no figures.
        await watch.scrape([members[0]]) { _ in nil }
        #expect(watch.latest(of: members).keys.sorted() == ["m1"])
    }

    @Test("What the machine tells of the disk is there though the member says nothing")
    func space() async throws {
        let members = [Self.member("m1", space: MemberSpace(logBytes: 1, freeBytes: 2, totalBytes: 3)), Self.member("m2")]
        let metrics = try await self.look(MetricsPoller(nil, self.workers), at: members) { !$0.isEmpty }
        #expect(metrics.keys.sorted() == ["m1"])
        #expect(metrics["m1"].map { [$0.logBytes, $0.diskFreeBytes, $0.diskBytes] } == [1, 2, 3])
    }

    @Test("A member without a process is scraped, and a stopped one is not")
    func withoutProcess() async throws {
        let reader = ScriptedReader()
        var members = [Self.member("stopped"), ObservedMember(name: "m1", endpoint: "http://m1")]
        members[0].process?.pid = nil
        let metrics = try await self.look(MetricsPoller(reader, self.workers), at: members) { $0["m1"] != nil }
        #expect(metrics.keys.sorted() == ["m1"] && reader.asked("stopped") == 0)
    }

    @Test("Figures keep their age when the clock is set")
    func clockSet() async throws {
        let watch = MetricsPoller(ScriptedReader(), self.workers)
        let members = [Self.member("m1")]
        let time = try await self.look(watch, at: members) { !$0.isEmpty }["m1"]?.time
        self.clock.shiftWallTime(by: .seconds(3600))
        await watch.scrape(members) { _ in nil }
        #expect(watch.latest(of: members)["m1"]?.time == time.map { $0 + .seconds(3600) })
    }

    @Test("Syncs have slowed down if they take twice as long as before, and over 10 ms")
    func slowSyncs() {
        func hasSlowedDown(from usual: Double, to recent: Double) -> Bool {
            let before = Distribution(count: 1000, sum: 1000 * usual, buckets: [])
            return Distribution(count: 1100, sum: before.sum + 100 * recent, buckets: []).hasSlowedDown(since: before)
        }
        #expect(hasSlowedDown(from: 0.002, to: 0.02))
        #expect(!hasSlowedDown(from: 0.001, to: 0.005) && !hasSlowedDown(from: 0.03, to: 0.04))
    }

    @Test("Members with TLS are shown what they accept")
    func credentials() async throws {
        let reader = ScriptedReader()
        let shown = ClientCredentials(certificate: "c", key: "k", authorities: "a")
        let watch = MetricsPoller(reader, self.workers)
        await watch.scrape([Self.member("m1")]) { $0 == "http://m1" ? shown : nil }
        _ = try await self.look(watch, at: [Self.member("m1")]) { !$0.isEmpty }
        #expect(reader.state.withLock { $0.shown } == ["http://m1": shown])
    }
}

/// Answers with how often it was asked; `silent` never does.
private final class ScriptedReader: MetricsReader {
    struct State {
        var asked: [String: Int] = [:]
        var shown: [String: ClientCredentials] = [:]
        var givenUp = 0
    }
    let state = Mutex(State())

    func asked(_ member: String) -> Int { self.state.withLock { $0.asked["http://\(member)"] ?? 0 } }

    func metrics(at endpoint: String, as credentials: ClientCredentials?) async -> [UInt8]? {
        let count = self.state.withLock { state in
            state.shown[endpoint] = credentials
            state.asked[endpoint, default: 0] += 1
            return state.asked[endpoint] ?? 0
        }
        guard endpoint == "http://silent" else { return Array("etcd_server_slow_apply_total \(count)\n".utf8) }
        while !Task.isCancelled { try? await Task.sleep(for: .seconds(60)) }
        self.state.withLock { $0.givenUp += 1 }
        return nil
    }
}
