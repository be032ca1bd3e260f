internal import Backups
internal import Codecs
internal import EtcdFiles
internal import Platform

/// One archive as a bucket has it, and the place where the next piece goes.
///
/// The pieces of a segment are the only thing that two writers can dispute: each number is given once. Whoever got it has to
/// follow the piece before, so what the bucket has is always the beginning of what its last writer's spool has. The last piece
/// has the segment's manifest, which determines all other files: whoever makes them makes the same.
///
/// If more of a closed segment is left than fits into one piece, the last piece has only the manifest, and the rest is uploaded
/// once, in the whole file. Until that has arrived, only a spool with that segment can continue the archive. Any other writer
/// begins a new one; see ``ArchiveHandover``.
final class SentArchive {
    /// Enough bytes for the records that every segment begins with.
    private static let headerBytes = 128

    let location: ArchiveLocation
    let spool: SpooledArchive
    let files: PiecedFiles
    private let settings: ArchiveMirror.Settings
    private let writer: String
    /// `archive/CLUSTERID-BASE/`
    let folder: String

    /// The first closed segment when the bucket was looked at, and the newest one with the hash of its manifest.
    private(set) var first: ArchivedSegment?
    private(set) var closed: ArchivedSegment?
    private(set) var head = ""
    /// The last time mark of that segment, if this writer closed it.
    private var lastMarkTime: Timestamp?
    /// The segment that the next piece is of; empty before the first of all.
    private(set) var segment = ""
    private var next: UInt64 = 0
    private var previous = ""
    /// How far the pieces have come in the segment, and in its time marks.
    private(set) var log: Int64 = 0
    private(set) var times: Int64 = 0
    /// Whether the last piece closes the segment.
    private var isClosing = false
    /// When the bucket last took a piece, or was looked at.
    private(set) var usedAt: Timestamp
    /// Closed segments that had gone, and were sent again.
    var sentAgain: [String] = []
    /// The files that were uploaded, and the pieces that were read, since an ``ArchiveReadBack`` last took them.
    var uploaded: [BackupFile] = []
    /// Called between reading a piece from the spool and uploading it. It throws to prevent the upload.
    var beforePiece: () throws -> Void = {}

    init(
        _ location: ArchiveLocation, spool: SpooledArchive, files: PiecedFiles, settings: ArchiveMirror.Settings,
        writer: String, now: Timestamp
    ) {
        self.location = location
        self.spool = spool
        self.files = files
        self.settings = settings
        self.writer = writer
        self.usedAt = now
        self.folder = Self.folder(of: location)
    }

    static func folder(of location: ArchiveLocation) -> String { "\(SnapshotDirectory.archiveName)\(location.name)/" }

    func uri(_ name: String) -> String { "\(self.files.uri)/\(self.folder)\(name)" }

    // MARK: Looking

    /// What a spool has to have, to go on with the archive of a bucket.
    struct Found {
        /// The manifest of the newest closed segment.
        var manifest: [UInt8] = []
        /// The pieces of the segment after it.
        var open: PiecedSegment?
        /// Whether there are pieces of a later one: a closed segment before them is gone.
        var hasGap = false
        /// Whether the newest closed segment is compressed or encrypted.
        var isClosedEncoded = false
        /// An open segment that is a whole file, because an archiver wrote it directly to a directory store.
        var wholeOpen: String?
        /// The pieces of the open segment that no reader reaches: a damaged one, and all after a damaged or missing one.
        var unreachablePieces: [String] = []

        /// Whether a spool can be made of it without decoding anything, and continued in pieces.
        var canBeRebuilt: Bool {
            !self.isClosedEncoded && self.wholeOpen == nil && self.unreachablePieces.isEmpty
                && self.open.map { !$0.isEncoded && $0.manifest.isEmpty } ?? true
        }
    }

