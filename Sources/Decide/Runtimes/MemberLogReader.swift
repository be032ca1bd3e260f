package import Platform

/// Reads what a member wrote, line by line: its log, and before it what was rotated out of it. Bytes are taken as they are.
/// However long the log is, only a window of it is in memory. Reading blocks.
package struct MemberLogReader: Sendable {
    /// What of a log is wanted.
    package struct Part: Sendable, Hashable {
        /// The run before the last one. A run begins where the member was started.
        package var isPrevious = false
        /// Only what was written from this time on.
        package var since: Timestamp?
        /// Only so many lines, the last ones.
        package var tail: Int?
        /// Whether to go on with what is written from now on.
        package var follows = false

        package init() {}
    }

    package struct Line: Sendable, Hashable {
        /// Without its end.
        package var bytes: [UInt8]
        /// When it was written. A line that does not say so has the time of the one before.
        package var time: Timestamp
    }

    /// Part of a file.
    fileprivate struct Piece: Sendable {
        var file: any DiskFile
        var range: Range<Int64>
        /// Whether the member writes to this file.
        var isLive = false
    }

    /// Bytes that are read at once.
    fileprivate static let window = 64 << 10
    /// Bytes after which a line without an end is taken for one.
    fileprivate static let longestLine = 1 << 20

    private let path: String
    private let disk: any Disk
    private let follows: Bool
    /// What is still to be read of what was there, the oldest first.
    private var pieces: [Piece]
    /// Up to where the member's file was looked at.
    private var seen: Int64
    /// The beginning of a line whose end did not come yet.
    private var rest: [UInt8] = []
    private var time = Timestamp(nanoseconds: .min)

    /// The file that the member on a data directory writes to.
    package static func path(ofDataDirectory directory: String) -> String {
        MemberDirectory(path: Runtimes.directory(of: directory)).log
    }

    /// - Parameter path: See ``path(ofDataDirectory:)``.
    /// - Returns: Nil where there is no log, or no earlier run in it where that is wanted.
    package init?(_ path: String, _ part: Part, disk: any Disk) throws(DiskError) {
        self.path = path
        self.disk = disk
        self.follows = part.follows && !part.isPrevious
        var attempts = 3
        while true {
            let pieces = try Self.pieces(path, disk)
            guard let live = pieces.last else { return nil }
            let range = try Self.range(of: part, in: pieces)
            attempts -= 1
            // It was rotated meanwhile: what was found is in another file by now.
            if attempts > 0, try disk.stat(path)?.size ?? 0 < live.range.upperBound { continue }
            guard let range else { return nil }
            self.pieces = Self.cut(pieces, to: range)
            self.seen = live.range.upperBound
            return
        }
    }

    // MARK: Reading on

    /// The next lines, as many as a window has. None where there is nothing new yet; nil where nothing will come any more.
    package mutating func next() throws(DiskError) -> [Line]? {
        while true {
            if self.pieces.isEmpty {
                guard self.follows, try self.look() else { return self.last() }
            }
            guard let piece = self.pieces.first else { return [] }
            let lines = self.lines(try self.read(piece))
            if !lines.isEmpty { return lines }
        }
    }

    /// A line that never got its end.
    private mutating func last() -> [Line]? {
        guard !self.rest.isEmpty else { return nil }
        defer { self.rest = [] }
        return [self.line(self.rest)]
    }

    /// Reads from the first piece, and leaves there what is still to be read.
    private mutating func read(_ piece: Piece) throws(DiskError) -> [UInt8] {
        let count = min(Int64(Self.window), piece.range.upperBound - piece.range.lowerBound)
        let bytes = try piece.file.read(at: piece.range.lowerBound, count: Int(count))
        let next = piece.range.lowerBound + Int64(bytes.count)
        if !bytes.isEmpty, next < piece.range.upperBound {
            self.pieces[0].range = next..<piece.range.upperBound
            return bytes
        }
        let rotated = bytes.isEmpty && piece.isLive ? try self.rotated(piece.range) : nil
        self.pieces.replaceSubrange(0..<1, with: rotated.map { [$0] } ?? [])
        return bytes
    }

    private mutating func lines(_ bytes: [UInt8]) -> [Line] {
        var lines: [Line] = []
        var start = bytes.startIndex
        while let end = bytes[start...].firstIndex(of: UInt8(ascii: "\n")) {
            lines.append(self.line(self.rest + bytes[start..<end]))
            self.rest = []
            start = end + 1
        }
        self.rest += bytes[start...]
        if self.rest.count >= Self.longestLine {
            lines.append(self.line(self.rest))
            self.rest = []
        }
        return lines
    }

    private mutating func line(_ bytes: [UInt8]) -> Line {
        self.time = Self.time(of: bytes) ?? self.time
        return Line(bytes: bytes, time: self.time)
    }

    /// Looks for what was written since.
    /// - Returns: False when the file is gone.
    private mutating func look() throws(DiskError) -> Bool {
        guard let size = try self.disk.stat(self.path)?.size else { return false }
        if size < self.seen {
            if let rotated = try self.rotated(self.seen..<Int64.max) { self.pieces.append(rotated) }
            self.seen = 0
        }
        if size > self.seen {
            let file = try self.disk.open(self.path, .read)
            self.pieces.append(Piece(file: file, range: self.seen..<size, isLive: true))
            self.seen = size
        }
        return true
    }

    /// What was in the member's file before that was emptied. Rotation copies it to the same place in another one.
    private func rotated(_ range: Range<Int64>) throws(DiskError) -> Piece? {
        let path = MemberLog.rotated(self.path, 1)
        guard let size = try self.disk.stat(path)?.size, size > range.lowerBound else { return nil }
        return Piece(file: try self.disk.open(path, .read), range: range.lowerBound..<min(size, range.upperBound))
    }

    // MARK: Finding the part

    /// The whole log, the oldest file first.
    private static func pieces(_ path: String, _ disk: any Disk) throws(DiskError) -> [Piece] {
        guard let size = try disk.stat(path)?.size else { return [] }
        var pieces = [Piece(file: try disk.open(path, .read), range: 0..<size, isLive: true)]
        while let size = try disk.stat(MemberLog.rotated(path, pieces.count))?.size {
            pieces.append(Piece(file: try disk.open(MemberLog.rotated(path, pieces.count), .read), range: 0..<size))
        }
        return pieces.reversed()
    }

    /// Where a part begins and ends, counted from the beginning of the first piece; nil where there is no such run.
    private static func range(of part: Part, in pieces: [Piece]) throws(DiskError) -> Range<Int64>? {
        var lines = LinesBackwards(pieces)
        if part.isPrevious {
            while let line = try lines.next(), !self.isStart(line) {}
            guard lines.offset > 0 else { return nil }
        }
        let end = lines.offset
        var (start, count) = (end, 0)
        while count < part.tail ?? .max, let line = try lines.next() {
            count += 1
            let time = part.since == nil ? nil : self.time(of: line)
            if let since = part.since, let time, time < since { break }
            // A line without a time belongs to the one before, which may be too old.
            if part.since == nil || time != nil { start = lines.offset }
            if self.isStart(line) { break }
        }
        return start..<end
    }

    private static func cut(_ pieces: [Piece], to range: Range<Int64>) -> [Piece] {
        var begin: Int64 = 0
        return pieces.compactMap { piece in
            let here = range.clamped(to: begin..<(begin + piece.range.upperBound))
            defer { begin += piece.range.upperBound }
            guard !here.isEmpty else { return nil }
            var piece = piece
            piece.range = (here.lowerBound - begin)..<(here.upperBound - begin)
            return piece
        }
    }

    // MARK: Lines

    private static func isStart(_ line: [UInt8]) -> Bool { self.find(MemberLog.mark, in: line) != nil }

    /// When a line was written: `"ts":"2026-11-22T23:02:56.007Z"`. etcd writes the offset of other time zones without a colon.
    static func time(of line: [UInt8]) -> Timestamp? {
        let name = Array(#""ts":""#.utf8)
        guard let start = self.find(name, in: line) else { return nil }
        var text = Array(line[(start + name.count)...].prefix(40).prefix { $0 != UInt8(ascii: "\"") })
        if text.count > 5, [UInt8(ascii: "+"), UInt8(ascii: "-")].contains(text[text.count - 5]) {
            text.insert(UInt8(ascii: ":"), at: text.count - 2)
        }
        return Timestamp(rfc3339: String(decoding: text, as: UTF8.self))
    }

    /// Where a word is in a line that is an object of JSON. Within its texts quotes are escaped, so that none is taken for it.
    private static func find(_ word: [UInt8], in line: [UInt8]) -> Int? {
        guard line.first == UInt8(ascii: "{"), line.count >= word.count else { return nil }
        return (0...(line.count - word.count)).first { line[$0] == word[0] && line[$0...].starts(with: word) }
    }
}

/// The lines of several files that follow one another, from the last to the first.
private struct LinesBackwards {
    private let pieces: [MemberLogReader.Piece]
    /// Where the line begins that came last, from the beginning of the first piece.
    private(set) var offset: Int64
    /// What was read before ``offset``.
    private var window: [UInt8] = []

    init(_ pieces: [MemberLogReader.Piece]) {
        self.pieces = pieces
        self.offset = pieces.reduce(0) { $0 + $1.range.upperBound }
    }

    /// Without its end; nil at the beginning.
    mutating func next() throws(DiskError) -> [UInt8]? {
        while true {
            // The last byte is the end of the line that is looked for.
            if let end = self.window.dropLast().lastIndex(of: UInt8(ascii: "\n")) { return self.take(from: end + 1) }
            let isWhole = self.window.count >= MemberLogReader.longestLine
            let more = isWhole ? [] : try self.read(before: self.offset - Int64(self.window.count))
            if more.isEmpty { return self.window.isEmpty ? nil : self.take(from: 0) }
            self.window = more + self.window
        }
    }

    private mutating func take(from start: Int) -> [UInt8] {
        var line = Array(self.window[start...])
        self.window.removeSubrange(start...)
        self.offset -= Int64(line.count)
        if line.last == UInt8(ascii: "\n") { line.removeLast() }
        return line
    }

    private func read(before end: Int64) throws(DiskError) -> [UInt8] {
        var begin: Int64 = 0
        for piece in self.pieces {
            let next = begin + piece.range.upperBound
            if end > begin, end <= next {
                let start = max(0, end - begin - Int64(MemberLogReader.window))
                return try piece.file.read(at: start, count: Int(end - begin - start))
            }
            begin = next
        }
        return []
    }
}
