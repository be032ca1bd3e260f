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
        case ChannelError.connectTimeout: return "the connection timed out"
        case ChannelError.eof, ChannelError.ioOnClosedChannel, ChannelError.alreadyClosed, ChannelError.inputClosed,
            ChannelError.outputClosed, NIOSSLError.uncleanShutdown:
            return "it closed the connection"
        case NIOSSLError.handshakeFailed(.sslError(let stack)) where stack.contains(.eofDuringHandshake):
            return "it closed the connection during the TLS handshake"
        case let error as NIOSSLExtraError where error == .failedToValidateHostname:
            return "its certificate is for other hosts"
        default:
            // NIOSSL exposes this error only by its name.
            let isUntrusted = "\(error)".contains("CERTIFICATE_VERIFY_FAILED")
            return isUntrusted ? "its certificate has expired, or its CA is not trusted" : HandshakeFailure.reason(error)
        }
    }
}
