package import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// One listing of an archive.
private struct ListedArchive {
    let location: ArchiveLocation
    let folder: String
    /// By what follows the folder in their names.
    private(set) var files: [String: BackupFile] = [:]
    /// Those that have any file or piece, from the archive's recorded start on.
    private(set) var segments: Set<SegmentName> = []
    private var pieceNames: [SegmentName: [String]] = [:]
    /// Nil if no start is recorded, or that record is damaged.
    private(set) var start: SegmentName?

    init(_ location: ArchiveLocation, in store: any BackupFiles) throws(BackupError) {
        self.location = location
        self.folder = SentArchive.folder(of: location)
        for file in try PiecedFiles(store).list(self.folder, after: "", firstPageOnly: false).files {
            self.files[String(file.name.dropFirst(self.folder.count))] = file
            guard let segment = ArchiveReadBack.segmentName(of: file.name, in: self.folder) else { continue }
            self.segments.insert(segment)
            if ArchiveReadBack.segment(ofPiece: file.name) != nil { self.pieceNames[segment, default: []].append(file.name) }
        }
        // Retention records the new start before it removes anything, so that is read after the names.
        let record = try store.readIfPresent(self.folder + ArchiveDirectory.startName, limit: 1 << 20)
        self.start = record.flatMap { try? SegmentName(ArchiveStart(decoding: $0, of: location.name).first) }
        if let start = self.start { self.segments = self.segments.filter { $0 >= start } }
    }

    func size(of segment: SegmentName, _ suffix: String = "") -> Int64? { self.files["\(segment)\(suffix)"]?.size }
    func isClosed(_ segment: SegmentName) -> Bool { self.size(of: segment, ArchiveDirectory.manifestSuffix) != nil }
    func isWhole(_ segment: SegmentName) -> Bool { self.isClosed(segment) && self.size(of: segment) != nil }

    /// The names in the store of a segment's pieces, in order.
    func pieces(of segment: SegmentName) -> [String] { self.pieceNames[segment, default: []].sorted() }
}

extension ArchiveCopier {
    private static let closedSuffixes = [
        "", ArchiveDirectory.storedSuffix, ArchiveDirectory.timesSuffix, ArchiveDirectory.manifestSuffix,
    ]

    /// Compares all archives of the requested timelines, and copies what the copy lacks.
    package func run(_ request: Request) throws(BackupError) {
        defer { if self.hasChanged { self.writer.onChange() } }
        let (theirs, own) = (try Self.archives(in: self.source), try Self.archives(in: self.copy))
        let all = theirs.kept.union(own.kept).subtracting(own.retired).sorted {
            ($0.clusterID, $0.base) < ($1.clusterID, $1.base)
        }
        let live = all.last { request.hasSpool && $0.branch == nil && $0.clusterID == request.timeline }
        for location in all where location.branch == nil || theirs.kept.contains(location) {
            let isCurrent = location.clusterID == request.timeline
            guard let oldest = request.oldestEntries[location.clusterID] ?? (isCurrent ? 0 : nil) else { continue }
            let isSuperseded = all.contains {
                $0.clusterID == location.clusterID && location.base < $0.base && $0.base < oldest
            }
            guard !isSuperseded || own.kept.contains(location) else { continue }
            if planted(.copySkipsWAL), own.kept.contains(location) { continue }
            try self.synchronize(location, from: oldest, isLive: location == live)
        }
        self.writer.endWaiting()
    }

    private static func archives(
        in store: any BackupFiles
    ) throws(BackupError) -> (kept: Set<ArchiveLocation>, retired: Set<ArchiveLocation>) {
        let names = try store.entries(SnapshotDirectory.archiveName).map {
            FileName($0.name.hasSuffix("/") ? String($0.name.dropLast()) : $0.name)
        }
        let retired = Set(names.compactMap { $0.retired.flatMap { ArchiveLocation($0) } })
        return (Set(names.compactMap { ArchiveLocation($0.leaf) }).subtracting(retired), retired)
    }

    /// - Parameter isLive: Whether it is the archive that is being written.
    private func synchronize(_ location: ArchiveLocation, from entry: UInt64, isLive: Bool) throws(BackupError) {
        let theirs = try ListedArchive(location, in: self.source)
        var (own, resized) = try self.listCopy(location)
        let isFollowing = self.writer.isFollowing(location)
        if !isFollowing, let fork = try self.fork(of: own, from: theirs) {
            try self.writer.exclusively(in: location) { () throws(BackupError) in try self.branch(location, at: fork) }
            (own, resized) = try self.listCopy(location)
        }
        let all = theirs.segments.union(own.segments).filter { name in own.start.map { name >= $0 } ?? true }.sorted()
        // An archive begins with a closed segment, whose manifest says what came before it.
        let first = all.last { $0.entryBefore < entry && (own.isWhole($0) || theirs.isWhole($0)) } ?? all.first
        guard let first else { return }
        try self.recordStart(first, own)
        let lastClosed = all.last { own.isWhole($0) || theirs.isWhole($0) }
        var whole = own.segments.filter(own.isWhole)
        for segment in all where segment >= first {
            let isTail = isLive && lastClosed.map { segment > $0 } ?? true
            if isTail, isFollowing { break }
            if try !self.synchronize(closed: segment, own, theirs, resized: resized) {
                whole.remove(segment)
                try self.synchronize(pieces: segment, own, theirs, isTail: isTail)
            } else if own.size(of: segment, KeyList.suffix) == nil, theirs.size(of: segment, KeyList.suffix) != nil {
                try self.copyUnchecked("\(own.folder)\(segment)\(KeyList.suffix)", of: location)
            }
        }
        self.removeSpentPieces(of: whole, in: own)
    }

