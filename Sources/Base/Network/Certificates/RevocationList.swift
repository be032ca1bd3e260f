internal import SwiftASN1
internal import X509

/// The serial numbers that an authority has taken back.
///
/// Source: RFC 5280, section 5.1. Like etcd, this trusts the file: it does not check the list's own signature or dates.
struct RevocationList: Sendable {
    private var serials: [DistinguishedName: Set<[UInt8]>] = [:]

    /// - Parameter text: PEM, or DER.
    init(_ bytes: [UInt8], _ source: String) throws(CertificateError) {
        let text = String(decoding: bytes, as: UTF8.self)
        let lists = text.contains("-----BEGIN") ? try PEM.blocks(text, source).map(\.derBytes) : [bytes]
        for list in lists {
            do {
                try self.add(try DER.parse(list))
            } catch {
                throw CertificateError("\(source): is not a revocation list: \(error)")
            }
        }
    }

    func holds(_ certificate: Certificate) -> Bool {
        self.serials[certificate.issuer]?.contains(Self.trimmed(certificate.serialNumber.bytes)) ?? false
    }

    private mutating func add(_ node: ASN1Node) throws {
        try DER.sequence(node, identifier: .sequence) { parts in
            guard let body = parts.next() else { throw CertificateError("the list has no body") }
            while parts.next() != nil {}
            try DER.sequence(body, identifier: .sequence) { fields in try self.read(&fields) }
        }
    }

    private mutating func read(_ fields: inout ASN1NodeCollection.Iterator) throws {
        guard var field = fields.next() else { throw CertificateError("the list is empty") }
        // The version may be left out.
        if field.identifier == .integer, let next = fields.next() { field = next }
        guard let name = fields.next() else { throw CertificateError("the list has no issuer") }
        let issuer = try DistinguishedName(derEncoded: name)
        while let rest = fields.next() {
            // Two dates stand before the entries, of which the second may be left out.
            guard rest.identifier == .sequence else { continue }
            _ = try DER.sequence(rest, identifier: .sequence) { entries in
                while let entry = entries.next() {
                    try DER.sequence(entry, identifier: .sequence) { parts in
                        let serial = try ArraySlice<UInt8>(derEncoded: &parts)
                        self.serials[issuer, default: []].insert(Self.trimmed(serial))
                        while parts.next() != nil {}
                    }
                }
            }
        }
    }

    /// Without the zeros in front that one encoding has and another has not.
    private static func trimmed(_ serial: ArraySlice<UInt8>) -> [UInt8] { Array(serial.drop { $0 == 0 }) }
}
