internal import Backups
internal import EtcdFiles
internal import Platform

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

/// The intact pieces of a segment in one store that follow each other, from the first on.
struct CheckedPieces {
    /// As they are stored.
    private(set) var pieces: [[UInt8]] = []
    private(set) var times: [UInt8] = []

    /// Blocks. A piece that only announces the segment's whole file is left out.
    /// - Parameter path: The segment's name in the store, with its folder.
    init(_ path: String, in files: any BackupFiles) throws(BackupError) {
        while true {
            let name = ArchivePiece.name(path, UInt64(self.pieces.count))
            let previous = self.pieces.last.map(ArchiveDirectory.link) ?? ""
            guard let bytes = try files.readIfPresent(name, limit: Int(PieceChain.maximumPiece)),
                let piece = try? ArchivePiece(decoding: bytes, of: name), piece.segment == FileName(path).leaf,
                piece.number == self.pieces.count, piece.previous == previous, !piece.omitsRest
            else { return }
            self.pieces.append(bytes)
            self.times += piece.times
        }
    }

    /// Whether they have entries or time marks that a closed segment of the same name lacks.
    func diverges(from segment: CheckedSegment) -> Bool {
        TimeMarkText.lastIndex(in: self.times) ?? 0 > segment.manifest?.last.index ?? .max
            || self.diverges(from: segment.times ?? [])
    }

    /// Whether these time marks of the same segment come from another spool.
    func diverges(from times: [UInt8]) -> Bool { zip(self.times, times).contains { $0 != $1 } }
}

extension SegmentName {
    /// The entry before its first. The first segment of an archive is named after that one.
    var entryBefore: UInt64 { self.sequence == 0 || self.index == 0 ? self.index : self.index - 1 }
}
