internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// An archive that is being written: its newest segment open, those before it closed, each with a manifest.
final class OpenArchive {
    let directory: ArchiveDirectory
    let location: ArchiveLocation
    /// The entry before the first.
    private(set) var base: LogPosition
    private(set) var position: LogPosition
    private(set) var completeUntil: Timestamp?
    /// When it last had every committed entry of the member's log. Entries that it lacks may have been committed since then.
    var caughtUpAt: Timestamp
    private var markedAt: Timestamp?
    /// The newest run of time marks.
    private(set) var run: TimeRun?
    /// The last mark, if it is unconfirmed. It is not part of ``run``.
    private var unconfirmed: TimeMark?
    /// While it catches up after a delay: the commit index, and when that was first known.
    private var backlog: TimeMark?
    /// When the last entry was first marked.
    private var quietSince: Timestamp?
    /// When the archive was begun.
    let beganAt: Timestamp
    var clusterID: UInt64 { self.location.clusterID }
    private let cluster: String
    private let settings: LogArchiver.Settings
    private let log: WriteAheadLog
    /// The entry before the open segment's first, and when the segment was begun.
    private var segmentBase: LogPosition
    private var openedAt: Timestamp
    /// Of the open segment, once it has marks.
    private var marker: TimeMarker?
    /// The hash of the newest manifest, which the next one names.
    private var head = ""

    /// If the clock goes back by no more than this, marks keep their order instead.
    private static let clockTolerance = Duration.seconds(1)
    /// For how long a commit report, or the previous entries, show that the member is part of a quorum.
    private static let evidenceAge = CommitReportWait.maxReportAge
    /// Segments are cut by this class alone, and grow as they are written.
    private static let configuration = WALConfiguration(segmentBytes: .max, commitIsDurable: true, preallocates: false)

    init(
        beginning location: ArchiveLocation, after base: WALSnapshot, _ metadata: WALMetadata, of cluster: String,
        in root: String, _ disk: any Disk, _ settings: LogArchiver.Settings, _ now: Timestamp
    ) throws {
        let path = "\(root)/\(location.name)"
        try disk.makeDirectory(root)
        self.log = try WriteAheadLog.create(
            path, metadata: metadata.encoded(), after: base, disk: disk, configuration: Self.configuration)
        self.directory = ArchiveDirectory(path, disk: disk)
        self.location = location
        self.cluster = cluster
        self.settings = settings
        self.base = LogPosition(index: base.index, term: base.term)
        (self.position, self.segmentBase, self.openedAt, self.beganAt) = (self.base, self.base, now, now)
        self.caughtUpAt = now
    }

    init(
        resuming location: ArchiveLocation, of cluster: String, in root: String, _ disk: any Disk,
        _ settings: LogArchiver.Settings, _ now: Timestamp
    ) throws {
        let path = "\(root)/\(location.name)"
        let directory = ArchiveDirectory(path, disk: disk)
        let catalog = try directory.endsCatalog()
        let base = try catalog.start.map { WALSnapshot(index: $0.index, term: $0.term) } ?? Self.base(of: location, path, disk)
        // Each closed segment ends with a snapshot record, so that only what follows it is read again.
        let start = catalog.closed.last.map { WALSnapshot(index: $0.last.index, term: $0.last.term) } ?? base
        let (log, contents) = try WriteAheadLog.open(path, after: start, disk: disk, configuration: Self.configuration)
        // Made from a bucket, an archive may end with a closed segment: its controller died before it sent any of the next.
        if catalog.closed.last?.name == "\(log.segment)" { try log.cut() }
        try log.release()
        let last = contents.entries.last
        self.log = log
        self.directory = directory
        self.location = location
        self.cluster = cluster
        self.settings = settings
        self.base = LogPosition(index: base.index, term: base.term)
        self.segmentBase = LogPosition(index: start.index, term: start.term)
        self.position = LogPosition(index: last?.index ?? start.index, term: last?.term ?? start.term)
        let marks = try directory.times(of: "\(log.segment)")
        self.openedAt = marks.first?.time ?? now
        let markedAt = marks.last?.time ?? catalog.closed.last?.closedAt
        self.markedAt = markedAt
        self.run = [TimeRun](joining: marks.confirmed.map(TimeRun.init)).last
        self.unconfirmed = marks.last.flatMap { $0.isUnconfirmed ? $0 : nil }
        self.caughtUpAt = markedAt ?? now
        self.quietSince = marks.first { $0.index == marks.last?.index }?.time
        // What was proven before a restart stays so.
        self.completeUntil = TimeMark.completeUntil(marks, after: start.index)
        self.beganAt = catalog.closed.first?.openedAt ?? self.openedAt
        self.head = catalog.head
        // A crash came between beginning a segment and closing the one before: what that one has is known only now.
        let unclosed = catalog.open.filter { $0 != "\(log.segment)" }
        if let name = unclosed.last {
            try self.close(name, now)
            self.segmentBase = self.position
        }
        if !marks.isEmpty { self.marker = try directory.marker(of: "\(log.segment)") }
    }

