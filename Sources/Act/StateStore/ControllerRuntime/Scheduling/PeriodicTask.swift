package import Platform
internal import Synchronization

/// When a ``PeriodicTask`` is due again.
package struct NextRun: Sendable {
    /// Applies while the input stays the same; nil for never.
    fileprivate var delay: Duration?
    /// Applies even if the input changes.
    fileprivate var minDelay: Duration
    fileprivate var countsFromStart: Bool

    package static let onChange = NextRun(delay: nil, minDelay: .zero, countsFromStart: false)

    /// Counts from the start of this run.
    /// - Parameter minDelay: How long a new input waits.
    package static func every(_ interval: Duration, atLeast minDelay: Duration = .zero) -> NextRun {
        NextRun(delay: interval, minDelay: minDelay, countsFromStart: true)
    }

    /// Counts from the end of this run.
    package static func after(_ delay: Duration, atLeast minDelay: Duration = .zero) -> NextRun {
        NextRun(delay: delay, minDelay: minDelay, countsFromStart: false)
    }
}

/// Repeated background work that publishes its last result. It is due when its input changes, or after the delay that the last
/// run chose. Runs do not overlap.
///
/// It has no timer: a turn of the reconciler starts it. So work that the turns no longer ask for stops by itself.
package final class PeriodicTask<Input: Equatable & Sendable, Output: Sendable>: Sendable {
    /// Receives the last result, and returns the next one.
    package typealias Work = @Sendable (_ last: Output?) async -> (Output, NextRun)

    package struct Run: Sendable {
        package let number: Int
        package let input: Input
        package let startedAt: Timestamp
        /// The clock's uptime at the start.
        package let uptime: Duration
    }

    package struct State: Sendable {
        package fileprivate(set) var running: Run?
        package fileprivate(set) var last: (run: Run, output: Output)?
        fileprivate var lastNumber = 0
        fileprivate var isInvalid = false
        /// Uptimes; see ``NextRun``.
        fileprivate var dueAt: Duration?
        fileprivate var notBefore = Duration.zero

        /// The run that started last.
        package var newest: Run? { self.running ?? self.last?.run }

        fileprivate func isDue(for input: Input, at uptime: Duration) -> Bool {
            guard self.running == nil else { return false }
            guard let last else { return true }
            let hasExpired = self.dueAt.map { uptime >= $0 } ?? false
            return uptime >= self.notBefore && (hasExpired || self.isInvalid || last.run.input != input)
        }
    }

    private let workers: WorkerGroup
    private let storage = Mutex(State())

    package init(in workers: WorkerGroup) {
        self.workers = workers
    }

    package var state: State { self.storage.withLock { $0 } }
    /// Nil until the first run has ended.
    package var output: Output? { self.storage.withLock { $0.last?.output } }
    /// How long a turn waits for work that the next decision depends on.
    package var turnTimeout: Duration { self.storage.withLock { $0.last == nil } ? .seconds(2) : .milliseconds(250) }

    /// The last result, if it is for this input.
    package func output(for input: Input) -> Output? {
        self.storage.withLock { $0.last?.run.input == input ? $0.last?.output : nil }
    }

    /// Starts a run if one is due. See ``WorkerGroup/start(using:waitingAtMost:_:)``.
    /// - Parameter then: Runs in the same task, after the result was published.
    /// - Returns: Whether a run was due.
    @discardableResult
    package func startIfDue(
        for input: Input, using files: WorkerFiles? = nil, waitingAtMost limit: Duration? = .zero, _ work: @escaping Work,
        then: (@Sendable (Output) async -> Void)? = nil
    ) async -> Bool {
        let clock = self.workers.clock
        let started = self.storage.withLock { state -> (Run, Output?)? in
            let uptime = clock.uptime()
            guard state.isDue(for: input, at: uptime) else { return nil }
            state.lastNumber += 1
            state.isInvalid = false
            let run = Run(number: state.lastNumber, input: input, startedAt: clock.now(), uptime: uptime)
            state.running = run
            return (run, state.last?.output)
        }
        guard let (run, last) = started else { return false }
        await self.workers.start(using: files, waitingAtMost: limit) {
            let (output, next) = await work(last)
            let origin = next.countsFromStart ? run.uptime : clock.uptime()
            self.storage.withLock { state in
                guard state.running?.number == run.number else { return }
                state.running = nil
                state.last = (run, output)
                state.dueAt = next.delay.map { origin + $0 }
                state.notBefore = origin + next.minDelay
            }
            await then?(output)
        }
        return true
    }

    /// Makes the next input count as a new one.
    package func invalidate() { self.storage.withLock { $0.isInvalid = true } }

    /// Lets a new input start a run at once, whatever delay the last run chose.
    package func skipMinDelay() { self.storage.withLock { $0.notBefore = .zero } }

    /// Changes the last result, and leaves the schedule as it is.
    package func amend(_ change: (inout Output) -> Void) {
        self.storage.withLock { state in
            guard var output = state.last?.output else { return }
            change(&output)
            state.last?.output = output
        }
    }

    /// Discards the last result, and that of a run in progress, unless they are for this input. The next run does not wait for
    /// that one, so this is only for work that may overlap.
    package func reset(unlessFor input: Input? = nil) {
        self.storage.withLock { state in
            guard state.newest?.input != input else { return }
            state.running = nil
            state.last = nil
        }
    }
}

/// The input of a ``PeriodicTask`` that is due by time alone.
package struct NoInput: Equatable, Sendable {
    package init() {}
}
