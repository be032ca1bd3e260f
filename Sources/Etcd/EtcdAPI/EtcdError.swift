/// A failed call to etcd. The message is the server's own where it sent one (`etcdserver: mvcc: required revision has been
/// compacted`), since clients distinguish errors by it.
public struct EtcdError: Error, Hashable, CustomStringConvertible {
    public var code: Code
    public var message: String
    /// Whether no server can have acted on the request: it was never sent, or was refused before it was read.
    public var isUnsent: Bool

    public init(_ code: Code, _ message: String, isUnsent: Bool = false) {
        self.code = code
        self.message = message
        self.isUnsent = isUnsent
    }

    public var description: String {
        self.message.isEmpty ? "\(self.code)" : self.message
    }

    /// The gRPC status codes.
    public enum Code: Int, Sendable, Hashable {
        case ok = 0
        case canceled, unknown, invalidArgument, deadlineExceeded, notFound, alreadyExists, permissionDenied
        case resourceExhausted, failedPrecondition, aborted, outOfRange, unimplemented, `internal`, unavailable, dataLoss
        case unauthenticated
    }

    /// Whether the server answered that it does not know the caller, or does not let it do that. So it runs, and did nothing.
    public var needsUser: Bool {
        // A certificate that is not accepted ends the call before it is sent, and is about no user.
        if self.code == .permissionDenied || self.code == .unauthenticated && !self.isUnsent { return true }
        return Self.userRefusals.contains(self.message)
    }

    /// What etcd says then. The calls that concern one member answer with the name of the package, and code `unknown`.
    private static let userRefusals: Set<String> = Set(
        ["etcdserver", "auth"].flatMap { package in
            [
                "user name is empty", "user name not found", "user not found", "permission denied", "invalid auth token",
                "authentication failed, invalid user ID or password", "revision of auth store is old",
                "revision in header is old", "authentication failed, password was given for no password user",
            ].map { "\(package): \($0)" }
        })

    /// Whether the server wants a login, or another one than it had: the same call may succeed after one.
    public var needsLogin: Bool { Self.loginRefusals.contains(self.message) }

    private static let loginRefusals: Set<String> = Set(
        ["etcdserver", "auth"].flatMap { package in
            ["user name is empty", "invalid auth token", "revision of auth store is old", "revision in header is old"].map {
                "\(package): \($0)"
            }
        })

    /// Whether the call may have taken effect although it failed: the reply was lost or late.
    public var mayHaveHappened: Bool {
        if self.needsUser { return false }
        return switch self.code {
        case .deadlineExceeded, .unavailable, .canceled, .unknown, .internal: !self.isUnsent
        default: false
        }
    }
}
