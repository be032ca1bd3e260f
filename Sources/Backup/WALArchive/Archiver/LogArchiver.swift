package import Backups
internal import EtcdFiles
package import EtcdWire
package import Platform

/// Follows the log of a member and copies every committed entry to an archive, so that any point in time can be restored.
///
/// The archive is a write-ahead log of its own, in etcd's format: what a restore reads from a member's log it reads from the
/// archive by the same code. Each round reads what the member wrote since, appends it with one sync, and marks the time. An
/// archive begins at a snapshot of the member's log, and another begins where one cannot go on: `CLUSTERID-INDEX`, by the
/// index it begins after. Owned by one thread; every call blocks. After the first error a new one takes over from the disk.
package final class LogArchiver {
    package struct Settings: Sendable, Hashable {
        /// A segment is closed when it has this many bytes.
        package var segmentBytes: Int64 = 16_000_000
        /// A segment with entries is closed at this age.
        package var segmentAge: Duration = .seconds(600)
        /// For a spool: how long entries wait to be uploaded. A segment that fills by half within that time is closed after
        /// it, so that it is uploaded once, whole, and not in pieces first.
        var uploadDelay: Duration?
        /// How often the last entry is marked with the time while no other follows.
        package var heartbeat: Duration = .seconds(5)

        package init() {}
    }

    /// The commit index that the followed member reported while it led. A log has the commit index only with the next entry,
    /// so the last entry of a quiet log would never be known to be committed.
    package struct Commit: Sendable, Hashable {
        package var index: UInt64
        package var time: Timestamp
        /// The member's id; nil where it is not known.
        package var member: UInt64?

        package init(index: UInt64, at time: Timestamp, by member: UInt64? = nil) {
            self.index = index
            self.time = time
            self.member = member
        }
    }

    /// How far the archive has come.
    package struct Progress: Sendable, Hashable {
        /// The archive's directory.
        package var directory: String
        package var clusterID: UInt64
        /// When the archive began.
        package var openedAt: Timestamp
        /// The entry before the archive's first.
        package var base: LogPosition
        package var position: LogPosition
        /// What is known to be committed.
        package var commit: UInt64
        /// All that was committed until then is in the archive.
        package var completeUntil: Timestamp?
        /// What this round added.
        package var entries: [RaftEntry]
        /// Why a new archive was begun, if the one before could not be continued.
        var began: String?
        /// When the archive was last up to date before this round. ``entries`` may have been committed at any time since.
        var caughtUpAt: Timestamp
        var runStart: TimeMark?
        /// The segment that this round closed.
        var closed: ArchivedSegment?
        /// Whether the round read to the end of the member's WAL. A round reads only a few megabytes of it.
        var isAtEndOfLog = false
        /// Whether the round left its entries to a later one; see ``CommitReportWait``.
        var isDelayed = false
    }

    private let root: String
    private let cluster: String
    private let settings: Settings
    private let disk: any Disk
    /// Dates entries after they were read. Without it, they get the time at which their round began, and are never delayed.
    var clock: (any WallClock)?
    /// Whether these may be the last rounds, so that no entry is delayed.
    var isFlushing = false
    /// Whether every round closes its segment. A spool keeps its newest closed segment, so this makes it as small as it can be.
    var closesEverySegment = false
    private var follower: LogFollower?
    private var source = ""
    private var entries = CommittedEntries(after: LogPosition(index: 0, term: 0))
    private var reportWait = CommitReportWait()
    /// Committed entries that were read from the member's WAL, and that `reportWait` has delayed.
    private var delayed: [RaftEntry] = []
    /// No more is read while `delayed` has this much.
    private static let maxDelayedBytes = 16 << 20
    private var archive: OpenArchive?
    /// The end of `archive`, if that holds an external cluster's revisions.
    private var tail: RevisionTail?
    private var began: String?
    /// Whether the existing archive cannot be continued.
    private var mustBegin = false
    /// Of the archive that ends with ``RestoredEntries``. An old member that returns may have other entries in their place.
    private var replacedClusterID: UInt64?
    /// What the last round left; nil before the first, and after an error. An ``ArchiveMirror`` goes by it.
    package private(set) var spooled: Spooled?
    /// Up to where ``pruneSpool(_:through:)`` has removed what it may.
    private var pruned: [ArchiveLocation: UInt64] = [:]

    /// - Parameters:
    ///   - root: The directory that holds the cluster's archives.
    ///   - cluster: What the manifests are marked with: no other cluster's archives are ever removed.
    package init(root: String, cluster: String, disk: any Disk, settings: Settings = Settings()) {
        self.root = root
        self.cluster = cluster
        self.disk = disk
        self.settings = settings
    }

    private var archives: ArchiveRoot { ArchiveRoot(self.root, disk: self.disk) }

    /// One round: copies what is new in a member's log. When another directory is given than before, it goes on in that.
    /// - Parameters:
    ///   - log: The member's directory of write-ahead log segments.
    ///   - commit: What that member said, if it leads.
    package func round(
        following log: String, commit: Commit? = nil, now: Timestamp
    ) throws(ArchiveError) -> Progress {
        self.spooled = nil
        let progress = try ArchiveError.wrapping { try self.follow(log, commit, now) }
        self.spooled = self.archive?.spooled(now)
        return progress
    }

    /// A round that only marks the time, and closes a segment that is old enough.
    /// - Returns: Nil if there may be entries to copy, which takes ``round(following:commit:now:)``.
    func idleRound(following log: String, commit: Commit?, now: Timestamp) throws(ArchiveError) -> Progress? {
        guard let archive, self.spooled != nil, self.source == log, self.isLog(of: commit?.member),
            max(self.entries.commit, commit?.index ?? 0) <= archive.position.index, self.follower?.isUnchanged() == true
        else { return nil }
        var progress = try ArchiveError.wrapping { try self.append([], to: archive, commit, now) }
        progress.isAtEndOfLog = true
        self.spooled = archive.spooled(now)
        return progress
    }

    /// Ends the open archive with the entries that a restore has kept.
    /// - Returns: Nil if it has them already, or they cannot be read.
    func append(_ restored: RestoredEntries, now: Timestamp) throws(ArchiveError) -> Progress? {
        guard let archive, !self.mustBegin, archive.clusterID != self.replacedClusterID else { return nil }
        let entries = restored.read(after: archive.position, of: archive.clusterID, disk: self.disk)
        guard !entries.isEmpty else { return nil }
        self.replacedClusterID = archive.clusterID
        self.follower = nil
        do { try archive.end(with: entries, max(now, self.clock?.now() ?? now)) } catch {
            self.close()
            throw ArchiveError(wrapping: error)
        }
        self.spooled = archive.spooled(now)
        return Progress(
            directory: archive.directory.path, clusterID: archive.clusterID, openedAt: archive.beganAt, base: archive.base,
            position: archive.position, commit: archive.position.index, completeUntil: archive.completeUntil, entries: [],
            began: self.began, caughtUpAt: now, runStart: archive.run?.first, isAtEndOfLog: true)
    }

    /// Removes what no kept snapshot needs: of the archives of the cluster that is followed, and of those of its earlier lives.
    /// For a caller that does everything on one thread. ``LogArchives`` runs retention beside the archiver instead.
    package func retain(_ kept: KeptSnapshots) throws(ArchiveError) {
        guard let archive = self.archive else { return }
        let housekeeper = ArchiveHousekeeper(root: self.archives, cluster: self.cluster, disk: self.disk)
        try housekeeper.retain(kept, ArchiveEnd(location: archive.location, index: archive.position.index))
        try ArchiveError.wrapping { try archive.readBase() }
    }

    /// Removes from this machine what a bucket has; see ``ArchiveMirror/safe``. The newest closed segment stays. Does nothing
    /// before the first round: only then it is known which archive is continued.
    /// - Parameter index: The last entry that may go; `UInt64.max` for all of an archive that is not written any more.
    func pruneSpool(_ location: ArchiveLocation, through index: UInt64) throws(ArchiveError) {
        if let archive = self.archive { try self.pruneSpool(location, through: index, continuing: archive.location) }
    }

    /// The same, also while the archiver is closed.
    /// - Parameter live: The archive that will be continued, which is never removed whole.
    func pruneSpool(_ location: ArchiveLocation, through index: UInt64, continuing live: ArchiveLocation) throws(ArchiveError) {
        guard self.pruned[location] != index else { return }
        try ArchiveError.wrapping {
            guard index == .max else {
                try self.archives.directory(location).prune(through: index)
                if location == live { try self.archive?.readBase() }
                self.pruned[location] = index
                return
            }
            // It may have been continued since it was looked at.
            guard location != live, try self.archives.locations().contains(location) else { return }
            do { try ArchivesElsewhere(root: self.root, disk: self.disk).add([location]) } catch {
                // On a volume without room for even an empty file, this makes some for the next attempt.
                try self.archives.directory(location).prune(through: index)
                throw error
            }
            try self.archives.sweep()
            try self.archives.retire(location)
            try self.archives.sweep()
        }
    }

    /// How far the open archive is durable, even if the last round could not read its source; nil while none is open.
    func durableEnd(at now: Timestamp) -> Spooled? { self.spooled ?? self.archive?.spooled(now) }

    /// Closes the archive, so that another archiver can continue it.
    package func close() {
        // Everything is synced: an error of close loses nothing.
        try? self.archive?.close()
        self.archive = nil
        self.follower = nil
        self.tail = nil
        self.spooled = nil
    }

    private func follow(_ log: String, _ commit: Commit?, _ now: Timestamp) throws -> Progress {
        if self.follower == nil || self.source != log || !self.isLog(of: commit?.member) {
            try self.attach(to: log, now)
        }
        guard let archive = self.archive else { preconditionFailure("attached above") }
        if !self.delayed.isEmpty {
            // They are marked with the time at which the delay ends, so they must include what was committed meanwhile. If
            // the log does not continue them, they are archived at once: the next round begins another archive.
            if self.delayed.reduce(0, { $0 + $1.data.count }) < Self.maxDelayedBytes {
                self.delayed += (try? self.read(log, commit).committed) ?? []
            }
            let own = self.isLog(of: commit?.member) ? commit : nil
            let progress = try self.append(self.delayed, to: archive, own, mayDelay: self.follower != nil, now)
            if !progress.isDelayed { self.delayed = [] }
            return progress
        }
        let (committed, isAtEnd) = try self.read(log, commit)
        var progress = try self.append(committed, to: archive, self.isLog(of: commit?.member) ? commit : nil, now)
        if progress.isDelayed { self.delayed = committed }
        progress.isAtEndOfLog = !progress.isDelayed && isAtEnd
        return progress
    }

    /// The entries that the member's WAL shows to be committed since the last call.
    private func read(_ log: String, _ commit: Commit?) throws -> (committed: [RaftEntry], isAtEnd: Bool) {
        guard var follower = self.follower else { preconditionFailure("the caller attaches") }
        let records: [LogFollower.Record]
        do throws(WALError) {
            records = try follower.poll()
            if records.isEmpty { try follower.verifyTail() }
        } catch {
            // Without a follower, the next round finds where the archive can continue.
            if !self.keepsPosition(after: error) { self.follower = nil }
            throw error
        }
        self.follower = follower
        let commit = self.isLog(of: commit?.member) ? commit : nil
        let committed: [RaftEntry]
        do throws(CommittedEntries.Break) {
            // The reported index describes the whole WAL. A part of it may end with entries that later records overwrite.
            committed = try self.entries.add(records, committed: follower.isAtEnd ? commit?.index ?? 0 : 0)
        } catch {
            // This log does not continue the archive. The next round finds where a new archive can begin.
            self.follower = nil
            self.mustBegin = true
            self.began = error.reason
            throw ArchiveError("\(log): \(error.reason); a new WAL archive is started")
        }
        return (committed, records.isEmpty || follower.isAtEnd)
    }

    /// Whether the next read should be at the same place in the member's WAL. In general that place may be gone: a segment on
    /// another host is read by its path, so it cannot be read to its end once the member has purged it.
    private func keepsPosition(after error: WALError) -> Bool {
        // Opening the WAL again reads a segment from its start, which an unsteady network might never allow to finish.
        if ArchiveError(wrapping: error).unreachablePath != nil { return true }
        // Damage is reported in every round for as long as it is there.
        return error.code == .corrupt && (try? self.disk.stat(error.path)) != nil
    }

    /// - Parameter laterCommit: See ``RevisionBatch/laterCommit``.
    private func append(
        _ entries: [RaftEntry], to archive: OpenArchive, _ commit: Commit?, laterCommit: Commit? = nil, mayDelay: Bool = true,
        _ now: Timestamp
    ) throws -> Progress {
        // A slow read returns entries that were written after the round began.
        let readAt = max(now, self.clock?.now() ?? now)
        let highestCommit = max(self.entries.commit, commit?.index ?? 0)
        // A WAL that begins at entry 1 need not be new: the archive may have been turned on later.
        let isOldLog = archive.position.index == 0 && self.follower?.isAtEnd == false
        let beginsWindow = entries.last.map { isOldLog || archive.beginsWindow(through: $0.index, at: readAt) } ?? false
        let isDelayed =
            mayDelay && self.clock != nil && !self.isFlushing
            && self.reportWait.delaysEntries(beginsWindow: beginsWindow, report: laterCommit ?? commit, now: readAt)
        let committed = isDelayed ? [] : entries
        let isUnconfirmed = self.clock != nil && archive.lacksEvidence(report: laterCommit ?? commit, at: readAt)
        let closed: ArchivedSegment?
        do {
            try archive.append(
                committed, commit: max(highestCommit, laterCommit?.index ?? 0), isUnconfirmed: isUnconfirmed, readAt)
            if let commit, commit.index <= archive.position.index { try archive.complete(commit, readAt) }
            closed = try archive.closeIfDue(readAt, isForced: self.closesEverySegment)
        } catch {
            // What was read may not be in the archive: the next round opens it again, and reads on from where it really ends.
            self.close()
            throw error
        }
        let caughtUpAt = archive.caughtUpAt
        if archive.position.index >= highestCommit { archive.caughtUpAt = now }
        return Progress(
            directory: archive.directory.path, clusterID: archive.clusterID, openedAt: archive.beganAt, base: archive.base,
            position: archive.position, commit: highestCommit, completeUntil: archive.completeUntil, entries: committed,
            began: self.began, caughtUpAt: caughtUpAt, runStart: archive.run?.first, closed: closed, isDelayed: isDelayed)
    }

    /// Whether the open log is still the one at the path. When a member's directory is moved aside, its files stay open while
    /// another member writes at the old path.
    private func isLog(of member: UInt64?) -> Bool {
        guard let member, let metadata = self.follower?.metadata else { return true }
        return metadata.nodeID == member
    }

    /// Opens a member's log where the archive ends. If the log does not continue the archive, a new archive begins.
    private func attach(to log: String, _ now: Timestamp) throws {
        // An archive belongs to the whole cluster, not to the member that happens to be followed.
        let metadata = WALMetadata(nodeID: 0, clusterID: try self.metadata(of: log).clusterID)
        guard metadata.clusterID != self.replacedClusterID else {
            throw ArchiveError("\(log): a restore has replaced this cluster; restart the controller to archive it again")
        }
        if let archive = self.archive, archive.clusterID != metadata.clusterID {
            // The log belongs to a new cluster: the old archive is complete.
            self.close()
            self.began = nil
            self.mustBegin = false
        }
        if self.mustBegin { self.close() }
        var archive = try self.archive ?? (self.mustBegin ? nil : self.newest(log, metadata, now))
        if let end = archive?.position.index {
            do throws(WALError) {
                self.follower = try LogFollower(log, after: end, disk: self.disk)
            } catch {
                guard error.code == .missingSegment else { throw error }
                self.began = "the WAL was purged beyond entry \(end), where the archive ends"
                self.archive = nil
                try archive?.close()
                archive = nil
            }
        }
        let open = try archive ?? self.begin(log, metadata, now)
        if archive == nil { self.follower = try LogFollower(log, after: open.position.index, disk: self.disk) }
        self.archive = open
        self.source = log
        self.mustBegin = false
        self.entries = CommittedEntries(after: open.position)
        self.delayed = []
    }

    /// Reads only the header of the newest segment. This runs at each leader change, and a WAL has hundreds of megabytes.
    private func metadata(of log: String) throws -> WALMetadata {
        let newest = try LogReader.segments(log, disk: self.disk).suffix(1)
        var cursor = LogReader.cursor(log, segments: Array(newest), disk: self.disk)
        while let item = try cursor.next() {
            if case .metadata(let bytes) = item.kind { return try WALMetadata(decoding: bytes) }
        }
        throw ArchiveError("\(log): the newest WAL segment has no header")
    }

    /// Resumes the cluster's newest archive, or begins its successor; nil if there is none, or the log does not continue it.
    private func newest(_ log: String, _ metadata: WALMetadata, _ now: Timestamp) throws -> OpenArchive? {
        let last = try self.archives.locations().filter { $0.clusterID == metadata.clusterID }.max { $0.base < $1.base }
        let elsewhere = ArchivesElsewhere(root: self.root, disk: self.disk)
        var handover = try elsewhere.handover(of: metadata.clusterID)
        if let last, last.base >= handover?.location.base ?? 0 {
            guard try self.archives.directory(last).isMirrored() else {
                return try self.resume(last, now)
            }
            handover = try self.archives.handOver(last)
        }
        guard let handover else { return nil }
        let end = handover.end
        guard let term = try self.term(of: end, in: log) else {
            self.began = "the WAL was purged beyond entry \(end), where the archive ends"
            return nil
        }
        let archive = try OpenArchive(
            beginning: ArchiveLocation(clusterID: metadata.clusterID, base: end), after: WALSnapshot(index: end, term: term),
            metadata, of: self.cluster, in: self.root, self.disk, self.settings, now)
        try archive.inheritMark(of: handover, now)
        return archive
    }

    private func resume(_ location: ArchiveLocation, _ now: Timestamp) throws -> OpenArchive {
        do {
            return try OpenArchive(resuming: location, of: self.cluster, in: self.root, self.disk, self.settings, now)
        } catch let error as WALError where error.code == .corrupt {
            throw ArchiveError(
                "\(error). To continue from the backup store, stop the controller, move \(self.root)/\(location.name) out of "
                    + "that directory, and start it again")
        }
    }

    /// The term of an entry in a member's log; nil if it was purged.
    private func term(of index: UInt64, in log: String) throws -> UInt64? {
        var (term, last): (UInt64?, UInt64) = (nil, 0)
        try LogReader.forEach(log, disk: self.disk) { item in
            switch item.kind {
            case .entry(let entry):
                // A later leader's entry replaces an earlier one's.
                if entry.index == index { term = entry.term }
                last = entry.index
            case .snapshot(let snapshot):
                if snapshot.index == index { term = snapshot.term }
                last = max(last, snapshot.index)
            default: break
            }
            return true
        }
        guard last >= index else {
            throw ArchiveError("\(log): the WAL has not reached entry \(index), where the archive ends")
        }
        return term
    }

    /// Begins an archive at the oldest snapshot whose following entries the log still has.
    private func begin(_ log: String, _ metadata: WALMetadata, _ now: Timestamp) throws -> OpenArchive {
        let contents = try LogReader.read(log, disk: self.disk)
        let first = try LogReader.segments(log, disk: self.disk)[0].index
        let known = try ArchivesElsewhere(root: self.root, disk: self.disk).all().union(self.archives.locations())
        // The database of a member that was restored, or that joined with the leader's, has more than its WAL.
        let isWhole = try LogOrigin.read(log, disk: self.disk) ?? .newCluster == .newCluster
        let base = contents.validSnapshots.first { snapshot in
            (snapshot.index > 0 || isWhole) && snapshot.index + 1 >= first
                && !known.contains(ArchiveLocation(clusterID: metadata.clusterID, base: snapshot.index))
        }
        guard let base else {
            throw ArchiveError("\(log): the WAL has no snapshot yet from which an archive could start")
        }
        return try OpenArchive(
            beginning: ArchiveLocation(clusterID: metadata.clusterID, base: base.index), after: base, metadata,
            of: self.cluster, in: self.root, self.disk, self.settings, now)
    }
}

