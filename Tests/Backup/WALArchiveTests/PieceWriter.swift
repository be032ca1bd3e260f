@testable import Backups
@testable import WALArchive

/// Puts the pieces of one segment, as whoever mirrors an archive does.
struct PieceWriter {
    let files: any BackupFiles
    /// With its folder.
    let segment: String
    /// What all pieces have.
    private(set) var log: [UInt8] = []
    private(set) var times: [UInt8] = []
    private(set) var names: [String] = []
    private var head = ""

    init(_ files: any BackupFiles, _ segment: String = "archive/1-0/1.wal") {
        (self.files, self.segment) = (files, segment)
    }

    var timesName: String { "\(self.segment).times" }

    mutating func put(_ log: [UInt8], times: [UInt8] = [], manifest: [UInt8] = []) throws {
        let piece = ArchivePiece(
            segment: FileName(self.segment).leaf, number: UInt64(self.names.count), writer: "w", previous: self.head,
            logStart: Int64(self.log.count), log: log, timesStart: Int64(self.times.count), times: times, manifest: manifest)
        let name = ArchivePiece.name(self.segment, piece.number)
        try self.files.put(name, piece.encoded(), if: .absent)
        self.names.append(name)
        self.head = sha256(piece.encoded())
        self.log += log
        self.times += times
    }

    /// Puts the files that a closed segment has.
    func putWhole() throws {
        try self.files.put(self.segment, self.log, if: .absent)
        try self.files.put(self.timesName, self.times, if: .absent)
    }
}
