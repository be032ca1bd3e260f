internal import Backups
internal import WriteAheadLog
internal import YAML

/// The files of a closed WAL segment in one store, compared with its manifest without decoding anything.
struct CheckedSegment {
    /// The largest file that is read, in bytes. Earlier versions closed segments at 64 MB.
    static let maxFileSize = 1 << 30

    /// Nil if the manifest is missing or damaged.
    private(set) var manifest: ArchivedSegment?
    /// The intact files, by what follows the segment's name. The segment is among them only with its manifest.
    private(set) var intact: [String: [UInt8]] = [:]
    /// The same for files that are proven to be damaged.
    private(set) var damaged: [String: [UInt8]] = [:]

    var isWhole: Bool { self.intact[""] != nil }
    var times: [UInt8]? { self.intact[ArchiveDirectory.timesSuffix] }

    init() {}

    /// Blocks.
    /// - Parameter path: The segment's name in the store, with its folder.
    init(_ path: String, in files: any BackupFiles) throws(BackupError) {
        func read(_ suffix: String) throws(BackupError) -> [UInt8]? {
            try files.readIfPresent(path + suffix, limit: Self.maxFileSize)
        }
        guard let text = try read(ArchiveDirectory.manifestSuffix) else { return }
        let manifest = (try? ArchivedSegment(decoding: text, of: path)).flatMap { $0.name == FileName(path).leaf ? $0 : nil }
        self.add(text, as: ArchiveDirectory.manifestSuffix, isIntact: manifest != nil)
        guard let manifest else { return }
        self.manifest = manifest
        if let times = try read(ArchiveDirectory.timesSuffix) {
            self.add(times, as: ArchiveDirectory.timesSuffix, isIntact: Self.areComplete(times, manifest))
        }
        guard let log = try read("") else { return }
        let hash = sha256(log)
        guard hash != manifest.sha256 else {
            self.intact[""] = log
            return
        }
        // Without its record, an encoded segment is neither intact nor damaged.
        let record = try read(ArchiveDirectory.storedSuffix)
        guard let record, let fields = try? SealedText.read(record, of: path), let stored = try? StoredForm(fields, of: path)
        else { return }
        self.add(log, as: "", isIntact: hash == stored.sha256)
        self.intact[ArchiveDirectory.storedSuffix] = record
    }

    private mutating func add(_ bytes: [UInt8], as suffix: String, isIntact: Bool) {
        if isIntact { self.intact[suffix] = bytes } else { self.damaged[suffix] = bytes }
    }

    private static func areComplete(_ times: [UInt8], _ manifest: ArchivedSegment) -> Bool {
        guard let (marks, _) = try? TimeMarkText.read(times, of: manifest.name) else { return false }
        return marks.allSatisfy { $0.index >= manifest.after.index }
            && marks.last?.index ?? manifest.after.index == manifest.last.index
    }
}

/// How far the pieces of a segment follow each other.
struct PiecePosition: Hashable {
    let location: ArchiveLocation
    let segment: String
    private(set) var count: UInt64 = 0
    private var head = ""
    /// The last entry that has a time mark.
    private(set) var lastEntry: UInt64

    init(_ segment: SegmentName, of location: ArchiveLocation) {
        self.location = location
        self.segment = "\(segment)"
        self.lastEntry = segment.entryBefore
    }

    /// The segment's name in the store, with its folder.
    var path: String { SentArchive.folder(of: self.location) + self.segment }
    var nextPiece: String { ArchivePiece.name(self.path, self.count) }

    /// Reads the next piece from a store. Blocks.
    /// - Returns: Nil if it is missing, damaged or of another chain, or only announces the segment's whole file.
    func next(in files: any BackupFiles) throws(BackupError) -> (bytes: [UInt8], position: PiecePosition)? {
        guard let bytes = try files.readIfPresent(self.nextPiece, limit: Int(PieceChain.maximumPiece)),
            let piece = try? ArchivePiece(decoding: bytes, of: self.nextPiece), piece.segment == self.segment,
            piece.number == self.count, piece.previous == self.head, !piece.omitsRest
        else { return nil }
        var position = self
        position.count += 1
        position.head = ArchiveDirectory.link(to: bytes)
        position.lastEntry = TimeMarkText.lastIndex(in: piece.times) ?? self.lastEntry
        return (bytes, position)
    }

    /// This position, and the one after each further piece that a store has. Blocks.
    func chain(in files: any BackupFiles) throws(BackupError) -> [PiecePosition] {
        var chain = [self]
        while let next = try chain[chain.count - 1].next(in: files) { chain.append(next.position) }
        return chain
    }
}

extension SegmentName {
    /// The entry before its first. The first segment of an archive is named after that one.
    var entryBefore: UInt64 { self.sequence == 0 || self.index == 0 ? self.index : self.index - 1 }
}
