internal import Backups
internal import Platform
internal import WriteAheadLog

/// One listing of an archive.
private struct ListedArchive {
    let folder: String
    /// By what follows the folder in their names.
    private(set) var files: [String: BackupFile] = [:]
    /// Those that have any file or piece, from the archive's recorded start on.
    private(set) var segments: Set<SegmentName> = []
    /// Nil if no start is recorded, or that record is damaged.
    private(set) var start: SegmentName?

    init(_ location: ArchiveLocation, in store: any BackupFiles) throws(BackupError) {
        self.folder = SentArchive.folder(of: location)
        for file in try PiecedFiles(store).list(self.folder, after: "", firstPageOnly: false).files {
            let name = String(file.name.dropFirst(self.folder.count))
            self.files[name] = file
            if let segment = SegmentName(String(name.prefix(CopyReadBack.segmentNameLength))) { self.segments.insert(segment) }
        }
        // Retention records the new start before it removes anything, so that is read after the names.
        self.start = try CopyReadBack.start(of: self.folder, in: store)
        if let start = self.start { self.segments = self.segments.filter { $0 >= start } }
    }

    func size(of segment: SegmentName, _ suffix: String = "") -> Int64? { self.files["\(segment)\(suffix)"]?.size }
    func isClosed(_ segment: SegmentName) -> Bool { self.size(of: segment, ArchiveDirectory.manifestSuffix) != nil }
    func isWhole(_ segment: SegmentName) -> Bool { self.isClosed(segment) && self.size(of: segment) != nil }

    /// The names in the store of a segment's pieces, in order.
    func pieces(of segment: SegmentName) -> [String] {
        let prefix = "\(segment)\(ArchivePiece.folderSuffix)/"
        return self.files.filter { $0.key.hasPrefix(prefix) }.map(\.value.name).sorted()
    }
}

extension ArchiveCopier {
    private static let closedSuffixes = [
        "", ArchiveDirectory.storedSuffix, ArchiveDirectory.timesSuffix, ArchiveDirectory.manifestSuffix,
    ]

