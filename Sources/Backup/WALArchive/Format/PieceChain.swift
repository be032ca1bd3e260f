internal import Backups
internal import Platform

/// The pieces of one segment that follow each other, from the first on, and what they make together.
struct PieceChain: Sendable {
    /// One piece, without its bytes.
    struct Link: Sendable {
        /// Of the piece's file.
        var tag: String
        var modified: Timestamp
        /// Hexadecimal SHA-256 of the piece's file.
        var hash: String
        var writer: String
        /// Which of the stored bytes of the segment it has, and which of its time marks.
        var log: Range<Int>
        var times: Range<Int>
        /// Nil if its part of the segment is stored as it is.
        var decodedLogSize: Int?
        /// Where it ends in the decoded segment.
        var logEnd: Int
    }

    /// What the tags of files begin with that are made of pieces; the hash of a piece follows.
    static let tagPrefix = "pieces-"
    /// The most bytes of a segment, or of its time marks. They are in memory.
    private static let maximumBytes = 1 << 30
    /// The largest file of a piece that is read, in bytes. It is more than writers put into one.
    static let maximumPiece: Int64 = 64 << 20

    /// With its folder.
    let segment: String
    private(set) var links: [Link] = []
    private var manifest: [UInt8] = []
    /// The bytes of all pieces; nil where they were dropped. The links alone tell what follows, and how large the files are.
    private var bytes: (log: [UInt8], times: [UInt8])? = ([], [])

    /// The tag of the file after the last piece, if that was read and does not continue the chain.
    var refused: String?

    init(_ segment: String) {
        self.segment = segment
    }

    var hasBytes: Bool { self.bytes != nil }
    var isClosed: Bool { !self.manifest.isEmpty }

    mutating func dropBytes() { self.bytes = nil }

    /// Whether there is a piece to read after the last.
    /// - Parameters:
    ///   - present: As for ``cut(to:)``.
    ///   - again: Whether one that was refused is read again.
    func mayContinue(with present: [BackupFile], again: Bool) -> Bool {
        guard !self.isClosed, present.count > self.links.count else { return false }
        return again || present[self.links.count].tag != self.refused
    }

    /// Adds the next piece.
    /// - Returns: False where the bytes are no whole piece, or one that does not follow.
    mutating func add(_ bytes: [UInt8], of file: BackupFile) -> Bool {
        guard let piece = try? ArchivePiece(decoding: bytes, of: file.name) else { return false }
        let last = self.links.last
        let (storedEnd, logEnd, timesEnd) = (last?.log.upperBound ?? 0, last?.logEnd ?? 0, last?.times.upperBound ?? 0)
        guard !self.isClosed, piece.segment == FileName(self.segment).leaf, piece.number == UInt64(self.links.count),
            piece.previous == last?.hash ?? "", piece.logStart == logEnd, piece.timesStart == timesEnd,
            max(storedEnd + piece.log.count, logEnd + piece.logSize, timesEnd + piece.times.count) <= Self.maximumBytes
        else { return false }
        self.links.append(
            Link(
                tag: file.tag, modified: file.modified, hash: sha256(bytes), writer: piece.writer,
                log: storedEnd..<storedEnd + piece.log.count, times: timesEnd..<timesEnd + piece.times.count,
                decodedLogSize: piece.decodedLogSize, logEnd: logEnd + piece.logSize))
        self.manifest = piece.manifest
        self.bytes?.log += piece.log
        self.bytes?.times += piece.times
        return true
    }

    /// Drops the pieces that are not there any more, and all after them.
    /// - Parameter present: The files of the pieces from the first on, without gaps.
    mutating func cut(to present: [BackupFile]) {
        let count = zip(self.links, present).prefix { $0.tag == $1.tag }.count
        guard count < self.links.count else { return }
        self.links.removeSubrange(count...)
        self.manifest = []
        self.bytes?.log.removeSubrange((self.links.last?.log.upperBound ?? 0)...)
        self.bytes?.times.removeSubrange((self.links.last?.times.upperBound ?? 0)...)
    }

    /// Nil without pieces, or without their bytes.
    var whole: PiecedSegment? {
        guard let last = self.links.last, let bytes = self.bytes else { return nil }
        return PiecedSegment(
            next: UInt64(self.links.count), head: last.hash, log: bytes.log, logSize: last.logEnd,
            isEncoded: self.links.contains { $0.decodedLogSize != nil }, times: bytes.times, manifest: self.manifest,
            writer: last.writer, tags: self.links.map(\.tag))
    }

    // MARK: The files

    /// The segment and its time marks as files; none without pieces.
    var files: [BackupFile] {
        [(self.segment, \Link.log), (self.segment + ArchiveDirectory.timesSuffix, \Link.times)].compactMap { name, part in
            // A piece without bytes of a file leaves its tag as it was.
            guard let place = self.links.lastIndex(where: { !$0[keyPath: part].isEmpty }) ?? self.links.indices.first else {
                return nil
            }
            let link = self.links[place]
            return BackupFile(
                name: name, size: Int64(self.prefix(of: name, through: place).count + link[keyPath: part].upperBound),
                modified: link.modified, tag: Self.tagPrefix + link.hash)
        }
    }

    /// What a file has before the bytes of its pieces: the line of ``FileParts``, if any of them is encoded.
    private func prefix(of name: String, through place: Int) -> [UInt8] {
        let links = self.links[...place]
        guard name == self.segment, links.contains(where: { $0.decodedLogSize != nil }) else { return [] }
        let parts = links.filter { !$0.log.isEmpty }
        return FileParts(parts.map { .init(storedSize: $0.log.count, decodedSize: $0.decodedLogSize) }).line
    }

    /// Bytes of one of the files, as it is now or as it was before later pieces came; nil where they are not here.
    func read(_ file: BackupFile, at offset: Int64, count: Int) -> [UInt8]? {
        let isLog = file.name == self.segment
        guard let bytes = isLog ? self.bytes?.log : self.bytes?.times,
            let place = self.links.lastIndex(where: { Self.tagPrefix + $0.hash == file.tag })
        else { return nil }
        let prefix = self.prefix(of: file.name, through: place)
        let end = isLog ? self.links[place].log.upperBound : self.links[place].times.upperBound
        guard file.size == Int64(prefix.count + end) else { return nil }
        guard offset >= 0, offset < file.size, count > 0 else { return [] }
        let first = prefix.dropFirst(Int(offset)).prefix(count)
        return Array(first) + (bytes[max(0, Int(offset) - prefix.count)..<end].prefix(count - first.count))
    }
}
