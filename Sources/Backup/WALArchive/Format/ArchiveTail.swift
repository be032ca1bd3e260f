package import Backups
internal import EtcdFiles
package import EtcdWire
package import Platform

/// Reads one WAL archive from a backup store as it grows. Every call blocks.
///
/// It requests the next piece by its name, so a poll is one request however old the store is. A segment that is already closed
/// is read from its whole file.
package final class ArchiveTail {
    /// What one piece, or one part of a closed segment, adds.
    package struct Batch {
        package var entries: [RaftEntry]
        package var lastMark: TimeMark?
    }

    private let files: any BackupFiles
    private let disk: any Disk
    /// The archive's path on the disk, and its name among the files.
    private let directory: String
    private let folder: String
    private var decoder = RecordDecoder()
    private var segment: String
    /// How many decoded bytes of the segment have been read.
    private var offset: Int64 = 0
    private var nextPiece: UInt64 = 0
    /// The hash of the last piece.
    private var previous = ""
    private var mayBeClosed = true
    /// Whether the last piece closed the segment without having all of it.
    private var needsWholeFile = false
    private var whole: (file: any DiskFile, manifest: ArchivedSegment)?
    /// The file that was read last. A piece's segment is given too, because pieces are removed some time after it is closed.
    private var lastRead: [String] = []

    /// - Parameter disk: Decodes the store's files.
    package init(from segment: SegmentSummary, files: any BackupFiles, disk: any Disk) {
        self.files = files
        self.disk = disk
        self.directory = segment.directory
        self.folder = "\(SnapshotDirectory.archiveName)\(segment.directory.split(separator: "/").last ?? "")/"
        self.segment = segment.name
    }

    deinit { try? self.whole?.file.close() }

    private var path: String { "\(self.directory)/\(self.segment)" }
    private var manifestName: String { self.folder + ArchivedSegment.manifestName(of: self.segment) }

    /// - Returns: Nil if the store has nothing more yet.
    /// - Throws: A `BackupError` or a `DiskError`. If the store was only unavailable, the call can be repeated.
    package func next() throws -> Batch? {
        if self.whole == nil, self.mayBeClosed || self.needsWholeFile {
            if let bytes = try self.files.readIfPresent(self.manifestName, limit: 1 << 16) {
                let manifest = try ArchivedSegment(manifest: bytes, of: self.path)
                self.whole = (try ArchiveDisk(self.disk).open(self.path, .read), manifest)
            }
            self.mayBeClosed = false
        }
        if let whole { return try self.read(whole.file, whole.manifest) }
        return self.needsWholeFile ? nil : try self.readPiece()
    }

    /// For an archive that has stopped growing. The next read also looks for the segment's whole file.
    /// - Returns: False if the store has lost what was read last, as after it was replaced with an older copy.
    package func recheck() throws -> Bool {
        self.mayBeClosed = true
        return try self.lastRead.isEmpty || self.lastRead.contains { try self.files.stat($0) != nil }
    }

    private func readPiece() throws -> Batch? {
        let name = self.folder + ArchivePiece.name(self.segment, self.nextPiece)
        guard let bytes = try self.files.readIfPresent(name, limit: Int(PieceChain.maximumPiece)) else { return nil }
        let uri = "\(self.files.uri)/\(name)"
        let piece = try ArchivePiece(decoding: bytes, of: uri)
        guard piece.segment == self.segment, piece.previous == self.previous, piece.logStart == self.offset,
            piece.logSize <= PieceChain.maximumPiece
        else { throw BackupError(.damaged, "\(uri): does not continue the piece before it") }
        let log = try piece.decodedLogSize.map { try self.disk.decode(piece.log, of: uri, limit: $0 + 1) } ?? piece.log
        let batch = try self.batch(log, times: piece.times)
        self.nextPiece += 1
        self.previous = sha256(bytes)
        self.lastRead = [name, self.manifestName]
        self.needsWholeFile = piece.omitsRest
        if !piece.manifest.isEmpty, !piece.omitsRest { try self.pass(try ArchivedSegment(manifest: piece.manifest, of: uri)) }
        return batch
    }

    private func read(_ file: any DiskFile, _ manifest: ArchivedSegment) throws -> Batch {
        let rest = max(manifest.sizeBytes, self.offset) - self.offset
        let count = Int(min(rest, 4 << 20))
        let log = try file.read(at: self.offset, count: count)
        guard log.count == count else { throw BackupError(.damaged, "\(self.path): is shorter than its manifest says") }
        guard count == rest else { return try self.batch(log, times: []) }
        let times = try self.files.readIfPresent(self.folder + ArchivedSegment.timesName(of: self.segment), limit: 16 << 20)
        let batch = try self.batch(log, times: times ?? [])
        self.lastRead = [self.manifestName]
        try self.pass(manifest)
        return batch
    }

    private func batch(_ log: [UInt8], times: [UInt8]) throws -> Batch {
        guard let entries = self.decoder.entries(adding: log) else {
            throw BackupError(.damaged, "\(self.path): a record after byte \(self.offset) is damaged")
        }
        self.offset += Int64(log.count)
        // Damaged time marks do not affect the entries.
        return Batch(entries: entries, lastMark: try? TimeMarkText.read(times, of: self.path).marks.last)
    }

    /// Continues with the segment after a closed one.
    private func pass(_ closed: ArchivedSegment) throws {
        guard closed.name == self.segment, closed.sizeBytes == self.offset else {
            throw BackupError(.damaged, "\(self.path): does not match its manifest")
        }
        try? self.whole?.file.close()
        self.whole = nil
        self.segment = "\(closed.successor)"
        self.offset = 0
        self.nextPiece = 0
        self.previous = ""
        self.mayBeClosed = true
        self.needsWholeFile = false
    }
}
