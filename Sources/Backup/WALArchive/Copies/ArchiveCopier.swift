package import Backups
internal import Platform
internal import WriteAheadLog

/// Copies a cluster's WAL archives from its backup store to another one, as they are stored, and in order.
///
/// It follows the end of the archive by the names that the next piece and the next segment must have, so that costs the same
/// at any age. ``synchronize(_:)`` lists both stores instead, to begin, to catch up and to repair. Only bytes that match their
/// checksums are copied, and nothing is removed from the copy because the source lacks it.
///
/// Owned by one thread at a time; every call blocks.
package struct ArchiveCopier: Sendable {
    /// What to copy.
    package struct Request: Sendable {
        /// The timeline that is being written.
        package var timeline: UInt64
        /// The last entry that the source is known to have of it; nil if that is not known.
        package var lastEntry: UInt64?
        /// For each timeline to copy, the last entry of its oldest snapshot. WAL before that may be left out.
        package var oldestEntries: [UInt64: UInt64]
        /// The last entry of the copy's newest snapshot. The WAL after it is read back first.
        package var newestEntry: UInt64

        package init(timeline: UInt64, lastEntry: UInt64?, oldestEntries: [UInt64: UInt64], newestEntry: UInt64) {
            self.timeline = timeline
            self.lastEntry = lastEntry
            self.oldestEntries = oldestEntries
            self.newestEntry = newestEntry
        }
    }

    private static let readBackInterval = Duration.seconds(60)
    private static let syncInterval = Duration.seconds(3600)
    /// The least time between listings while the end of the source's archive cannot be reached.
    private static let searchInterval = Duration.seconds(30)

    let source: any BackupFiles
    let copy: any BackupFiles
    let mayContinue: @Sendable () -> Bool
    var readBack = CopyReadBack()
    /// Where the archive that is being written continues.
    var tail: PiecePosition?
    /// Whether the next upload may follow a gap, which only a new listing would show.
    var mayFollowGap = true
    /// Rises whenever a listing of the copy is out of date in more than its end.
    package internal(set) var changes = 0
    /// The last file that was not copied because it is damaged or missing in the source.
    package internal(set) var sourceDamage: String?
    /// By the clock's uptime; nil if it is due.
    private var synchronizedAt: Duration?
    private var readBackAt = Duration.zero

    /// - Parameters:
    ///   - copy: Fenced for its writer.
    ///   - mayContinue: Asked before each upload.
    package init(source: any BackupFiles, copy: any BackupFiles, mayContinue: @escaping @Sendable () -> Bool) {
        // Pieces are copied as they are, and never as the file that they make up.
        self.source = (source as? PiecedFiles)?.files ?? source
        self.copy = copy
        self.mayContinue = mayContinue
    }

    /// Copies what is new, and reads the copy back when that is due.
    /// - Returns: Whether the copy has reached `request.lastEntry`.
    package mutating func run(_ request: Request, uptime: Duration) throws(BackupError) -> Bool {
        if self.synchronizedAt != nil, uptime - self.readBackAt >= Self.readBackInterval {
            if try self.readBack.findsLoss(in: self.copy, tail: self.tail, after: request.newestEntry) {
                self.synchronizedAt = nil
                self.changes += 1
            }
            self.readBackAt = uptime
        }
        if let age = self.synchronizedAt.map({ uptime - $0 }) {
            try self.followTail()
            let isStuck = request.lastEntry != nil && !self.hasReached(request)
            guard age >= (isStuck ? Self.searchInterval : Self.syncInterval) else { return self.hasReached(request) }
        }
        try self.synchronize(request)
        self.synchronizedAt = uptime
        self.readBackAt = uptime
        try self.followTail()
        return self.hasReached(request)
    }

    private func hasReached(_ request: Request) -> Bool {
        guard let tail, let last = request.lastEntry else { return false }
        return tail.location.clusterID == request.timeline && tail.lastEntry >= last
    }

    private mutating func followTail() throws(BackupError) {
        while let position = self.tail {
            let found = try CheckedSegment(position.path, in: self.source)
            guard let manifest = found.manifest else {
                self.tail = try self.copyPieces(from: position)
                return
            }
            let isWhole = try self.merge(found, into: CheckedSegment(), at: position.path)
            if !isWhole { _ = try self.copyPieces(from: position) }
            if !isWhole || found.times == nil {
                self.changes += 1
                self.mayFollowGap = true
            }
            self.tail = PiecePosition(manifest.successor, of: position.location)
            // Its entries are missing, so the copy has not reached them before a later piece has arrived.
            if !isWhole, try self.tail?.next(in: self.source) == nil { self.tail = position }
            if self.tail == position { return }
        }
    }

    /// Copies the pieces that follow a position.
    mutating func copyPieces(from start: PiecePosition) throws(BackupError) -> PiecePosition {
        var position = start
        while let next = try position.next(in: self.source) {
            try self.put(position.nextPiece, next.bytes)
            position = next.position
        }
        return position
    }

    /// Writes the files of a closed segment that the source has intact and the copy does not, the manifest last. What is
    /// damaged in the copy and cannot be replaced is moved aside, so that listings show the loss.
    /// - Returns: Whether the copy has the whole segment.
    mutating func merge(_ theirs: CheckedSegment, into own: CheckedSegment, at path: String) throws(BackupError) -> Bool {
        var suffixes: [String] = []
        let replacesLog = theirs.isWhole && !own.isWhole
        if replacesLog { suffixes += ["", ArchiveDirectory.storedSuffix] }
        // An archive that began again after a loss may have another segment of the same name.
        let isSame = own.isWhole && own.manifest == theirs.manifest ?? own.manifest
        if replacesLog || isSame, theirs.times?.count ?? 0 > own.times?.count ?? 0 {
            suffixes.append(ArchiveDirectory.timesSuffix)
        }
        for suffix in suffixes {
            if let bytes = theirs.intact[suffix] { try self.put(path + suffix, bytes) }
        }
        if replacesLog, let manifest = theirs.intact[ArchiveDirectory.manifestSuffix] {
            for suffix in [ArchiveDirectory.jumpSuffix, KeyList.suffix] { try self.copyUnchecked(path + suffix) }
            try self.put(path + ArchiveDirectory.manifestSuffix, manifest)
            suffixes.append(ArchiveDirectory.manifestSuffix)
        }
        for (suffix, bytes) in own.damaged.sorted(by: { $0.key < $1.key }) where !suffixes.contains(suffix) {
            try self.moveAside(path + suffix, bytes)
        }
        if !theirs.isWhole, !own.isWhole { self.sourceDamage = "\(self.source.uri)/\(path) is damaged or missing" }
        return theirs.isWhole || own.isWhole
    }

    /// Copies a file that has no checksum of its stored bytes, if the source has it.
    mutating func copyUnchecked(_ name: String) throws(BackupError) {
        if let bytes = try self.source.readIfPresent(name, limit: CheckedSegment.maxFileSize) { try self.put(name, bytes) }
    }

    mutating func moveAside(_ name: String, _ bytes: [UInt8]) throws(BackupError) {
        try self.copy.put("\(FileName(name).folder).\(FileName(name).leaf).damaged", bytes, if: .always)
        try self.copy.remove([name])
        self.readBack.forget(name)
        self.changes += 1
    }

    mutating func put(_ name: String, _ bytes: [UInt8]) throws(BackupError) {
        guard self.mayContinue() else { throw BackupError(.unavailable, "\(self.copy.uri): copying was stopped") }
        try self.copy.put(name, bytes, if: .always)
        self.readBack.expect(name, size: Int64(bytes.count))
        if self.mayFollowGap { self.changes += 1 }
        self.mayFollowGap = false
    }
}

extension ArchivedSegment {
    /// The name of the segment after it.
    var successor: SegmentName {
        SegmentName(sequence: (SegmentName(self.name)?.sequence ?? 0) &+ 1, index: self.last.index &+ 1)
    }
}
