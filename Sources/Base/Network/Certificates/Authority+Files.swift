internal import Crypto
package import Platform
internal import SwiftASN1
internal import X509

extension Authority {
    /// Reads the authority of others, as openssl, cfssl or kubeadm keep it.
    ///
    /// - Parameters:
    ///   - certificate: PEM. Of several certificates, the one that belongs to the key counts.
    ///   - key: PEM: RSA, ECDSA or Ed25519.
    ///   - paths: Where the two stand, for errors.
    /// - Throws: ``CertificateError`` where the two do not belong together, or make no authority.
    package init(
        certificate: String, key: String, from paths: (certificate: String, key: String), now: Timestamp
    ) throws(CertificateError) {
        let block = try PEM.privateKey(key, paths.key)
        let secret: Certificate.PrivateKey
        // The errors of a parser may quote what it read.
        do { secret = try .init(pemDocument: block) } catch {
            throw CertificateError("\(paths.key): the private key cannot be read: it must be RSA, ECDSA or Ed25519")
        }
        let all = try PEM.certificates(certificate, paths.certificate)
        guard let own = all.first(where: { $0.publicKey == secret.publicKey }) else {
            throw CertificateError("\(paths.key): is not the key of the certificate in \(paths.certificate)")
        }
        guard own.mayIssue else {
            throw CertificateError("\(paths.certificate): cannot issue certificates: give the CA's own certificate")
        }
        let facts = CertificateFacts(own)
        guard facts.ends > now else { throw CertificateError("\(paths.certificate): the CA expired at \(facts.ends)") }
        let text: String
        do { text = try own.serializeAsPEM().pemString + "\n" } catch {
            throw CertificateError("\(paths.certificate): cannot be written: \(error)")
        }
        let short = try? P256.Signing.PrivateKey(pemRepresentation: block.pemString)
        try self.init(certificate: text, privateKey: short.map { [UInt8]($0.rawRepresentation) } ?? Array(block.pemString.utf8))
    }
}

extension Certificate {
    fileprivate var mayIssue: Bool {
        guard case .isCertificateAuthority? = try? self.extensions.basicConstraints else { return false }
        return (try? self.extensions.keyUsage)?.keyCertSign ?? true
    }
}
