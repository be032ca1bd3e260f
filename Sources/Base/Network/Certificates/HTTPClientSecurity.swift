package import NIOSSL

extension TLSConfiguration {
    /// The signatures that the other side may use. BoringSSL's default lacks P-521 and Ed25519, which etcd accepts.
    package static let acceptedSignatures: [SignatureAlgorithm] = [
        .ecdsaSecp256R1Sha256, .rsaPssRsaeSha256, .rsaPkcs1Sha256, .ecdsaSecp384R1Sha384, .rsaPssRsaeSha384, .rsaPkcs1Sha384,
        .ecdsaSecp521R1Sha512, .rsaPssRsaeSha512, .rsaPkcs1Sha512, .ed25519, .rsaPkcs1Sha1,
    ]
    /// For clients whose connections a library makes.
    ///
    /// - Parameters:
    ///   - certificate: PEM, as are the others. Nil: none is shown.
    ///   - authorities: Nil for those that the system trusts.
    package static func client(
        certificate: String?, key: String?, authorities: String?
    ) throws(CertificateError) -> TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.minimumTLSVersion = .tlsv12
        configuration.verifySignatureAlgorithms = Self.acceptedSignatures
        do {
            if let authorities {
                configuration.trustRoots = .certificates(try NIOSSLCertificate.fromPEMBytes(Array(authorities.utf8)))
            }
            if let certificate, let key {
                configuration.certificateChain = try NIOSSLCertificate.fromPEMBytes(Array(certificate.utf8))
                    .map { .certificate($0) }
                configuration.privateKey = .privateKey(try NIOSSLPrivateKey(bytes: Array(key.utf8), format: .pem))
            }
        } catch {
            throw CertificateError("the certificates cannot be used: \(error)")
        }
        return configuration
    }
}
