package import Codecs
internal import Glibc
package import Platform
internal import Synchronization

/// The identities that decrypt backups, read only once an encrypted file is met.
package struct Keyring: Sendable {
    let read: @Sendable () throws(CodecError) -> [AgeIdentity]
    /// How the user supplies an identity here; it follows the error about a file that none opens.
    let remedy: String

    package init(remedy: String, read: @escaping @Sendable () throws(CodecError) -> [AgeIdentity] = { [] }) {
        self.remedy = remedy
        self.read = read
    }
}

/// A disk on which a compressed or encrypted file reads as its content: age, zstd, gzip, or a zip archive of one file.
///
/// A file is recognized by its first bytes, whatever its name, and decoded whole into a scratch file without a name when it is
/// opened. So nothing is read of a file that fails its checks. `stat` reports the stored size, and the open file the decoded
/// one. One disk serves one command or job: it keeps the last snapshot and the last WAL segment until it is released.
package struct DecodingDisk: DiskView {
    /// Receives the path of a file that is being decoded, and how many of its stored bytes are done. WAL segments are left
    /// out: they are decoded in the middle of other steps, which report their own progress.
    package typealias Progress = @Sendable (_ path: String, _ done: Int64, _ total: Int64) -> Void

    /// Receives the next decoded bytes of a file.
    typealias Sink = (_ bytes: [UInt8]) throws(DiskError) -> Void

    /// The largest decoded file, in bytes. etcd advises against databases above 8 GiB.
    static let maxSize: Int64 = 128 << 30

    package private(set) var base: any Disk
    private let keyring: Keyring
    private let scratch: String
    private let progress: Progress?
    private let cache = Cache()
    /// Applies to decoded files, and to every file that is written through this disk, such as the database of a restore.
    package var reserve = FreeSpaceReserve.standard

    /// - Parameter scratch: A directory of `disk`, made when it is needed, with room for a decoded snapshot.
    package init(_ disk: any Disk, keyring: Keyring, scratch: String, progress: Progress? = nil) {
        self.base = disk
        self.keyring = keyring
        self.scratch = scratch
        self.progress = progress
    }

    /// The same decoder for the files of another disk.
    package func over(_ disk: any Disk) -> DecodingDisk {
        var copy = self
        copy.base = disk
        return copy
    }

    /// - Throws: `ENOKEY` if no identity opens the file, `EBADMSG` if it is damaged, and `ENOTSUP` if it needs another
    ///   program to unpack it.
    package func open(_ path: String, _ mode: OpenMode) throws(DiskError) -> any DiskFile {
        let file = try self.base.open(path, mode)
        guard mode == .read else { return self.reserve.enforced(on: file, in: parentDirectory(of: path)) }
        var isPlain = false
        defer { if !isPlain { try? file.close() } }
        let prefix = try file.read(at: 0, count: 256)
        isPlain = Self.isPlain(prefix)
        if isPlain { return file }
        let key = DecodedContent.Key(path: path, size: try file.size(), prefix: prefix)
        // A restore alternates between its snapshot and segments, so a segment must not displace the snapshot.
        let isSegment = key.isSegment
        let content = try self.cache.contents.withLock { contents throws(DiskError) in
            if let content = contents[isSegment], content.key == key { return content }
            var output = Output(self, key)
            var previous = contents.removeValue(forKey: isSegment)
            // Allocating and freeing a file's pages costs about as much as decrypting them, and a replay reads many segments.
            if isSegment, isKnownUniquelyReferenced(&previous) { output.spare = previous?.storage }
            previous = nil
            try self.decode(file, key, into: &output)
            let content = try output.finish()
            contents[isSegment] = content
            // Otherwise a restore would hold three copies of its snapshot: downloaded, decoded and restored.
            if !isSegment { file.discardDownload() }
            return content
        }
        return content
    }

    /// Decodes a file without a scratch file. What `sink` received is valid only if this returns.
    /// - Returns: False, without calling `sink`, if the file is plain or is decoded already.
    func stream(_ path: String, to sink: @escaping Sink) throws(DiskError) -> Bool {
        let file = try self.base.open(path, .read)
        defer { try? file.close() }
        let key = DecodedContent.Key(path: path, size: try file.size(), prefix: try file.read(at: 0, count: 256))
        if Self.isPlain(key.prefix) { return false }
        let isDecoded = self.cache.contents.withLock { contents in
            // The space of another snapshot is needed now.
            if contents[key.isSegment]?.key != key { contents[key.isSegment] = nil }
            return contents[key.isSegment] != nil
        }
        if isDecoded { return false }
        var output = Output(self, key)
        output.sink = sink
        try self.decode(file, key, into: &output)
        file.discardDownload()
        return true
    }

    private static func isPlain(_ prefix: [UInt8]) -> Bool {
        ContentFormat(of: prefix) == nil && !prefix.starts(with: FileParts.magic)
    }

    private func decode(_ file: any DiskFile, _ key: DecodedContent.Key, into output: inout Output) throws(DiskError) {
        if let parts = try FileParts(of: file) {
            for (range, isEncoded) in parts.ranges {
                try output.add(range, of: file, isEncoded ? ContentDecoder(identities: self.identities) : IdentityDecoder())
            }
        } else if ContentFormat(of: key.prefix) == .zip {
            let entry: ZipEntry
            do { entry = try ZipEntry(onlyIn: file) } catch {
                switch error {
                case .disk(let error): throw error
                case .format(let error): throw self.error(error, key.path)
                }
            }
            try output.add(entry.range, of: file, entry.decoder())
        } else {
            try output.add(0..<key.size, of: file, ContentDecoder(identities: self.identities))
        }
    }

    fileprivate func identities() throws(CodecError) -> [AgeIdentity] {
        try self.cache.identities.withLock { known throws(CodecError) in
            if known == nil { known = try self.keyring.read() }
            return known ?? []
        }
    }

    private func error(_ error: CodecError, _ path: String) -> DiskError {
        if error.isUnsupported { return DiskError(operation: "decode", path: path, code: ENOTSUP, reason: error.message) }
        return error.code == .damaged
            ? DiskError(operation: "decode", path: path, code: EBADMSG, reason: error.message)
            : DiskError(operation: "decrypt", path: path, code: ENOKEY, reason: "\(error.message); \(self.keyring.remedy)")
    }

    /// The scratch file of one decoding. It is made with the first bytes, so a missing identity changes nothing on the disk.
    private struct Output {
        private let owner: DecodingDisk
        private let key: DecodedContent.Key
        private var made: DecodedContent?
        private var size: Int64 = 0
        /// Takes the place of the scratch file.
        var sink: Sink?
        /// A scratch file that nobody reads any more, to be overwritten.
        var spare: DecodedContent.Storage?

        init(_ owner: DecodingDisk, _ key: DecodedContent.Key) {
            self.owner = owner
            self.key = key
        }

        mutating func add(_ range: Range<Int64>, of file: any DiskFile, _ decoder: any StreamDecoder) throws(DiskError) {
            var (offset, isAtEnd) = (range.lowerBound, false)
            while !isAtEnd {
                let bytes = try file.read(at: offset, count: Int(min(range.upperBound - offset, 1 << 20)))
                offset += Int64(bytes.count)
                isAtEnd = bytes.isEmpty || offset == range.upperBound
                decoder.append(bytes)
                while let decoded = try self.next(of: decoder, isAtEnd) { try self.write(decoded) }
                if !self.key.isSegment { self.owner.progress?(self.key.path, offset, self.key.size) }
            }
        }

        private func next(of decoder: any StreamDecoder, _ isAtEnd: Bool) throws(DiskError) -> [UInt8]? {
            do { return try decoder.next(isAtEnd: isAtEnd) } catch { throw self.owner.error(error, self.key.path) }
        }

        private mutating func write(_ bytes: [UInt8]) throws(DiskError) {
            guard self.size + Int64(bytes.count) <= DecodingDisk.maxSize else {
                throw DiskError(
                    operation: "decode", path: self.key.path, code: EFBIG,
                    reason: "it expands to more than \(DecodingDisk.maxSize >> 30) GiB")
            }
            defer { self.size += Int64(bytes.count) }
            if let sink { return try sink(bytes) }
            do { try self.content().file.write(bytes, at: self.size) } catch {
                throw DiskError(
                    operation: "decode", path: self.key.path, code: error.code,
                    reason: "its content cannot be stored in \(self.owner.scratch): \(error.reason)")
            }
        }

        mutating func finish() throws(DiskError) -> DecodedContent {
            try self.spare?.file.truncate(to: self.size)
            return try self.content()
        }

        private mutating func content() throws(DiskError) -> DecodedContent {
            if let made { return made }
            let made: DecodedContent
            if let spare {
                made = DecodedContent(self.key, spare)
            } else {
                let file = try self.owner.base.unnamedFile(in: self.owner.scratch)
                made = DecodedContent(self.key, .init(self.owner.reserve.enforced(on: file, in: self.owner.scratch)))
            }
            self.made = made
            return made
        }
    }

    private final class Cache: Sendable {
        let identities = Mutex<[AgeIdentity]?>(nil)
        /// By whether it is a WAL segment.
        let contents = Mutex<[Bool: DecodedContent]>([:])
    }

    package func list(_ path: String) throws(DiskError) -> [String] { try self.base.list(path) }
    package func stat(_ path: String) throws(DiskError) -> FileInfo? { try self.base.stat(path) }
}

