internal import Crypto
internal import FoundationEssentials

/// The cryptographic primitives of age, from swift-crypto. Keys have 32 bytes.
enum AgePrimitives {
    static func publicKey(of key: [UInt8]) throws(CodecError) -> [UInt8] {
        guard let key = try? Curve25519.KeyAgreement.PrivateKey(rawRepresentation: key) else {
            throw CodecError(.invalidKey, "this is not an X25519 key")
        }
        return Array(key.publicKey.rawRepresentation)
    }

    /// X25519. Nil if the result is all zeros, as it is for a point of low order.
    static func sharedSecret(_ key: [UInt8], _ point: [UInt8]) -> [UInt8]? {
        let secret = try? Curve25519.KeyAgreement.PrivateKey(rawRepresentation: key)
            .sharedSecretFromKeyAgreement(with: .init(rawRepresentation: point))
        let bytes = unsafe secret?.withUnsafeBytes { unsafe Array($0) }
        return bytes?.reduce(0, |) == 0 ? nil : bytes
    }

    /// HKDF with SHA-256.
    static func deriveKey(_ secret: [UInt8], salt: [UInt8], info: String) -> [UInt8] {
        let key = HKDF<Crypto.SHA256>.deriveKey(
            inputKeyMaterial: SymmetricKey(data: secret), salt: salt, info: Array(info.utf8), outputByteCount: 32)
        return unsafe key.withUnsafeBytes { unsafe Array($0) }
    }

    /// HMAC with SHA-256.
    static func authenticate(_ message: [UInt8], key: [UInt8]) -> [UInt8] {
        Array(HMAC<Crypto.SHA256>.authenticationCode(for: message, using: SymmetricKey(data: key)))
    }

    /// Encrypts with ChaCha20-Poly1305, and appends the ciphertext and its tag to `output`.
    static func seal(
        _ bytes: ArraySlice<UInt8>, key: [UInt8], nonce: [UInt8], into output: inout [UInt8]
    ) throws(CodecError) {
        guard let box = try? ChaChaPoly.seal(bytes, using: SymmetricKey(data: key), nonce: .init(data: nonce)) else {
            throw CodecError(.invalidKey, "the encryption failed")
        }
        unsafe box.combined.withUnsafeBytes { unsafe output.append(contentsOf: $0.dropFirst(nonce.count)) }
    }

    /// Nil if the ciphertext does not match its tag.
    static func open(_ sealed: ArraySlice<UInt8>, key: [UInt8], nonce: [UInt8]) -> [UInt8]? {
        let data = try? ChaChaPoly.open(.init(combined: nonce + sealed), using: SymmetricKey(data: key))
        return unsafe data?.withUnsafeBytes { unsafe Array($0) }
    }
}

/// Bytes from the system's cryptographically secure generator.
func randomBytes(_ count: Int) -> [UInt8] { (0..<count).map { _ in UInt8.random(in: .min ... .max) } }
