import FakeKubernetes
import KubernetesClient
import Platform
import Synchronization
import TestSupport
import Testing

@Suite("The lease by which one operator leads", .timeLimit(.minutes(5)))
struct LeaseTests {
    private typealias Term = (number: Int64, isHeld: @Sendable () -> Bool)

    private let clock = TestClock()

    /// Leads until it is cancelled, and tells each term's begin and end.
    private func contend(
        _ connection: any KubernetesConnection, _ identity: String, after highest: Int64 = 0, _ begins: Told<Term>,
        _ ends: Told<Int64> = Told()
    ) -> Task<Void, Never> {
        let clock = self.clock
        let lease = KubernetesLease(
            KubernetesClient(connection, clock: clock), namespace: "quorate-system", name: "quorate", identity: identity,
            clock: clock, log: { _ in })
        return Task {
            await lease.run(after: { highest }) { term, isHeld in
                begins.tell.yield((term, isHeld))
                // Not by the test's clock, whose sleepers the tests count.
                try? await Task.sleep(for: .seconds(3600))
                ends.tell.yield(term)
            }
        }
    }

    private func holder(_ server: FakeKubernetes) -> String? {
        server.object(.lease, "quorate-system", "quorate")?["spec"]?["holderIdentity"]?.string
    }

    @Test("Terms grow from leader to leader, also past a lease that was deleted")
    func terms() async throws {
        let server = FakeKubernetes(clock: self.clock)
        let told = Told<Term>()
        var terms = told.stream.makeAsyncIterator()
        for (identity, highest, expected) in [("a", 0, 1), ("b", 0, 2), ("b", 0, 3), ("c", 9, 10)] as [(String, Int64, Int64)] {
            if identity == "c" { server.delete(.lease, "quorate-system", "quorate") }
            let contender = self.contend(server, identity, after: highest, told)
            let term = try #require(await terms.next())
            #expect(term.number == expected && term.isHeld())
            #expect(self.holder(server) == identity)
            contender.cancel()
            await contender.value
            #expect(self.holder(server) == "", "It was given back")
            #expect(!term.isHeld())
        }
    }

    @Test("A standby hears of the leader only when that has renewed the lease")
    func standby() async throws {
        let server = FakeKubernetes(clock: self.clock)
        let (terms, heard) = (Told<Term>(), Told<Duration>())
        let leader = self.contend(server, "a", terms)
        _ = await terms.stream.first { _ in true }
        let (clock, start) = (self.clock, self.clock.uptime())
        let lease = KubernetesLease(
            KubernetesClient(server, clock: clock), namespace: "quorate-system", name: "quorate", identity: "b", clock: clock,
            log: { _ in })
        let standby = Task { await lease.run(after: { 0 }, onOtherLeader: { heard.tell.yield(clock.uptime()) }, { _, _ in }) }
        for _ in 0..<2 {
            // The leader's renewal and deadline, and the standby's next look.
            try await clock.waitForSleepers(3)
            clock.advance(by: .seconds(2))
        }
        #expect(try #require(await heard.stream.first { _ in true }) > start)
        for task in [standby, leader] {
            task.cancel()
            await task.value
        }
    }

    @Test("A leader renews the lease, and leads on")
    func renewals() async throws {
        let server = FakeKubernetes(clock: self.clock)
        let told = Told<Term>()
        let contender = self.contend(server, "a", told)
        var terms = told.stream.makeAsyncIterator()
        let term = try #require(await terms.next())
        for _ in 0..<20 {
            // The renewal and the deadline.
            try await self.clock.waitForSleepers(2)
            self.clock.advance(by: .seconds(2))
        }
        try await self.clock.waitForSleepers(2)
        #expect(term.isHeld())
        let spec = server.object(.lease, "quorate-system", "quorate")?["spec"]
        #expect(spec?["renewTime"]?.string == "2027-01-15T08:00:40.000000Z")
        #expect(spec?["acquireTime"]?.string == "2027-01-15T08:00:00.000000Z" && spec?["leaseTransitions"]?.int == 1)
        contender.cancel()
        await contender.value
    }

    @Test("A leader whose lease another took leads no more")
    func taken() async throws {
        let server = FakeKubernetes(clock: self.clock)
        let (begins, ends) = (Told<Term>(), Told<Int64>())
        let contender = self.contend(server, "a", begins, ends)
        var (terms, ended) = (begins.stream.makeAsyncIterator(), ends.stream.makeAsyncIterator())
        let term = try #require(await terms.next())
        try await self.clock.waitForSleepers(2)
        let spec: Node = .mapping(["holderIdentity": "b", "leaseTransitions": 2])
        server.merge(.lease, "quorate-system", "quorate", .mapping(["spec": spec]))
        self.clock.advance(by: .seconds(2))
        #expect(await ended.next() == 1)
        #expect(!term.isHeld())
        contender.cancel()
        await contender.value
        #expect(self.holder(server) == "b", "What is another's is not given back")
    }

    @Test("A leader that cannot renew stops before another may begin")
    func cutOff() async throws {
        let server = CutServer(FakeKubernetes(clock: self.clock))
        let (begins, ends) = (Told<Term>(), Told<Int64>())
        let contender = self.contend(server, "a", begins, ends)
        var (terms, ended) = (begins.stream.makeAsyncIterator(), ends.stream.makeAsyncIterator())
        let term = try #require(await terms.next())
        server.cut()
        for second in stride(from: 0, to: 10, by: 2) {
            #expect(term.isHeld(), "after \(second) seconds")
            try await self.clock.waitForSleepers(2)
            self.clock.advance(by: .seconds(2))
        }
        #expect(!term.isHeld())
        #expect(await ended.next() == 1)
        contender.cancel()
        await contender.value
    }
}

/// A server that can be out of reach.
private final class CutServer: KubernetesConnection {
    private let server: FakeKubernetes
    private let isCut = Mutex(false)

    init(_ server: FakeKubernetes) { self.server = server }

    func cut() { self.isCut.withLock { $0 = true } }

    func send(_ request: KubernetesRequest) async throws(KubernetesError) -> KubernetesResponse {
        if self.isCut.withLock({ $0 }) { throw KubernetesError(.unavailable, "no route to host") }
        return try await self.server.send(request)
    }

    func stream(
        _ request: KubernetesRequest, onLine: @escaping @Sendable ([UInt8]) async -> Void
    ) async throws(KubernetesError) {
        try await self.server.stream(request, onLine: onLine)
    }
}
