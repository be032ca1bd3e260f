package import Backups
package import Platform
internal import Synchronization

/// What the pieces of an open segment hold together.
package struct PiecedSegment: Sendable {
    /// The number that the next piece gets.
    package var next: UInt64
    /// Hexadecimal SHA-256 of the last piece.
    package var head: String
    /// The bytes of the segment, unless ``isEncoded``.
    package var log: [UInt8]
    /// The size of the decoded segment.
    var logSize: Int
    /// Whether any piece is compressed or encrypted.
    package var isEncoded: Bool
    package var times: [UInt8]
    /// Empty while the segment is open.
    package var manifest: [UInt8]
    /// Who wrote the last piece.
    package var writer: String
    /// The tag of each piece's file, in order.
    var tags: [String] = []
}

/// The files of a bucket, and with them each segment that is there only in pieces: `SEGMENT.wal` and `SEGMENT.wal.times`, as in
/// a directory. All else is passed on, the pieces themselves included: who removes a segment removes its pieces first.
///
/// Of pieces that were read, the bytes of one segment are kept, and of others what their files look like. So each piece is
/// read once while one segment grows.
package final class PiecedFiles: BackupFiles {
    /// How many segments are remembered.
    private static let maxChains = 128
    /// How often pieces that vanish while they are read are looked for again.
    private static let attempts = 3

    package let files: any BackupFiles
    package let readsAtOnce: Int
    /// Those that were read last stand last. At most one has its bytes.
    private let chains = Mutex<[PieceChain]>([])

    /// - Parameter readsAtOnce: How many pieces are read at the same time, each on a thread. A segment can have hundreds.
    package init(_ files: any BackupFiles, readsAtOnce: Int = 1) {
        self.files = files
        self.readsAtOnce = max(1, readsAtOnce)
    }

    /// What the pieces of a segment hold, up to the first that is missing, damaged or does not follow the one before.
    /// - Parameter segment: With its folder: `archive/CLUSTERID-BASE/SEGMENT.wal`.
    /// - Returns: Nil where there are none.
    package func pieces(of segment: String) throws(BackupError) -> PiecedSegment? {
        try self.chain(of: segment, needsAll: true).whole
    }

    /// Makes the next reader read every piece from the store again, as verification must.
    package func forgetPieces() { self.chains.withLock { $0 = [] } }

    /// Frees the bytes of the segment that was read last. Otherwise each store would hold up to a segment for good. A small
    /// one is kept, because an idle cluster's can have thousands of pieces.
    func releaseBytes() {
        self.chains.withLock { chains in
            for index in chains.indices where chains[index].links.last?.log.upperBound ?? 0 > 64 << 10 {
                chains[index].dropBytes()
            }
        }
    }

    // MARK: Reading

    package var uri: String { self.files.uri }
    package var limitation: String? { self.files.limitation }

    package func list(_ prefix: String) throws(BackupError) -> [BackupFile] {
        let wide = Self.wide(prefix)
        var attempt = 1
        while true {
            let files =
                if let pages = ArchivePages(wide, of: self.files) { try pages.list() } else { try self.files.list(wide) }
            if let made = try self.made(of: files, below: prefix, isLast: attempt == Self.attempts) {
                return Self.sorted(made, among: files.filter { $0.name.utf8.starts(with: prefix.utf8) })
            }
            attempt += 1
        }
    }

    package func entries(_ folder: String) throws(BackupError) -> [BackupFile] {
        let entries = try self.files.entries(folder)
        let folders = entries.compactMap { Self.segment(ofFolder: $0.name) }
        guard !folders.isEmpty else { return entries }
        let names = Set(entries.map(\.name))
        var more: [BackupFile] = []
        for segment in folders where !names.isSuperset(of: Self.names(of: segment)) {
            more += try self.files(of: segment).filter { !names.contains($0.name) }
        }
        return Self.sorted(more, among: entries)
    }

    package func stat(_ name: String) throws(BackupError) -> BackupFile? {
        if let file = try self.files.stat(name) { return file }
        guard let segment = Self.segment(of: name) else { return nil }
        return try self.files(of: segment).first { $0.name == name }
    }

    package func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        do throws(BackupError) { return try self.files.read(name, at: offset, count: count) } catch {
            guard error.code == .notFound, let segment = Self.segment(of: name),
                let file = try self.files(of: segment).first(where: { $0.name == name })
            else { throw error }
            return try self.read(file, at: offset, count: count)
        }
    }

    /// A file made of pieces can be read as it was found for as long as those are there, whatever came after them.
    package func read(_ file: BackupFile, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        guard file.tag.hasPrefix(PieceChain.tagPrefix), let segment = Self.segment(of: file.name) else {
            return try self.files.read(file, at: offset, count: count)
        }
        if let bytes = self.known(segment)?.read(file, at: offset, count: count) { return bytes }
        if let bytes = try self.chain(of: segment, needsAll: false).read(file, at: offset, count: count) { return bytes }
        throw .changed("\(self.uri)/\(file.name)")
    }

    /// The segment and its time marks, whether whole or in pieces.
    private func files(of segment: String) throws(BackupError) -> [BackupFile] {
        let names = Self.names(of: segment)
        return try self.list(segment).filter { names.contains($0.name) }
    }

    // MARK: Pieces

    /// The files that are there only in pieces.
    /// - Parameters:
    ///   - files: All whose names begin with the segments'.
    ///   - isLast: See ``chain(of:_:needsBytes:needsAll:isLast:)``.
    private func made(
        of files: [BackupFile], below prefix: String, isLast: Bool
    ) throws(BackupError) -> [BackupFile]? {
        var pieces: [(segment: String, files: [BackupFile])] = []
        var whole: Set<String> = []
        for file in files {
            if let segment = Self.segment(ofFolder: FileName(file.name).folder) {
                // They stand together, since the files are sorted.
                if pieces.last?.segment != segment { pieces.append((segment, [])) }
                pieces[pieces.count - 1].files.append(file)
            } else if Self.segment(of: file.name) != nil {
                whole.insert(file.name)
            }
        }
        var made: [BackupFile] = []
        for (segment, files) in pieces {
            let names = Self.names(of: segment).filter { $0.utf8.starts(with: prefix.utf8) && !whole.contains($0) }
            if names.isEmpty { continue }
            guard let chain = try self.chain(of: segment, files, needsBytes: false, isLast: isLast) else { return nil }
            made += chain.files.filter { names.contains($0.name) }
        }
        return made
    }

    /// All pieces of a segment, with their bytes.
    /// - Parameter needsAll: See ``chain(of:_:needsBytes:needsAll:isLast:)``.
    private func chain(of segment: String, needsAll: Bool) throws(BackupError) -> PieceChain {
        var attempt = 1
        while true {
            let files = try self.files.list("\(segment)\(ArchivePiece.folderSuffix)/")
            if let chain = try self.chain(
                of: segment, files, needsBytes: true, needsAll: needsAll, isLast: attempt == Self.attempts)
            {
                return chain
            }
            attempt += 1
        }
    }

    /// Reads those pieces that are not known yet.
    /// - Parameters:
    ///   - files: The pieces as they were listed.
    ///   - needsAll: Whether a piece that the store refuses to return is an error, as it is for a writer. For a reader it ends
    ///     the segment, like a damaged one: one piece in cold storage must not hide the whole store.
    ///   - isLast: Whether a piece that vanished since then ends the segment. Otherwise the result is nil: the segment may be
    ///     whole by now, and must be looked for again.
    private func chain(
        of segment: String, _ files: [BackupFile], needsBytes: Bool, needsAll: Bool = false, isLast: Bool
    ) throws(BackupError) -> PieceChain? {
        let present = files.filter { ArchivePiece.isPiece(FileName($0.name).leaf) }.enumerated()
            .prefix { $0.element.name == ArchivePiece.name(segment, UInt64($0.offset)) }.map(\.element)
        var chain = self.known(segment) ?? PieceChain(segment)
        if needsBytes, !chain.hasBytes { chain = PieceChain(segment) }
        chain.cut(to: present)
        guard chain.mayContinue(with: present, again: needsBytes) else { return chain }
        defer { self.keep(chain) }
        while chain.mayContinue(with: present, again: true) {
            let next = present[chain.links.count...].prefix(self.readsAtOnce)
            let results = try ConcurrentReads.map(Array(next), in: self.uri) { piece in
                Result { () throws(BackupError) in try self.read(piece) }
            }
            for (piece, result) in zip(next, results) where !chain.isClosed {
                do throws(BackupError) {
                    if chain.add(try result.get(), of: piece) { continue }
                    // It may have been damaged on its way.
                    if chain.add(try self.read(piece), of: piece) { continue }
                    chain.refused = piece.tag
                    return chain
                } catch {
                    if error.code == .notFound { return isLast ? chain : nil }
                    guard !needsAll, !error.isPassing else { throw error }
                    return chain
                }
            }
        }
        return chain
    }

    private func read(_ piece: BackupFile) throws(BackupError) -> [UInt8] {
        // Pieces never change: there is no need to ask for the tag.
        try self.files.read(piece.name, at: 0, count: Int(min(piece.size, PieceChain.maximumPiece)))
    }

    private func known(_ segment: String) -> PieceChain? {
        self.chains.withLock { chains in chains.last { $0.segment == segment } }
    }

    private func keep(_ chain: PieceChain) {
        self.chains.withLock { chains in
            chains.removeAll { $0.segment == chain.segment }
            if chain.hasBytes { for index in chains.indices { chains[index].dropBytes() } }
            chains.append(chain)
            if chains.count > Self.maxChains { chains.removeFirst() }
        }
    }

    // MARK: Names

    private static let segmentSuffix = ".wal"

    /// The files that pieces of a segment make.
    private static func names(of segment: String) -> [String] { [segment, segment + ArchiveDirectory.timesSuffix] }

    /// The segment whose file or whose time marks have this name.
    private static func segment(of name: String) -> String? {
        if name.hasSuffix(self.segmentSuffix) { return name }
        let suffix = ArchiveDirectory.timesSuffix
        return name.hasSuffix(self.segmentSuffix + suffix) ? String(name.dropLast(suffix.count)) : nil
    }

    /// The segment whose pieces are in a folder.
    private static func segment(ofFolder name: String) -> String? {
        let suffix = "\(ArchivePiece.folderSuffix)/"
        return name.hasSuffix(self.segmentSuffix + suffix) ? String(name.dropLast(suffix.count)) : nil
    }

    /// What is listed for a prefix: with one that ends within `.times`, the pieces would be missing.
    private static func wide(_ prefix: String) -> String {
        let suffix = ArchiveDirectory.timesSuffix
        let count = (2...suffix.count).first { prefix.hasSuffix(self.segmentSuffix + suffix.prefix($0)) }
        return String(prefix.dropLast(count ?? 0))
    }

    private static func sorted(_ more: [BackupFile], among files: [BackupFile]) -> [BackupFile] {
        more.isEmpty ? files : (files + more).sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
    }

    // MARK: Writing

    @discardableResult
    package func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        try self.files.put(name, bytes, if: condition)
    }
    package func upload(_ name: String) throws(BackupError) -> any BackupUpload { try self.files.upload(name) }
    package func remove(_ names: [String]) throws(BackupError) { try self.files.remove(names) }
    package func freeBytes() -> Int64? { self.files.freeBytes() }
    package func sweep() throws(BackupError) { try self.files.sweep() }
    package func removeLeftovers(_ files: [BackupFile], of mark: BackupFile, newest: Timestamp) throws(BackupError) {
        try self.files.removeLeftovers(files, of: mark, newest: newest)
    }
}