    private func listCopy(_ location: ArchiveLocation) throws(BackupError) -> (archive: ListedArchive, resized: Set<String>) {
        try self.writer.exclusively(in: location) { () throws(BackupError) in
            (try ListedArchive(location, in: self.copy), self.writer.readBack.resized)
        }
    }

    /// Nil if it is missing or damaged.
    private static func manifest(of path: String, in store: any BackupFiles) throws(BackupError) -> ArchivedSegment? {
        let text = try store.readIfPresent(path + ArchiveDirectory.manifestSuffix, limit: 1 << 20)
        return text.flatMap { try? ArchivedSegment(decoding: $0, of: path) }.flatMap {
            $0.name == FileName(path).leaf ? $0 : nil
        }
    }

    /// The first segment of the copy that another spool has continued differently in the source.
    ///
    /// For example, the source goes down during segment 4, and the copy gets segments 4 to 6. Then the spool is lost. The next
    /// one continues the source's segment 4 with the same entries, but with other time marks, and closes it elsewhere.
    private func fork(of own: ListedArchive, from theirs: ListedArchive) throws(BackupError) -> SegmentName? {
        var fork: SegmentName?
        for segment in own.segments.intersection(theirs.segments).sorted(by: >) {
            let path = "\(own.folder)\(segment)"
            guard own.isClosed(segment) else {
                let kept = try CheckedPieces(path, in: self.copy)
                let diverges =
                    try theirs.isClosed(segment)
                    ? kept.diverges(from: CheckedSegment(path, in: self.source))
                    : kept.diverges(from: CheckedPieces(path, in: self.source).times)
                if diverges { fork = segment }
                continue
            }
            guard let manifest = try Self.manifest(of: path, in: self.copy) else { continue }
            if let other = try Self.manifest(of: path, in: self.source) {
                if other == manifest { break }
                fork = segment
            } else if let times = try CheckedSegment(path, in: self.copy).times,
                try CheckedPieces(path, in: self.source).diverges(from: times)
            {
                fork = segment
            }
        }
        return fork
    }

    /// Makes room for the source's segments by moving the copy's, from a fork on, to a branch. Restores read them there, so the
    /// copy loses no entry and no point in time, whatever the source has. The writer must be locked.
    private func branch(_ location: ArchiveLocation, at fork: SegmentName) throws(BackupError) {
        let own = try ListedArchive(location, in: self.copy)
        let path = "\(own.folder)\(fork)"
        let manifest = try Self.manifest(of: path, in: self.copy)
        // Named after its contents, so that an interrupted move continues in the same branch.
        var branch = location
        let contents = if let manifest { manifest.encoded() } else { try CheckedPieces(path, in: self.copy).times }
        branch.branch = UInt32(sha256(contents).prefix(8), radix: 16)
        let folder = SentArchive.folder(of: branch)
        let suffixes = [KeyList.suffix, ArchiveDirectory.jumpSuffix] + Self.closedSuffixes
        let segments = own.segments.filter { $0 >= fork }.sorted().map { segment in
            (pieces: own.pieces(of: segment), files: suffixes.compactMap { own.files["\(segment)\($0)"]?.name })
        }
        if let manifest, fork.sequence > 0 { try self.put(folder + ArchiveDirectory.startName, manifest.start) }
        for name in segments.flatMap({ $0.pieces + $0.files }) {
            guard let bytes = try self.copy.readIfPresent(name, limit: CheckedSegment.maxFileSize) else { continue }
            try self.put(folder + name.dropFirst(own.folder.count), bytes)
        }
        // From the end, and each manifest last, so that the fork is found again after an interruption.
        for segment in segments.reversed() { try self.remove(segment.pieces.reversed() + segment.files) }
    }

