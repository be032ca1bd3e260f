internal import Backups
internal import EtcdAPI
internal import EtcdWire
internal import Platform
internal import Synchronization

/// One cluster's archive and the watch stream that it is compared with, on a thread that may block.
actor LogArchiveFollower {
    private let thread: WorkerThread
    private let archiver: LogArchiver
    private var source: LogArchives.Source
    private var agreement = WatchAgreement()
    /// Of the archive that is being written.
    private var keyLists: KeyListRecorder?
    /// The revision that the next watch starts from; 0 until ``beginComparison(after:)``.
    private var nextRevision: Int64 = 0
    /// The revision after which the comparison began.
    private var comparisonStart: Int64 = 0
    /// The revision at which the running stream is complete; and its events of a revision whose last fragment is still to come.
    private var goal: Int64 = 0
    private var events: [WatchEvent] = []
    /// The newest known entry when the last watch began, and how many more are skipped while no entry follows. Watches never
    /// stop entirely, since a member that reports no new revision may lag.
    private var lastWatch: (index: UInt64, skips: Int) = (0, 0)
    /// Whether the archive has caught up, so that it will receive all that the stream reports from now on.
    private var isReady = false
    /// The archive on this machine.
    private var local: ArchiveObservation?
    /// Its copy in the backup store.
    private var remote: SentArchiveState
    /// Whether the archiver waits for what the store has: the spool must continue that.
    private var awaitsBucket = true
    private var growth = ArchiveGrowth()
    /// See ``ArchiveReadBack/Findings/lostSegment``. Until housekeeping takes it.
    private var lostSegment: UInt64?
    private var isClosed = false
    /// Whether the last round stopped before the end of the WAL.
    private var mayHaveMoreRecords = false
    /// How far the archive here was durable after the last round that succeeded.
    private var spooled: Spooled?
    /// Where the spool ends, as read from the disk while the archiver stays closed for lack of space.
    private var closedEnd: Spooled?
    private var spoolPause = SpoolPause()
    /// The spool's size when this round began; nil if it cannot be read.
    private var usage: SpoolUsage?
    /// How many rounds in a row have run out of space.
    private var spaceFailures = 0
    private let reserve: FreeSpaceReserve
    /// How far the archive has come in the backup store; nil while that is not known.
    private var stored: ArchiveEnd?
    private var housekeeping = HousekeepingState()
    /// The archive that the last round wrote to; nil if it failed, or the archiver is closed. Read by other threads.
    private let writing = Mutex<ArchiveLocation?>(nil)
    private let disk: any Disk
    private var now = Timestamp(seconds: 0)
    private let connector: (any EtcdConnector)?
    private var reader = RevisionReader()
    /// Since when an external cluster's revisions cannot be read.
    private var unreadableSince: Timestamp?
    private var timelineEnd: TimelineEnd?

    nonisolated var unownedExecutor: UnownedSerialExecutor { unsafe self.thread.asUnownedSerialExecutor() }

    init(
        _ source: LogArchives.Source, disk: any Disk, on thread: WorkerThread, clock: (any WallClock)? = nil,
        connector: (any EtcdConnector)? = nil, reserve: FreeSpaceReserve = .standard
    ) {
        self.reserve = reserve
        self.connector = connector
        self.thread = thread
        self.source = source
        self.disk = disk
        var settings = LogArchiver.Settings()
        settings.uploadDelay = source.route.uploadDelay
        self.archiver = LogArchiver(root: source.root, cluster: source.cluster, disk: disk, settings: settings)
        self.archiver.clock = clock
        self.remote = SentArchiveState(bucket: source.store.path, spool: source.root)
    }

    var observation: ArchiveObservation? {
        guard var seen = self.remote.observation(of: self.local, maxLag: self.source.maxLag, now: self.now) else { return nil }
        seen.bytesSinceSnapshot = self.newestSnapshotEntry.map(self.growth.bytes)
        if let end = self.durableEnd, let local, end.position == local.position,
            String(end.location.clusterID, radix: 16) == local.clusterID
        {
            seen.spool?.runStart = local.runStart
            seen.spool?.end = SpoolEnd(
                root: self.source.root, archive: end.location.name, segment: end.segment, logBytes: end.logBytes,
                timesBytes: end.timesBytes)
        }
        seen.timelineEnd = self.timelineEnd
        seen.sources = self.reader.sources
        self.spoolPause.add(to: &seen, uploadFailure: self.remote.lastFailure)
        self.housekeeping.add(to: &seen, of: self.stored?.location, now: self.now)
        return seen
    }

    var newestSnapshotEntry: UInt64? { self.source.newestSnapshotEntry }

    func close() {
        self.isClosed = true
        self.closeArchiver()
    }

    private func closeArchiver() {
        self.writing.withLock { $0 = nil }
        self.archiver.close()
        self.closedEnd = nil
    }

    func redirect(to source: LogArchives.Source) -> ArchiveObservation? {
        if source.watched?.timelineID != self.source.watched?.timelineID {
            self.reader = RevisionReader()
            self.timelineEnd = nil
        }
        self.source = source
        return self.observation
    }

    func confirmCommit(_ index: UInt64, at time: Timestamp) -> ArchiveObservation? {
        if let commit = self.source.commit, commit.index == index, commit.time < time { self.source.commit?.time = time }
        return self.observation
    }

    /// Copies what is new, from a member's WAL or from an external cluster.
    /// - Returns: How long to wait before the next round.
    func round(_ clock: any WallClock) async -> Duration {
        guard let watched = self.source.watched, let connector else { return self.round(now: clock.now()) }
        let pause = await self.round(watched, connector, clock)
        return max(pause, self.reader.retryDelay)
    }

    private func round(_ watched: WatchedCluster, _ connector: any EtcdConnector, _ clock: any WallClock) async -> Duration {
        guard self.beginRound(at: clock.now()), self.timelineEnd == nil else { return self.pause }
        do {
            let tail = try self.archiver.resume(
                timeline: watched.timelineID, isContinued: watched.continuesArchive, now: self.now)
            guard var batch = try await self.read(watched, after: tail, connector, clock), self.beginRound(at: clock.now())
            else {
                return self.pause
            }
            if let usage { batch.records = usage.fitting(batch.records, limit: self.source.spoolLimit, self.reserve) }
            guard let progress = try self.archiver.append(batch, now: self.now) else { return self.pause }
            return self.finishRound(progress, records: batch.records)
        } catch let end as TimelineEnd {
            self.timelineEnd = end
            return self.failRound(nil)
        } catch {
            return self.failRound(ArchiveError(wrapping: error))
        }
    }

    /// - Returns: Nil if the timeline has changed meanwhile, or after an error that has not lasted, such as an election.
    private func read(
        _ watched: WatchedCluster, after tail: RevisionTail?, _ connector: any EtcdConnector, _ clock: any WallClock
    ) async throws -> RevisionBatch? {
        var reader = self.reader
        let (source, start) = (self.source, self.now)
        var result: Result<RevisionBatch, any Error>
        do {
            let batch = try await reader.read(watched, after: tail, at: source.endpoints, clock: clock) { @Sendable in
                connector.connect(to: [$0], timeout: $1, as: source.credentials)
            }
            result = .success(batch)
            self.unreadableSince = nil
        } catch {
            result = .failure(error)
            self.unreadableSince = self.unreadableSince ?? start
        }
        guard self.source.watched?.timelineID == watched.timelineID, !Task.isCancelled else { return nil }
        self.reader = reader
        if case .failure(is ArchiveError) = result, clock.now() - (self.unreadableSince ?? start) <= source.maxLag {
            return nil
        }
        return try result.get()
    }

    /// Copies what is new in a member's WAL.
    func round(now: Timestamp) -> Duration {
        guard self.beginRound(at: now) else { return self.pause }
        do throws(ArchiveError) {
            return self.finishRound(try self.archiver.round(following: self.source.log, commit: self.source.commit, now: now))
        } catch {
            return self.failRound(error)
        }
    }

    /// - Returns: Whether the archive may be written now.
    private func beginRound(at now: Timestamp) -> Bool {
        self.now = now
        self.mayHaveMoreRecords = false
        if let spooled = self.archiver.spooled, !spooled.isOnDisk(in: self.source.root, self.disk) { self.restart() }
        return !self.isClosed && !self.awaitsBucket && self.checkSpoolSpace()
    }

    /// Closes the archiver until the spool was compared with the store again.
    private func restart() {
        self.closeArchiver()
        self.stored = nil
        self.awaitsBucket = true
        self.spooled = nil
        self.keyLists = nil
    }

    /// Whether verification found a segment damaged in the store.
    private func isDamaged(_ segment: String, of location: ArchiveLocation) -> Bool {
        self.source.damagedSegments.contains("\(self.source.store.path)/\(SentArchive.folder(of: location))\(segment)")
    }

    /// - Parameter records: The revisions of an external cluster that the round added.
    private func finishRound(_ progress: LogArchiver.Progress, records: [RevisionRecord] = []) -> Duration {
        self.recordKeys(records, of: progress)
        self.observe(progress)
        self.mayHaveMoreRecords = !progress.isAtEndOfLog
        self.spooled = self.archiver.spooled
        self.closedEnd = nil
        self.spaceFailures = 0
        if progress.position.index >= progress.commit { self.spoolPause.end() }
        let location = self.spooled?.location
        self.writing.withLock { $0 = location }
        self.growth.add(progress.entries, of: progress.clusterID, forgettingThrough: self.newestSnapshotEntry ?? 0)
        // After downtime or a stall, entries are as old as that. The pause between two rounds is not counted.
        let isLate = self.now - progress.caughtUpAt > max(self.source.maxLag, self.pause * 2)
        if let local { self.remote.add(local, at: isLate ? progress.caughtUpAt : self.now) }
        return progress.position.index < progress.commit ? .zero : self.pause
    }

    private func failRound(_ error: ArchiveError?) -> Duration {
        self.writing.withLock { $0 = nil }
        self.closedEnd = nil
        if let error, error.isOutOfSpace {
            self.readClosedEnd()
            self.spoolPause.extend(because: error.message, at: self.now)
        } else {
            self.spoolPause.end()
        }
        if self.local == nil {
            let nowhere = LogPosition(index: 0, term: 0)
            self.local = ArchiveObservation(base: nowhere, position: nowhere, clusterID: "", openedAt: self.now)
        }
        self.local?.failure = error?.message
        self.local?.unreachablePath = error?.unreachablePath
        // Each attempt to write fills the volume again for a moment.
        self.spaceFailures = error?.isOutOfSpace == true ? self.spaceFailures + 1 : 0
        return Backoff(base: .seconds(1), cap: .seconds(8)).longestDelay(after: self.spaceFailures)
    }

    /// Copies the rest of the member's WAL. The rounds are counted, because a member that runs may never stop writing.
    nonisolated func catchUp(_ clock: any WallClock) async {
        for _ in 0..<64 {
            _ = await self.round(clock)
            guard await self.mayHaveMoreRecords else { return }
        }
    }

    /// Why the backup store may lack the last writes after a flush, as a sentence without its full stop; nil if it has them.
    var flushWarning: String? {
        if let unsent = self.unsent { return unsent }
        guard self.spooled == nil || self.local?.failure != nil || self.mayHaveMoreRecords || self.isPaused else { return nil }
        let what = self.source.watched == nil ? "entries of the WAL in \(self.source.log)" : "revisions"
        return "the last \(what) may not be archived: "
            + (self.spoolPause.cause ?? self.local?.failure ?? "the WAL or the backup store could not be read to the end")
    }

    /// Whether the bucket lacks entries of the spool, or has not said what it has.
    var awaitsUpload: Bool { self.awaitsBucket || self.unsent != nil || self.remote.isReadBackFailing }

    private var pause: Duration { min(max(self.source.maxLag / 8, .milliseconds(100)), .seconds(1)) }

    private func observe(_ progress: LogArchiver.Progress) {
        var observation = ArchiveObservation(
            base: progress.base, position: progress.position, clusterID: String(progress.clusterID, radix: 16),
            openedAt: progress.openedAt)
        observation.completeUntil = progress.completeUntil
        observation.runStart = progress.runStart
        observation.began = progress.began
        observation.disagreement = self.local?.disagreement
        observation.disagreementRevision = self.local?.disagreementRevision ?? .max
        if let before = self.local?.clusterID, !before.isEmpty, before != observation.clusterID {
            // Another cluster has taken its place: what the stream reported of the old one does not concern it.
            self.forgetStream()
            observation.disagreement = nil
        }
        if progress.position.index >= progress.commit, self.source.watched == nil { self.isReady = true }
        do throws(WatchAgreement.Disagreement) {
            if self.isReady {
                var matches: [([WatchEvent], UInt64)] = []
                try self.agreement.add(progress.entries, completeUntil: progress.completeUntil) { matches.append(($0, $1)) }
                for (events, entry) in matches { self.keyLists?.add(events, entry: entry) }
            }
        } catch {
            observation.disagreement = error.description
            observation.disagreementRevision = error.revision
        }
        self.local = observation
    }

    private func forgetStream() {
        self.agreement = WatchAgreement()
        self.nextRevision = 0
        self.isReady = false
    }

    /// Where the next watch starts; nil while the archive has not caught up, or the log has not grown.
    func nextWatch() -> (endpoints: [String], credentials: ClientCredentials?, revision: Int64)? {
        guard self.isReady, !self.source.endpoints.isEmpty else { return nil }
        let index = max(self.source.commit?.index ?? 0, self.local?.position.index ?? 0)
        if self.nextRevision > 0, self.lastWatch.index == index, self.lastWatch.skips > 0 {
            self.lastWatch.skips -= 1
            return nil
        }
        self.lastWatch = (index, 0)
        return (self.source.endpoints, self.source.credentials, self.nextRevision)
    }

    /// Starts the comparison after the revision of a linearizable read. The revision that a watch reports will not do: a member
    /// that lags reports an old one, and its stream would then repeat entries that were archived before the comparison began.
    func beginComparison(after header: ResponseHeader) {
        guard self.isReady, self.nextRevision == 0, String(header.clusterID, radix: 16) == self.local?.clusterID else { return }
        self.nextRevision = header.revision + 1
        self.comparisonStart = header.revision
    }

    /// Skips the revisions that the watch stream has not delivered. The comparison resumes at the cluster's current revision.
    func restartComparison() {
        self.nextRevision = 0
        self.agreement = WatchAgreement()
    }

    /// Receives a response of the watch stream.
    /// - Returns: Whether the stream has sent all that there was when it began.
    func receive(_ response: WatchResponse, at time: Timestamp) -> Bool {
        if response.canceled {
            // The history since was compacted, or etcd's users are on: it can no longer be compared.
            self.restartComparison()
            return true
        }
        // The stream belongs to the cluster before.
        guard self.nextRevision > 0 else { return true }
        if response.created {
            self.goal = response.header.revision
            self.events = []
            if self.nextRevision > self.goal { self.lastWatch.skips = 30 }
            return self.nextRevision > self.goal
        }
        self.events += response.events
        guard !response.fragment else { return false }
        self.agreement.add(self.events, at: time)
        if let last = self.events.last { self.nextRevision = last.kv.modRevision + 1 }
        self.events = []
        return self.nextRevision > self.goal
    }

    // MARK: Key lists

    private func recordKeys(_ records: [RevisionRecord], of progress: LogArchiver.Progress) {
        let location = self.archiver.spooled?.location
        if self.keyLists?.location != location { self.keyLists = location.map(KeyListRecorder.init) }
        for record in records { self.keyLists?.add(record.events, entry: UInt64(clamping: record.revision)) }
        if let closed = progress.closed, let marks = self.marks(of: closed.name) { self.keyLists?.close(closed, marks: marks) }
    }

    private func marks(of segment: String) -> [TimeMark]? {
        self.keyLists.flatMap { try? ArchiveRoot(self.source.root, disk: self.disk).directory($0.location).times(of: segment) }
    }

    /// The lists that the store lacks, of the segments that it has.
    func unstoredKeyLists(through end: ArchiveEnd) -> [(segment: String, list: KeyList)] {
        guard let keyLists, keyLists.location == end.location, let closed = end.closed else { return [] }
        return keyLists.finished.filter { $0.segment <= closed.name }
    }

    func forgetKeyLists(through segment: String, of location: ArchiveLocation) {
        if self.keyLists?.location == location { self.keyLists?.forget(through: segment) }
    }

    /// See ``LogArchives/recentKeyLists(of:through:)``. Nil while that revision is still to arrive.
    func recentKeyLists(through revision: Int64) -> [KeyList]? {
        guard let keyLists, let spooled else { return [] }
        if keyLists.revision ?? 0 >= revision { return self.marks(of: spooled.segment).map(keyLists.recentLists) ?? [] }
        // A comparison that has begun again skips the revisions up to its start.
        return self.nextRevision > 0 && self.comparisonStart < revision ? nil : []
    }

    // MARK: Spool space

    /// Whether the archive is behind because the spool had no room.
    var isPaused: Bool { self.spoolPause.isActive }

    /// How far the spool is durable, whether or not the last round succeeded.
    private var durableEnd: Spooled? { self.archiver.durableEnd(at: self.now) ?? self.closedEnd }

    /// Pauses archiving while the spool is at its limit or its volume at the reserve. Nothing is discarded: later entries stay
    /// with the members, and the archive continues without a gap if they still have them when there is room again.
    /// - Returns: Whether a round may run.
    private func checkSpoolSpace() -> Bool {
        self.usage = try? SpoolUsage(of: self.source.root, disk: self.disk)
        // If the spool cannot be read, the round reports that.
        guard let usage else { return true }
        let shortage = usage.shortage(limit: self.source.spoolLimit, self.reserve)
        // A closed segment is uploaded whole, which replaces its damaged pieces. The next one does not depend on them.
        let isBehindDamage = self.spooled.map { self.isDamaged($0.segment, of: $0.location) } ?? false
        self.archiver.closesEverySegment = shortage != nil || isBehindDamage
        guard let shortage else { return true }
        self.readClosedEnd()
        guard let end = self.durableEnd else { return true }
        // All that can be pruned is gone. The rest can go only after another segment is closed.
        let isUploaded = self.stored?.location == end.location && self.stored?.index ?? 0 >= end.position.index
        if isUploaded, usage.closedSegments[end.location, default: 0] <= 1 { return true }
        self.spoolPause.extend(because: shortage, at: self.now)
        return false
    }

    /// Lets the spool be uploaded and pruned without opening the archiver, which may need free space.
    private func readClosedEnd() {
        guard self.durableEnd == nil, let clusterID = self.sourceClusterID,
            let end = try? Spooled.read(self.source.root, of: clusterID, disk: self.disk, now: self.now)
        else { return }
        self.closedEnd = end
        if self.local == nil {
            self.spoolPause.archivedUntil = try? ArchiveRoot(self.source.root, disk: self.disk).directory(end.location)
                .lastMark()
        }
        let id = String(end.location.clusterID, radix: 16)
        var local =
            self.local.flatMap { $0.clusterID == id ? $0 : nil }
            ?? ArchiveObservation(
                base: LogPosition(index: end.location.base, term: 0), position: end.position, clusterID: id, openedAt: self.now)
        local.position = end.position
        local.completeUntil = local.completeUntil ?? end.completeUntil
        self.local = local
        self.remote.add(local, at: local.completeUntil ?? self.now)
    }

    /// The ID that the source's archives are named after; nil while there is no WAL to read it from.
    private var sourceClusterID: UInt64? {
        self.source.watched?.timelineID ?? LogIdentity.clusterID(ofLog: self.source.log, self.disk)
    }

    // MARK: Housekeeping

    /// What housekeeping works from; nil unless the store is known to have the archive that is being written.
    var housekeepingTask: (end: ArchiveEnd, kept: KeptSnapshots?)? {
        guard let stored, self.isWriting(stored.location) else { return nil }
        return (stored, self.source.kept)
    }

    nonisolated func isWriting(_ location: ArchiveLocation) -> Bool { self.writing.withLock { $0 == location } }

    func receive(_ report: HousekeepingWorker.Report, at now: Timestamp) {
        let before = self.housekeeping.findings
        self.housekeeping.receive(report, at: now)
        // A removed segment takes its time marks with it, which may have dated the oldest snapshot.
        let hasRemoved = before != nil && before?.start != self.housekeeping.findings?.start
        if hasRemoved || !report.news.isEmpty { self.remote.noteStoreChange() }
    }

    func takeLostSegment() -> UInt64? { self.lostSegment.take() }

    // MARK: The bucket

    /// The next step in sending the archive to its bucket.
    enum BucketTask: Sendable {
        case send(Spooled)
        /// To make the archive here continue what the bucket has of a cluster's log. The archiver waits for it.
        /// - Parameter canGoOn: Whether the archiver could go on without: there is an archive of that log here.
        case prepare(UInt64, canGoOn: Bool)
    }

    /// - Parameter isLast: Whether what is here is sent even where no round succeeds any more.
    /// - Returns: Nil where there is nothing.
    func errand(now: Timestamp, isLast: Bool = false) -> BucketTask? {
        guard !self.isClosed else { return nil }
        guard self.awaitsBucket else {
            return (self.durableEnd ?? (isLast ? self.spooled : nil)).map { .send($0) }
        }
        // Without a log there is nothing to archive yet.
        guard let clusterID = self.sourceClusterID else { return nil }
        do throws(BackupError) {
            let here = try ArchiveRoot(self.source.root, disk: self.disk).locations()
            return .prepare(clusterID, canGoOn: here.contains { $0.clusterID == clusterID })
        } catch {
            self.remote.receive(ArchiveError(error.message), at: now)
            return nil
        }
    }

    /// Whether the bucket has all that is here.
    var isSent: Bool { !self.awaitsBucket && self.local != nil && self.unsent == nil }

    /// Whether the archiver may go on, and has nothing to send yet.
    var needsRound: Bool { !self.awaitsBucket && self.spooled == nil && self.closedEnd == nil }

    /// What only this machine has of the log, for a person to read; nil where that is nothing.
    var unsent: String? { self.remote.unsent(of: self.local) }

    /// Lets the archiver go on though the bucket does not answer.
    func goOn() {
        self.awaitsBucket = false
    }

    /// - Parameter result: What was done to the archive here.
    func prepare(with result: Result<String?, ArchiveError>, canGoOn: Bool, at now: Timestamp) {
        guard !self.isClosed else { return }
        self.now = now
        switch result {
        case .success(let news):
            self.awaitsBucket = false
            guard news != nil else { return }
            // The archiver may not see again what the stream told of.
            self.forgetStream()
            self.remote.noteStoreChange()
        case .failure(let error):
            self.remote.receive(error, at: now)
            // What can go on without the bucket does so until it is asked again.
            if canGoOn { self.awaitsBucket = false }
        }
    }

    func receive(_ result: Result<ArchiveSender.Delivery, ArchiveError>, at now: Timestamp) {
        guard !self.isClosed else { return }
        self.now = now
        do throws(ArchiveError) {
            let delivery = try result.get()
            self.remote.receive(delivery, at: now)
            if let end = delivery.end, let closed = end.closed, closed != self.stored?.closed,
                self.isDamaged(closed.name, of: end.location)
            {
                self.remote.noteStoreChange()
            }
            self.stored = delivery.end
            // What has arrived need not be here any more.
            if let (location, index) = delivery.safe { self.prune(location, through: index) }
        } catch {
            self.remote.receive(error, at: now)
            if error.isRefused { self.stored = nil }
            if error.isConflict { self.restart() }
        }
    }

    func receive(_ result: Result<ArchiveSender.Confirmation, ArchiveError>, at now: Timestamp) {
        self.remote.receive(readBack: result.map(\.findings), at: now)
        guard case .success(let confirmation) = result else { return }
        self.lostSegment = confirmation.findings.lostSegment ?? self.lostSegment
        self.growth.stored = confirmation.stored
        if confirmation.findings.isTailInDoubt { self.stored = nil }
    }

    private func prune(_ location: ArchiveLocation, through index: UInt64) {
        guard let live = self.durableEnd?.location else { return }
        do throws(ArchiveError) {
            try self.archiver.pruneSpool(location, through: index, continuing: live)
        } catch {
            self.local?.failure = error.message
        }
    }

    /// How long to wait before the bucket is asked again.
    var sendingPause: Duration { max(self.pause, self.retryDelay) }

    /// Zero unless the last call failed.
    var retryDelay: Duration { self.remote.retryDelay }
}
