import FakeKubernetes
import TestSupport
import Testing

@testable import KubernetesClient

@Suite("How often an API server is asked")
struct RequestRateTests {
    @Test("Thirty requests go out at once, then twenty a second; after a rest thirty at once again")
    func rate() {
        var rate = RequestRate()
        #expect((0..<30).map { _ in rate.wait(now: .seconds(100)) } == Array(repeating: .zero, count: 30))
        #expect((1...5).map { _ in rate.wait(now: .seconds(100)) } == (1...5).map { .milliseconds(50 * $0) })
        #expect((0..<30).allSatisfy { _ in rate.wait(now: .seconds(103)) == .zero })
        #expect(rate.wait(now: .seconds(103)) == .milliseconds(50))
    }

    @Test("The burst and the interval follow the configured rate", arguments: [(1, 1), (200, 300)])
    func configured(perSecond: Int, burst: Int) {
        var rate = RequestRate(perSecond: perSecond)
        let waits = (0...burst).map { _ in rate.wait(now: .seconds(100)) }
        #expect(waits.firstIndex { $0 > .zero } == burst)
        #expect(waits[burst] * perSecond == .seconds(1))
    }

    @Test("Requests for a Lease are sent while all others wait for the limit")
    func lease() async throws {
        let clock = TestClock.skippingSleeps()
        let client = KubernetesClient(FakeKubernetes(clock: clock), requestsPerSecond: 1, clock: clock)
        _ = try await client.get(.pod, "default", "a")
        for _ in 0..<5 { _ = try await client.get(.lease, "default", "a") }
        #expect(clock.uptime() == .zero)
        _ = try await client.get(.pod, "default", "a")
        #expect(clock.uptime() == .seconds(1))
    }

    @Test("A read without an answer is repeated four times, with growing pauses")
    func reads() {
        var repeats = Repeats(isRead: true)
        let silence = ScriptedServer.Answer.failure(KubernetesError(.unavailable, "no answer"))
        #expect(
            (0..<5).map { _ in repeats.pause(after: silence) }
                == [.milliseconds(200), .milliseconds(400), .milliseconds(800), .milliseconds(1600), nil])
    }

    @Test("A change without an answer is not repeated, unless the server says when")
    func changes() {
        var repeats = Repeats(isRead: false)
        #expect(repeats.pause(after: .failure(KubernetesError(.unavailable, "no answer"))) == nil)
        #expect(repeats.pause(after: answer(500)) == nil)
        #expect(repeats.pause(after: answer(429, retryAfter: .seconds(3))) == .seconds(3))
        #expect(repeats.pause(after: answer(503, retryAfter: .seconds(100))) == .seconds(32))
        #expect(repeats.pause(after: answer(409, retryAfter: .seconds(3))) == nil)
    }
}