extension Disk {
    /// The disk on which files read as they are stored.
    package var stored: any Disk { (self as? DecodingDisk)?.base ?? self }

    /// The size of a file's content, which on a ``DecodingDisk`` differs from what `stat` reports.
    package func decodedSize(of path: String) throws(DiskError) -> Int64 {
        let file = try self.open(path, .read)
        defer { try? file.close() }
        return try file.size()
    }

    /// Reads and decodes a small file in memory. In a bucket that takes one request, and many threads can do it at once.
    /// - Parameter limit: The most bytes that the file may have, both stored and decoded.
    package func decodedBytes(of path: String, limit: Int) throws(DiskError) -> [UInt8] {
        if SnapshotLocation.isInBucket(path), let buckets = self.underlyingBackupDisk {
            return try self.decode(try buckets.download(path, limit: limit), of: path, limit: limit)
        }
        return try self.decode(try self.stored.bytes(of: path, limit: Int64(limit)), of: path, limit: limit)
    }

    /// Decodes bytes in memory, with this disk's identities, to fewer than `limit` bytes.
    package func decode(_ stored: [UInt8], of path: String, limit: Int) throws(DiskError) -> [UInt8] {
        let decoder = ContentDecoder(identities: (self as? DecodingDisk)?.identities)
        decoder.append(stored)
        var bytes: [UInt8] = []
        do throws(CodecError) {
            while bytes.count <= limit, let part = try decoder.next(isAtEnd: true) { bytes += part }
        } catch {
            throw DiskError(operation: "decode", path: path, code: EBADMSG, reason: error.message)
        }
        guard bytes.count < limit else { throw DiskError("decode", path, EFBIG) }
        return bytes
    }

