package import Backups
internal import EtcdFiles
package import Platform

/// Where an archive begins since older segments were removed. It is written before they go, to prove that nothing after it is
/// missing.
struct ArchiveStart: Sendable, Hashable {
    /// The first segment that is kept. Those before it are about to be removed.
    var first: String
    /// The entry before its first.
    var after: LogPosition
    /// Hexadecimal SHA-256 of the manifest of the segment before. That segment was whole when it was removed.
    var previous: String

    private static let kind = "ArchiveStart"

}

extension ArchiveStart {
    func encoded() -> [UInt8] {
        let fields: Mapping = [
            "first": .string(self.first),
            "afterIndex": .int(self.after.index),
            "afterTerm": .int(self.after.term),
            "previous": .string(self.previous),
        ]
        return SealedText.record(kind: Self.kind, fields)
    }

    init(decoding bytes: [UInt8], of path: String) throws(BackupError) {
        let reader = try SealedText.fields(kind: Self.kind, in: bytes, of: path)
        self.init(
            first: try reader.text("first"),
            after: LogPosition(index: try reader.integer("afterIndex"), term: try reader.integer("afterTerm")),
            previous: try reader.text("previous"))
    }
}

extension ArchiveDirectory {
    /// The entry before the archive's first; nil if no segment was removed, or the record of that is damaged.
    func start() throws(BackupError) -> LogPosition? {
        guard let file = try self.files.stat(self.folder + Self.startName) else { return nil }
        let bytes = try self.files.read(file.name, at: 0, count: 1 << 20)
        return (try? ArchiveStart(decoding: bytes, of: file.name))?.after
    }

    /// Removes the closed segments that end at an entry or before it, and what an interrupted removal left. The new start is
    /// recorded first, so readers never see a gap. The newest closed segment stays, since the archive continues from its end.
    /// Nothing is removed while any segment or manifest is missing, or one of those to be removed does not match its manifest.
    /// - Returns: Whether any was removed.
    @discardableResult
    package func prune(through index: UInt64) throws(BackupError) -> Bool { try self.prune(through: index) { true } }

    /// - Parameter mayRemove: Asked before the new start is recorded, and again before files are deleted. A reader that begins
    ///   after the second question sees the new start.
    @discardableResult
    func prune(through index: UInt64, mayRemove: () -> Bool) throws(BackupError) -> Bool {
        // A segment is named after its first entry, so the second name tells whether the first segment may go.
        if let second = try self.oldestSegments()?.dropFirst().first, max(second.index, 1) - 1 > index { return false }
        // Whoever has changed it since then has seen something else: that one removes.
        let start = try self.files.stat(self.folder + Self.startName)
        let catalog = try self.catalog(.through(index))
        // A copy of a store can have snapshots and segments from before its recorded start.
        guard catalog.damaged.isEmpty, index >= catalog.start?.index ?? 0 else { return false }
        var first = catalog.first
        let count = try self.removable(catalog, through: index)
        if count > 0 {
            guard mayRemove() else { return false }
            let kept = catalog.closed[count]
            let bytes = ArchiveStart(first: kept.name, after: kept.after, previous: kept.previous).encoded()
            do throws(BackupError) {
                let condition = start.map { PutCondition.unchanged($0.tag) } ?? .absent
                try self.files.put(self.folder + Self.startName, bytes, if: condition)
            } catch {
                if error.code == .conflict { return false }
                guard error.isOutOfSpace, self.files is DirectoryFiles else { throw error }
                try self.writeStart(bytes, reusingTimesOf: catalog.closed.prefix(count).map(\.name), otherwise: error)
            }
            first = kept.name
        }
        let leftovers = catalog.names.filter { name in
            // A file that is being written has a `.` before its name. The archiver's next segment, `0.tmp`, sorts first too.
            let segment = String(name.dropFirst(name.hasPrefix(".") ? 1 : 0).prefix(first.count))
            return SegmentName(segment) != nil && segment < first
        }
        var files: [String] = []
        for name in leftovers {
            let file = self.folder + name
            files += name.hasSuffix(Self.piecesSuffix) ? try self.files.list("\(file)/").map(\.name) : [file]
        }
        guard !files.isEmpty, mayRemove() else { return false }
        try self.files.removeInAnyOrder(files)
        return true
    }