// MARK: External clusters

extension LogArchiver {
    /// Opens the archive of an external cluster's timeline.
    /// - Parameter isContinued: See ``WatchedCluster/continuesArchive``.
    /// - Returns: Its end; nil if the timeline has no archive yet.
    /// - Throws: ``TimelineEnd`` if its last revision cannot be read here, unless the cluster is known to continue it.
    func resume(timeline: UInt64, isContinued: Bool = false, now: Timestamp) throws -> RevisionTail? {
        if self.archive?.clusterID == timeline, let tail { return tail }
        self.close()
        let elsewhere = ArchivesElsewhere(root: self.root, disk: self.disk)
        let handover = try elsewhere.handover(of: timeline)
        let location = try self.archives.locations().filter { $0.clusterID == timeline }.max { $0.base < $1.base }
        if location == nil, try !elsewhere.all().contains(where: { $0.clusterID == timeline }) { return nil }
        let unknown = TimelineEnd(timeline, "this host has no archived revision that it could compare with the cluster")
        let handedOver = handover.flatMap { try? RevisionRecord(decoding: $0.lastRecord) }?.events.last
        if let handover, location.map({ $0.base < handover.location.base }) ?? true {
            guard isContinued || handedOver != nil || handover.end == handover.location.base else { throw unknown }
            self.archive = try self.beginRevisions(of: timeline, after: handover.end, now)
            try self.archive?.inheritMark(of: handover, now)
            self.tail = RevisionTail(revision: Int64(clamping: handover.end), event: handedOver)
            return self.tail
        }
        guard let location else { throw unknown }
        do {
            self.tail = try self.openRevisions(at: location, now)
            guard let tail else { throw unknown }
            if tail.event == nil, location.base == handover?.end { self.tail?.event = handedOver }
            return self.tail
        } catch let error as WALError where ![.disk, .locked].contains(error.code) {
            throw TimelineEnd(timeline, "its archive is damaged: \(error)")
        } catch let error as BackupError where error.provesDamage {
            throw TimelineEnd(timeline, "its archive is damaged: \(error)")
        }
    }

