internal import Crypto
package import Platform
internal import SwiftASN1
internal import X509

/// What a machine shows to join a controller, and by which it knows the controller: until when it is good, a proof that the
/// authority's owner made it, and the authority's fingerprint. Nothing of it is stored.
package struct JoinToken: Sendable, CustomStringConvertible {
    /// Seconds since 1970.
    private let ends: Int64
    private let proof: String
    /// The SHA-256 of the authority's certificate, hexadecimal.
    package let fingerprint: String

    package init(by authority: Authority, ends: Timestamp) {
        self.ends = ends.seconds
        self.proof = Self.proof(ends.seconds, authority)
        self.fingerprint = Self.fingerprint(of: authority.certificate)
    }

    /// Nil where the text is no token.
    package init?(_ text: String) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, let ends = Int64(parts[0], radix: 36), parts[1].count == 32, parts[2].count == 64 else {
            return nil
        }
        self.ends = ends
        self.proof = String(parts[1])
        self.fingerprint = String(parts[2])
    }

    package var description: String { "\(String(self.ends, radix: 36)).\(self.proof).\(self.fingerprint)" }

    /// Why an authority's owner does not accept it; nil where it does.
    package func refusal(by authority: Authority, now: Timestamp) -> String? {
        let expected = Self.proof(self.ends, authority)
        // Every character is compared, so that the time taken tells nothing.
        let difference = zip(self.proof.utf8, expected.utf8).reduce(0) { $0 | ($1.0 ^ $1.1) }
        guard difference == 0, self.proof.utf8.count == expected.utf8.count else {
            return "the token was not issued by this controller"
        }
        return now.seconds < self.ends ? nil : "the token has expired: get a new one with quorate host token"
    }

    /// - Parameter certificate: PEM.
    package static func fingerprint(of certificate: String) -> String {
        let bytes = (try? PEM.certificates(certificate, "the CA").first?.serializeAsPEM().derBytes) ?? []
        return hexadecimal(SHA256.hash(data: bytes))
    }

    private static func proof(_ ends: Int64, _ authority: Authority) -> String {
        let code = HMAC<SHA256>.authenticationCode(
            for: Array("join \(ends)".utf8), using: SymmetricKey(data: authority.privateKey))
        return String(hexadecimal(code).prefix(32))
    }
}
