package import Network
package import Platform

extension TLSFiles {
    /// What the flags of a client name; nil where they name nothing.
    ///
    /// - Parameters:
    ///   - key: Where there is none, the key is in the certificate's file.
    ///   - prefix: What the flags' names begin with: `--store-`.
    package static func ofClient(
        cacert: String?, cert: String?, key: String?, prefix: String = "--"
    ) throws(CommandError) -> TLSFiles? {
        guard cacert != nil || cert != nil || key != nil else { return nil }
        guard cert != nil || key == nil else {
            throw CommandError(.usage, "\(prefix)key needs \(prefix)cert, the certificate that belongs to the key")
        }
        return TLSFiles(certificate: cert, key: key ?? cert, authorities: cacert)
    }
}

/// Why a controller and a command did not agree on TLS, and which flag helps; nil where an error is about something else.
func refusalOfTLS(_ error: any Error) -> String? {
    let failure = TLSFailure(error)
    if failure == .wrongHostname {
        return "has a certificate for other host names: use one of them in --server"
    }
    if failure == .untrustedPeer {
        return "is not trusted: its certificate has expired, or --cacert is not its CA"
    }
    guard let reason = HandshakeFailure.reason(error) else { return nil }
    let remedy = failure == .plaintextPeer ? "use http://HOST:PORT" : "give a client certificate with --cert and --key"
    return "cannot be reached: \(reason); \(remedy)"
}
