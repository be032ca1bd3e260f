internal import Certificates
internal import EtcdAPI
internal import EtcdWire
internal import GRPCCore

/// Why one attempt failed: what the caller is told, and what can be done about it.
///
/// gRPC reports what the server said and what befell the connection alike. What a server says either comes with metadata
/// (as the answer to a unary call does) or begins as all of etcd's errors do.
struct CallFailure: Error {
    var error: EtcdError
    /// Whether the connection is to blame, and not the server's verdict.
    var isConnectionLost = false
    /// Whether the same request may be made again.
    var isRepeatable = false

    /// - Parameter transport: What carried the call, as far as it got: it knows why TLS failed.
    init(
        _ error: any Error, of endpoint: Endpoint, _ progress: CallProgress, timeout: Duration, over transport: MemberTransport?
    ) {
        let isUnsent = !progress.hasReached(.sent)
        guard !Task.isCancelled else {
            self.error = EtcdError(.canceled, "the call was cancelled", isUnsent: isUnsent)
            return
        }
        switch error {
        case let error as EtcdError:
            self.error = error
        case let error as RPCError:
            let code = EtcdError.Code(rawValue: error.code.rawValue) ?? .unknown
            let isVerdict = !isUnsent && (!error.metadata.isEmpty || error.message.hasPrefix("etcdserver: "))
            let isLocal = !isVerdict && (isUnsent || code == .unavailable || code == .deadlineExceeded)
            self.isConnectionLost = isLocal
            if isLocal, let refusal = transport?.refusal(error) {
                self.error = EtcdError(.unauthenticated, "\(endpoint): \(refusal)", isUnsent: true)
                return
            }
            let message = isLocal ? "\(endpoint): \(Self.reason(error, code, timeout))" : error.message
            let wasTurnedAway = Self.refusals.contains(error.message)
            self.error = EtcdError(code, message, isUnsent: isUnsent || wasTurnedAway)
        case let error as WireError:
            self.error = EtcdError(.internal, "\(endpoint): \(error)")
        default:
            self.isConnectionLost = true
            self.error = EtcdError(.unavailable, "\(endpoint): \(Self.rootCause(of: error))", isUnsent: isUnsent)
        }
    }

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

    /// What is said before anything was proposed, though the code leaves that open.
    private static let refusals: Set<String> = [
        "etcdserver: rpc not supported for learner", "etcdserver: unhealthy cluster", "etcdserver: not capable",
        // grpc-swift's words for REFUSED_STREAM: nobody has looked at the request (RFC 9113, 8.7).
        "Stream unexpectedly closed: received RST_STREAM frame (0x7: refused stream).",
    ]

    private static func reason(_ error: RPCError, _ code: EtcdError.Code, _ timeout: Duration) -> String {
        guard code != .deadlineExceeded else {
            // What is left of a caller's time is a little less than it gave.
            let tenths = max(1, (timeout / .milliseconds(100)).rounded())
            return "no answer within \(tenths / 10) seconds"
        }
        return self.rootCause(of: error)
    }

    /// gRPC wraps a connection's error once for each layer that it passes.
    private static func rootCause(of error: any Error) -> String {
        guard let error = error as? RPCError else { return ConnectionFailure.reason(error) ?? "\(error)" }
        return error.cause.map(self.rootCause) ?? error.message
    }
}
