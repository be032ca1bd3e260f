internal import Backups
internal import Platform

/// How far the archive that is being written has come in the backup store.
struct ArchiveEnd: Sendable, Hashable {
    var location: ArchiveLocation
    /// The last entry in the store.
    var index: UInt64
    /// The newest closed segment, if the archive is uploaded from a spool and has one.
    var closed: ArchivedSegment?
}

/// The work on a cluster's WAL archives in a backup store that appending does not depend on: retention, removing the pieces of
/// closed segments, and looking for lost segments.
///
/// It shares no state with the writer, and touches nothing after the ``ArchiveEnd`` that it is given, so it can run on another
/// thread. Owned by one thread; every call blocks, for minutes if there is much to remove.
final class ArchiveHousekeeper {
    /// What is needed for a store that is written through a spool.
    struct Mirror {
        var spool: ArchiveRoot
        var files: PiecedFiles
        var settings: ArchiveMirror.Settings
    }

    /// What was found out about the archive that is being written.
    struct Findings: Sendable, Hashable {
        var location: ArchiveLocation
        /// The entry before its first, once older segments are removed or lost.
        var start: LogPosition?
        var loss: Loss?
    }

    /// Closed segments that are gone from the store, and from the spool too.
    struct Loss: Sendable, Hashable {
        /// A sentence without its full stop.
        var message: String
        var foundAt: Timestamp
    }

    private static let remedy = "exempt it from lifecycle rules that delete objects or move them to cold storage"

    private let root: ArchiveRoot
    private let cluster: String
    private let disk: any Disk
    private let mirror: Mirror?

    private(set) var findings: Findings?
    /// What the archives were last reduced to.
    private(set) var retained: KeptSnapshots?
    /// Whether segments that had to stay then may be removable now.
    private var isRetentionDue = false
    private var checkedAt: Timestamp?
    /// The clusters whose archives it has seen being written. A store may be shared with others.
    private var clusterIDs: Set<UInt64> = []
    /// Since when each closed segment that still has pieces has been closed, by its name in the store.
    private var closedSince: [String: Timestamp] = [:]
    private var news: [String] = []

    /// - Parameters:
    ///   - root: The archives in the backup store.
    ///   - cluster: What the cluster's manifests are marked with.
    ///   - mirror: Nil for a directory that an archiver writes to itself.
    init(root: ArchiveRoot, cluster: String, disk: any Disk, mirror: Mirror? = nil) {
        self.root = root
        self.cluster = cluster
        self.disk = disk
        self.mirror = mirror
    }

    /// For the archives of a store that are uploaded from a spool.
    convenience init(_ mirror: Mirror, cluster: String, disk: any Disk) {
        self.init(root: ArchiveRoot(of: mirror.files, disk: disk).readingPieces, cluster: cluster, disk: disk, mirror: mirror)
    }

    /// Messages for the log since the last call: sentences without their full stops.
    func takeNews() -> [String] {
        defer { self.news = [] }
        return self.news
    }

    private func follow(_ end: ArchiveEnd) {
        guard self.findings?.location != end.location else { return }
        self.findings = Findings(location: end.location)
        self.retained = nil
        self.checkedAt = nil
        self.clusterIDs.insert(end.location.clusterID)
    }

    private func advanceStart(to start: LogPosition?) {
        guard let start, start.index > self.findings?.start?.index ?? 0 else { return }
        self.findings?.start = start
    }

    // MARK: Retention

    /// Removes what no kept snapshot needs. Returns at once if that was done, and no check has run since.
    /// - Parameter mayRemove: Asked before each removal. If it refuses, the next call continues.
    func retain(_ kept: KeptSnapshots, _ end: ArchiveEnd, mayRemove: () -> Bool = { true }) throws(ArchiveError) {
        self.follow(end)
        guard self.retained != kept || self.isRetentionDue, mayRemove() else { return }
        try ArchiveError.wrapping {
            var isRefused = false
            try Retirement(root: self.root, cluster: self.cluster).run(kept, live: end.location) {
                isRefused = isRefused || !mayRemove()
                return !isRefused
            }
            self.advanceStart(to: try self.root.directory(end.location).start())
            self.retained = kept
            self.isRetentionDue = isRefused
        }
    }

    // MARK: The periodic check

    /// Makes the check due at once, unless it was retention that removed the segment which begins with this entry.
    func suspectLoss(at entry: UInt64) {
        if self.findings?.start.map({ entry > $0.index }) ?? true { self.checkedAt = nil }
    }