    /// The entry that an archive of which nothing was removed begins after.
    static func base(of location: ArchiveLocation, _ path: String, _ disk: any Disk) throws -> WALSnapshot {
        var head = try LogFollower(path, after: location.base, disk: disk)
        guard case .snapshot(let base)? = try head.poll(limit: 1).first, base.index == location.base else {
            throw ArchiveError("\(path): the archive does not say where it begins")
        }
        return base
    }

    /// Looks where the archive begins now: old segments were removed.
    func readBase() throws {
        if let start = try self.directory.start() { self.base = start }
    }

    /// Whether appending entries up to this index would write the first time mark after a period that was not archived.
    func beginsWindow(through index: UInt64, at now: Timestamp) -> Bool {
        if let backlog, index <= backlog.index { return false }
        let latest = [self.markedAt, self.completeUntil].compactMap(\.self).max()
        if latest == nil, self.position.index > 0 { return true }
        return now - (latest ?? self.beganAt) > TimeRun.maxInterval
    }

    /// Whether entries that are seen now may be the last of a member that was cut off earlier. Those arrive once, and late:
    /// a log that keeps growing, or a recent report, shows a quorum.
    func lacksEvidence(report: LogArchiver.Commit?, at now: Timestamp) -> Bool {
        if self.position.index == 0 { return false }
        if let report, now - report.time <= Self.evidenceAge { return false }
        guard let quietSince else { return true }
        return now - quietSince > (self.unconfirmed == nil ? Self.evidenceAge : TimeRun.maxInterval)
    }

    /// Makes committed entries durable and marks when they were seen.
    /// - Parameter commit: The highest index that is known to be committed.
    func append(_ entries: [RaftEntry], commit: UInt64 = 0, isUnconfirmed: Bool = false, _ now: Timestamp) throws {
        if let latest = [self.markedAt, self.completeUntil].compactMap(\.self).max(), latest - now > Self.clockTolerance {
            // The clock was set back. Marks record what it reads, and the reader decides which of them to trust.
            self.markedAt = nil
            self.completeUntil = nil
            self.quietSince = nil
            self.backlog = nil
            self.unconfirmed = nil
            self.openedAt = min(self.openedAt, now)
        }
        guard let last = entries.last else { return }
        let isLate = self.beginsWindow(through: last.index, at: now) || now - self.caughtUpAt > TimeRun.maxInterval
        // The end of a long idle period must not look like an outage. An unconfirmed mark may never count.
        if let markedAt, let completeUntil, completeUntil > markedAt, isUnconfirmed || now - markedAt > TimeRun.maxInterval {
            try self.mark(self.position.index, completeUntil)
        }
        precondition(entries[0].index == self.position.index + 1, "an archive has no gaps")
        // What came before is durable: a reader can tell damage to it from a torn write of this batch.
        try self.log.append(entries, HardState(term: self.position.term, vote: 0, commit: self.position.index))
        self.position = LogPosition(index: last.index, term: last.term)
        self.quietSince = now
        // A backlog has one time, however long it takes to read: a time in between would select the wrong entry. That
        // time is confirmed only by its last entry, because the member may purge its WAL before that is read.
        if let backlog {
            let isPartial = last.index < backlog.index
            try self.mark(min(backlog.index, last.index), backlog.time, isUnconfirmed: backlog.isUnconfirmed || isPartial)
            if last.index >= backlog.index { self.backlog = nil }
            if last.index <= backlog.index { return }
        }
        if commit > last.index, isLate || self.markedAt == nil {
            self.backlog = TimeMark(index: commit, time: now)
            self.backlog?.isUnconfirmed = isUnconfirmed
        }
        try self.mark(last.index, now, isUnconfirmed: isUnconfirmed || self.backlog != nil)
    }

