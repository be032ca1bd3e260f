internal import Backups
internal import Codecs
internal import EtcdWire
internal import Platform

/// Uploads the archives of a spool, the directory in which a ``LogArchiver`` writes, to a backup store. "Bucket" stands for any
/// store here: a directory is written in the same way.
///
/// No file in a store is ever appended to, so an open segment grows there as numbered pieces. A closed one is the same
/// files as in the spool. Owned by one thread; every call blocks, for as long as a network takes. After an error the same
/// mirror goes on, and so does a new one, on this machine or another.
final class ArchiveMirror {
    struct Settings: Sendable, Hashable {
        /// How old an entry may be before it is sent.
        var lag: Duration = .seconds(3)
        /// How many bytes of a segment one piece has at most, unless a single record is larger.
        var pieceBytes = 4 << 20
        /// How often the time is sent while no entry follows.
        var quiet: Duration = .seconds(60)
        /// How long the pieces of a closed segment stay at least. No request can be so late that it takes a number that
        /// became free.
        var removesPiecesAfter: Duration = .seconds(3600)
        /// How often it is looked whether the closed segments are still there. That costs a listing of the archive.
        var checks: Duration = .seconds(3600)
        /// How the records of segments are stored. Time marks and manifests are always plain.
        var encoding = Encoding.plain

        init() {}
    }

    /// What the bucket has.
    struct Sent: Sendable, Hashable {
        /// The entry before the archive's first.
        var base: LogPosition
        /// When the archive began.
        var openedAt: Timestamp
        var position: LogPosition
        /// All that was committed until then is in the bucket.
        var completeUntil: Timestamp?
        /// See ``ArchiveObservation/markedUntil``.
        var markedUntil: Timestamp?
        var clusterID: UInt64
        /// While closed segments wait to be uploaded: when the first of them was opened. They may be an earlier controller's.
        var backlogSince: Timestamp?

        init(
            base: LogPosition, openedAt: Timestamp, position: LogPosition, completeUntil: Timestamp?, clusterID: UInt64
        ) {
            self.base = base
            self.openedAt = openedAt
            self.position = position
            self.completeUntil = completeUntil
            self.clusterID = clusterID
        }
    }

    /// How many bytes of closed segments one call sends. More may wait when a bucket is new, or was away for long.
    private static let budget: Int64 = 64 << 20
    /// After so long without a piece the bucket is looked at before the next: others may have written since, and removed it.
    private static let timeout: Duration = .seconds(600)

    let spool: ArchiveRoot
    let files: PiecedFiles
    let disk: any Disk
    private let cluster: String
    private let settings: Settings

    /// What the bucket has, of the archives that were looked at.
    private var archives: [ArchiveLocation: SentArchive] = [:]
    /// Those that nobody writes any more, and of which the bucket has all.
    private var whole: Set<ArchiveLocation> = []
    /// Those of which something cannot be read. They stay on this machine, and hold nothing up.
    private var unreadable: Set<ArchiveLocation> = []
    /// The archive that is written, and what was last said of it.
    private var live: ArchiveLocation?
    private var sent: Sent?
    /// Since when an entry waits.
    private var waitsSince: Timestamp?
    /// Whether the last upload sent closed segments, of which more may be waiting.
    private var mayHaveBacklog = false

    /// - Parameters:
    ///   - spool: The directory that holds the cluster's archives on this machine.
    ///   - cluster: What the manifests are marked with.
    ///   - disk: Reads the spool, and by its URI the bucket: a `BackupDisk`.
    init(
        spool: String, files: PiecedFiles, cluster: String, disk: any Disk, settings: Settings = Settings()
    ) {
        self.spool = ArchiveRoot(spool, disk: disk)
        self.files = files
        self.disk = disk
        self.cluster = cluster
        self.settings = settings
    }

    /// The archives in the bucket.
    var bucket: ArchiveRoot { ArchiveRoot(of: self.files, disk: self.disk).readingPieces }

    /// What a person may want to know of the calls since this was asked last: sentences without their full stops.
    func takeNews() -> [String] {
        let archives = self.archives.sorted { $0.key.name < $1.key.name }
        return archives.flatMap { ArchiveHousekeeper.news(of: $0.value) }
    }

    // MARK: Uploading

