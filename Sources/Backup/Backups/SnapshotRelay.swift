package import Platform
internal import Synchronization

/// A bounded buffer that passes the stored bytes of a snapshot, while it is taken, from the first store's writer to one copy.
///
/// The writer waits while the buffer is full. Once those waits add up to the budget, the relay is cancelled and the writer
/// continues alone. The manifest comes last, so a copy never lists a snapshot that the first store has refused.
package final class SnapshotRelay: Sendable {
    enum Part: Sendable {
        case bytes([UInt8])
        case end(SnapshotManifest)
    }

    private struct State {
        var parts: [Part] = []
        var bufferedBytes = 0
        var delay = Duration.zero
        var isClosed = false
        /// Set only while there are no parts.
        var reader: CheckedContinuation<Part?, Never>?
    }

    /// In bytes. One write may exceed it.
    private let capacity: Int
    private let budget: Duration
    private let clock: any WallClock
    private let state = Mutex(State())

    package init(capacity: Int = 32 << 20, budget: Duration, clock: any WallClock) {
        self.capacity = capacity
        self.budget = budget
        self.clock = clock
    }

    /// Discards the buffer and all later parts. Does nothing once the manifest was sent.
    package func cancel() {
        let reader = self.state.withLock { state -> CheckedContinuation<Part?, Never>? in
            state.isClosed ? nil : exchange(&state, with: State(isClosed: true)).reader
        }
        reader?.resume(returning: nil)
    }

    func send(_ part: Part) {
        let reader = self.state.withLock { state -> CheckedContinuation<Part?, Never>? in
            guard !state.isClosed else { return nil }
            if case .end = part { state.isClosed = true }
            if let reader = state.reader.take() { return reader }
            if case .bytes(let bytes) = part { state.bufferedBytes += bytes.count }
            state.parts.append(part)
            return nil
        }
        reader?.resume(returning: part)
    }

    func waitForSpace() async {
        while self.state.withLock({ $0.bufferedBytes > self.capacity }) {
            let start = self.clock.uptime()
            guard self.state.withLock({ $0.delay < self.budget }), (try? await self.clock.sleep(for: .milliseconds(2))) != nil
            else { return self.cancel() }
            let waited = self.clock.uptime() - start
            self.state.withLock { $0.delay += waited }
        }
    }

    /// Waits for the next part; nil if the relay was cancelled.
    func next() async -> Part? {
        await withCheckedContinuation { (reader: CheckedContinuation<Part?, Never>) in
            self.state.withLock { state in
                guard state.isClosed || !state.parts.isEmpty else {
                    state.reader = reader
                    return
                }
                let part = state.parts.isEmpty ? nil : state.parts.removeFirst()
                if case .bytes(let bytes)? = part { state.bufferedBytes -= bytes.count }
                reader.resume(returning: part)
            }
        }
    }
}

extension SnapshotWriter {
    /// Also sends the stored bytes, and then the manifest, to relays. Call it before the first write; cancel them at the end.
    package func relay(to relays: [SnapshotRelay]) { (self as? FileSnapshotWriter)?.setRelays(relays) }
}
