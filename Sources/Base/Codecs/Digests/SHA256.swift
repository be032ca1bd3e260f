internal import Crypto

/// SHA-256 (FIPS 180-4), over bytes that come in parts.
package struct SHA256: Sendable {
    private var hash = Crypto.SHA256()

    package init() {}

    package mutating func update(_ bytes: UnsafeRawBufferPointer) {
        unsafe self.hash.update(bufferPointer: bytes)
    }

    package mutating func update(_ bytes: [UInt8]) {
        unsafe bytes.withUnsafeBytes { unsafe self.update($0) }
    }

    /// The 32 bytes for all that came so far.
    package func finalize() -> [UInt8] { Array(self.hash.finalize()) }

    /// The 32 bytes for bytes that are all there.
    package static func hash(_ bytes: [UInt8]) -> [UInt8] {
        var hash = SHA256()
        hash.update(bytes)
        return hash.finalize()
    }
}

/// SHA-1 (FIPS 180-4), 20 bytes. etcd computes the ids of clusters and members with it; it protects nothing.
package func sha1(_ bytes: [UInt8]) -> [UInt8] {
    Array(Insecure.SHA1.hash(data: bytes))
}
