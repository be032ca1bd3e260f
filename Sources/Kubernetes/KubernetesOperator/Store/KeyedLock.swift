internal import Synchronization

/// A first-in, first-out lock for each key.
final class KeyedLock: Sendable {
    /// Who waits for each key that somebody has.
    private let waiting = Mutex<[String: [CheckedContinuation<Void, Never>]]>([:])

    /// Has all of the keys while `body` runs. It must not ask for any of them again.
    func hold<Value, Failure: Error>(
        _ keys: [String], _ body: () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        // Always in the same order, so that no two wait for each other.
        let keys = Set(keys).sorted()
        for key in keys { await self.take(key) }
        defer { keys.forEach(self.leave) }
        return try await body()
    }

    private func take(_ key: String) async {
        await withCheckedContinuation { continuation in
            let isFree = self.waiting.withLock { waiting in
                guard waiting[key] != nil else {
                    waiting[key] = []
                    return true
                }
                waiting[key]?.append(continuation)
                return false
            }
            if isFree { continuation.resume() }
        }
    }

    private func leave(_ key: String) {
        let next = self.waiting.withLock { waiting -> CheckedContinuation<Void, Never>? in
            guard let first = waiting[key]?.first else {
                waiting[key] = nil
                return nil
            }
            waiting[key]?.removeFirst()
            return first
        }
        next?.resume()
    }
}
