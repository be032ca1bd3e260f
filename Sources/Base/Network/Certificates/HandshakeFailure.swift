internal import NIOSSL

/// A failed handshake in words.
package enum HandshakeFailure {
    /// What the other side said of our certificate, or of the connection; nil where an error is about something else.
    package static func reason(_ error: any Error) -> String? {
        switch TLSFailure(error) {
        case .certificateRejected(.required): "it requires a client certificate"
        case .certificateRejected(.unknownCA): "it does not trust the CA of the client certificate"
        case .certificateRejected(.expired): "the client certificate has expired"
        case .certificateRejected(.revoked): "the client certificate is revoked"
        case .certificateRejected(.bad): "it refused the client certificate, or requires one; its log has the reason"
        case .certificateRejected(.unspecified): "it refused the client certificate; its log has the reason"
        case .handshakeRejected: "it refused the connection: there is no common cipher suite, or no client certificate"
        case .plaintextPeer: "it does not use TLS on this port"
        default: nil
        }
    }

    /// The same for a server, whose client has failed. Nil where there is nothing to say: the client went away, as those do
    /// that only look whether a port is open; or its certificate was refused, and why is said already.
    static func reason(ofClient error: any Error) -> String? {
        switch TLSFailure(error) {
        case .closedDuringHandshake, .untrustedPeer: nil
        case .noPeerCertificate: "it presented no certificate"
        case .plaintextPeer: "it does not use TLS, which is required here"
        case .noSharedVersion: "it supports no TLS version that is allowed here"
        case .noSharedCipher: "it has no cipher suite that is allowed here"
        case .certificateRejected(.unknownCA): "it does not trust the CA of this member's certificate"
        case .certificateRejected: "it does not accept this member's certificate"
        default: "its handshake failed: \(error)"
        }
    }

    /// Whether a connection has just ended without the farewell of TLS, as when its other end is killed.
    package static func isEnd(_ error: any Error) -> Bool { error as? NIOSSLError == .uncleanShutdown }
}