    /// Learns what the bucket has, and finishes the closing of a segment that another writer began.
    func look(_ now: Timestamp) throws -> Found {
        let firstPage = try self.list(after: "", firstPageOnly: true)
        let names = try self.listEnd(after: firstPage)
        let manifests = names.filter { ArchivedSegment.segment(ofManifest: $0) != nil }
        var found = Found()
        if let last = manifests.last {
            found.manifest = try self.read(last)
            let closed = try ArchivedSegment(manifest: found.manifest, of: self.uri(last))
            self.follow(closed, found.manifest)
            found.isClosedEncoded = names.contains(closed.name + ArchiveDirectory.storedSuffix)
            // Those that the archive began with may have gone; see `check`.
            do {
                let start = names.contains(ArchivedSegment.startName) ? try self.firstName() : ""
                self.first = try self.segment(try self.firstClosed(from: start, firstPage) ?? closed.name)
            } catch let error as BackupError where error.code == .damaged {
                // Damage at the start of an archive does not keep it from being continued.
                self.first = closed
            }
        }
        let marker = "\(ArchivePiece.folderSuffix)/"
        var pieces: Set<String> = []
        for name in names {
            guard let slash = name.firstIndex(of: "/"), name[...slash].hasSuffix(marker) else { continue }
            pieces.insert(String(name[...slash].dropLast(marker.count)))
        }
        for segment in pieces.sorted() where segment > self.closed?.name ?? "" {
            let chain = try self.files.pieces(of: self.folder + segment)
            found.unreachablePieces += names.filter {
                $0.hasPrefix(segment + marker) && ArchivePiece.isPiece(FileName($0).leaf)
                    && $0 >= ArchivePiece.name(segment, chain?.next ?? 0)
            }
            guard let open = chain else { continue }
            let isNext = try self.closed == nil ? self.spool.first() ?? segment >= segment : segment == self.segment
            guard isNext else {
                found.hasGap = true
                break
            }
            self.uploaded += open.tags.enumerated().map { number, tag in
                BackupFile(name: self.folder + ArchivePiece.name(segment, UInt64(number)), size: 0, modified: now, tag: tag)
            }
            self.segment = segment
            self.next = open.next
            self.previous = open.head
            self.log = Int64(open.logSize)
            self.times = Int64(open.times.count)
            guard !open.manifest.isEmpty, let (log, times) = try self.contents(ofClosed: open) else {
                found.open = open
                break
            }
            try self.finish(log, times, open.manifest, now)
            found.manifest = open.manifest
            found.isClosedEncoded = !self.settings.encoding.isPlain
        }
        found.wholeOpen = names.first { SegmentName($0) != nil && $0 > self.closed?.name ?? "" && !pieces.contains($0) }
        self.usedAt = now
        return found
    }

    /// The same; nil if a manifest that it needs is damaged, so that the archive cannot be continued.
    func lookUnlessDamaged(_ now: Timestamp) throws -> Found? {
        do { return try self.look(now) } catch let error as BackupError where error.code == .damaged { return nil }
    }

    /// The segment whose last piece has arrived, and its time marks. Nil if neither the spool nor plain pieces have all of it.
    private func contents(ofClosed open: PiecedSegment) throws -> (log: [UInt8], times: [UInt8])? {
        let name = ArchivedSegment.manifestName(of: self.segment)
        let size = try ArchivedSegment(manifest: open.manifest, of: self.uri(name)).sizeBytes
        if !open.isEncoded, Int64(open.logSize) == size { return (open.log, open.times) }
        return try self.spool.read(name) == open.manifest ? self.spooledContents(open.manifest) : nil
    }

    /// The closed segment that the next piece is of, and its time marks, from the spool.
    private func spooledContents(_ manifest: [UInt8]) throws -> (log: [UInt8], times: [UInt8]) {
        let path = "\(self.spool.path)/\(self.segment)"
        let size = try ArchivedSegment(manifest: manifest, of: path).sizeBytes
        let log = try self.spool.read(self.segment, 0..<max(0, size))
        guard Int64(log.count) == size else { throw ArchiveError("\(path): ends before byte \(size), to which it was written") }
        return (log, try self.spool.read(ArchivedSegment.timesName(of: self.segment)) ?? [])
    }

