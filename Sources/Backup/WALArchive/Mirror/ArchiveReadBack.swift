internal import Backups
internal import EtcdFiles
internal import Platform

/// Confirms that a backup store still has the WAL files that were uploaded to it, or seen in it before.
///
/// A pass makes at most five requests, and decrypts nothing. It reads the newest piece, lists up to three pages of the chain
/// after the newest snapshot, and lists one page of all archives. A listing that needs more pages continues in the next pass.
/// It only finds differences: the catalog decides what they mean for a restore. Every call blocks.
struct ArchiveReadBack {
    /// How the store differs from what the last pass saw, and what was uploaded since.
    struct Findings: Sendable, Hashable {
        /// Whether any file is gone or has another size. Retention causes that too.
        var hasChanged = false
        /// Whether a piece of the open segment is gone or was replaced.
        var isTailInDoubt = false
        /// The first entry of the newest closed segment that the live archive has lost a file of.
        var lostSegment: UInt64?
        /// The paths of all files that no longer have the size that they were written with.
        var resizedFiles: Set<String> = []
    }

    /// What must stay the same of a file. A copy of a store has other tags, so only pieces, which are few, are compared by tag.
    private enum Version: Hashable {
        case size(Int64)
        case tag(String)

        init(_ file: BackupFile) {
            self = ArchiveReadBack.segment(ofPiece: file.name) == nil ? .size(file.size) : .tag(file.tag)
        }

        var size: Int64? { if case .size(let size) = self { size } else { nil } }
    }

    static let interval: Duration = .seconds(60)
    private static let chainPages = 3
    /// About how many segments a page of a listing covers.
    private static let segmentsPerPage: UInt64 = 200

    private let storePath: String
    /// The file in the spool that remembers ``resized``. A listing alone cannot tell that a file was once longer.
    private let recordPath: String?
    private let disk: any Disk
    /// The files that the store must have, by name.
    private var expected: [String: Version] = [:]
    private(set) var resized: Set<String> = []
    /// The names after which the two listings continue; empty to begin again.
    private var cursors = (all: "", chain: "")

    /// - Parameter spool: Nil for a copy, whose resized files are repaired and need no record.
    init(storePath: String, spool: String?, disk: any Disk) {
        self.storePath = storePath
        self.recordPath = spool.map { "\($0)/.resized" }
        self.disk = disk
        let record = self.recordPath.flatMap { try? disk.bytes(of: $0, limit: 1 << 20) } ?? []
        for line in String(decoding: record, as: UTF8.self).split(separator: "\n") {
            let parts = line.split(separator: " ", maxSplits: 1)
            guard parts.count == 2, let size = Int64(parts[0]), parts[1].hasPrefix("\(storePath)/") else { continue }
            let name = String(parts[1].dropFirst(storePath.count + 1))
            self.expected[name] = .size(size)
            self.resized.insert(name)
        }
    }

    /// Adds files that were just uploaded.
    mutating func expect(_ files: [BackupFile]) {
        for file in files where Self.isImmutable(file.name) { self.expected[file.name] = Version(file) }
    }

    /// Forgets files that were removed or replaced on purpose.
    mutating func forget(_ names: [String]) {
        for name in names { self.expected[name] = nil }
        self.resized.subtract(names)
    }

    /// Makes one pass.
    /// - Parameter snapshotEntry: The last entry of the newest snapshot; 0 if there is none.
    mutating func run(on archive: SentArchive, after snapshotEntry: UInt64) throws(BackupError) -> Findings {
        try self.run(in: archive.files, live: archive, after: snapshotEntry)
    }

