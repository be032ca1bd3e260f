internal import Crypto
internal import CryptoExtras
internal import SwiftASN1
internal import X509

/// The methods of signing that etcd takes for tokens (RFC 7518, section 3, and RFC 8037).
enum TokenMethod: String, CaseIterable, Sendable {
    case hs256 = "HS256"
    case hs384 = "HS384"
    case hs512 = "HS512"
    case rs256 = "RS256"
    case rs384 = "RS384"
    case rs512 = "RS512"
    case ps256 = "PS256"
    case ps384 = "PS384"
    case ps512 = "PS512"
    case es256 = "ES256"
    case es384 = "ES384"
    case es512 = "ES512"
    case edDSA = "EdDSA"
}

/// What tokens are signed and checked with.
struct TokenKey: Sendable {
    /// Nil: there is only a public key.
    var sign: (@Sendable (_ text: [UInt8]) -> [UInt8]?)?
    var verify: @Sendable (_ signature: [UInt8], _ text: [UInt8]) -> Bool

    struct File {
        var path: String
        var bytes: [UInt8]

        /// The private key's block. Go reads the first block alone; here others, as openssl writes them, may stand before it.
        var privateKey: String {
            get throws(CertificateError) {
                try PEM.privateKey(String(decoding: self.bytes, as: UTF8.self), self.path).pemString
            }
        }

        /// A public key, or that of a certificate.
        var publicKey: String {
            get throws(CertificateError) {
                let text = String(decoding: self.bytes, as: UTF8.self)
                guard let block = try PEM.blocks(text, self.path).first else {
                    throw CertificateError("\(self.path): holds no public key (PEM)")
                }
                guard block.discriminator == "CERTIFICATE" else { return block.pemString }
                do {
                    return try Certificate(derEncoded: block.derBytes).publicKey.serializeAsPEM().pemString
                } catch {
                    throw CertificateError("\(self.path): the certificate cannot be read: \(error)")
                }
            }
        }
    }

    /// - Throws: ``CertificateError`` which names the file, and nothing of what is in it.
    static func read(_ method: TokenMethod, private secret: File?, public open: File?) throws(CertificateError) -> TokenKey {
        switch method {
        case .hs256: try self.shared(SHA256.self, secret)
        case .hs384: try self.shared(SHA384.self, secret)
        case .hs512: try self.shared(SHA512.self, secret)
        case .rs256: try self.rsa(SHA256.self, .insecurePKCS1v1_5, secret, open)
        case .rs384: try self.rsa(SHA384.self, .insecurePKCS1v1_5, secret, open)
        case .rs512: try self.rsa(SHA512.self, .insecurePKCS1v1_5, secret, open)
        case .ps256: try self.rsa(SHA256.self, .PSS, secret, open)
        case .ps384: try self.rsa(SHA384.self, .PSS, secret, open)
        case .ps512: try self.rsa(SHA512.self, .PSS, secret, open)
        case .es256: try self.p256(secret, open)
        case .es384: try self.p384(secret, open)
        case .es512: try self.p521(secret, open)
        case .edDSA: try self.ed25519(secret, open)
        }
    }

    private static func shared<Hash: HashFunction & SendableMetatype>(
        _ hash: Hash.Type, _ secret: File?
    ) throws(CertificateError) -> TokenKey {
        guard let secret, !secret.bytes.isEmpty else { throw self.missing("priv-key, a file with the secret") }
        let key = SymmetricKey(data: secret.bytes)
        return TokenKey(
            sign: { Array(HMAC<Hash>.authenticationCode(for: $0, using: key)) },
            verify: { HMAC<Hash>.isValidAuthenticationCode($0, authenticating: $1, using: key) })
    }

    private static func rsa<Hash: HashFunction & SendableMetatype>(
        _ hash: Hash.Type, _ padding: _RSA.Signing.Padding, _ secret: File?, _ open: File?
    ) throws(CertificateError) -> TokenKey {
        // etcd takes short keys too.
        try self.keys(
            secret, open, "an RSA key of 1024 bits or more",
            private: { try _RSA.Signing.PrivateKey(unsafePEMRepresentation: $0) },
            public: { try _RSA.Signing.PublicKey(unsafePEMRepresentation: $0) },
            of: { $0.publicKey },
            sign: { key, text in
                Array(try key.signature(for: Hash.hash(data: text), padding: padding).rawRepresentation)
            },
            verify: { key, signature, text in
                let signature = _RSA.Signing.RSASignature(rawRepresentation: signature)
                return key.isValidSignature(signature, for: Hash.hash(data: text), padding: padding)
            })
    }