    /// How far the archive that is written has come in the bucket; nil while that is not known.
    var end: ArchiveEnd? {
        guard let live, let sent else { return nil }
        return ArchiveEnd(location: live, index: sent.position.index, closed: self.archives[live]?.closed)
    }

    /// What the store has of the archive that is being written; nil until it was looked at.
    var liveArchive: SentArchive? { self.live.flatMap { self.archives[$0] } }

    /// The files that were uploaded since the last call.
    func takeUploaded() -> [BackupFile] {
        defer { for archive in self.archives.values { archive.uploaded = [] } }
        return self.archives.values.flatMap(\.uploaded)
    }

    /// Sends what is due, closed segments first, oldest first. Returns at once where nothing is. Where much waits, a call sends
    /// a part of it. It reads only the end of an archive.
    /// - Parameter isLast: Whether what is not due yet is sent too.
    /// - Returns: What the bucket has now; nil before all is there that was there when it was first asked.
    /// - Throws: An error that ``ArchiveError/isConflict`` where the bucket has something that the spool has not; see
    ///   ``prepare(_:now:)``.
    func upload(_ spooled: Spooled, isLast: Bool, now: Timestamp) throws(ArchiveError) -> Sent? {
        try ArchiveError.wrapping {
            if self.live != spooled.location {
                self.live = spooled.location
                self.sent = nil
                self.waitsSince = nil
                self.whole.remove(spooled.location)
            }
            var budget = Self.budget
            var archive = try self.archive(spooled.location, now)
            if isLast || self.isDue(spooled, archive, now) {
                archive = try self.archive(spooled.location, now, mustBeFresh: true)
                try self.send(spooled, to: archive, &budget, now)
            }
            try self.sendOthers(&budget, now)
            self.mayHaveBacklog = budget < Self.budget
            return self.sent
        }
    }

    /// How long nothing is due, unless the spool begins a segment or gets a first entry that the store lacks; nil if unknown.
    func timeUntilDue(_ spooled: Spooled, now: Timestamp) -> Duration? {
        guard let sent, let archive = self.liveArchive, self.live == spooled.location, archive.segment == spooled.segment,
            !self.mayHaveBacklog, self.whole.isEmpty
        else { return nil }
        let untilMark = self.settings.quiet - (now - archive.usedAt)
        guard spooled.position.index > sent.position.index else {
            // After a day without writes, time marks are rarer than `quiet`.
            return untilMark > .zero ? min(untilMark, self.settings.quiet) : LogArchiver.Settings().heartbeat
        }
        return self.waitsSince.map { min(self.settings.lag - (now - $0), self.settings.lag, untilMark) }
    }

    private func isDue(_ spooled: Spooled, _ archive: SentArchive, _ now: Timestamp) -> Bool {
        guard let sent, archive.segment == spooled.segment else { return true }
        if spooled.position.index > sent.position.index {
            let since = self.waitsSince ?? spooled.at
            self.waitsSince = since
            if isOver(self.settings.lag, since: since, now) { return true }
        }
        let hasMore = spooled.logBytes > archive.log || spooled.timesBytes > archive.times
        return hasMore && isOver(self.settings.quiet, since: archive.usedAt, now)
    }

    private func send(_ spooled: Spooled, to archive: SentArchive, _ budget: inout Int64, _ now: Timestamp) throws {
        if try archive.sendClosed(before: spooled.segment, budget: &budget, now) {
            try archive.send(spooled.segment, log: spooled.logBytes, times: spooled.timesBytes, manifest: [], now)
            let start = try self.start(of: archive, spooled)
            self.sent = Sent(
                base: start.base, openedAt: start.openedAt, position: spooled.position, completeUntil: spooled.completeUntil,
                clusterID: spooled.location.clusterID)
            self.sent?.markedUntil = spooled.markedUntil
            self.waitsSince = nil
        } else if let first = archive.first, let closed = archive.closed {
            let markedUntil = self.sent?.markedUntil
            // What was said before holds on.
            self.sent = Sent(
                base: first.after, openedAt: first.openedAt, position: closed.last, completeUntil: self.sent?.completeUntil,
                clusterID: spooled.location.clusterID)
            self.sent?.backlogSince = closed.closedAt
            self.sent?.markedUntil = markedUntil
        }
    }

