internal import Glibc
internal import NIOCore
internal import NIOPosix
internal import NIOSSL

/// Describes SwiftNIO's connection errors for messages. Their own descriptions name Swift types and system calls.
package enum ConnectionFailure {
    /// Why a connection to a server failed, such as `No route to host`; nil if the error is about something else.
    package static func reason(_ error: any Error) -> String? {
        switch error {
        case let error as NIOConnectionError:
            guard let first = error.connectionErrors.first else { return "the name \(error.host) cannot be resolved" }
            return self.reason(first.error)
        case let error as IOError: return unsafe String(cString: strerror(error.errnoCode))
        case let error as UnusableURL: return error.description
        case ChannelError.connectTimeout: return "the connection timed out"
        case ChannelError.eof, ChannelError.ioOnClosedChannel, ChannelError.alreadyClosed, ChannelError.inputClosed,
            ChannelError.outputClosed, NIOSSLError.uncleanShutdown:
            return "it closed the connection"
        default: break
        }
        return switch TLSFailure(error) {
        case .closedDuringHandshake: "it closed the connection during the TLS handshake"
        case .wrongHostname: "its certificate is for other hosts"
        case .untrustedPeer: "its certificate has expired, or its CA is not trusted"
        default: HandshakeFailure.reason(error)
        }
    }
}