    func firstName() throws -> String {
        let name = ArchivedSegment.startName
        return try ArchivedSegment.first(inStart: try self.read(name), of: self.uri(name))
    }

    func segment(_ name: String) throws -> ArchivedSegment {
        if let closed, closed.name == name { return closed }
        let manifest = ArchivedSegment.manifestName(of: name)
        return try ArchivedSegment(manifest: try self.read(manifest), of: self.uri(manifest))
    }

    /// A whole file of the archive; nil where there is none.
    func readIfThere(_ name: String) throws(BackupError) -> [UInt8]? {
        guard let file = try self.files.stat(self.folder + name) else { return nil }
        return try self.files.read(file, at: 0, count: Int(file.size))
    }

    private func read(_ name: String) throws(BackupError) -> [UInt8] {
        guard let bytes = try self.readIfThere(name) else {
            throw BackupError(.notFound, at: self.uri(name), "there is no such file")
        }
        return bytes
    }

    /// Whether the store returns the newest piece as it was written. True if the open segment has none yet.
    func hasLastPiece() throws(BackupError) -> Bool {
        guard self.next > 0 else { return true }
        let name = self.folder + ArchivePiece.name(self.segment, self.next - 1)
        return try self.files.readIfPresent(name, limit: Int(PieceChain.maximumPiece)).map(ArchiveDirectory.link)
            == self.previous
    }

    // MARK: Sending

    /// Sends a segment up to a place in it and in its time marks, and closes it if it has a manifest.
    func send(_ name: String, log: Int64, times: Int64, manifest: [UInt8], _ now: Timestamp) throws {
        if self.segment != name {
            // After a closed segment comes the next one, and no other.
            guard self.segment.isEmpty else { throw self.conflict("\(self.spool.path): has no \(self.segment), which is next") }
            self.begin(name)
        }
        // The first segment is always sent in pieces. Without them, a successor would find the archive empty and take its name.
        while self.closed != nil, !manifest.isEmpty, !self.isClosing, log - self.log > self.settings.pieceBytes {
            try self.put(try self.headerPiece(before: log) ?? self.closingPiece(manifest))
            self.usedAt = now
        }
        while let piece = try self.piece(upTo: log, times, manifest) {
            try self.put(piece)
            self.usedAt = now
        }
        guard self.isClosing else { return }
        guard let manifest = try self.spool.read(ArchivedSegment.manifestName(of: name)) else {
            throw ArchiveError("\(self.spool.path)/\(name): has lost its manifest")
        }
        let whole = try self.spooledContents(manifest)
        try self.finish(whole.log, whole.times, manifest, now)
    }

    /// The first piece of a segment that has none yet. Readers take a segment without its header for damaged.
    private func headerPiece(before end: Int64) throws -> ArchivePiece? {
        guard self.log == 0 else { return nil }
        return try self.piece(upTo: try self.spool.cut(self.segment, from: 0, limit: Self.headerBytes, end: end), 0, [])
    }

    private func closingPiece(_ manifest: [UInt8]) -> ArchivePiece {
        var piece = ArchivePiece(
            segment: self.segment, number: self.next, writer: self.writer, previous: self.previous, logStart: self.log, log: [],
            timesStart: self.times, times: [], manifest: manifest)
        piece.omitsRest = true
        return piece
    }

    private func begin(_ name: String) {
        self.segment = name
        self.next = 0
        self.previous = ""
        self.log = 0
        self.times = 0
        self.isClosing = false
    }

