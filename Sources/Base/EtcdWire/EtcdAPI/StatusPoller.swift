/// Reads a member's status over and over, at a fraction of the cost of single calls.
package protocol StatusPoller: Sendable {
    /// - Parameters:
    ///   - timeout: For connecting, and for each response.
    ///   - onEvent: Called in order, on any thread. Must not block.
    /// - Returns: A function that stops the polling.
    func pollStatus(
        of endpoint: String, as credentials: ClientCredentials?, every interval: Duration, timeout: Duration,
        onEvent: @escaping @Sendable (StatusPollEvent) -> Void
    ) -> @Sendable () -> Void
}

/// What a ``StatusPoller`` reports.
package enum StatusPollEvent: Sendable {
    case status(StatusResponse, requestedAt: ContinuousClock.Instant)
    /// The last event: the connection broke, a call failed or timed out, or the polling was stopped.
    case ended
}
