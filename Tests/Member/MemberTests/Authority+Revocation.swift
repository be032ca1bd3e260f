import Platform
import SwiftASN1
import X509

@testable import Network

extension Authority {
    /// The list of all certificates that are taken back, for members' `--client-crl-file` and `--peer-crl-file`. It takes the
    /// place of the list before.
    ///
    /// Source: RFC 5280, section 5.1.
    ///
    /// The key must be one for ECDSA, as those are that are made here.
    ///
    /// - Parameter certificates: PEM, as they were issued.
    /// - Returns: DER, which every release of etcd reads.
    func revoke(_ certificates: [String], now: Timestamp, ends: Timestamp) throws(Network.CertificateError) -> [UInt8] {
        var serials: [[UInt8]] = []
        for text in certificates {
            let serial = try PEM.certificates(text, "the revoked certificate")[0].serialNumber.bytes
            // Without the zero it would be a negative number.
            serials.append((serial.first ?? 0 >= 0x80 ? [0] : []) + serial)
        }
        do {
            var body = DER.Serializer()
            try body.appendConstructedNode(identifier: .sequence) { list in
                try list.serialize(1)
                try Self.appendAlgorithm(&list)
                try list.serialize(self.own.subject)
                Self.append(now, &list)
                Self.append(ends, &list)
                if !serials.isEmpty {
                    list.appendConstructedNode(identifier: .sequence) { entries in
                        for serial in serials {
                            entries.appendConstructedNode(identifier: .sequence) { entry in
                                entry.appendPrimitiveNode(identifier: .integer) { $0 += serial }
                                Self.append(now, &entry)
                            }
                        }
                    }
                }
                try Self.appendNumber(now, &list)
            }
            let bytes = body.serializedBytes
            let signature = try self.key.sign(bytes: bytes, signatureAlgorithm: .ecdsaWithSHA256).rawRepresentation
            var signed = DER.Serializer()
            try signed.appendConstructedNode(identifier: .sequence) { list in
                list.serializeRawBytes(bytes)
                try Self.appendAlgorithm(&list)
                try list.serialize(ASN1BitString(bytes: signature[...]))
            }
            return signed.serializedBytes
        } catch {
            throw Network.CertificateError("the revocation list cannot be created: \(error)")
        }
    }

    /// ecdsa-with-SHA256
    private static func appendAlgorithm(_ serializer: inout DER.Serializer) throws {
        try serializer.appendConstructedNode(identifier: .sequence) {
            try $0.serialize([1, 2, 840, 10045, 4, 3, 2] as ASN1ObjectIdentifier)
        }
    }

    /// `261218193128Z`
    private static func append(_ time: Timestamp, _ serializer: inout DER.Serializer) {
        let digits = "\(time)".utf8.filter { (48...57).contains($0) }.prefix(14).dropFirst(2)
        serializer.appendPrimitiveNode(identifier: .utcTime) { $0 += Array(digits) + [UInt8(ascii: "Z")] }
    }

    /// Lists of an authority are numbered: by their time.
    private static func appendNumber(_ now: Timestamp, _ serializer: inout DER.Serializer) throws {
        var number = DER.Serializer()
        try number.serialize(now.seconds)
        try serializer.serialize(explicitlyTaggedWithTagNumber: 0, tagClass: .contextSpecific) { extensions in
            try extensions.appendConstructedNode(identifier: .sequence) { all in
                try all.appendConstructedNode(identifier: .sequence) { one in
                    try one.serialize([2, 5, 29, 20] as ASN1ObjectIdentifier)
                    try one.serialize(ASN1OctetString(contentBytes: number.serializedBytes[...]))
                }
            }
        }
    }
}
