/// A failed call to etcd. The message is the server's own where it sent one (`etcdserver: mvcc: required revision has been
/// compacted`), since clients distinguish errors by it.
package struct EtcdError: Error, Hashable, CustomStringConvertible {
    package var code: Code
    package var message: String
    /// Whether no server can have acted on the request: it was never sent, or was refused before it was read.
    package var isUnsent: Bool
    /// Whether the call ended with an HTTP/2 reset instead of a status. The code then does not show whether it took effect.
    package var isStreamReset = false

    package init(_ code: Code, _ message: String, isUnsent: Bool = false) {
        self.code = code
        self.message = message
        self.isUnsent = isUnsent
    }

    package var description: String {
        self.message.isEmpty ? "\(self.code)" : self.message
    }

    /// The gRPC status codes.
    package enum Code: Int, Sendable, Hashable {
        case ok = 0
        case canceled, unknown, invalidArgument, deadlineExceeded, notFound, alreadyExists, permissionDenied
        case resourceExhausted, failedPrecondition, aborted, outOfRange, unimplemented, `internal`, unavailable, dataLoss
        case unauthenticated
    }

    /// Whether the server answered that it does not know the caller, or does not let it do that. So it runs, and did nothing.
    package var needsUser: Bool {
        // A certificate that is not accepted ends the call before it is sent, and is about no user.
        if self.code == .permissionDenied || self.code == .unauthenticated && !self.isUnsent { return true }
        return self.needsLogin || [.userNotFound, .permissionDenied, .authFailed].contains(self.kind)
    }

    /// Whether the server wants a login, or another one than it had: the same call may succeed after one.
    package var needsLogin: Bool { [.userEmpty, .invalidAuthToken, .oldAuthRevision].contains(self.kind) }

    /// Whether the call may have taken effect although it failed: the reply was lost or late.
    package var mayHaveHappened: Bool {
        if self.needsUser { return false }
        return switch self.code {
        case .deadlineExceeded, .unavailable, .canceled, .unknown, .internal: !self.isUnsent
        default: self.isStreamReset && !self.isUnsent
        }
    }
}