    /// Records a new start on a full volume, by overwriting a file that is about to be removed. That needs no new block.
    /// An interruption leaves the old start, and segments that lack only their time marks.
    private func writeStart(
        _ bytes: [UInt8], reusingTimesOf segments: [String], otherwise error: BackupError
    ) throws(BackupError) {
        let spare = "\(self.path)/.\(Self.startName).spare"
        let isWritten: Bool
        do throws(DiskError) {
            let names = Set(try self.disk.list(self.path))
            for times in segments.map({ $0 + Self.timesSuffix }) where names.contains(times) {
                // Each replaces the one before it. That frees blocks for file systems that never overwrite in place.
                try self.disk.rename("\(self.path)/\(times)", to: spare)
            }
            isWritten = try self.disk.stat(spare) != nil
            if isWritten {
                try self.disk.writeAndSync(bytes, to: spare)
                try self.disk.rename(spare, to: "\(self.path)/\(Self.startName)")
                try self.disk.syncDirectory(self.path)
            }
        } catch {
            throw BackupError(error)
        }
        if !isWritten { throw error }
    }

    /// How many of the closed segments may go: none whose pieces are to stay for now. A request to write one that is late
    /// would find its number free, and its writer would take the entries in it for archived.
    private func removable(_ catalog: Catalog, through index: UInt64) throws(BackupError) -> Int {
        let old = catalog.closed.dropLast().prefix { $0.last.index <= index }
        let pieced = Set(catalog.names.filter { $0.hasSuffix(Self.piecesSuffix) }.map { $0.dropLast(Self.piecesSuffix.count) })
        guard old.contains(where: { pieced.contains($0.name[...]) }) else { return old.count }
        let files = try self.files.list(self.folder)
        // By the store's clock.
        let newest = files.map(\.modified).max() ?? Timestamp(seconds: 0)
        let settled = Set(files.filter { newest - $0.modified > .seconds(3600) }.map(\.name))
        return old.prefix { segment in
            !pieced.contains(segment.name[...]) || settled.contains(self.folder + segment.name + Self.manifestSuffix)
        }.count
    }

    /// The segments that have a file on the first page of a listing, oldest first. Nil if the archive has no other page, so
    /// that listing all of it costs no more.
    private func oldestSegments() throws(BackupError) -> [SegmentName]? {
        guard SnapshotLocation.isInBucket(self.path) else { return nil }
        let page = try self.files.list(self.folder, after: "", firstPageOnly: true)
        guard !page.isLast else { return nil }
        let length = "\(SegmentName(sequence: 0, index: 0))".count
        let names = Set(page.files.map { String($0.name.dropFirst(self.folder.count).prefix(length)) })
        return names.sorted().compactMap { SegmentName($0) }
    }

    /// The first mark that proves an entry; nil while there is none.
    package func proof(of index: UInt64) throws(BackupError) -> TimeMark? {
        let catalog = try self.catalog(.ends(0))
        let names = (catalog.closedNames + catalog.open).sorted()
        // A segment is named after its first entry.
        let first = names.lastIndex { SegmentName($0).map { $0.index <= index } ?? false } ?? 0
        for name in names[first...] {
            if let mark = try self.times(of: name).first(where: { $0.index >= index }) { return mark }
        }
        return nil
    }

    /// The time of the newest mark or, without open segments, when the newest one was closed; nil for an empty archive.
    package func lastMark() throws(BackupError) -> Timestamp? {
        let catalog = try self.endsCatalog()
        for name in catalog.open.reversed() {
            if let mark = try self.times(of: name).last { return mark.time }
        }
        return catalog.closed.last?.closedAt
    }
}
