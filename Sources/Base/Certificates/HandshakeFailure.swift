internal import NIOSSL

/// A failed handshake in words.
public enum HandshakeFailure {
    /// What the other side said of our certificate, or of the connection; nil where an error is about something else.
    ///
    /// Source: the alerts of RFC 8446, section 6, by BoringSSL's names.
    public static func reason(_ error: any Error) -> String? {
        self.find(
            error,
            [
                ("CERTIFICATE_REQUIRED", "it requires a client certificate"),
                ("ALERT_UNKNOWN_CA", "it does not trust the CA of the client certificate"),
                ("CERTIFICATE_EXPIRED", "the client certificate has expired"),
                ("CERTIFICATE_REVOKED", "the client certificate is revoked"),
                ("BAD_CERTIFICATE", "it refused the client certificate, or requires one; its log has the reason"),
                ("CERTIFICATE_UNKNOWN", "it refused the client certificate; its log has the reason"),
                ("HANDSHAKE_FAILURE", "it refused the connection: there is no common cipher suite, or no client certificate"),
                ("WRONG_VERSION_NUMBER", "it does not use TLS on this port"),
                ("HTTP_REQUEST", "it does not use TLS on this port"),
            ])
    }

    /// The same for a server, whose client has failed. Nil where there is nothing to say: the client went away, as those do
    /// that only look whether a port is open; or its certificate was refused, and why is said already.
    static func reason(ofClient error: any Error) -> String? {
        let text = "\(error)"
        if text.contains("EOF during") || text.contains("CERTIFICATE_VERIFY_FAILED") { return nil }
        let known = self.find(
            error,
            [
                ("PEER_DID_NOT_RETURN_A_CERTIFICATE", "it presented no certificate"),
                ("HTTP_REQUEST", "it does not use TLS, which is required here"),
                ("WRONG_VERSION_NUMBER", "it does not use TLS, which is required here"),
                ("UNSUPPORTED_PROTOCOL", "it supports no TLS version that is allowed here"),
                ("NO_SHARED_CIPHER", "it has no cipher suite that is allowed here"),
                ("ALERT_UNKNOWN_CA", "it does not trust the CA of this member's certificate"),
                ("ALERT_CERTIFICATE", "it does not accept this member's certificate"),
                ("ALERT_BAD_CERTIFICATE", "it does not accept this member's certificate"),
            ])
        return known ?? "its handshake failed: \(text)"
    }

    /// Whether a connection has just ended without the farewell of TLS, as when its other end is killed.
    public static func isEnd(_ error: any Error) -> Bool { error as? NIOSSLError == .uncleanShutdown }

    private static func find(_ error: any Error, _ known: [(name: String, reason: String)]) -> String? {
        let text = "\(error)"
        return known.first { text.contains($0.name) }?.reason
    }
}