extension PiecedFiles: BulkOperations {
    package func bulkRemove(_ names: [String]) throws(BackupError) { try self.files.removeInAnyOrder(names) }

    /// Lists pieces, but not the files that they make up. No piece is read.
    package func bulkList(_ prefix: String, after name: String, firstPageOnly: Bool) throws(BackupError) -> ListingPage {
        guard name.isEmpty, !firstPageOnly, let pages = ArchivePages(prefix, of: self.files) else {
            return try self.files.list(prefix, after: name, firstPageOnly: firstPageOnly)
        }
        return ListingPage(files: try pages.list(), isLast: true)
    }
}

extension PiecedFiles {
    /// The same files, which refuse every change once the writer has lost the store.
    package func fenced(for writer: StoreWriter) -> PiecedFiles {
        PiecedFiles(FencedFiles(files: self.files, writer: writer), readsAtOnce: self.readsAtOnce)
    }
}

extension PiecedFiles: VersionHistory {
    package func earlierBackups(in folder: String) throws(BackupError) -> EarlierBackups? {
        try (self.files as? any VersionHistory)?.earlierBackups(in: folder)
    }

    package func versionListingFailure(of name: String) -> String? {
        (self.files as? any VersionHistory)?.versionListingFailure(of: name)
    }
}

extension Disk {
    /// See ``PiecedFiles/releaseBytes()``. Does nothing unless the path is in a bucket.
    package func releasePieces(at path: String) {
        guard SnapshotLocation.isInBucket(path), let found = try? (self as? BackupDisk)?.stores.files(at: path) else { return }
        (found.files as? PiecedFiles)?.releaseBytes()
    }
}
