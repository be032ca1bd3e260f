internal import Codecs
package import Platform

/// The layout of a file whose parts were encoded separately, as the pieces of an open WAL segment are.
///
/// Such a file is never stored. It is how the pieces are handed to a ``DecodingDisk``, so that the listings of a store, which
/// all clusters share, need no identity. It is a line such as `quorate-parts 4096 310:1500`, then the parts: here 4,096 plain
/// bytes, and 310 that decode to 1,500.
package struct FileParts {
    package struct Part {
        package var storedSize: Int
        /// Nil for a plain part.
        package var decodedSize: Int?

        package init(storedSize: Int, decodedSize: Int?) {
            self.storedSize = storedSize
            self.decodedSize = decodedSize
        }
    }

    static let magic = Array("quorate-parts".utf8)
    private static let maxLineSize = 1 << 20

    let parts: [Part]

    package init(_ parts: [Part]) {
        self.parts = parts
    }

    /// Nil for any other file.
    package init?(of file: any DiskFile) throws(DiskError) {
        guard try file.read(at: 0, count: Self.magic.count) == Self.magic else { return nil }
        let line = try file.read(at: 0, count: Self.maxLineSize).prefix { $0 != UInt8(ascii: "\n") }
        self.parts = String(decoding: line, as: UTF8.self).split(separator: " ").dropFirst().map { text in
            let sizes = text.split(separator: ":").map { Int(UInt32($0) ?? 0) }
            return Part(storedSize: sizes.first ?? 0, decodedSize: sizes.dropFirst().first)
        }
        guard self.line.dropLast() == line else { return nil }
    }

    /// The first line of the file.
    package var line: [UInt8] {
        let sizes = self.parts.map { part in " \(part.storedSize)" + (part.decodedSize.map { ":\($0)" } ?? "") }
        return Self.magic + Array("\(sizes.joined())\n".utf8)
    }

    package var decodedSize: Int64 { self.parts.reduce(0) { $0 + Int64($1.decodedSize ?? $1.storedSize) } }

    /// Where each part is in the file.
    var ranges: [(range: Range<Int64>, isEncoded: Bool)] {
        var start = Int64(self.line.count)
        return self.parts.map { part in
            defer { start += Int64(part.storedSize) }
            return (start..<start + Int64(part.storedSize), part.decodedSize != nil)
        }
    }

    /// The recipient IDs of each part that has any bytes; none for a plaintext one.
    package func recipientIDs(in file: any DiskFile) throws(DiskError) -> [[String]] {
        try self.ranges.filter { !$0.range.isEmpty }.map { part throws(DiskError) in
            let count = part.isEncoded ? min(part.range.count, 1 << 16) : 0
            return AgeHeader.recipientIDs(of: try file.read(at: part.range.lowerBound, count: count)[...])
        }
    }
}
