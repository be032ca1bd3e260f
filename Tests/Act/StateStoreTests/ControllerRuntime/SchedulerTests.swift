import Platform
import Synchronization
import TestSupport
import Testing

@testable import StateStore

@Suite("The scheduler of background work", .timeLimit(.minutes(5)))
struct SchedulerTests {
    /// Records events, and holds a task as a blocking call would: it does not notice a cancellation.
    private final class Trace: Sendable {
        private let all = Mutex<[String]>([])

        var events: [String] { self.all.withLock { $0 } }

        func add(_ event: String) { self.all.withLock { $0.append(event) } }
        func wait(for event: String) async throws { try await waitUntil(event) { self.events.contains(event) } }

        func hang() async {
            self.add("hangs")
            await Task { try? await self.wait(for: "released") }.value
            self.add("ended")
        }
    }

    private let clock = TestClock()
    private let trace = Trace()

    @Test("A task waits for a cancelled one on the same files, also that of an earlier group")
    func waitsForCancelled() async throws {
        let scheduler = Scheduler(clock: self.clock)
        let (earlier, later) = (WorkerGroup(scheduler), WorkerGroup(scheduler))
        await earlier.start(using: WorkerFiles("/a")) { await self.trace.hang() }
        try await self.trace.wait(for: "hangs")
        earlier.close()
        await earlier.start { self.trace.add("closed group") }
        await later.start(using: WorkerFiles("/a")) { self.trace.add("same files") }
        try await later.run(using: WorkerFiles("/b")) { self.trace.add("other files") }
        await later.start(using: WorkerFiles("/a", timeout: .seconds(5))) { self.trace.add("timed out") }
        try await self.clock.waitForSleepers(1)
        self.clock.advance(by: .seconds(5))
        try await self.trace.wait(for: "timed out")
        self.trace.add("released")
        try await self.trace.wait(for: "same files")
        later.close()
        try await waitUntil("all tasks have ended") { scheduler.isIdle }
        #expect(self.trace.events == ["hangs", "other files", "timed out", "released", "ended", "same files"])
    }

    @Test("The end of a group waits for a task that was cancelled earlier")
    func waitsForEarlierCancellation() async throws {
        let group = WorkerGroup(Scheduler(clock: self.clock))
        await group.start(using: WorkerFiles("/a")) { await self.trace.hang() }
        try await self.trace.wait(for: "hangs")
        group.cancel(using: WorkerFiles("/a"))
        group.close()
        let end = Task {
            await group.wait(atMost: .seconds(3600))
            self.trace.add("waited")
        }
        try await self.clock.waitForSleepers(1)
        self.trace.add("released")
        await end.value
        #expect(self.trace.events == ["hangs", "released", "ended", "waited"])
    }

    @Test("Work is due after its delay, and for a new input after its least delay")
    func schedule() async {
        let task = PeriodicTask<Int, Int>(in: WorkerGroup(Scheduler(clock: self.clock, isInline: true)))
        var runs: [Int?] = []
        for (seconds, input) in [(0, 1), (59, 1), (1, 1), (4, 2), (1, 2), (5, 2)] {
            self.clock.advance(by: .seconds(seconds))
            await task.startIfDue(for: input) { (($0 ?? 0) + 1, .after(.seconds(60), atLeast: .seconds(5))) }
            runs.append(task.output)
        }
        #expect(runs == [1, 1, 2, 2, 3, 3])
        task.invalidate()
        #expect(await task.startIfDue(for: 2) { _ in (0, .onChange) })
    }

    @Test("Runs overlap only after a reset, which drops the earlier one's result")
    func overlap() async throws {
        let task = PeriodicTask<Int, String>(in: WorkerGroup(Scheduler(clock: self.clock)))
        await task.startIfDue(for: 1) { _ in
            await self.trace.hang()
            return ("first", .onChange)
        } then: { _ in
            self.trace.add("published")
        }
        #expect(await !task.startIfDue(for: 2) { _ in ("early", .onChange) })
        task.reset(unlessFor: 2)
        await task.startIfDue(for: 2, waitingAtMost: .seconds(3600)) { _ in ("second", .onChange) }
        self.trace.add("released")
        try await self.trace.wait(for: "published")
        #expect(task.output(for: 2) == "second" && task.output(for: 1) == nil)
    }
}