    /// Appends ``RestoredEntries``. Nothing may follow them, and their segment must stay open: a manifest cannot say that
    /// they may not be committed.
    func end(with entries: [RaftEntry], _ now: Timestamp) throws {
        guard let last = entries.last else { return }
        precondition(entries[0].index == self.position.index + 1, "an archive has no gaps")
        if let markedAt, let completeUntil, completeUntil > markedAt { try self.mark(self.position.index, completeUntil) }
        try self.log.append(
            entries, HardState(term: self.position.term, vote: RestoredEntries.vote, commit: self.position.index))
        self.position = LogPosition(index: last.index, term: last.term)
        try self.mark(last.index, now, isUnconfirmed: true)
    }

    /// Notes that nothing was committed until then but what is here. A quiet log is marked now and then, which proves that
    /// it was.
    func complete(_ commit: LogArchiver.Commit, _ now: Timestamp) throws {
        let time = commit.time
        // The report is from before the clock was set back.
        guard time - now <= Self.clockTolerance else { return }
        if let unconfirmed, time <= unconfirmed.time { return }
        self.completeUntil = max(time, self.completeUntil ?? time)
        // A report that is older than the last entry must not become that entry's first mark.
        guard self.position.index > 0, self.markedAt != nil || commit.index == self.position.index else { return }
        self.quietSince = self.quietSince ?? time
        let pause = max(self.settings.heartbeat, TimeMark.idleInterval(since: self.quietSince ?? time, at: time))
        if let markedAt, self.unconfirmed == nil, time - markedAt < pause { return }
        try self.mark(self.position.index, time)
    }

    private func mark(_ index: UInt64, _ now: Timestamp, isUnconfirmed: Bool = false) throws {
        var mark = TimeMark(index: index, time: self.markedAt.map { now < $0 ? $0 + .nanoseconds(1) : now } ?? now)
        mark.isUnconfirmed = isUnconfirmed
        let marker = try self.marker ?? self.directory.marker(of: "\(self.log.segment)")
        self.marker = nil
        try marker.add(mark)
        self.marker = marker
        self.markedAt = mark.time
        let newest: [TimeMark] = self.unconfirmed.map { [$0, mark] } ?? [mark]
        self.unconfirmed = isUnconfirmed ? mark : nil
        for next in newest.confirmed {
            let run = TimeRun(next)
            if self.run?.extend(with: run) != true { self.run = run }
        }
    }

    /// Closes the open segment when it is large or old enough, and begins the next.
    /// - Parameter isForced: Whether to close it as soon as it has an entry.
    /// - Returns: The segment that was closed.
    @discardableResult
    func closeIfDue(_ now: Timestamp, isForced: Bool = false) throws -> ArchivedSegment? {
        let hasEntries = self.position.index > self.segmentBase.index
        let (age, fill) = (now - self.openedAt, Double(self.log.segmentSize) / Double(self.settings.segmentBytes))
        let isFillingFast = self.settings.uploadDelay.map { age >= $0 && fill >= age / $0 / 2 } ?? false
        guard hasEntries, isForced || fill >= 1 || age >= self.settings.segmentAge || isFillingFast else { return nil }
        // Only a mark in the same segment can confirm the last one, and the first write after an idle period finds it due.
        if !isForced, fill < 1, let unconfirmed, now - unconfirmed.time < CommitReportWait.timeout { return nil }
        let name = "\(self.log.segment)"
        try self.log.append(WALSnapshot(index: self.position.index, term: self.position.term))
        try self.log.cut()
        try self.log.release()
        self.marker = nil
        let closed = try self.close(name, now)
        self.segmentBase = self.position
        self.openedAt = now
        return closed
    }

    /// How far it is durable.
    func spooled(_ now: Timestamp) -> Spooled {
        var spooled = Spooled(
            location: self.location, segment: "\(self.log.segment)", logBytes: self.log.segmentSize,
            timesBytes: self.marker?.end ?? 0, position: self.position, completeUntil: self.completeUntil, at: now)
        spooled.markedUntil = self.run?.last.time ?? self.markedAt
        return spooled
    }

    /// Lets go of the files. What was appended is durable already.
    func close() throws(WALError) {
        try self.log.close()
    }

    @discardableResult
    private func close(_ name: String, _ now: Timestamp) throws -> ArchivedSegment {
        let segment = try self.directory.close(
            name, cluster: self.cluster, clusterID: String(self.clusterID, radix: 16), after: self.segmentBase,
            last: self.position, openedAt: self.openedAt, closedAt: now, previous: self.head)
        self.head = ArchiveDirectory.link(to: segment.encoded())
        return segment
    }
}
