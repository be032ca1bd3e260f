internal import EtcdWire

/// Why one attempt failed: the error for the caller, and what can be done about it.
struct CallFailure: Error {
    var error: EtcdError
    /// Whether the connection failed or timed out, as opposed to the server responding with an error.
    var isConnectionLost = false
    /// Whether the same request may be made again.
    var isRepeatable = false

    init(_ error: EtcdError) {
        self.error = error
    }

    /// An error that the server responded with.
    init(response error: EtcdError) {
        self.init(EtcdError(error.code, error.message, isUnsent: Self.refusals.contains(error.kind)))
    }

    init(connectionTo endpoint: Endpoint, _ code: EtcdError.Code = .unavailable, _ reason: String, isUnsent: Bool = false) {
        self.init(EtcdError(code, "\(endpoint): \(reason)", isUnsent: isUnsent))
        self.isConnectionLost = true
    }

    init(timeout: Duration, of endpoint: Endpoint) {
        // What is left of a caller's time is a little less than it gave.
        let tenths = max(1, (timeout / .milliseconds(100)).rounded())
        self.init(connectionTo: endpoint, .deadlineExceeded, "no answer within \(tenths / 10) seconds")
    }

    static let canceled = CallFailure(EtcdError(.canceled, "the call was cancelled"))

    /// Whether another endpoint may do better.
    var isInconclusive: Bool {
        if self.isConnectionLost { return true }
        // The others know the same users.
        if self.error.needsUser { return false }
        return switch self.error.code {
        case .deadlineExceeded, .unavailable, .unknown, .internal: true
        default: false
        }
    }

    /// Errors that etcd returns before it proposes anything, although their code leaves that open.
    private static let refusals: Set<EtcdError.Kind?> = [.notSupportedForLearner, .unhealthyCluster, .notCapable]
}