    private func beginRevisions(of timeline: UInt64, after revision: UInt64, _ now: Timestamp) throws -> OpenArchive {
        try OpenArchive(
            beginning: ArchiveLocation(clusterID: timeline, base: revision),
            after: WALSnapshot(index: revision, term: RevisionRecord.term),
            WALMetadata(nodeID: RevisionRecord.archiveNodeID, clusterID: timeline), of: self.cluster, in: self.root, self.disk,
            self.settings, now)
    }

    /// - Returns: Nil if the archive has revisions, and the last one is not here.
    private func openRevisions(at location: ArchiveLocation, _ now: Timestamp) throws -> RevisionTail? {
        let archive = try OpenArchive(resuming: location, of: self.cluster, in: self.root, self.disk, self.settings, now)
        self.archive = archive
        // What the spool has must be uploaded even if the cluster never responds again.
        self.spooled = archive.spooled(now)
        let last = try archive.position.index > archive.base.index ? archive.directory.entry(archive.position.index) : nil
        let event = last.flatMap { try? RevisionRecord(decoding: $0.data) }?.events.last
        guard event != nil || archive.position.index == location.base else { return nil }
        return RevisionTail(revision: Int64(clamping: archive.position.index), event: event)
    }

    /// Archives revisions, or begins the timeline's archive at the batch's start or the cluster's current revision.
    /// - Returns: Nil if the archive has changed since the batch was requested. Delayed revisions must be read again.
    func append(_ batch: RevisionBatch, now: Timestamp) throws -> Progress? {
        guard try self.resume(timeline: batch.timelineID, now: now) == batch.tail else { return nil }
        let base = batch.start.map { UInt64(clamping: $0) } ?? batch.commit.index
        let archive = try self.archive ?? self.beginRevisions(of: batch.timelineID, after: base, now)
        self.archive = archive
        var progress = try self.append(
            batch.records.map(\.entry), to: archive, batch.commit, laterCommit: batch.laterCommit, now)
        progress.isAtEndOfLog = progress.position.index >= progress.commit
        let event = progress.isDelayed ? nil : batch.records.last?.events.last
        self.tail = RevisionTail(revision: Int64(clamping: progress.position.index), event: event ?? batch.tail?.event)
        self.spooled = archive.spooled(now)
        return progress
    }
}

