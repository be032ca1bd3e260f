internal import CZlib
package import Platform

/// The one file in a zip archive, as K3s, RKE2 and RKE store a snapshot.
///
/// Format: PKWARE's APPNOTE.TXT, with its ZIP64 extensions for files above 4 GiB.
package struct ZipEntry: Sendable {
    /// Why an archive cannot be read.
    package enum Failure: Error {
        case disk(DiskError)
        case format(CodecError)
    }

    /// Where its stored bytes are in the archive.
    package private(set) var range: Range<Int64> = 0..<0
    private var name = ""
    private var method: Int64 = 0
    private var isEncrypted = false
    private var checksum: Int64 = 0

    /// The largest central directory that is read, in bytes.
    private static let maxDirectorySize: Int64 = 1 << 20

    /// Finds the only file, not counting RKE's cluster state and the metadata that macOS adds. Blocks.
    package init(onlyIn archive: any DiskFile) throws(Failure) {
        let files = try Self.entries(of: archive).filter { entry in
            !entry.name.hasSuffix("/") && !entry.name.hasSuffix(".rkestate") && !entry.name.hasPrefix("__MACOSX/")
        }
        guard files.count == 1 else { throw Self.unsupported("has \(files.count) files, not one snapshot") }
        self = files[0]
        guard !self.isEncrypted, [0, 8].contains(self.method) else {
            throw Self.unsupported("has a password, or a compression method other than deflate")
        }
        // The central directory points at the entry's local header, which the data follows.
        let header = try Record(archive, at: self.range.lowerBound, count: 30, signature: 0x0403_4B50)
        let start = self.range.lowerBound + 30 + header[26, 2] + header[28, 2]
        self.range = start..<start + Int64(self.range.count)
    }

    /// Decodes the bytes of ``range``, and compares the result with the entry's CRC-32.
    package func decoder() -> any StreamDecoder {
        CheckedDecoder(self.method == 8 ? Inflater(isGzip: false) : IdentityDecoder(), expected: self.checksum)
    }

    private init() {}

    private static func entries(of archive: any DiskFile) throws(Failure) -> [ZipEntry] {
        let directory = try self.directory(of: archive)
        var (entries, offset) = ([ZipEntry](), directory.lowerBound)
        while offset < directory.upperBound {
            let header = try Record(archive, at: offset, count: 46, signature: 0x0201_4B50)
            let name = try Record(archive, at: offset + 46, count: header[28, 2])
            let extra = try Record(archive, at: offset + 46 + header[28, 2], count: header[30, 2])
            var wide = extra.zip64Numbers[...]
            // ZIP64 has the size, the stored size and the offset, in this order, but only those that overflow.
            let numbers = [24, 20, 42].map { header[$0, 4] == 0xFFFF_FFFF ? wide.popFirst() ?? 0 : header[$0, 4] }
            var entry = ZipEntry()
            entry.name = String(decoding: name.bytes, as: UTF8.self)
            entry.isEncrypted = header[8, 2] & 1 == 1
            entry.method = header[10, 2]
            entry.checksum = header[16, 4]
            entry.range = numbers[2]..<numbers[2] + numbers[1]
            entries.append(entry)
            offset += 46 + header[28, 2] + header[30, 2] + header[32, 2]
        }
        return entries
    }

    private static func directory(of archive: any DiskFile) throws(Failure) -> Range<Int64> {
        let size: Int64
        do { size = try archive.size() } catch { throw .disk(error) }
        // The end record has 22 bytes, and a comment of up to 65,535 may follow it.
        let tailStart = max(0, size - 22 - 65_535)
        let tail = try Record(archive, at: tailStart, count: size - tailStart)
        guard let end = stride(from: tail.bytes.count - 22, through: 0, by: -1).first(where: { tail[$0, 4] == 0x0605_4B50 })
        else { throw self.invalid("is truncated") }
        var (count, start) = (tail[end + 12, 4], tail[end + 16, 4])
        if end >= 20, tail[end - 20, 4] == 0x0706_4B50 {
            let wide = try Record(archive, at: tail[end - 12, 8], count: 56, signature: 0x0606_4B50)
            (count, start) = (wide[40, 8], wide[48, 8])
        }
        guard count <= self.maxDirectorySize else { throw self.unsupported("has too many files") }
        return start..<start + count
    }

    private static func unsupported(_ what: String) -> Failure {
        .format(CodecError(unsupported: "this zip archive \(what); unpack it first with unzip"))
    }

    fileprivate static func invalid(_ what: String) -> Failure { .format(CodecError(.damaged, "this zip archive \(what)")) }
}

/// Bytes of an archive, with little-endian numbers.
private struct Record {
    let bytes: [UInt8]

    init(_ archive: any DiskFile, at offset: Int64, count: Int64, signature: Int64? = nil) throws(ZipEntry.Failure) {
        do { self.bytes = try archive.read(at: offset, count: Int(count)) } catch { throw .disk(error) }
        guard self.bytes.count == count, signature == nil || self[0, 4] == signature else {
            throw ZipEntry.invalid("is damaged at byte \(offset)")
        }
    }

    /// The number of `size` bytes at an offset. It is capped at 2^60, which no file reaches, so that sums cannot overflow.
    subscript(offset: Int, size: Int) -> Int64 {
        Int64(min(self.bytes.dropFirst(offset).prefix(size).reversed().reduce(0) { $0 << 8 | UInt64($1) }, 1 << 60))
    }

    /// The numbers of the ZIP64 field, if these are the extra fields of an entry.
    var zip64Numbers: [Int64] {
        var offset = 0
        while offset + 4 <= self.bytes.count {
            let size = Int(self[offset + 2, 2])
            if self[offset, 2] == 1 { return (0..<size / 8).map { self[offset + 4 + $0 * 8, 8] } }
            offset += 4 + size
        }
        return []
    }
}

private final class CheckedDecoder: StreamDecoder {
    private let decoder: any StreamDecoder
    private let expected: Int64
    private var checksum: UInt32 = 0

    init(_ decoder: any StreamDecoder, expected: Int64) {
        self.decoder = decoder
        self.expected = expected
    }

    func append(_ bytes: [UInt8]) { self.decoder.append(bytes) }

    func next(isAtEnd: Bool) throws(CodecError) -> [UInt8]? {
        guard let bytes = try self.decoder.next(isAtEnd: isAtEnd) else {
            guard self.checksum == self.expected || !isAtEnd else {
                throw CodecError(.damaged, "the file in this zip archive does not match its checksum")
            }
            return nil
        }
        self.checksum = unsafe bytes.withUnsafeBytes { unsafe quorate_crc32(self.checksum, $0.baseAddress, $0.count) }
        return bytes
    }
}
