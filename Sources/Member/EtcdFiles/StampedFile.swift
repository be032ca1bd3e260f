internal import EtcdWire
package import Platform

/// A cache beside a database, which is valid while the database has its stamp; see ``BoltWriteTransaction/stamp``.
///
/// The file has a format name, the stamp, the content, and a CRC-32C of all three. It is overwritten in place, so it never takes
/// its space twice. A crash, or any error, leaves a file that does not match its checksum, or none. Every call blocks.
package struct StampedFile: Sendable {
    /// Writing stops before the disk has less than this left, which the WAL and the database may need.
    private static let reservedBytes: Int64 = 512 << 20

    package let path: String
    private let format: [UInt8]
    private let disk: any Disk

    /// - Parameter format: Names the kind and version of the content. A file with another name is not read.
    package init(_ path: String, format: String, disk: any Disk) {
        self.path = path
        self.format = Array("\(format)\n".utf8)
        self.disk = disk
    }

    private func header(_ stamp: UInt64) -> [UInt8] { self.format + Self.bytes(of: stamp) }

    private static func bytes(of number: some FixedWidthInteger) -> [UInt8] {
        stride(from: 0, to: number.bitWidth, by: 8).map { UInt8(truncatingIfNeeded: number >> $0) }
    }

    /// Decodes the content.
    /// - Returns: Nil if the file is missing, unreadable or damaged, or has another stamp.
    package func read<Value>(stamp: UInt64, _ decode: (RawSpan) -> Value?) -> Value? {
        let header = self.header(stamp)
        guard let file = try? self.disk.open(self.path, .read) else { return nil }
        defer { try? file.close() }
        guard let size = try? file.size(), size >= header.count + 4,
            (try? file.read(at: 0, count: header.count)) == header || planted(.ignoresIndexStamp),
            (try? Self.matchesChecksum(file, at: size - 4)) == true, let mapping = try? file.map(size)
        else { return nil }
        defer { extendLifetime(mapping) }
        let bytes = unsafe mapping.bytes
        return unsafe decode(bytes.bytes.extracting(header.count..<Int(size - 4)))
    }

    /// Reads the file instead of its mapping, where an unreadable sector would end the process.
    private static func matchesChecksum(_ file: any DiskFile, at end: Int64) throws(DiskError) -> Bool {
        var checksum: UInt32 = 0
        for offset in stride(from: 0, to: end, by: 1 << 20) {
            checksum = CRC32C.checksum(try file.read(at: offset, count: Int(min(1 << 20, end - offset))), continuing: checksum)
        }
        return try file.read(at: end, count: 4) == Self.bytes(of: checksum)
    }

    /// Replaces the file, or removes it if that fails.
    /// - Parameters:
    ///   - freeBytes: What the disk has left; nil if that is not known.
    ///   - encode: Passes the content in blocks to its argument, until that returns false.
    package func write(stamp: UInt64, freeBytes: () -> Int64?, _ encode: @escaping (([UInt8]) -> Bool) -> Void) {
        guard let file = try? self.disk.open(self.path, .create) else { return }
        var (offset, checksum, hasFailed) = (0 as Int64, 0 as UInt32, false)
        // Each block is synced, because a sync of the WAL may wait for all that is dirty.
        func append(_ bytes: [UInt8]) -> Bool {
            guard !hasFailed else { return false }
            do throws(DiskError) {
                hasFailed = freeBytes() ?? .max < Self.reservedBytes
                if hasFailed { return false }
                try file.write(bytes, at: offset)
                try file.sync()
            } catch {
                hasFailed = true
            }
            offset += Int64(bytes.count)
            checksum = CRC32C.checksum(bytes, continuing: checksum)
            return !hasFailed
        }
        if append(self.header(stamp)) { encode(append) }
        let isWritten = (try? file.truncate(to: offset)) != nil && append(Self.bytes(of: checksum))
        try? file.close()
        if isWritten { try? self.disk.syncDirectory(parentDirectory(of: self.path)) } else { self.remove() }
    }

    package var exists: Bool { (try? self.disk.stat(self.path)) != nil }

    package func remove() {
        if self.exists { try? self.disk.remove(self.path) }
    }
}
