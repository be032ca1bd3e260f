internal import KubernetesClient

/// What can happen to a request.
package enum RequestFault: Sendable, Hashable {
    /// It never reaches the server.
    case unreachable
    /// The server refuses it, and does nothing: 403 `Forbidden`, 409 `Conflict`, 500.
    case refused(status: Int, reason: String, message: String = "refused by the test", retryAfter: Duration? = nil)
    /// The server does it, and the answer is lost.
    case unanswered
    /// As `unanswered`; and whoever sent it is gone: all later requests are unreachable, and watches end, until
    /// ``FakeKubernetes/reconnect()``.
    case last

    /// What a connection throws where no answer comes.
    static let silence = KubernetesError(.unavailable, "the API server did not answer")

    /// The server's words, if it has any.
    var refusal: Refusal? {
        guard case .refused(let status, let reason, let message, let retryAfter) = self else { return nil }
        return Refusal(status, reason, message, retryAfter: retryAfter)
    }
}