    /// The next piece; nil where there is nothing to send.
    private func piece(upTo log: Int64, _ times: Int64, _ manifest: [UInt8]) throws -> ArchivePiece? {
        guard !self.isClosing else { return nil }
        let limit = self.settings.pieceBytes
        let end = max(self.log, try self.spool.cut(self.segment, from: self.log, limit: limit, end: log))
        var piece = ArchivePiece(
            segment: self.segment, number: self.next, writer: self.writer, previous: self.previous, logStart: self.log,
            log: try self.spool.read(self.segment, self.log..<end), timesStart: self.times, times: [])
        guard piece.log.count == Int(end - self.log) else {
            throw ArchiveError("\(self.spool.path)/\(self.segment): ends before byte \(end), to which it was written")
        }
        // A mark must not come before the entry that it is about.
        if end >= log {
            let marks = try self.spool.read(ArchivedSegment.timesName(of: self.segment), self.times..<max(self.times, times))
            let lines = marks.prefix(max(limit / 2, 80))
            let isAll = lines.count == marks.count
            piece.times = isAll ? marks : Array(lines[...(lines.lastIndex(of: UInt8(ascii: "\n")) ?? lines.endIndex - 1)])
            if isAll { piece.manifest = manifest }
        }
        if !piece.log.isEmpty, !self.settings.encoding.isPlain {
            piece.decodedLogSize = piece.log.count
            piece.log = try self.settings.encoding.encode(piece.log)
        }
        return piece.log.isEmpty && piece.times.isEmpty && piece.manifest.isEmpty ? nil : piece
    }

    private func put(_ piece: ArchivePiece) throws {
        let name = ArchivePiece.name(piece.segment, piece.number)
        let bytes = piece.encoded()
        try self.beforePiece()
        do throws(BackupError) {
            self.uploaded.append(try self.files.put(self.folder + name, bytes, if: .absent))
            return self.take(piece, bytes)
        } catch {
            guard error.code == .conflict else { throw error }
        }
        // Perhaps an answer was lost, or a request was late. What is there counts, if it is what the spool has too.
        let there = try self.read(name)
        let found: ArchivePiece
        do throws(BackupError) {
            found = try ArchivePiece(decoding: there, of: self.uri(name))
        } catch {
            throw self.conflict(error.message)
        }
        guard try self.holds(found) else {
            throw self.conflict("\(self.uri(name)): another controller, \(found.writer), writes this archive")
        }
        self.take(found, there)
    }

    /// Whether a piece continues what is here, and the spool has all that is in it.
    private func holds(_ piece: ArchivePiece) throws -> Bool {
        guard piece.segment == self.segment, piece.number == self.next, piece.previous == self.previous,
            piece.logStart == self.log, piece.timesStart == self.times
        else { return false }
        let times = ArchivedSegment.timesName(of: self.segment)
        let log = try self.spool.read(self.segment, self.log..<self.log + Int64(piece.logSize))
        // Encoded records cannot be compared. A piece of this writer that has the same time marks has the same records.
        let isSame = piece.decodedLogSize == nil ? log == piece.log : log.count == piece.logSize && piece.writer == self.writer
        return try isSame
            && self.spool.read(times, self.times..<self.times + Int64(piece.times.count)) == piece.times
            && (piece.manifest.isEmpty
                || self.spool.read(ArchivedSegment.manifestName(of: self.segment)) == piece.manifest)
    }

    private func take(_ piece: ArchivePiece, _ bytes: [UInt8]) {
        self.next = self.next + 1
        self.previous = ArchiveDirectory.link(to: bytes)
        self.log += Int64(piece.logSize)
        self.times += Int64(piece.times.count)
        self.isClosing = !piece.manifest.isEmpty
    }