    /// Makes a file and removes its name, so that its space is freed when it is closed, or the process dies.
    package func unnamedFile(in directory: String) throws(DiskError) -> any DiskFile {
        if try self.stat(directory) == nil { try self.makeDirectory(directory) }
        var number = 0
        while true {
            let path = "\(directory)/.quorate-fetched-\(number)"
            do throws(DiskError) {
                let file = try self.open(path, .createNew)
                try self.remove(path)
                return file
            } catch {
                // Another process is about to remove that name, or died just before it could.
                guard error.code == EEXIST, number < 1000 else { throw error }
                number += 1
            }
        }
    }
}

extension DiskError {
    /// Whether a ``DecodingDisk`` has no identity for the file.
    package var needsIdentity: Bool { self.code == ENOKEY }
    /// Whether the file fails the checks of its compression or encryption.
    package var isUndecodable: Bool { self.code == EBADMSG }
}

/// The decoded bytes of one file, shared by all who have it open.
private final class DecodedContent: ReadOnlyFile {
    /// Identifies the stored file. Backups are never rewritten in place, and an open segment only grows.
    struct Key: Equatable {
        var path: String
        var size: Int64
        var prefix: [UInt8]

        var isSegment: Bool { self.path.hasSuffix(".wal") }
    }

    /// A scratch file, which is closed when it is released.
    final class Storage: Sendable {
        let file: any DiskFile

        init(_ file: any DiskFile) {
            self.file = file
        }

        deinit { try? self.file.close() }
    }

    let key: Key
    let storage: Storage

    init(_ key: Key, _ storage: Storage) {
        self.key = key
        self.storage = storage
    }

    var file: any DiskFile { self.storage.file }
    var path: String { self.key.path }
    func size() throws(DiskError) -> Int64 { try self.file.size() }
    func read(at offset: Int64, count: Int) throws(DiskError) -> [UInt8] {
        // Once this is released, another thread may overwrite the storage.
        defer { extendLifetime(self) }
        return try self.file.read(at: offset, count: count)
    }
}
