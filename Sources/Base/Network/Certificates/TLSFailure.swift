internal import NIOSSL

/// Why TLS failed. NIOSSL exposes BoringSSL's reasons only in its descriptions, and this is the only place that reads them.
package enum TLSFailure: Sendable, Hashable {
    /// The peer's certificate has expired, or its CA is not trusted.
    case untrustedPeer
    case wrongHostname
    case noPeerCertificate
    case plaintextPeer
    case noSharedVersion
    case noSharedCipher
    case closedDuringHandshake
    /// The peer aborted the handshake without naming a cause.
    case handshakeRejected
    /// The peer did not accept the local certificate.
    case certificateRejected(CertificateAlert)

    /// The alerts of RFC 8446, section 6.2, that are about a certificate.
    package enum CertificateAlert: Sendable {
        case required, unknownCA, expired, revoked, bad, unspecified
    }

    /// Nil if the error is about something else.
    package init?(_ error: any Error) {
        if error as? NIOSSLExtraError == .failedToValidateHostname {
            self = .wrongHostname
            return
        }
        let text = "\(error)"
        guard let known = Self.names.first(where: { text.contains($0.name) }) else { return nil }
        self = known.failure
    }

    private static let names: [(name: String, failure: TLSFailure)] = [
        ("EOF during", .closedDuringHandshake),
        ("CERTIFICATE_VERIFY_FAILED", .untrustedPeer),
        ("PEER_DID_NOT_RETURN_A_CERTIFICATE", .noPeerCertificate),
        ("CERTIFICATE_REQUIRED", .certificateRejected(.required)),
        ("ALERT_UNKNOWN_CA", .certificateRejected(.unknownCA)),
        ("CERTIFICATE_EXPIRED", .certificateRejected(.expired)),
        ("CERTIFICATE_REVOKED", .certificateRejected(.revoked)),
        ("BAD_CERTIFICATE", .certificateRejected(.bad)),
        ("ALERT_CERTIFICATE", .certificateRejected(.unspecified)),
        ("HANDSHAKE_FAILURE", .handshakeRejected),
        ("WRONG_VERSION_NUMBER", .plaintextPeer),
        ("HTTP_REQUEST", .plaintextPeer),
        ("UNSUPPORTED_PROTOCOL", .noSharedVersion),
        ("NO_SHARED_CIPHER", .noSharedCipher),
    ]
}