    private static func p256(_ secret: File?, _ open: File?) throws(CertificateError) -> TokenKey {
        try self.keys(
            secret, open, "a key on the curve P-256",
            private: { try P256.Signing.PrivateKey(pemRepresentation: $0) },
            public: { try P256.Signing.PublicKey(pemRepresentation: $0) },
            of: { $0.publicKey },
            sign: { key, text in Array(try key.signature(for: text).rawRepresentation) },
            verify: { key, signature, text in
                key.isValidSignature(try P256.Signing.ECDSASignature(rawRepresentation: signature), for: text)
            })
    }

    private static func p384(_ secret: File?, _ open: File?) throws(CertificateError) -> TokenKey {
        try self.keys(
            secret, open, "a key on the curve P-384",
            private: { try P384.Signing.PrivateKey(pemRepresentation: $0) },
            public: { try P384.Signing.PublicKey(pemRepresentation: $0) },
            of: { $0.publicKey },
            sign: { key, text in Array(try key.signature(for: text).rawRepresentation) },
            verify: { key, signature, text in
                key.isValidSignature(try P384.Signing.ECDSASignature(rawRepresentation: signature), for: text)
            })
    }

    private static func p521(_ secret: File?, _ open: File?) throws(CertificateError) -> TokenKey {
        try self.keys(
            secret, open, "a key on the curve P-521",
            private: { try P521.Signing.PrivateKey(pemRepresentation: $0) },
            public: { try P521.Signing.PublicKey(pemRepresentation: $0) },
            of: { $0.publicKey },
            sign: { key, text in Array(try key.signature(for: text).rawRepresentation) },
            verify: { key, signature, text in
                key.isValidSignature(try P521.Signing.ECDSASignature(rawRepresentation: signature), for: text)
            })
    }

    private static func ed25519(_ secret: File?, _ open: File?) throws(CertificateError) -> TokenKey {
        try self.keys(
            secret, open, "an Ed25519 key",
            private: { try Curve25519.Signing.PrivateKey(pemRepresentation: $0) },
            public: { try Curve25519.Signing.PublicKey(pemRepresentation: $0) },
            of: { $0.publicKey },
            sign: { key, text in Array(try key.signature(for: text)) },
            verify: { key, signature, text in key.isValidSignature(signature, for: text) })
    }

    /// The key of a pair whose files are there, one or both. The private one counts where there are two, as for etcd, which
    /// refuses hardly any that do not match.
    ///
    /// - Parameter kind: What the files should hold.
    private static func keys<Secret: Sendable, Open: Sendable>(
        _ secret: File?, _ open: File?, _ kind: String, private readSecret: (String) throws -> Secret,
        public readOpen: (String) throws -> Open, of publicKey: (Secret) -> Open,
        sign: @escaping @Sendable (Secret, [UInt8]) throws -> [UInt8],
        verify: @escaping @Sendable (Open, [UInt8], [UInt8]) throws -> Bool
    ) throws(CertificateError) -> TokenKey {
        func read<Key>(_ file: File, _ text: String, _ read: (String) throws -> Key) throws(CertificateError) -> Key {
            do { return try read(text) } catch { throw CertificateError("\(file.path): expected \(kind) for --auth-token") }
        }
        var key: Open?
        if let open { key = try read(open, try open.publicKey, readOpen) }
        guard let secret else {
            guard let key else { throw self.missing("priv-key or pub-key") }
            return TokenKey(sign: nil) { signature, text in (try? verify(key, signature, text)) ?? false }
        }
        let own = try read(secret, try secret.privateKey, readSecret)
        let other = publicKey(own)
        return TokenKey { text in
            try? sign(own, text)
        } verify: { signature, text in
            (try? verify(other, signature, text)) ?? false
        }
    }

    private static func missing(_ what: String) -> CertificateError {
        CertificateError("--auth-token jwt: needs \(what)")
    }
}