    /// Removes spent pieces and looks for lost segments, if that is due. It takes one listing of each archive.
    /// - Parameter kept: Nil if that is not known, or nothing may be removed now.
    func check(_ end: ArchiveEnd, kept: KeptSnapshots?, now: Timestamp) throws(ArchiveError) {
        self.follow(end)
        let settings = self.mirror?.settings ?? ArchiveMirror.Settings()
        let interval = min(settings.checks, settings.removesPiecesAfter)
        guard self.checkedAt.map({ isOver(interval, since: $0, now) }) ?? true else { return }
        if let mirror {
            guard let closed = end.closed else { return }
            try ArchiveError.wrapping { try self.check(end.location, through: closed, kept, mirror, now) }
        }
        self.checkedAt = now
        self.isRetentionDue = true
    }

    private func check(
        _ live: ArchiveLocation, through closed: ArchivedSegment, _ kept: KeptSnapshots?, _ mirror: Mirror, _ now: Timestamp
    ) throws {
        func list(_ location: ArchiveLocation) throws -> [BackupFile] {
            try mirror.files.list(SentArchive.folder(of: location), after: "", firstPageOnly: false).files
        }
        let files = try list(live)
        try self.findLostSegments(of: live, among: files, through: closed, kept, mirror, now)
        var closedSince: [String: Timestamp] = [:]
        var spent = self.spentPieces(among: files, mirror, &closedSince, now)
        let own = self.clusterIDs.union(kept?.oldest.keys.map(\.self) ?? [])
        for location in try self.root.locations() where location != live && own.contains(location.clusterID) {
            spent += self.spentPieces(among: try list(location), mirror, &closedSince, now)
        }
        self.closedSince = closedSince
        // Pieces only take space, so the check has succeeded without this. The next one tries again.
        do throws(BackupError) { try mirror.files.removeInAnyOrder(spent) } catch {
            self.news.append("pieces of closed WAL segments could not be removed: \(error.message)")
        }
    }

    private func findLostSegments(
        of live: ArchiveLocation, among files: [BackupFile], through closed: ArchivedSegment, _ kept: KeptSnapshots?,
        _ mirror: Mirror, _ now: Timestamp
    ) throws {
        let archive = SentArchive(
            live, spool: SpooledArchive(path: mirror.spool.directory(live).path, disk: self.disk), files: mirror.files,
            settings: mirror.settings, writer: self.cluster, now: now)
        defer { self.news += Self.news(of: archive) }
        let found = try archive.check(files, through: closed, needed: kept?.oldest[live.clusterID] ?? 0)
        guard found.lost > 0, let next = found.next else { return }
        let message =
            "\(archive.uri("")) has lost the WAL up to entry \(next.after.index) or parts of it (\(found.lost) "
            + "closed segments), which this host no longer has either; \(Self.remedy)"
        if self.findings?.loss?.message != message { self.findings?.loss = Loss(message: message, foundAt: now) }
        self.advanceStart(to: next.after)
    }

    /// Takes the message about the segments of an archive that were uploaded again, if there are any.
    static func news(of archive: SentArchive) -> [String] {
        guard !archive.sentAgain.isEmpty else { return [] }
        defer { archive.sentAgain = [] }
        let names = archive.sentAgain.joined(separator: ", ")
        return ["\(archive.uri("")) had lost \(names), which was uploaded again; \(self.remedy)"]
    }

    /// The pieces of segments that are whole files with a manifest, and have been for so long that no late request can still
    /// write one.
    /// - Parameter closedSince: Receives the closed segments that have pieces.
    private func spentPieces(
        among files: [BackupFile], _ mirror: Mirror, _ closedSince: inout [String: Timestamp], _ now: Timestamp
    ) -> [String] {
        let modified = Dictionary(files.map { ($0.name, $0.modified) }) { $1 }
        // The store's clock is at least at the time of its newest file.
        let newest = modified.values.max() ?? now
        var spent: [String] = []
        for file in files {
            guard let segment = ArchiveReadBack.segment(ofPiece: file.name) else { continue }
            guard modified[segment] != nil, let closed = modified[ArchivedSegment.manifestName(of: segment)] else { continue }
            let since = min(self.closedSince[segment] ?? now, now - (newest - closed))
            closedSince[segment] = since
            if now - since >= mirror.settings.removesPiecesAfter { spent.append(file.name) }
        }
        return spent
    }
}
