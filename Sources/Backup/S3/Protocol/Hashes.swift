internal import Crypto
internal import Platform

/// The hashes of a body, made before it is sent.
struct BodyHashes: Sendable, Hashable {
    /// SHA-256, hexadecimal: part of the signature.
    var sha256: String
    /// MD5, for `Content-MD5`: stores compare it with what arrived. It guards against accidents, not against people.
    var md5: [UInt8]

    init(_ body: [UInt8]) {
        (self.sha256, self.md5) = unsafe body.withUnsafeBytes { bytes in
            var (sha256, md5) = (Crypto.SHA256(), Insecure.MD5())
            unsafe sha256.update(bufferPointer: bytes)
            unsafe md5.update(bufferPointer: bytes)
            return (hexadecimal(sha256.finalize()), Array(md5.finalize()))
        }
    }
}

/// HMAC with SHA-256 (RFC 2104).
func authenticationCode(_ text: String, key: [UInt8]) -> [UInt8] {
    Array(HMAC<Crypto.SHA256>.authenticationCode(for: Array(text.utf8), using: SymmetricKey(data: key)))
}

/// SHA-256 of a text, hexadecimal.
func sha256(_ text: String) -> String {
    hexadecimal(Crypto.SHA256.hash(data: Array(text.utf8)))
}
