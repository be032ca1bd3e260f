internal import Codecs
internal import Glibc
package import Platform

extension Disk {
    /// The bytes of a file, or its first `limit` bytes.
    package func bytes(of path: String, limit: Int64 = .max) throws(DiskError) -> [UInt8] {
        let file = try self.open(path, .read)
        defer { try? file.close() }
        return try file.read(at: 0, count: Int(min(try file.size(), limit)))
    }

    /// Creates or overwrites a file, and syncs it. The caller syncs its directory.
    package func writeAndSync(_ bytes: [UInt8], to path: String) throws(DiskError) {
        let file = try self.open(path, .create)
        defer { try? file.close() }
        if !bytes.isEmpty { try file.write(bytes, at: 0) }
        try file.truncate(to: Int64(bytes.count))
        try file.sync()
    }

    /// Hashes a file, or its first `size` bytes.
    /// - Parameter progress: Receives the number of bytes done, after every MiB.
    package func digest(
        of path: String, upTo size: Int64? = nil, progress: ((Int64) -> Void)? = nil
    ) throws(DiskError) -> (size: Int64, sha256: [UInt8]) {
        var (hash, done) = (SHA256(), 0 as Int64)
        try self.forEachChunk(of: path, upTo: size) { bytes, _ in
            hash.update(bytes)
            done += Int64(bytes.count)
            progress?(done)
        }
        return (done, hash.finalize())
    }

    /// Reads a file, or its first `size` bytes, one MiB at a time.
    /// - Parameter evicts: Whether to drop what was read from the page cache.
    package func forEachChunk(
        of path: String, upTo size: Int64?, evicts: Bool = false,
        _ body: (_ bytes: [UInt8], _ total: Int64) throws(DiskError) -> Void
    ) throws(DiskError) {
        let file = try self.open(path, .read)
        defer { try? file.close() }
        var (offset, end) = (0 as Int64, size ?? 0)
        if size == nil { end = try file.size() }
        while offset < end {
            let bytes = try file.read(at: offset, count: Int(min(1 << 20, end - offset)))
            guard !bytes.isEmpty else {
                throw DiskError(operation: "read", path: path, code: EIO, reason: "the file was truncated while it was read")
            }
            try body(bytes, end)
            offset += Int64(bytes.count)
            if evicts, offset % (16 << 20) == 0 { file.evict((offset - 16 << 20)..<offset) }
        }
    }
}

/// A disk that changes only how the files of another one are read.
package protocol DiskView: Disk {
    var base: any Disk { get }
}

extension DiskView {
    package func rename(_ from: String, to: String) throws(DiskError) { try self.base.rename(from, to: to) }
    package func remove(_ path: String) throws(DiskError) { try self.base.remove(path) }
    package func makeDirectory(_ path: String) throws(DiskError) { try self.base.makeDirectory(path) }
    package func syncDirectory(_ path: String) throws(DiskError) { try self.base.syncDirectory(path) }
    package func link(_ path: String, to target: String) throws(DiskError) { try self.base.link(path, to: target) }
}

/// A backup that is open for reading, and that is downloaded, joined from pieces or decoded.
package protocol ReadOnlyFile: DiskFile {}

extension ReadOnlyFile {
    package func write(_ bytes: [UInt8], at offset: Int64) throws(DiskError) { throw DiskError("write", self.path, EROFS) }
    package func truncate(to size: Int64) throws(DiskError) { throw DiskError("ftruncate", self.path, EROFS) }
    package func allocate(to size: Int64) throws(DiskError) { throw DiskError("fallocate", self.path, EROFS) }
    package func sync() throws(DiskError) { throw DiskError("fdatasync", self.path, EROFS) }
    package func tryLock() throws(DiskError) -> Bool { throw DiskError("lock", self.path, EROFS) }
    package func close() throws(DiskError) {}
}
