internal import Codecs
package import Platform

/// A snapshot file as etcd's clients save it: the database image, and then the 32 bytes of its SHA-256.
///
/// Format: etcd, `client/v3/snapshot`. The image has a whole number of 512-byte sectors, so the size shows whether there is a
/// hash.
package enum SavedSnapshot {
    /// Bytes of the trailing hash.
    package static let hashSize = 32

    /// Bytes of the image in a file of this size, or nil where the size is not that of a snapshot with its hash.
    package static func imageSize(ofFile size: Int64) -> Int64? {
        size > Int64(self.hashSize) && size % 512 == Int64(self.hashSize) ? size - Int64(self.hashSize) : nil
    }

    /// Reads the whole file and compares the image with the hash after it. Blocks.
    /// - Parameter progress: Called after every mebibyte with the bytes read and the file's size.
    /// - Returns: The file's size, and the hash in hexadecimal.
    package static func verify(
        _ path: String, _ disk: any Disk, progress: ((_ done: Int64, _ total: Int64) -> Void)? = nil
    ) throws(BackupError) -> (sizeBytes: Int64, sha256: String) {
        let hash: TrailingHash
        do { hash = try TrailingHash(of: path, disk, progress: progress) } catch { throw BackupError(error) }
        return (hash.count, try hash.check(path))
    }

}

/// Hashes all bytes of a stream but the last 32, which are the expected hash.
package struct TrailingHash: Sendable {
    private var hasher = SHA256()
    private var tail: [UInt8] = []
    /// Bytes so far, the last 32 included.
    package private(set) var count: Int64 = 0

    init() {}

    /// Reads a whole file. Blocks.
    package init(of path: String, _ disk: any Disk, progress: ((_ done: Int64, _ total: Int64) -> Void)?) throws(DiskError) {
        var hash = TrailingHash()
        try disk.forEachChunk(of: path, upTo: nil) { bytes, size in
            hash.update(bytes)
            progress?(hash.count, size)
        }
        self = hash
    }

    /// Reads a whole snapshot once, decoding it if the disk does, and writes its image into an empty file. Blocks.
    /// - Parameter progress: While a ``DecodingDisk`` reports its own progress, this is called only at the end.
    package init(
        copying path: String, to copy: any DiskFile, _ disk: any Disk, progress: (_ done: Int64, _ total: Int64) -> Void
    ) throws(DiskError) {
        let hasher = Pipeline<[UInt8], TrailingHash>(named: "hash") { next in
            var hash = TrailingHash()
            while let bytes = next() { hash.update(bytes) }
            return hash
        }
        var count: Int64 = 0
        let append: DecodingDisk.Sink = { bytes throws(DiskError) in
            hasher.send(bytes)
            try copy.write(bytes, at: count)
            count += Int64(bytes.count)
        }
        if let decoder = disk as? DecodingDisk, try decoder.stream(path, to: append) {
            progress(count, count)
        } else {
            // The copy is what will be read next, so the source must not displace it from the page cache.
            try disk.forEachChunk(of: path, upTo: nil, evicts: true) { bytes, size throws(DiskError) in
                try append(bytes)
                progress(count, size)
            }
        }
        try copy.truncate(to: SavedSnapshot.imageSize(ofFile: count) ?? 0)
        self = hasher.finish()
    }

    mutating func update(_ bytes: [UInt8]) {
        self.count += Int64(bytes.count)
        // Only the last bytes are copied, because all of a snapshot passes through here.
        let settled = max(0, bytes.count - SavedSnapshot.hashSize)
        let held = self.tail + bytes[settled...]
        self.hasher.update(Array(held.dropLast(SavedSnapshot.hashSize)))
        unsafe bytes[..<settled].withUnsafeBytes { unsafe self.hasher.update($0) }
        self.tail = held.suffix(SavedSnapshot.hashSize)
    }

    /// Where and why the bytes are not an intact snapshot; nil if they are.
    package var damage: (offset: Int64, reason: String)? {
        guard let image = SavedSnapshot.imageSize(ofFile: self.count) else {
            return (self.count, "the file ends here, but a snapshot is whole sectors of 512 bytes and a hash of 32")
        }
        let (stored, found) = (hexadecimal(self.tail), hexadecimal(self.hasher.finalize()))
        if stored == found { return nil }
        return (image, "the stored hash is \(stored), but the \(image) bytes before it hash to \(found)")
    }

    /// Returns the hash in hexadecimal, if it is correct.
    package func check(_ path: String) throws(BackupError) -> String {
        if let damage = self.damage { throw BackupError(.damaged, "\(path): at byte \(damage.offset): \(damage.reason)") }
        return hexadecimal(self.tail)
    }
}

/// SHA-256 in hexadecimal.
package func sha256(_ bytes: some Sequence<UInt8>) -> String {
    hexadecimal(SHA256.hash(Array(bytes)))
}

extension BackupError {
    package init(_ error: DiskError) {
        if error.needsIdentity || error.isUndecodable {
            self.init(error.needsIdentity ? .needsIdentity : .damaged, "\(error.path): \(error.reason)")
        } else {
            self.init(error.isStoreAway ? .unavailable : .disk, error.description)
            self.isOutOfSpace = error.isOutOfSpace
        }
    }

    /// Whether bytes were read and failed a check, or the store said that a file is not there. Any other error says nothing about
    /// the state of a backup.
    package var provesDamage: Bool { [.damaged, .incomplete, .notFound].contains(self.code) }

    /// Turns an error of the disk into a `BackupError`; a `BackupError` stays as it is.
    package init(wrapping error: any Error) {
        switch error {
        case let error as BackupError: self = error
        case let error as DiskError: self.init(error)
        default: self.init(.damaged, "\(error)")
        }
    }
}
