import Platform
import TestSupport
import Testing

@Suite("Wakeup", .timeLimit(.minutes(5)))
struct WakeupTests {
    @Test("A signal ends one wait, whether it comes before or during it")
    func wakeup() async throws {
        let (wakeup, clock) = (Wakeup(), TestClock())
        wakeup.signal()
        await wakeup.wait(atMost: .seconds(1), clock)
        let waiter = Task { await wakeup.wait(atMost: .seconds(1), clock) }
        try await clock.waitForSleepers(1)
        wakeup.signal()
        await waiter.value
    }

    @Test("A wait ends at its limit or when it is cancelled, and leaves no timer")
    func limitAndCancellation() async throws {
        let (wakeup, clock) = (Wakeup(), TestClock())
        let timed = Task { await wakeup.wait(atMost: .seconds(1), clock) }
        try await clock.waitForSleepers(1)
        clock.advance(by: .seconds(1))
        await timed.value
        let cancelled = Task { await Wakeup().wait(atMost: .seconds(1), clock) }
        try await clock.waitForSleepers(1)
        cancelled.cancel()
        await cancelled.value
        try await clock.waitForSleepers(0)
    }
}
