/// The deadline for anything that a test waits for. It only turns a hang into a failure with a message, so it is far longer
/// than a busy machine needs. Tests do not assert how long something takes; benchmarks measure that.
package let hangTimeout = Duration.seconds(120)

/// Calls `value` until it returns something, and throws if `limit` passes first.
package func poll<Value>(
    within limit: Duration = hangTimeout, every interval: Duration = .milliseconds(10), _ what: @autoclosure () -> String,
    until value: () async throws -> Value?
) async throws -> Value {
    let deadline = ContinuousClock.now + limit
    while true {
        if let value = try await value() { return value }
        guard ContinuousClock.now < deadline else { throw TestSupportError("not within \(limit): \(what())") }
        try await Task.sleep(for: interval)
    }
}

/// Waits for a condition that is cheap to check, and throws if ``hangTimeout`` passes first.
package func waitUntil(_ what: @autoclosure () -> String, _ condition: () async throws -> Bool) async throws {
    try await poll(every: .milliseconds(1), what()) { try await condition() ? () : nil }
}