    /// Writes the files of a segment whose pieces are complete. The manifest comes last: with it they are of no use any more.
    private func finish(_ log: [UInt8], _ times: [UInt8], _ manifest: [UInt8], _ now: Timestamp) throws {
        let manifestName = ArchivedSegment.manifestName(of: self.segment)
        let closed = try ArchivedSegment(manifest: manifest, of: self.uri(manifestName))
        try self.place(segment: self.segment, log)
        if !times.isEmpty { try self.place(ArchivedSegment.timesName(of: self.segment), times) }
        let marks = (try? TimeMarkText.read(times, of: self.segment).marks) ?? []
        if closed.hasTimeJump(in: marks, after: self.lastMarkTime ?? self.closed?.closedAt) {
            let name = self.folder + self.segment + ArchiveDirectory.jumpSuffix
            try self.files.put(name, Array("The time marks of this segment are not continuous.\n".utf8), if: .always)
        }
        if self.closed == nil, !closed.previous.isEmpty { try self.place(ArchivedSegment.startName, closed.start) }
        try self.place(manifestName, manifest)
        if self.first == nil { self.first = closed }
        self.lastMarkTime = marks.last?.time
        self.follow(closed, manifest)
        self.usedAt = now
    }

    /// The next piece goes into the segment after this one.
    private func follow(_ closed: ArchivedSegment, _ manifest: [UInt8]) {
        self.closed = closed
        self.head = ArchiveDirectory.link(to: manifest)
        self.begin("\(closed.successor)")
    }

    /// Writes a closed segment, and then its stored form if it is encoded.
    func place(segment name: String, _ log: [UInt8]) throws {
        var stored = try self.settings.encoding.encode(log)
        do throws(BackupError) {
            self.uploaded.append(try self.files.put(self.folder + name, stored, if: .absent))
        } catch {
            guard error.code == .conflict else { throw error }
            // Whoever closes a segment writes the same records, but no two encryptions of them are equal.
            stored = try self.read(name)
            guard ContentFormat(of: stored) != nil || stored == log else { throw self.unexpected(name) }
        }
        guard ContentFormat(of: stored) != nil else { return }
        let record = SealedText.write(StoredForm(of: stored).fields)
        self.uploaded.append(try self.files.put(self.folder + name + ArchiveDirectory.storedSuffix, record, if: .always))
    }

    private func unexpected(_ name: String) -> ArchiveError {
        ArchiveError("\(self.uri(name)): is not what the pieces of its segment hold; move it away")
    }

    func place(_ name: String, _ bytes: [UInt8]) throws {
        do throws(BackupError) {
            let file = try self.files.put(self.folder + name, bytes, if: .absent)
            if name != ArchivedSegment.startName { self.uploaded.append(file) }
        } catch {
            guard error.code == .conflict else { throw error }
            // Whoever closes a segment writes the same.
            guard try self.read(name) == bytes else { throw self.unexpected(name) }
        }
    }

    func conflict(_ message: String) -> ArchiveError { ArchiveError(message, isConflict: true) }

    /// Sends the closed segments, oldest first.
    /// - Parameters:
    ///   - open: The segment that is open; nil where all are closed.
    ///   - budget: How many bytes may still be sent now.
    /// - Returns: Whether all are there.
    func sendClosed(before open: String?, budget: inout Int64, _ now: Timestamp) throws -> Bool {
        let oldest = try self.closed == nil ? self.spool.first() ?? "" : ""
        for name in try self.spool.segments() where name >= oldest && name > self.closed?.name ?? "" {
            if let open, name >= open { break }
            guard budget > 0 else { return false }
            let path = "\(self.spool.path)/\(name)"
            guard let manifest = try self.spool.read(ArchivedSegment.manifestName(of: name)) else {
                throw ArchiveError("\(path): has no manifest, although later segments are there")
            }
            let segment = try ArchivedSegment(manifest: manifest, of: path)
            guard self.closed == nil || segment.previous == self.head else {
                throw self.conflict("\(path): does not follow the last segment in \(self.uri(""))")
            }
            let times = try self.spool.disk.stat("\(self.spool.path)/\(ArchivedSegment.timesName(of: name))")?.size ?? 0
            try self.send(name, log: segment.sizeBytes, times: times, manifest: manifest, now)
            budget -= segment.sizeBytes
        }
        return true
    }
}