    /// - Parameter archive: The one that is being written; nil if there is none.
    mutating func run(
        in files: PiecedFiles, live archive: SentArchive?, after snapshotEntry: UInt64
    ) throws(BackupError) -> Findings {
        var (expected, cursors) = (self.expected, self.cursors)
        var (changed, resized) = (Set<String>(), self.resized)
        /// - Returns: Where the listing continues.
        func comparePage(of prefix: String, after start: String) throws(BackupError) -> String {
            let page = try files.list(prefix, after: start, firstPageOnly: true)
            let end = page.isLast ? "" : page.files.last?.name ?? ""
            var missing = Set(expected.keys.filter { $0.hasPrefix(prefix) && $0 > start && (page.isLast || $0 <= end) })
            for file in page.files where Self.isImmutable(file.name) {
                missing.remove(file.name)
                let version = Version(file)
                let differs = expected[file.name] ?? version != version
                if differs != resized.contains(file.name) { changed.insert(file.name) }
                if differs, version.size != nil {
                    resized.insert(file.name)
                } else {
                    resized.remove(file.name)
                    expected[file.name] = version
                }
            }
            // A volume that is mounted again brings them back as they were.
            missing.subtract(resized)
            for name in missing { expected[name] = nil }
            changed.formUnion(missing)
            return end
        }
        let isAtStart = cursors.all.isEmpty
        cursors.all = try comparePage(of: SnapshotDirectory.archiveName, after: cursors.all)
        if let archive, !isAtStart || !cursors.all.isEmpty {
            if !cursors.chain.hasPrefix(archive.folder) { cursors.chain = self.chainStart(of: archive, after: snapshotEntry) }
            for _ in 0..<Self.chainPages where !cursors.chain.isEmpty {
                cursors.chain = try comparePage(of: archive.folder, after: cursors.chain)
            }
        }
        // The pieces of a closed segment are not read any more, and are removed after a while.
        func isSpent(_ name: String) -> Bool {
            Self.segment(ofPiece: name).map { expected[ArchivedSegment.manifestName(of: $0)] != nil } ?? false
        }
        changed = changed.filter { !isSpent($0) }
        var findings = Findings(hasChanged: !changed.isEmpty, resizedFiles: Set(resized.map { "\(self.storePath)/\($0)" }))
        if let archive {
            let open = archive.folder + archive.segment
            findings.isTailInDoubt = try !archive.hasLastPiece() || changed.contains { Self.segment(ofPiece: $0) == open }
            findings.lostSegment = changed.filter { expected[$0] == nil && Self.segment(ofPiece: $0) == nil }
                .compactMap { Self.segmentName(of: $0, in: archive.folder)?.index }.max()
            // Pieces that are in doubt may be uploaded again, with other contents.
            if findings.isTailInDoubt { expected = expected.filter { !$0.key.hasPrefix(open) } }
        }
        self.expected = expected.filter { !isSpent($0.key) }
        self.cursors = cursors
        if resized != self.resized { self.record(resized) }
        return findings
    }

    /// The bytes that the closed segments after a snapshot take in the store, as far as they were listed.
    func storedBytes(in archive: SentArchive, after snapshotEntry: UInt64) -> Int64 {
        self.expected.reduce(0) { sum, file in
            let isLater =
                file.key.hasSuffix(".wal") && Self.segmentName(of: file.key, in: archive.folder)?.index ?? 0 > snapshotEntry
            return isLater ? sum &+ (file.value.size ?? 0) : sum
        }
    }

    /// A name just before the segment with a snapshot's last entry. Until that was listed, a page before the oldest known one.
    private func chainStart(of archive: SentArchive, after snapshotEntry: UInt64) -> String {
        let names = self.expected.keys.compactMap { Self.segmentName(of: $0, in: archive.folder) }
        let firstEntries = Dictionary(names.map { ($0.sequence, $0.index) }) { first, _ in first }
        var sequence = archive.closed.flatMap { SegmentName($0.name)?.sequence } ?? 0
        while sequence > 0, let first = firstEntries[sequence], first > snapshotEntry { sequence -= 1 }
        if firstEntries[sequence] == nil { sequence -= min(sequence, Self.segmentsPerPage) }
        return archive.folder + "\(SegmentName(sequence: sequence, index: 0))".prefix(16)
    }

    private mutating func record(_ resized: Set<String>) {
        self.resized = resized
        guard let recordPath else { return }
        let lines = resized.sorted().map { "\(self.expected[$0]?.size ?? 0) \(self.storePath)/\($0)\n" }
        // If this fails, the next controller relies on verification.
        _ = try? DirectoryFiles(path: FileName(recordPath).folder, disk: self.disk)
            .put(FileName(recordPath).leaf, Array(lines.joined().utf8), if: .always)
    }

    /// Whether a file belongs to a segment. Others, such as `start.json`, key lists and unfinished files, may change.
    private static func isImmutable(_ name: String) -> Bool {
        let parts = name.split(separator: "/")
        return parts.count > 2 && SegmentName(String(parts[2].prefix(37))) != nil && !parts.contains { $0.hasPrefix(".") }
            && ![KeyList.suffix, ArchiveDirectory.jumpSuffix].contains(where: name.hasSuffix)
    }

    static func segmentName(of file: String, in folder: String) -> SegmentName? {
        file.hasPrefix(folder) ? SegmentName(String(file.dropFirst(folder.count).prefix(37))) : nil
    }

    static func segment(ofPiece name: String) -> String? {
        let (folder, suffix) = (FileName(name).folder, "\(ArchivePiece.folderSuffix)/")
        return folder.hasSuffix(suffix) ? String(folder.dropLast(suffix.count)) : nil
    }
}