    /// Where the bucket's archive begins.
    private func start(
        of archive: SentArchive, _ spooled: Spooled
    ) throws -> (base: LogPosition, openedAt: Timestamp) {
        if let first = archive.first { return (first.after, first.openedAt) }
        if let sent { return (sent.base, sent.openedAt) }
        let directory = self.spool.directory(spooled.location)
        let base = try OpenArchive.base(of: spooled.location, directory.path, self.disk)
        let openedAt = try directory.times(of: spooled.segment).first?.time ?? spooled.at
        return (LogPosition(index: base.index, term: base.term), openedAt)
    }

    /// Sends the rest of archives that nobody writes any more.
    private func sendOthers(_ budget: inout Int64, _ now: Timestamp) throws {
        let locations = try self.spool.locations()
        self.whole.formIntersection(locations)
        self.unreadable.formIntersection(locations)
        for location in locations where location != self.live && !self.whole.union(self.unreadable).contains(location) {
            do {
                guard try self.sendAll(of: location, &budget, now) else { return }
            } catch let error as ArchiveError where !error.isConflict {
                self.unreadable.insert(location)
            } catch let error as BackupError where error.code == .damaged {
                self.unreadable.insert(location)
            }
        }
    }

    /// - Returns: Whether the budget was enough.
    private func sendAll(of location: ArchiveLocation, _ budget: inout Int64, _ now: Timestamp) throws -> Bool {
        let archive = try self.archive(location, now, mustBeFresh: true)
        guard let last = try archive.spool.segments().last else {
            self.unreadable.insert(location)
            return true
        }
        let isClosed = try archive.spool.read(ArchivedSegment.manifestName(of: last)) != nil
        guard try archive.sendClosed(before: isClosed ? nil : last, budget: &budget, now) else { return false }
        var end = SpooledArchive.End()
        if !isClosed {
            end = try archive.spool.end(of: last)
            try archive.send(last, log: end.log, times: end.times, manifest: [], now)
        }
        if end.isWhole { self.whole.insert(location) } else { self.unreadable.insert(location) }
        return true
    }

    /// An archive of the bucket, looked at if it was not before.
    /// - Parameter mustBeFresh: Whether a piece may follow.
    private func archive(_ location: ArchiveLocation, _ now: Timestamp, mustBeFresh: Bool = false) throws -> SentArchive {
        if let archive = self.archives[location] {
            // A clock that was set back says nothing about the time that has passed.
            let isFresh = now >= archive.usedAt && now - archive.usedAt <= Self.timeout
            if isFresh || !mustBeFresh { return archive }
            self.archives[location] = nil
        }
        let archive = self.unseen(location, now)
        let found = try location == self.live ? archive.lookUnlessDamaged(now) : archive.look(now)
        guard try found.map(archive.reconcile) == .continues else {
            throw ArchiveError(
                "\(archive.spool.path): differs from the copy of this archive in \(self.files.uri), which another "
                    + "controller has written",
                isConflict: true)
        }
        self.archives[location] = archive
        return archive
    }

    func unseen(_ location: ArchiveLocation, _ now: Timestamp) -> SentArchive {
        let (spool, writer) = (self.spool.directory(location).path, "\(self.cluster) since \(now)")
        return SentArchive(
            location, spool: SpooledArchive(path: spool, disk: self.disk), files: self.files, settings: self.settings,
            writer: writer, now: now)
    }

    /// Begins anew with what was looked at.
    func reset(_ archives: [ArchiveLocation: SentArchive]) {
        self.archives = archives
        self.whole = []
        self.unreadable = []
        self.live = nil
        self.sent = nil
        self.waitsSince = nil
    }

    // MARK: Pruning the spool

    /// Up to which entry of which archive the spool may be pruned; nil while there is nothing to prune. All entries
    /// (`UInt64.max`) of one that nobody writes any more.
    var safe: (ArchiveLocation, through: UInt64)? {
        if let location = self.whole.min(by: { $0.base < $1.base }) { return (location, .max) }
        // The newest closed segment in the bucket stays here too: by it the two are compared.
        guard let live, let closed = self.archives[live]?.closed, closed.after.index > live.base else { return nil }
        return (live, closed.after.index)
    }
}

/// Whether a duration has passed since a time.
func isOver(_ duration: Duration, since time: Timestamp, _ now: Timestamp) -> Bool {
    // A clock that was set back must not hold anything up.
    now - time >= duration || now < time
}
