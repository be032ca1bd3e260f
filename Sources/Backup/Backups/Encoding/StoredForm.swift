internal import Codecs
package import Platform

/// A compressed or encrypted file as the store has it. This is what can be checked without an identity.
package struct StoredForm: Sendable, Hashable {
    package var sizeBytes: Int64
    /// Hexadecimal.
    package var sha256: String
    /// The first characters of each public key that it is encrypted for; empty if it is only compressed.
    package var recipientIDs: [String]

    package init(sizeBytes: Int64, sha256: String, recipientIDs: [String]) {
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
        self.recipientIDs = recipientIDs
    }

    package init(of bytes: [UInt8]) {
        self.init(
            sizeBytes: Int64(bytes.count), sha256: Backups.sha256(bytes), recipientIDs: AgeHeader.recipientIDs(of: bytes[...]))
    }

    package init(_ object: Node, of path: String) throws(BackupError) {
        let reader = FieldReader(object: object, path: path)
        self.init(
            sizeBytes: try reader.integer("sizeBytes"), sha256: try reader.text("sha256"),
            recipientIDs: try reader.texts("recipientIDs"))
    }

    package var fields: Mapping {
        [
            "sizeBytes": .int(self.sizeBytes), "sha256": .string(self.sha256),
            "recipientIDs": .sequence(self.recipientIDs.map { .string($0) }),
        ]
    }

    /// Reads the stored bytes of a file, and compares their size and hash. Blocks.
    package func verify(_ path: String, _ disk: any Disk) throws(BackupError) {
        let (size, hash): (Int64, [UInt8])
        do { (size, hash) = try disk.stored.digest(of: path) } catch { throw BackupError(error) }
        let found = hexadecimal(hash)
        guard size == self.sizeBytes, found == self.sha256 else {
            throw BackupError(
                .damaged,
                "\(path): it has \(size) bytes with hash \(found), but was stored as \(self.sizeBytes) with \(self.sha256)")
        }
    }
}