    /// Compares all archives of the requested timelines, copies what the copy lacks, and finds where to continue.
    mutating func synchronize(_ request: Request) throws(BackupError) {
        let (theirs, own) = (try Self.archives(in: self.source), try Self.archives(in: self.copy))
        let all = theirs.kept.union(own.kept).subtracting(own.retired).sorted {
            ($0.clusterID, $0.base) < ($1.clusterID, $1.base)
        }
        var tails: [PiecePosition] = []
        self.sourceDamage = nil
        for location in all {
            let isCurrent = location.clusterID == request.timeline
            guard let oldest = request.oldestEntries[location.clusterID] ?? (isCurrent ? 0 : nil) else { continue }
            let isSuperseded = all.contains {
                $0.clusterID == location.clusterID && location.base < $0.base && $0.base < oldest
            }
            guard !isSuperseded || own.kept.contains(location) else { continue }
            let end = try self.synchronize(location, from: oldest)
            if isCurrent, let end { tails.append(end) }
        }
        let tail = tails.max { ($0.lastEntry, $0.location.base) < ($1.lastEntry, $1.location.base) }
        if tail?.path != self.tail?.path { self.mayFollowGap = true }
        self.tail = tail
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

    /// - Returns: Where the archive ends in the copy; nil if neither store has a segment of it.
    private mutating func synchronize(_ location: ArchiveLocation, from entry: UInt64) throws(BackupError) -> PiecePosition? {
        let (theirs, own) = (try ListedArchive(location, in: self.source), try ListedArchive(location, in: self.copy))
        let resized = self.readBack.replace(own.folder, with: Array(own.files.values))
        let all = theirs.segments.union(own.segments).filter { name in own.start.map { name >= $0 } ?? true }.sorted()
        // An archive begins with a closed segment, whose manifest says what came before it.
        let first = all.last { $0.entryBefore < entry && (own.isWhole($0) || theirs.isWhole($0)) } ?? all.first
        guard let first else { return nil }
        try recordStart(first, own)
        var end: PiecePosition?
        for segment in all where segment >= first {
            let position = PiecePosition(segment, of: location)
            let isWhole = try self.synchronize(closed: segment, own, theirs, resized: resized)
            if !isWhole {
                end = try self.synchronize(pieces: position, own, theirs, resized: resized)
            } else if segment == all.last {
                let text = try self.copy.read(position.path + ArchiveDirectory.manifestSuffix, at: 0, count: 1 << 20)
                end = (try? ArchivedSegment(decoding: text, of: position.path)).map {
                    PiecePosition($0.successor, of: location)
                }
            }
        }
        try self.removeSpentPieces(own)
        return end
    }

    /// Lets the copy's archive begin with the first segment that is needed, if it lacks any before that. Otherwise they would
    /// count as lost, and retention removes nothing from an archive that has lost segments.
    private mutating func recordStart(_ first: SegmentName, _ own: ListedArchive) throws(BackupError) {
        let isStartDamaged = own.start == nil && own.files[ArchiveDirectory.startName] != nil
        let earlier = UInt64(own.segments.count { $0 < first && own.isWhole($0) })
        guard isStartDamaged || (own.start?.sequence ?? 0) &+ earlier < first.sequence else { return }
        let name = "\(own.folder)\(first)\(ArchiveDirectory.manifestSuffix)"
        guard let text = try (own.isWhole(first) ? self.copy : self.source).readIfPresent(name, limit: 1 << 20),
            let manifest = try? ArchivedSegment(decoding: text, of: name), manifest.name == "\(first)"
        else { return }
        try self.put(own.folder + ArchiveDirectory.startName, manifest.start)
        self.changes += 1
    }

    /// - Returns: Whether the copy has the whole segment.
    private mutating func synchronize(
        closed segment: SegmentName, _ own: ListedArchive, _ theirs: ListedArchive, resized: Set<String>
    ) throws(BackupError) -> Bool {
        let path = "\(own.folder)\(segment)"
        let differs = Self.closedSuffixes.contains { suffix in
            resized.contains(path + suffix)
                || theirs.size(of: segment, suffix).map { $0 != own.size(of: segment, suffix) } ?? false
        }
        guard differs, own.isClosed(segment) || theirs.isClosed(segment) else {
            // A key list may be written after its segment.
            if own.isWhole(segment), own.size(of: segment, KeyList.suffix) == nil,
                theirs.size(of: segment, KeyList.suffix) != nil
            {
                try self.copyUnchecked(path + KeyList.suffix)
            }
            return own.isWhole(segment)
        }
        let found = try CheckedSegment(path, in: self.source)
        let existing = if own.isClosed(segment) { try CheckedSegment(path, in: self.copy) } else { CheckedSegment() }
        self.mayFollowGap = true
        let isWhole = try self.merge(found, into: existing, at: path)
        // Marks that were cut off at the end of a line look intact.
        let times = path + ArchiveDirectory.timesSuffix
        if resized.contains(times), let bytes = existing.times, found.times == nil { try self.moveAside(times, bytes) }
        return isWhole
    }

    /// Makes the copy's pieces of a segment those of the source, unless it has more. The source's can change, because its
    /// writer uploads lost pieces again, and cuts them in other places.
    private mutating func synchronize(
        pieces start: PiecePosition, _ own: ListedArchive, _ theirs: ListedArchive, resized: Set<String>
    ) throws(BackupError) -> PiecePosition {
        guard let segment = SegmentName(start.segment) else { return start }
        let present = own.pieces(of: segment)
        if present.isEmpty, theirs.pieces(of: segment).isEmpty {
            // Earlier versions appended to a whole file, which has no manifest if they never closed it.
            guard !theirs.isClosed(segment), own.size(of: segment) == nil, theirs.size(of: segment) != nil else { return start }
            self.mayFollowGap = true
            for suffix in [ArchiveDirectory.timesSuffix, ""] { try self.copyUnchecked(start.path + suffix) }
            return start
        }
        if let tail, tail.path == start.path, present.count == tail.count, resized.isDisjoint(with: present),
            theirs.pieces(of: segment).count == tail.count
        {
            return tail
        }
        let kept = try start.chain(in: self.copy)
        let offered = if present.isEmpty { [start] } else { try start.chain(in: self.source) }
        let common = zip(kept, offered).prefix { $0 == $1 }.count
        let (ownEnd, theirEnd) = (kept[kept.count - 1], offered[offered.count - 1])
        guard common == kept.count || common < offered.count && theirEnd.lastEntry >= ownEnd.lastEntry else { return ownEnd }
        var position = kept[common - 1]
        // From the end, so that the rest is a chain at every moment. Pieces after a lost one may only need that one back.
        let stale = common == kept.count ? [] : present.filter { $0 >= position.nextPiece }
        // The source has lost pieces before, so their replacements are read before the copy gives up its own.
        var replacements: [(bytes: [UInt8], position: PiecePosition)] = []
        while !stale.isEmpty, (replacements.last?.position ?? position).lastEntry < ownEnd.lastEntry {
            guard let next = try (replacements.last?.position ?? position).next(in: self.source), self.mayContinue() else {
                return ownEnd
            }
            replacements.append(next)
        }
        try self.copy.remove(stale.reversed())
        for name in stale { self.readBack.forget(name) }
        if present.count >= common || self.tail?.path != start.path { self.mayFollowGap = true }
        for next in replacements {
            try self.put(position.nextPiece, next.bytes)
            position = next.position
        }
        return try self.copyPieces(from: position)
    }

    /// Removes the pieces of whole segments. They stay for ten minutes, for a restore that listed the open segment.
    private mutating func removeSpentPieces(_ own: ListedArchive) throws(BackupError) {
        guard let newest = own.files.values.map(\.modified).max() else { return }
        let spent = own.files.filter { name, _ in
            let segment = String(name.prefix(CopyReadBack.segmentNameLength))
            guard name.hasPrefix("\(segment)\(ArchivePiece.folderSuffix)/"), own.files[segment] != nil,
                let manifest = own.files[segment + ArchiveDirectory.manifestSuffix]
            else { return false }
            return newest - manifest.modified >= .seconds(600) && self.readBack.expects(own.folder + segment)
        }.map(\.value.name)
        for name in spent { self.readBack.forget(name) }
        // Pieces only take space, so a copy that may not delete is still written.
        try? self.copy.removeInAnyOrder(spent.sorted())
    }
}
