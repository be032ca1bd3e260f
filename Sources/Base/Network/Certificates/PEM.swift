internal import SwiftASN1
internal import X509

/// The blocks of a PEM text: certificates, and keys beside them in the same file.
enum PEM {
    /// - Parameter source: What the text is, for errors: a path.
    /// - Throws: ``CertificateError`` where there is none.
    static func certificates(_ text: String, _ source: String) throws(CertificateError) -> [Certificate] {
        var certificates: [Certificate] = []
        for block in try self.blocks(text, source) where block.discriminator == "CERTIFICATE" {
            do {
                certificates.append(try Certificate(derEncoded: block.derBytes))
            } catch {
                throw CertificateError("\(source): certificate \(certificates.count + 1) cannot be read: \(error)")
            }
        }
        guard !certificates.isEmpty else { throw CertificateError("\(source): holds no certificate (PEM)") }
        return certificates
    }

    static func privateKey(_ text: String, _ source: String) throws(CertificateError) -> PEMDocument {
        guard let block = try self.blocks(text, source).first(where: { $0.discriminator.hasSuffix("PRIVATE KEY") }) else {
            throw CertificateError("\(source): holds no private key (PEM)")
        }
        guard block.discriminator != "ENCRYPTED PRIVATE KEY" else {
            throw CertificateError(
                "\(source): the private key is encrypted; store it without a password, as etcd also requires")
        }
        return block
    }

    static func blocks(_ text: String, _ source: String) throws(CertificateError) -> [PEMDocument] {
        do {
            return try PEMDocument.parseMultiple(pemString: text)
        } catch {
            throw CertificateError("\(source): is not PEM text: \(error)")
        }
    }
}
