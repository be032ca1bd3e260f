internal import Crypto
package import Platform

/// Encrypts what a controller keeps in its store, with a key from a file that is never in that store (AES-256-GCM).
package struct SecretBox: Sendable {
    private let key: SymmetricKey
    private let path: String

    /// Reads the key file, or makes it: 32 random bytes that only its owner may read.
    ///
    /// - Parameter isMade: Whether to make it where it is missing. A new one opens nothing.
    /// - Throws: ``CertificateError`` where it cannot be read or written, or is no key file.
    package init(file path: String, disk: any Disk, isMade: Bool = true) throws(CertificateError) {
        self.path = path
        let bytes: [UInt8]
        do throws(DiskError) {
            if let there = try Self.read(path, disk) {
                bytes = there
            } else if isMade {
                bytes = try Self.make(path, disk)
            } else {
                throw DiskError(
                    operation: "read", path: path, code: 0, reason: "is missing: copy it from the controller that created it")
            }
        } catch {
            throw CertificateError("the key file \(error)")
        }
        guard bytes.count == 32 else {
            throw CertificateError("\(path): is not a key file: it has \(bytes.count) bytes, not 32")
        }
        self.key = SymmetricKey(data: bytes)
    }

    /// - Parameter context: What the secret belongs to. It opens only with the same.
    package func seal(_ secret: [UInt8], for context: String) -> [UInt8] {
        guard let box = try? AES.GCM.seal(secret, using: self.key, authenticating: Array(context.utf8)), let all = box.combined
        else { preconditionFailure("AES-GCM takes any bytes with a key of 256 bits") }
        return [UInt8](all)
    }

    package func open(_ sealed: [UInt8], for context: String) throws(CertificateError) -> [UInt8] {
        do {
            return [UInt8](
                try AES.GCM.open(
                    try AES.GCM.SealedBox(combined: sealed), using: self.key, authenticating: Array(context.utf8)))
        } catch {
            throw CertificateError(
                """
                \(self.path) is not the key file that encrypted the CA key of \(context): copy that file from the controller \
                that created it
                """)
        }
    }

    /// A crash in between leaves no half a key in place.
    private static func make(_ path: String, _ disk: any Disk) throws(DiskError) -> [UInt8] {
        let bytes = unsafe SymmetricKey(size: .bits256).withUnsafeBytes { unsafe [UInt8]($0) }
        let directory = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        try disk.makeDirectory(directory)
        let file = try disk.open(path + ".new", .create)
        try file.truncate(to: 0)
        try file.write(bytes, at: 0)
        try file.sync()
        try file.close()
        try disk.rename(path + ".new", to: path)
        try disk.syncDirectory(directory)
        return bytes
    }

    private static func read(_ path: String, _ disk: any Disk) throws(DiskError) -> [UInt8]? {
        guard try disk.stat(path) != nil else { return nil }
        let file = try disk.open(path, .read)
        let bytes = try file.read(at: 0, count: 64)
        try file.close()
        return bytes
    }
}
