internal import Synchronization

/// How long nothing has come over a connection. A dead one does not say that it is.
final class Silence: Sendable {
    /// Nil while nobody listens.
    private let since = Mutex<ContinuousClock.Instant?>(.now)

    func heard() { self.since.withLock { $0 = .now } }

    func pause() { self.since.withLock { $0 = nil } }

    /// Does `work`, and gives it up once it has heard nothing for so long.
    static func limited<Result: Sendable>(
        to limit: Duration, _ work: @escaping @Sendable (Silence) async throws -> Result
    ) async throws -> Result {
        let silence = Silence()
        return try await withThrowingTaskGroup(of: Result?.self) { group in
            group.addTask { try await work(silence) }
            group.addTask {
                while true {
                    let end = (silence.since.withLock { $0 } ?? .now) + limit
                    guard end > .now else {
                        throw KubernetesError(.unavailable, "the API server has not responded for \(limit)")
                    }
                    try await Task.sleep(until: end, clock: .continuous)
                }
            }
            defer { group.cancelAll() }
            while let result = try await group.next() {
                if let result { return result }
            }
            throw CancellationError()
        }
    }
}
