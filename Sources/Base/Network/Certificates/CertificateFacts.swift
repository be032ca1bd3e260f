internal import Crypto
internal import FoundationEssentials
package import Platform
internal import SwiftASN1
internal import X509

/// What a certificate says of itself.
package struct CertificateFacts: Sendable, Hashable {
    /// The common name; empty where there is none.
    package var name: String
    package var issuer: String
    package var begins: Timestamp
    package var ends: Timestamp
    /// The first 16 hexadecimal digits of its SHA-256.
    package var id: String

    /// Reads every certificate of a PEM text, in order.
    ///
    /// - Parameter source: What the text is, for errors: a path.
    package static func read(_ text: String, from source: String) throws(CertificateError) -> [CertificateFacts] {
        try PEM.certificates(text, source).map(CertificateFacts.init)
    }

    init(_ certificate: Certificate) {
        self.name = certificate.subject.commonName ?? ""
        self.issuer = certificate.issuer.commonName ?? "\(certificate.issuer)"
        self.begins = Timestamp(certificate.notValidBefore)
        self.ends = Timestamp(certificate.notValidAfter)
        let bytes = (try? certificate.serializeAsPEM().derBytes) ?? []
        self.id = SHA256.hash(data: bytes).prefix(8).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }
}

extension DistinguishedName {
    /// The last common name, unescaped, as Go's `crypto/x509` and so etcd read it: `app` of `CN=Users, CN=app`.
    var commonName: String? {
        let names = self.flatMap { $0 }.filter { $0.type == .RDNAttributeType.commonName }
        return names.last.map { String($0.value) ?? $0.value.description }
    }
}

extension Timestamp {
    init(_ date: Date) {
        self.init(seconds: Int64(date.timeIntervalSince1970.rounded(.down)))
    }

    var date: Date { Date(timeIntervalSince1970: Double(self.seconds)) }
}
