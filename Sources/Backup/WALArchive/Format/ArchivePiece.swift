package import Backups
internal import Platform

/// A part of a log segment that is still written, as a bucket keeps it, where nothing can be appended to a file.
///
/// Pieces are numbered from 0 on, without gaps. Each has what the segment and its time marks got since the one before, whose
/// hash it names. So they make one chain, whoever writes them. The last one has the segment's manifest too: it closes the
/// segment.
package struct ArchivePiece: Sendable, Hashable {
    /// What the folder of a segment's pieces has after the segment's name.
    static let folderSuffix = SnapshotDirectory.piecesSuffix
    /// The most bytes of log, time marks and manifest together that a writer puts into one.
    static let maximumBytes = 8 << 20

    /// The segment's file, without a folder: `0000000000000000-0000000000000001.wal`.
    package var segment: String
    package var number: UInt64
    /// Names one life of a controller.
    package var writer: String
    /// Hexadecimal SHA-256 of the whole piece before; empty for number 0.
    package var previous: String
    /// The place of the first byte of ``log`` in the segment.
    package var logStart: Int64
    /// As it is stored: compressed or encrypted if ``decodedLogSize`` is set.
    package var log: [UInt8]
    package var decodedLogSize: Int?
    /// The place of the first byte of ``times`` in the segment's file of time marks.
    package var timesStart: Int64
    package var times: [UInt8]
    /// Empty, or the segment's manifest: this piece closes it.
    package var manifest: [UInt8]
    /// Whether it closes the segment without having the rest of it. The rest arrives only with the segment's whole file.
    var omitsRest = false

    package init(
        segment: String, number: UInt64, writer: String, previous: String, logStart: Int64, log: [UInt8], timesStart: Int64,
        times: [UInt8], manifest: [UInt8] = []
    ) {
        self.segment = segment
        self.number = number
        self.writer = writer
        self.previous = previous
        self.logStart = logStart
        self.log = log
        self.timesStart = timesStart
        self.times = times
        self.manifest = manifest
    }

    /// How many bytes of the segment it has.
    var logSize: Int { self.decodedLogSize ?? self.log.count }

    /// The name of a piece's file. Names sort as the numbers do.
    /// - Parameter segment: With its folder, where the name is to have it.
    package static func name(_ segment: String, _ number: UInt64) -> String {
        let digits = String(number)
        return "\(segment)\(Self.folderSuffix)/\(String(repeating: "0", count: max(0, 16 - digits.utf8.count)))\(digits)"
    }

    /// Whether a name in a folder of pieces is that of a piece. A directory also has the temporary file of the piece that is
    /// being written, which stays there if its writer crashes.
    static func isPiece(_ leaf: String) -> Bool { leaf.utf8.count >= 16 && UInt64(leaf) != nil }
}

// MARK: The file

extension ArchivePiece {
    private static let kind = "ArchivePiece"
    /// Another kind, so that versions which cannot decode the log do not take it for a plain one.
    private static let encodedKind = "EncodedArchivePiece"
    /// The kind of a piece that ``omitsRest``. Earlier versions would make a truncated segment of it.
    private static let closingKind = "ClosingArchivePiece"
    /// The longest head that is read, in bytes.
    private static let maximumHead = 1 << 16

    /// The piece's file: a line of JSON that ends with its own checksum, then the bytes of the log, of the time marks and of
    /// the manifest. The line has their sizes and their hash.
    package func encoded() -> [UInt8] {
        let body = self.log + self.times + self.manifest
        let kind = self.omitsRest ? Self.closingKind : self.decodedLogSize == nil ? Self.kind : Self.encodedKind
        var head: Mapping = [
            "segment": .string(self.segment),
            "number": .int(self.number),
            "writer": .string(self.writer),
            "previous": .string(self.previous),
            "logStart": .int(self.logStart),
            "logBytes": .int(self.log.count),
            "timesStart": .int(self.timesStart),
            "timesBytes": .int(self.times.count),
            "manifestBytes": .int(self.manifest.count),
            "sha256": .string(sha256(body)),
        ]
        if let decodedLogSize { head["decodedLogBytes"] = .int(decodedLogSize) }
        return SealedText.record(kind: kind, head, isOneLine: true) + body
    }

    /// - Parameter path: Where the bytes are from, for errors.
    package init(decoding bytes: [UInt8], of path: String) throws(BackupError) {
        guard let end = bytes.prefix(Self.maximumHead).firstIndex(of: UInt8(ascii: "\n")) else {
            throw BackupError(.damaged, at: path, "is not a piece of a WAL archive: it does not start with a line of JSON")
        }
        let head = try SealedText.read(Array(bytes[...end]), of: path, isOneLine: true)
        let reader = FieldReader(object: head, path: path)
        let kind = try reader.kind(among: [Self.kind, Self.encodedKind, Self.closingKind])
        let body = bytes[(end + 1)...]
        var rest = body
        func part(_ field: String) throws(BackupError) -> [UInt8] {
            let count: Int = try reader.integer(field)
            guard count >= 0, count <= rest.count else { throw reader.error(field) }
            defer { rest = rest.dropFirst(count) }
            return Array(rest.prefix(count))
        }
        func start(_ field: String) throws(BackupError) -> Int64 {
            let start: Int64 = try reader.integer(field)
            // No file has a place past that, and sums of such numbers are numbers.
            guard (0...1 << 60).contains(start) else { throw reader.error(field) }
            return start
        }
        self.init(
            segment: try reader.text("segment"), number: try reader.integer("number"), writer: try reader.text("writer"),
            previous: try reader.text("previous"), logStart: try start("logStart"), log: try part("logBytes"),
            timesStart: try start("timesStart"), times: try part("timesBytes"), manifest: try part("manifestBytes"))
        if kind == Self.encodedKind { self.decodedLogSize = Int(try reader.integer("decodedLogBytes") as UInt32) }
        self.omitsRest = kind == Self.closingKind
        guard rest.isEmpty, try reader.text("sha256") == sha256(body) else {
            throw BackupError(
                .damaged, at: path, "its \(body.count) bytes after byte \(end + 1) do not match its first line")
        }
    }
}
