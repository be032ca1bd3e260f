internal import Backups
internal import WriteAheadLog

/// Confirms that a copy still has the WAL files that were uploaded to it, or seen in it before.
///
/// A pass lists up to three pages of the chain after the newest snapshot, and one page of all archives. A listing that needs
/// more pages continues in the next pass. Every call blocks.
struct CopyReadBack {
    static let segmentNameLength = "\(SegmentName(sequence: 0, index: 0))".count
    private static let chainPages = 3

    /// The size of each file that a restore may need, by its name in the store.
    private var expected: [String: Int64] = [:]
    /// The names after which the two listings continue; empty to begin again.
    private var cursors = (all: "", chain: "")

    func expects(_ name: String) -> Bool { self.expected[name] != nil }
    mutating func forget(_ name: String) { self.expected[name] = nil }

    mutating func expect(_ name: String, size: Int64) {
        let isOptional = [KeyList.suffix, ArchiveDirectory.jumpSuffix].contains(where: name.hasSuffix)
        if !isOptional, Self.segment(of: name) != nil, !FileName(name).leaf.hasPrefix(".") { self.expected[name] = size }
    }

    /// Takes a whole listing of an archive for what is expected from now on.
    /// - Returns: The files whose size is not the one that was expected.
    mutating func replace(_ folder: String, with files: [BackupFile]) -> Set<String> {
        let resized = Set(files.filter { self.expected[$0.name] ?? $0.size != $0.size }.map(\.name))
        self.expected = self.expected.filter { !$0.key.hasPrefix(folder) }
        for file in files { self.expect(file.name, size: file.size) }
        return resized
    }

    /// Makes one pass.
    /// - Parameter entry: The last entry of the newest snapshot.
    /// - Returns: Whether a file is gone or has another size, other than by retention.
    mutating func findsLoss(in files: any BackupFiles, live: ArchiveLocation?, after entry: UInt64) throws(BackupError) -> Bool
    {
        let isAtStart = self.cursors.all.isEmpty
        var (changed, end) = try self.comparePage(of: SnapshotDirectory.archiveName, after: self.cursors.all, in: files)
        self.cursors.all = end
        if !isAtStart || !end.isEmpty, let folder = live.map(SentArchive.folder) {
            if !self.cursors.chain.hasPrefix(folder) {
                let segments = self.expected.keys.lazy.filter { $0.hasPrefix(folder) }.compactMap(Self.segment)
                let first = segments.filter { $0.name.entryBefore < entry }.map(\.name).max()
                self.cursors.chain = folder + (first.map { "\($0)".dropLast() } ?? "0")
            }
            for _ in 0..<Self.chainPages where !self.cursors.chain.isEmpty {
                let page = try self.comparePage(of: folder, after: self.cursors.chain, in: files)
                changed += page.changed
                self.cursors.chain = page.end
            }
        }
        var isLost = false
        for (folder, names) in Dictionary(grouping: changed, by: { Self.segment(of: $0)?.folder ?? "" }) {
            let start = try Self.start(of: folder, in: files)
            let pruned = names.filter { name in
                start.flatMap { start in Self.segment(of: name).map { $0.name < start } } == true
            }
            // Retention removes other archives whole, which no listing here tells from a loss. Each is reported once.
            let isLive = live.map(SentArchive.folder) == folder
            let isGone = if isLive || start != nil { false } else { try files.entries(folder).isEmpty }
            for name in isGone ? self.expected.keys.filter({ $0.hasPrefix(folder) }) : pruned { self.forget(name) }
            isLost = isLost || pruned.count < names.count
        }
        return isLost
    }

    private func comparePage(
        of prefix: String, after start: String, in files: any BackupFiles
    ) throws(BackupError) -> (changed: [String], end: String) {
        let page = try files.list(prefix, after: start, firstPageOnly: true)
        let end = page.isLast ? "" : page.files.last?.name ?? ""
        let sizes = Dictionary(page.files.map { ($0.name, $0.size) }) { $1 }
        let changed = self.expected.filter { name, size in
            name.hasPrefix(prefix) && name > start && (page.isLast || name <= end) && sizes[name] != size
        }
        return (Array(changed.keys), end)
    }

    /// The first segment of an archive that retention keeps; nil if none is recorded, or that record is damaged.
    static func start(of folder: String, in files: any BackupFiles) throws(BackupError) -> SegmentName? {
        let name = folder + ArchiveDirectory.startName
        let start = try files.readIfPresent(name, limit: 1 << 20).flatMap { try? ArchiveStart(decoding: $0, of: name) }
        return start.flatMap { SegmentName($0.first) }
    }

    /// The archive and the segment that a file belongs to.
    private static func segment(of file: String) -> (folder: String, name: SegmentName)? {
        let parts = file.split(separator: "/")
        guard parts.count > 2, let name = SegmentName(String(parts[2].prefix(self.segmentNameLength))) else { return nil }
        return ("\(parts[0])/\(parts[1])/", name)
    }
}
