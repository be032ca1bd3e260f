internal import Crypto
internal import FoundationEssentials
package import Platform
internal import SwiftASN1
internal import X509

/// A certificate authority with its key. Keys that are made here are P-256: etcd 3.4, Go, OpenSSL and BoringSSL all take them.
package struct Authority: Sendable {
    /// PEM.
    package let certificate: String
    package let facts: CertificateFacts
    let own: Certificate
    let key: Certificate.PrivateKey
    /// See ``SecretBox``: 32 bytes where it is P-256, and else a PEM text.
    package let privateKey: [UInt8]

    /// Whom a certificate is for.
    package struct Request: Sendable, Hashable {
        /// The common name: with etcd's auth, the user. Empty for a certificate without one.
        package var name: String
        /// Names and addresses at which a server is reached.
        package var hosts: [String]
        /// Whether it may serve as well as call.
        package var isServer: Bool
        package var ends: Timestamp

        package init(name: String, hosts: [String] = [], isServer: Bool = false, ends: Timestamp) {
            self.name = name
            self.hosts = hosts
            self.isServer = isServer
            self.ends = ends
        }
    }

    /// Makes a new authority, valid from an hour before `now`: clocks differ.
    package init(name: String, now: Timestamp, ends: Timestamp) throws(CertificateError) {
        let key = P256.Signing.PrivateKey()
        self.key = .init(key)
        self.privateKey = [UInt8](key.rawRepresentation)
        (self.own, self.certificate) = try Self.made("the CA") {
            let subject = try DistinguishedName { CommonName(name) }
            return try Certificate(
                version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: .init(key.publicKey),
                notValidBefore: (now - .seconds(3600)).date, notValidAfter: ends.date, issuer: subject, subject: subject,
                extensions: try Self.extensions(of: .init(key.publicKey), by: nil), issuerPrivateKey: .init(key))
        }
        self.facts = CertificateFacts(self.own)
    }

    /// Reads back what ``certificate`` and ``privateKey`` gave.
    package init(certificate: String, privateKey: [UInt8]) throws(CertificateError) {
        self.certificate = certificate
        self.own = try PEM.certificates(certificate, "the CA's certificate")[0]
        self.privateKey = privateKey
        do {
            self.key =
                privateKey.count == 32
                ? .init(try P256.Signing.PrivateKey(rawRepresentation: privateKey))
                : try .init(pemEncoded: String(decoding: privateKey, as: UTF8.self))
        } catch {
            throw CertificateError("the CA's key cannot be read: \(error)")
        }
        self.facts = CertificateFacts(self.own)
    }

    /// Issues a certificate and a fresh key for it.
    ///
    /// - Returns: PEM: the certificate, then the key, so that one file replaces both at once.
    package func issue(_ request: Request, now: Timestamp) throws(CertificateError) -> String {
        let key = P256.Signing.PrivateKey()
        return try self.issue(request, publicKey: .init(key.publicKey), now: now) + key.pemRepresentation + "\n"
    }

    /// Issues a certificate for a key that its owner keeps.
    ///
    /// - Parameter publicKey: PEM.
    package func issue(_ request: Request, publicKey: String, now: Timestamp) throws(CertificateError) -> String {
        let key: Certificate.PublicKey
        do { key = try Certificate.PublicKey(pemEncoded: publicKey) } catch {
            throw CertificateError("the public key cannot be read: \(error)")
        }
        return try self.issue(request, publicKey: key, now: now)
    }

    private func issue(
        _ request: Request, publicKey: Certificate.PublicKey, now: Timestamp
    ) throws(CertificateError) -> String {
        let usages: [ExtendedKeyUsage.Usage] = request.isServer ? [.serverAuth, .clientAuth] : [.clientAuth]
        return try Self.made("the certificate for \(request.name)") {
            try Certificate(
                version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: publicKey,
                notValidBefore: max(now - .seconds(3600), self.facts.begins).date,
                notValidAfter: min(request.ends, self.facts.ends).date, issuer: self.own.subject,
                subject: try Self.subject(named: request.name),
                extensions: try Certificate.Extensions {
                    Critical(BasicConstraints.notCertificateAuthority)
                    Critical(KeyUsage(digitalSignature: true))
                    try ExtendedKeyUsage(usages)
                    if !request.hosts.isEmpty { SubjectAlternativeNames(request.hosts.map(GeneralName.init(host:))) }
                    AuthorityKeyIdentifier(keyIdentifier: self.own.keyIdentifier)
                    SubjectKeyIdentifier(hash: publicKey)
                }, issuerPrivateKey: self.key)
        }.text
    }

    /// RFC 5280 forbids an empty subject here, so a certificate without a common name gets another attribute.
    private static func subject(named name: String) throws -> DistinguishedName {
        try name.isEmpty ? DistinguishedName { OrganizationalUnitName("client") } : DistinguishedName { CommonName(name) }
    }

    /// This authority's name and key with the signature of an older one. Served behind a certificate, it leads those who know
    /// only the older one to it.
    ///
    /// - Returns: PEM.
    package func signed(by older: Authority) throws(CertificateError) -> String {
        try Self.made("the certificate for \(self.facts.name)") {
            try Certificate(
                version: .v3, serialNumber: Certificate.SerialNumber(), publicKey: self.own.publicKey,
                notValidBefore: max(self.own.notValidBefore, older.own.notValidBefore),
                notValidAfter: min(self.own.notValidAfter, older.own.notValidAfter), issuer: older.own.subject,
                subject: self.own.subject, extensions: try Self.extensions(of: self.own.publicKey, by: older.own),
                issuerPrivateKey: older.key)
        }.text
    }

    private static func extensions(
        of key: Certificate.PublicKey, by issuer: Certificate?
    ) throws -> Certificate.Extensions {
        try Certificate.Extensions {
            Critical(BasicConstraints.isCertificateAuthority(maxPathLength: nil))
            Critical(KeyUsage(digitalSignature: true, keyCertSign: true, cRLSign: true))
            SubjectKeyIdentifier(hash: key)
            if let issuer { AuthorityKeyIdentifier(keyIdentifier: issuer.keyIdentifier) }
        }
    }

    private static func made(
        _ what: String, _ make: () throws -> Certificate
    ) throws(CertificateError) -> (certificate: Certificate, text: String) {
        do {
            let certificate = try make()
            return (certificate, try certificate.serializeAsPEM().pemString + "\n")
        } catch {
            throw CertificateError("\(what) cannot be created: \(error)")
        }
    }
}

extension Certificate {
    /// What certificates by it call its key. Others than ours may have been named by another rule, and OpenSSL compares.
    fileprivate var keyIdentifier: ArraySlice<UInt8> {
        (try? self.extensions.subjectKeyIdentifier)?.keyIdentifier ?? SubjectKeyIdentifier(hash: self.publicKey).keyIdentifier
    }
}

extension GeneralName {
    /// An address, or else a name.
    fileprivate init(host: String) {
        self = IPAddressBytes(host).map { .ipAddress(ASN1OctetString(contentBytes: $0.bytes[...])) } ?? .dnsName(host)
    }
}
