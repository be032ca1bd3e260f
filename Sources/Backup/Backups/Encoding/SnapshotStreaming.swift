package import Codecs
internal import Platform

/// Reads a snapshot's contents from its bytes as they pass, and checks its pages. Every call blocks.
package protocol SnapshotScanner: Sendable {
    func scan(_ bytes: [UInt8]) throws(BackupError)
    /// Called once, after the last bytes.
    func finish() throws(BackupError) -> SnapshotContents
}

/// How a snapshot is written when it cannot be read back cheaply, or at all: to a bucket, compressed or encrypted.
package struct SnapshotStreaming: Sendable {
    let encoding: Encoding
    let scanner: any SnapshotScanner
    /// See ``ObservableUpload``.
    package var onUploadProgress: (@Sendable () -> Void)?

    package init(encoding: Encoding, scanner: any SnapshotScanner) {
        self.encoding = encoding
        self.scanner = scanner
    }
}

/// Encodes a snapshot, and hashes the result.
struct SnapshotEncoder {
    private let encoder: ContentEncoder
    private let recipientIDs: [String]
    private var hash = SHA256()
    private var size: Int64 = 0

    /// Nil for a snapshot that is stored as it is.
    init?(_ encoding: Encoding) throws(BackupError) {
        guard !encoding.isPlain else { return nil }
        do { self.encoder = try ContentEncoder(encoding) } catch { throw BackupError(.refused, error.message) }
        self.recipientIDs = encoding.recipients.map(\.id)
    }

    mutating func encode(_ bytes: [UInt8], isLast: Bool) throws(BackupError) -> [UInt8] {
        let encoded: [UInt8]
        do { encoded = try self.encoder.encode(bytes, isLast: isLast) } catch { throw BackupError(.refused, error.message) }
        self.hash.update(encoded)
        self.size += Int64(encoded.count)
        return encoded
    }

    var stored: StoredForm {
        StoredForm(sizeBytes: self.size, sha256: hexadecimal(self.hash.finalize()), recipientIDs: self.recipientIDs)
    }
}