    /// Lets the copy's archive begin with the first segment that is needed, if it lacks any before that. Otherwise they would
    /// count as lost, and retention removes nothing from an archive that has lost segments.
    private func recordStart(_ first: SegmentName, _ own: ListedArchive) throws(BackupError) {
        let isStartDamaged = own.start == nil && own.files[ArchiveDirectory.startName] != nil
        let earlier = UInt64(own.segments.count { $0 < first && own.isWhole($0) })
        guard isStartDamaged || (own.start?.sequence ?? 0) &+ earlier < first.sequence else { return }
        let store = own.isWhole(first) ? self.copy : self.source
        guard let manifest = try Self.manifest(of: "\(own.folder)\(first)", in: store) else { return }
        try self.writer.exclusively(in: own.location) { () throws(BackupError) in
            try self.put(own.folder + ArchiveDirectory.startName, manifest.start)
        }
        self.writer.onChange()
    }

    /// - Returns: Whether the copy has the whole segment.
    private func synchronize(
        closed segment: SegmentName, _ own: ListedArchive, _ theirs: ListedArchive, resized: Set<String>
    ) throws(BackupError) -> Bool {
        let path = "\(own.folder)\(segment)"
        let differs = Self.closedSuffixes.contains { suffix in
            resized.contains(path + suffix)
                || theirs.size(of: segment, suffix).map { $0 != own.size(of: segment, suffix) } ?? false
        }
        guard differs, own.isClosed(segment) || theirs.isClosed(segment) else { return own.isWhole(segment) }
        let found = try CheckedSegment(path, in: self.source)
        if found.isWhole, own.size(of: segment, ArchiveDirectory.jumpSuffix) == nil {
            try self.copyUnchecked(path + ArchiveDirectory.jumpSuffix, of: own.location)
        }
        return try self.writer.exclusively(in: own.location) { () throws(BackupError) in
            let existing = try CheckedSegment(path, in: self.copy)
            // A whole file hides the segment's pieces.
            if !existing.isWhole, try CheckedPieces(path, in: self.copy).diverges(from: found) { return false }
            let isWhole = try self.merge(found, into: existing, at: path)
            // Marks that were cut off at the end of a line look intact.
            let times = path + ArchiveDirectory.timesSuffix
            if resized.contains(times), let bytes = existing.times, found.times == nil { try self.moveAside(times, bytes) }
            return isWhole
        }
    }

    /// Gives the copy the source's pieces of a segment that neither has whole, if they reach further. Each store's pieces are
    /// cut in other places, so they usually replace the copy's.
    /// - Parameter isTail: Whether the spool may still continue the copy's pieces.
    private func synchronize(
        pieces segment: SegmentName, _ own: ListedArchive, _ theirs: ListedArchive, isTail: Bool
    ) throws(BackupError) {
        let path = "\(own.folder)\(segment)"
        guard !theirs.pieces(of: segment).isEmpty else {
            // Earlier versions appended to a whole file, which has no manifest if they never closed it.
            guard !isTail, own.pieces(of: segment).isEmpty, !theirs.isClosed(segment), own.size(of: segment) == nil,
                theirs.size(of: segment) != nil
            else { return }
            for suffix in [ArchiveDirectory.timesSuffix, ""] { try self.copyUnchecked(path + suffix, of: own.location) }
            return
        }
        let offered = try CheckedPieces(path, in: self.source)
        try self.writer.exclusively(in: own.location) { () throws(BackupError) in
            let kept = try CheckedPieces(path, in: self.copy)
            let common = zip(kept.pieces, offered.pieces).prefix { $0 == $1 }.count
            let replaces = !isTail && offered.times.count > kept.times.count && !offered.diverges(from: kept.times)
            guard common < offered.pieces.count, common == kept.pieces.count || replaces else { return }
            let present = try self.copy.list("\(path)\(ArchivePiece.folderSuffix)/").map(\.name)
            // From the end, so that the rest is a chain at every moment.
            let replaced = present.filter { $0 >= ArchivePiece.name(path, UInt64(common)) }.sorted(by: >)
            // Only the copy may have what follows a damaged piece.
            let unique = ArchivePiece.name(path, UInt64(kept.pieces.count))
            for name in replaced where name >= unique {
                try self.moveAside(name, try self.copy.read(name, at: 0, count: Int(PieceChain.maximumPiece)))
            }
            try self.remove(replaced.filter { $0 < unique })
            for number in common..<offered.pieces.count {
                try self.put(ArchivePiece.name(path, UInt64(number)), offered.pieces[number])
            }
        }
    }

    /// Removes the pieces of whole segments. They stay for ten minutes, for a restore that listed the open segment.
    private func removeSpentPieces(of whole: Set<SegmentName>, in own: ListedArchive) {
        guard let newest = own.files.values.map(\.modified).max() else { return }
        let spent = whole.filter {
            newest - (own.files["\($0)\(ArchiveDirectory.manifestSuffix)"]?.modified ?? newest) >= .seconds(600)
        }.flatMap(own.pieces)
        // Pieces only take space, so a copy that may not delete is still written.
        try? self.copy.removeInAnyOrder(spent.sorted())
    }
}