/// Why the archive cannot continue at the moment: a sentence that names the file.
package struct ArchiveError: Error, Hashable, CustomStringConvertible {
    package var message: String
    /// Whether another controller writes this archive, or the one of this machine is not what the store has.
    package var isConflict: Bool
    /// The path that could not be accessed because its host is unreachable, if that is the cause.
    var unreachablePath: String?
    /// Whether a write on this host failed for lack of space.
    var isOutOfSpace = false
    /// See ``BackupError/needsPerson``.
    var needsPerson = false
    /// Whether the store does not count this cluster as its owner.
    var isRefused = false

    package init(_ message: String, isConflict: Bool = false) {
        self.message = message
        self.isConflict = isConflict
    }

    private init(_ message: String, cause: DiskError?) {
        self.init(message)
        // EHOSTUNREACH
        if let cause, cause.code == 113 { self.unreachablePath = cause.path }
        self.isOutOfSpace = cause?.isOutOfSpace ?? false
    }

    /// Converts an error of a disk, a log or a store.
    init(wrapping error: any Error) {
        switch error {
        case let error as ArchiveError: self = error
        case let error as WALError: self.init(error.description, cause: error.cause)
        case let error as BackupError:
            self.init(error.message)
            self.isOutOfSpace = error.isOutOfSpace
            self.needsPerson = error.needsPerson
            self.isRefused = error.code == .refused
        default: self.init("\(error)", cause: error as? DiskError)
        }
    }

    package var description: String { self.message }

    /// Runs calls of disks, logs and stores, with their errors as the archive's.
    static func wrapping<Value>(_ body: () throws -> Value) throws(ArchiveError) -> Value {
        do { return try body() } catch { throw ArchiveError(wrapping: error) }
    }
}

extension CommittedEntries.Break {
    var reason: String {
        switch self {
        case .gap(let from, let to): "entries \(from) to \(to) are not in any remaining segment"
        case .fork(let index, let term, let found):
            "entry \(index) is of term \(found), but was archived as one of term \(term)"
        }
    }
}
