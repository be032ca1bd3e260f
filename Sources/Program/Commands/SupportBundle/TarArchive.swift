internal import CZlib

/// Files in one `.tar.gz`: ustar (POSIX.1-1988) in gzip (RFC 1952).
struct TarArchive: Sendable {
    /// Seconds since 1970, of all its files.
    let time: Int64
    private var bytes: [UInt8] = []

    init(time: Int64) { self.time = time }

    /// - Parameter name: At most 100 bytes, with `/` between its parts.
    mutating func add(_ name: String, _ content: [UInt8]) {
        precondition(name.utf8.count <= 100, "the names of a report's files are short")
        var header = [UInt8](repeating: 0, count: 512)
        func put(_ text: some StringProtocol, at offset: Int) {
            header.replaceSubrange(offset..<(offset + text.utf8.count), with: text.utf8)
        }
        func put(octal number: Int64, at offset: Int, digits: Int) {
            let text = String(max(0, number), radix: 8)
            put(String(repeating: "0", count: max(0, digits - text.utf8.count)) + text.suffix(digits), at: offset)
        }
        put(name, at: 0)
        put("0000600", at: 100)
        put("0000000", at: 108)
        put("0000000", at: 116)
        put(octal: Int64(content.count), at: 124, digits: 11)
        put(octal: self.time, at: 136, digits: 11)
        // The checksum is made with blanks in its own place.
        put("        0", at: 148)
        put("ustar", at: 257)
        put("00", at: 263)
        let sum = header.reduce(0) { $0 + Int64($1) }
        put(octal: sum, at: 148, digits: 6)
        header[154] = 0
        self.bytes += header + content
        self.bytes += [UInt8](repeating: 0, count: (512 - content.count % 512) % 512)
    }

    /// The whole file.
    func gzipped() -> [UInt8] {
        let tar = self.bytes + [UInt8](repeating: 0, count: 1024)
        var file = [UInt8](repeating: 0, count: quorate_gzip_bound(tar.count))
        let count = unsafe quorate_gzip(tar, UInt32(tar.count), &file, UInt32(file.count))
        precondition(count > 0, "zlib has no memory")
        return Array(file[..<count])
    }
}
