package import Platform
internal import Synchronization

/// Runs one kind of slow, repeated work for each cluster beside its turns. A turn starts the work when it is due, waits for it
/// briefly, and otherwise uses the result of the last run.
package final class PeriodicTasks<State: Sendable>: Sendable {
    private struct Entry {
        var state: State?
        var input: [String] = []
        /// By the clock's uptime.
        var dueAt = Duration.zero
        var isRunning = false
    }

    /// How long a turn waits for a cluster's first result, and for a later one.
    private static var firstTimeout: Duration { .seconds(2) }
    private static var timeout: Duration { .milliseconds(250) }

    private let clock: any WallClock
    /// By the cluster's uid.
    private let entries = Mutex<[String: Entry]>([:])

    package init(_ clock: any WallClock) {
        self.clock = clock
    }

    package var states: [State] { self.entries.withLock { $0.values.compactMap(\.state) } }

    /// - Parameters:
    ///   - input: What the work depends on. It is due at once when that changes.
    ///   - work: Receives the last result, and returns the next one and how long that holds.
    /// - Returns: Nil until the first run has ended.
    package func result(
        for uid: String, input: [String], _ work: @escaping @Sendable (State?) async -> (State, Duration)
    ) async -> State? {
        let now = self.clock.uptime()
        let started = self.entries.withLock { entries -> Entry? in
            var entry = entries[uid] ?? Entry()
            guard !entry.isRunning, entry.input != input || now >= entry.dueAt else { return nil }
            entry.isRunning = true
            entry.input = input
            entries[uid] = entry
            return entry
        }
        if let started {
            let last = started.state
            await within(last == nil ? Self.firstTimeout : Self.timeout, self.clock) {
                let (state, lifetime) = await work(last)
                self.entries.withLock { entries in
                    guard entries[uid] != nil else { return }
                    entries[uid] = Entry(state: state, input: input, dueAt: now + lifetime)
                }
            }
        }
        return self.entries.withLock { $0[uid]?.state }
    }

    package func lastResult(for uid: String) -> State? { self.entries.withLock { $0[uid]?.state } }

    package func forget(_ uid: String) { self.entries.withLock { $0[uid] = nil } }
}
