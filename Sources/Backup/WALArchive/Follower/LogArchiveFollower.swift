internal import Backups
internal import EtcdWire
internal import Platform
internal import Synchronization

/// Runs one cluster's archiver on a thread that may block, and has an ``ArchiveSender`` upload its spool on another.
///
/// It does the I/O and passes the results between five state machines: ``SpoolState``, ``UploadState``, ``WatchComparison``,
/// ``ExternalReadState`` and ``HousekeepingState``.
actor LogArchiveFollower {
    let sender: ArchiveSender
    private let thread: WorkerThread
    private let archiver: LogArchiver
    private let disk: any Disk
    private let connector: (any EtcdConnector)?
    private let volumeReserve: FreeSpaceReserve
    /// The archive that the last round wrote to; nil if it failed, or the archiver is closed. Read by other threads.
    private let writing = Mutex<ArchiveLocation?>(nil)
    private var source: LogArchives.Source
    private var now = Timestamp(seconds: 0)
    private var isClosed = false
    private var isFlushing = false
    private var hasDelayedEntries = false

    private var spool = SpoolState()
    private var upload: UploadState
    private var comparison = WatchComparison()
    private var external = ExternalReadState()
    private var housekeeping = HousekeepingState()
    private var growth = ArchiveGrowth()
    /// Of the archive that is being written.
    private var keyLists: KeyListRecorder?
    /// The spool's size when this round began; nil if it cannot be read.
    private var usage: SpoolUsage?

    /// How many rounds in a row may skip the checks of the spool and of the member's WAL directory.
    private static let maxIdleRounds = 16
    private var idleRounds = 0
    /// What housekeeping was last woken for.
    private var housekeepingTrigger: HousekeepingTrigger?
    /// The newest result of polling the members, until a round takes it.
    private let polledCommit = Mutex<LogArchiver.Commit?>(nil)
    /// The state after the last ``step(_:)``. Read by other threads.
    private let published = Mutex<(archive: ArchiveObservation, maxLag: Duration)?>(nil)
    private let uploadDue = Wakeup()
    /// Signaled when the spool continues what the store has, so that rounds can begin.
    let prepared = Wakeup()
    let housekeepingDue = Wakeup()
    let watchDue = Wakeup()

    nonisolated var unownedExecutor: UnownedSerialExecutor { unsafe self.thread.asUnownedSerialExecutor() }

    init(
        _ source: LogArchives.Source, sender: ArchiveSender, disk: any Disk, on thread: WorkerThread,
        clock: (any WallClock)? = nil, connector: (any EtcdConnector)? = nil, reserve: FreeSpaceReserve = .standard
    ) {
        self.sender = sender
        self.volumeReserve = reserve
        self.connector = connector
        self.thread = thread
        self.source = source
        self.disk = disk
        var settings = LogArchiver.Settings()
        settings.uploadDelay = source.route.uploadDelay
        self.archiver = LogArchiver(root: source.root, cluster: source.cluster, disk: disk, settings: settings)
        self.archiver.clock = clock
        self.upload = UploadState(store: source.store.path, spool: source.root)
    }

    var observation: ArchiveObservation? {
        guard var seen = self.upload.status.observation(of: self.spool.observation, maxLag: self.source.maxLag, now: self.now)
        else { return nil }
        seen.bytesSinceSnapshot = self.source.newestSnapshotEntry.map(self.growth.bytes)
        if let end = self.durableEnd, let local = self.spool.observation, end.position == local.position,
            String(end.location.clusterID, radix: 16) == local.clusterID
        {
            seen.spool?.runStart = local.runStart
            seen.spool?.end = SpoolEnd(
                root: self.source.root, archive: end.location.name, segment: end.segment, logBytes: end.logBytes,
                timesBytes: end.timesBytes)
        }
        seen.hasDelayedEntries = self.hasDelayedEntries
        seen.timelineEnd = self.external.timelineEnd
        seen.sources = self.external.reader.sources
        self.spool.pause.add(to: &seen, uploadFailure: self.upload.status.lastFailure)
        self.housekeeping.add(to: &seen, of: self.upload.stored?.location, now: self.now)
        return seen
    }

    func close() {
        self.isClosed = true
        self.writing.withLock { $0 = nil }
        self.archiver.close()
        self.spool.forgetClosedEnd()
    }

    func redirect(to source: LogArchives.Source) -> ArchiveObservation? {
        if source.watched?.timelineID != self.source.watched?.timelineID {
            self.external.beginTimeline(source.watched, after: self.source.watched)
        }
        if source.origin != self.source.origin { self.uploadDue.signal() }
        self.source = source
        return self.publish()
    }

    /// Passes a polled commit index to the next round, without waking the thread.
    /// - Returns: The archive's last known state; nil if there is none, or it lags by more than `maxLag`.
    nonisolated func confirmCommit(_ index: UInt64, at time: Timestamp) -> ArchiveObservation? {
        self.polledCommit.withLock { $0 = LogArchiver.Commit(index: index, at: time) }
        guard let (archive, maxLag) = self.published.withLock({ $0 }) else { return nil }
        let lag = time - (archive.lacksSince ?? archive.completeUntil ?? archive.openedAt)
        return archive.position.index >= index || lag <= maxLag ? archive : nil
    }

    @discardableResult
    private func publish() -> ArchiveObservation? {
        let state = self.observation.map { (archive: $0, maxLag: self.source.maxLag) }
        self.published.withLock { $0 = state }
        return state?.archive
    }

    /// Runs a round, and wakes the tasks that it has made work for.
    /// - Returns: How long to wait before the next step.
    func step(_ clock: any WallClock) async -> Duration {
        if let polled = self.polledCommit.withLock({ $0.take() }), let commit = self.source.commit,
            polled.index >= commit.index, polled.time > commit.time
        {
            self.source.commit = LogArchiver.Commit(index: polled.index, at: polled.time, by: commit.member)
        }
        let before = self.uploadTrigger
        let idlePause = self.idleRound(clock)
        self.idleRounds = idlePause == nil ? 0 : self.idleRounds + 1
        let pause = if let idlePause { idlePause } else { await self.round(clock) }
        self.publish()
        // The first upload waits for the rounds to catch up. What it left out would be held back for a batch.
        if self.upload.stored == nil ? pause > .zero : self.uploadTrigger != before { self.uploadDue.signal() }
        if self.comparison.isWatchDue(newestEntry: self.spool.observation?.position.index ?? 0) { self.watchDue.signal() }
        self.wakeHousekeeping()
        return pause
    }

    /// Whether the next round may read megabytes: the spool's open segment, or the member's WAL up to the archive's end.
    var isOpening: Bool { self.source.watched == nil && (self.spool.observation == nil || self.spool.mayHaveMoreRecords) }

    /// - Returns: How long to wait before the next round; nil if a full one is needed.
    private func idleRound(_ clock: any WallClock) -> Duration? {
        guard self.idleRounds < Self.maxIdleRounds, self.isSteady else { return nil }
        self.now = clock.now()
        do throws(ArchiveError) {
            let progress = try self.archiver.idleRound(following: self.source.log, commit: self.source.commit, now: self.now)
            guard let progress else { return nil }
            _ = self.finishRound(progress)
        } catch {
            return self.failRound(error)
        }
        // Idle archives run at the same instants, so that one timer wakes all of them.
        let uptime = clock.uptime()
        return max(.milliseconds(1), self.pause * (Int(uptime / self.pause) + 1) - uptime)
    }

    /// Whether a member's WAL is being copied to the spool, with nothing in the way.
    private var isSteady: Bool {
        !self.isClosed && self.source.watched == nil && self.upload.phase == .uploading && !self.isPaused
            && self.archiver.spooled != nil
    }

    private var uploadTrigger: UploadTrigger {
        let end = self.archiver.spooled
        return UploadTrigger(
            location: end?.location, segment: end?.segment, isSent: end.map(self.upload.hasUploaded) ?? false,
            mayWait: self.isSteady)
    }

    private func wakeHousekeeping() {
        let trigger = self.housekeepingTask.map { end, kept in
            HousekeepingTrigger(
                location: end.location, closed: end.closed, kept: kept, lostSegment: self.upload.lostSegment,
                newestKeyList: self.keyLists?.finished.last?.segment)
        }
        if trigger != self.housekeepingTrigger { self.housekeepingDue.signal() }
        self.housekeepingTrigger = trigger
    }

    /// Copies what is new, from a member's WAL or from an external cluster.
    /// - Returns: How long to wait before the next round.
    func round(_ clock: any WallClock) async -> Duration {
        guard let watched = self.source.watched, let connector else { return self.round(now: clock.now()) }
        let pause = await self.round(watched, connector, clock)
        return max(pause, self.external.reader.retryDelay)
    }

    private func round(_ watched: WatchedCluster, _ connector: any EtcdConnector, _ clock: any WallClock) async -> Duration {
        guard self.beginRound(at: clock.now()), self.external.timelineEnd == nil else { return self.pause }
        do {
            let tail = try self.archiver.resume(
                timeline: watched.timelineID, isContinued: watched.continuesArchive, now: self.now)
            guard var batch = try await self.read(watched, after: tail, connector, clock), self.beginRound(at: clock.now())
            else {
                return self.pause
            }
            if let usage { batch.records = usage.fitting(batch.records, limit: self.source.spoolLimit, self.reserve) }
            guard let progress = try self.archiver.append(batch, now: self.now) else { return self.pause }
            return self.finishRound(progress, records: progress.isDelayed ? [] : batch.records)
        } catch let end as TimelineEnd {
            self.external.endTimeline(end)
            return self.failRound(nil)
        } catch {
            return self.failRound(ArchiveError(wrapping: error))
        }
    }

    /// - Returns: Nil if the timeline has changed meanwhile, or after an error that has not lasted, such as an election.
    private func read(
        _ watched: WatchedCluster, after tail: RevisionTail?, _ connector: any EtcdConnector, _ clock: any WallClock
    ) async throws -> RevisionBatch? {
        var reader = self.external.reader
        let (source, start) = (self.source, self.now)
        var result: Result<RevisionBatch?, any Error>
        do {
            let batch = try await reader.read(watched, after: tail, at: source.endpoints, clock: clock) { @Sendable in
                connector.connect(to: [$0], timeout: $1, as: source.credentials)
            }
            result = .success(batch)
            self.external.readSucceeded()
        } catch {
            let isReported = self.external.readFailed(error, startedAt: start, now: clock.now(), maxLag: source.maxLag)
            result = isReported ? .failure(error) : .success(nil)
        }
        guard self.source.watched?.timelineID == watched.timelineID, !Task.isCancelled else { return nil }
        self.external.reader = reader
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

    /// Adds what a restore has kept of the cluster, if its archive is still the open one.
    func append(_ restored: RestoredEntries, now: Timestamp) {
        guard self.beginRound(at: now) else { return }
        do throws(ArchiveError) {
            guard let progress = try self.archiver.append(restored, now: now) else { return }
            _ = self.finishRound(progress)
            self.uploadDue.signal()
        } catch {
            _ = self.failRound(error)
        }
    }

    /// - Returns: Whether the archive may be written now.
    private func beginRound(at now: Timestamp) -> Bool {
        self.now = now
        self.archiver.isFlushing = self.isFlushing || self.source.isUrgent
        self.spool.beginRound()
        if let spooled = self.archiver.spooled, !spooled.isOnDisk(in: self.source.root, self.disk) {
            self.upload.restart()
            self.closeArchiver()
        }
        return !self.isClosed && self.upload.phase == .uploading && self.checkSpoolSpace()
    }

    /// Closes the archiver until the spool was compared with the store again.
    private func closeArchiver() {
        self.writing.withLock { $0 = nil }
        self.archiver.close()
        self.spool.invalidate()
        self.keyLists = nil
    }

    /// - Parameter records: The revisions of an external cluster that the round added.
    private func finishRound(_ progress: LogArchiver.Progress, records: [RevisionRecord] = []) -> Duration {
        self.recordKeys(records, of: progress)
        let isReplaced = self.spool.roundSucceeded(progress, spooled: self.archiver.spooled)
        if isReplaced { self.comparison.reset() }
        self.compare(progress)
        let location = self.spool.spooled?.location
        self.writing.withLock { $0 = location }
        self.growth.add(progress.entries, of: progress.clusterID, forgettingThrough: self.source.newestSnapshotEntry ?? 0)
        self.hasDelayedEntries = progress.isDelayed || self.hasDelayedEntries && !progress.isAtEndOfLog
        // After downtime or a stall, entries are as old as that. The pause between two rounds is not counted.
        let isLate = self.now - progress.caughtUpAt > max(self.source.maxLag, self.pause * 2)
        if let local = self.spool.observation { self.upload.status.add(local, at: isLate ? progress.caughtUpAt : self.now) }
        return progress.position.index < progress.commit && !progress.isDelayed ? .zero : self.pause
    }

    private func failRound(_ error: ArchiveError?) -> Duration {
        self.writing.withLock { $0 = nil }
        self.spool.forgetClosedEnd()
        if error?.isOutOfSpace == true { self.readClosedEnd() }
        return self.spool.roundFailed(error, at: self.now)
    }

    /// Copies the rest of the member's WAL. The rounds are counted, because a member that runs may never stop writing.
    /// It leaves the thread between two of them, so that ``close()`` need not wait for all.
    @concurrent private nonisolated func catchUp(_ clock: any WallClock) async {
        for _ in 0..<64 {
            await self.flushRound(clock)
            guard await self.spool.mayHaveMoreRecords else { return }
        }
    }

    private func flushRound(_ clock: any WallClock) async {
        self.isFlushing = true
        _ = await self.round(clock)
        self.isFlushing = false
    }

    /// Why the backup store may lack the last writes after a flush, as a sentence without its full stop; nil if it has them.
    var flushWarning: String? {
        if let unsent = self.unsent { return unsent }
        guard
            self.spool.spooled == nil || self.spool.observation?.failure != nil || self.spool.mayHaveMoreRecords
                || self.isPaused
        else { return nil }
        let what = self.source.watched == nil ? "entries of the WAL in \(self.source.log)" : "revisions"
        return "the last \(what) may not be archived: "
            + (self.spool.pause.cause ?? self.spool.observation?.failure
                ?? "the WAL or the backup store could not be read to the end")
    }

    /// Whether the bucket lacks entries of the spool, or has not said what it has.
    var awaitsUpload: Bool { self.upload.phase == .preparing || self.unsent != nil || self.upload.status.isReadBackFailing }

    private var pause: Duration { min(max(self.source.maxLag / 8, .milliseconds(100)), .seconds(1)) }

    // MARK: The watch stream

    private func compare(_ progress: LogArchiver.Progress) {
        if progress.position.index >= progress.commit, self.source.watched == nil { self.comparison.archiveCaughtUp() }
        do throws(WatchAgreement.Disagreement) {
            let matches = try self.comparison.match(progress.entries, completeUntil: progress.completeUntil)
            for (events, entry) in matches { self.keyLists?.add(events, entry: entry) }
        } catch {
            self.spool.record(error)
        }
    }

    /// Where the next watch starts; nil while the archive has not caught up, or the log has not grown.
    func nextWatch() -> (endpoints: [String], credentials: ClientCredentials?, revision: Int64)? {
        guard !self.source.endpoints.isEmpty else { return nil }
        let index = max(self.source.commit?.index ?? 0, self.spool.observation?.position.index ?? 0)
        guard let revision = self.comparison.nextWatch(newestEntry: index) else { return nil }
        return (self.source.endpoints, self.source.credentials, revision)
    }

    /// Starts the comparison after the revision of a linearizable read. The revision that a watch reports will not do: a member
    /// that lags reports an old one, and its stream would then repeat entries that were archived before the comparison began.
    func beginComparison(after header: ResponseHeader) {
        guard String(header.clusterID, radix: 16) == self.spool.observation?.clusterID else { return }
        self.comparison.begin(after: header.revision)
    }

    /// Skips the revisions that the watch stream has not delivered. The comparison resumes at the cluster's current revision.
    func restartComparison() { self.comparison.restart() }

    /// Receives a response of the watch stream.
    /// - Returns: Whether the stream has sent all that there was when it began.
    func receive(_ response: WatchResponse, at time: Timestamp) -> Bool { self.comparison.receive(response, at: time) }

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
        guard let keyLists, let spooled = self.spool.spooled else { return [] }
        if keyLists.revision ?? 0 >= revision { return self.marks(of: spooled.segment).map(keyLists.recentLists) ?? [] }
        self.comparison.stopSkipping()
        self.watchDue.signal()
        // A comparison that has begun again skips the revisions up to its start.
        return self.comparison.covers(revision) ? nil : []
    }

    // MARK: Spool space

    /// Whether the archive is behind because the spool had no room.
    private var isPaused: Bool { self.spool.pause.isActive }

    /// How far the spool is durable, whether or not the last round succeeded.
    private var durableEnd: Spooled? { self.archiver.durableEnd(at: self.now) ?? self.spool.closedEnd }

    private var reserve: FreeSpaceReserve {
        var reserve = self.volumeReserve
        if let account = self.source.quota { reserve.quota = { account.shortage(writing: $0) } }
        return reserve
    }

    /// Pauses archiving while the spool is at its limit or its volume at the reserve. Nothing is discarded: later entries stay
    /// with the members, and the archive continues without a gap if they still have them when there is room again.
    /// - Returns: Whether a round may run.
    private func checkSpoolSpace() -> Bool {
        self.usage = try? SpoolUsage(of: self.source.root, disk: self.disk)
        // If the spool cannot be read, the round reports that.
        guard let usage else { return true }
        let shortage = usage.shortage(limit: self.source.spoolLimit, self.reserve)
        // A closed segment is uploaded whole, which replaces its damaged pieces. The next one does not depend on them.
        let isBehindDamage = self.spool.spooled.map { self.source.isDamaged($0.segment, of: $0.location) } ?? false
        self.archiver.closesEverySegment = shortage != nil || isBehindDamage
        guard let shortage else { return true }
        self.readClosedEnd()
        guard let end = self.durableEnd else { return true }
        // All that can be pruned is gone. The rest can go only after another segment is closed.
        if self.upload.hasUploaded(end), usage.closedSegments[end.location, default: 0] <= 1 { return true }
        self.spool.pause.extend(because: shortage, at: self.now)
        return false
    }

    /// Lets the spool be uploaded and pruned without opening the archiver, which may need free space.
    private func readClosedEnd() {
        guard self.durableEnd == nil, let clusterID = self.sourceClusterID,
            let end = try? Spooled.read(self.source.root, of: clusterID, disk: self.disk, now: self.now)
        else { return }
        if self.spool.observation == nil {
            self.spool.pause.archivedUntil = try? ArchiveRoot(self.source.root, disk: self.disk).directory(end.location)
                .lastMark()
        }
        let local = self.spool.record(closedEnd: end, at: self.now)
        self.upload.status.add(local, at: local.completeUntil ?? self.now)
    }

    /// The ID that the source's archives are named after; nil while there is no WAL to read it from.
    private var sourceClusterID: UInt64? {
        self.source.watched?.timelineID ?? LogIdentity.clusterID(ofLog: self.source.log, self.disk)
    }

    // MARK: Housekeeping

    /// What housekeeping works from; nil unless the store is known to have the archive that is being written.
    var housekeepingTask: (end: ArchiveEnd, kept: KeptSnapshots?)? {
        guard let stored = self.upload.stored, self.isWriting(stored.location) else { return nil }
        return (stored, self.source.kept)
    }

    nonisolated func isWriting(_ location: ArchiveLocation) -> Bool { self.writing.withLock { $0 == location } }

    func receive(_ report: HousekeepingWorker.Report, at now: Timestamp) {
        let before = self.housekeeping.findings
        self.housekeeping.receive(report, at: now)
        // A removed segment takes its time marks with it, which may have dated the oldest snapshot.
        let hasRemoved = before != nil && before?.start != self.housekeeping.findings?.start
        if hasRemoved || !report.news.isEmpty { self.upload.status.noteStoreChange() }
    }

    func takeLostSegment() -> UInt64? { self.upload.takeLostSegment() }

    // MARK: Uploading

    /// Finds the store's position if that is not known, or else uploads what follows it, and then reads the store back if that
    /// is due. Rounds continue while it waits for the sender.
    /// - Returns: A message for the log; nil if there is none.
    func sync(_ clock: any WallClock) async -> String? {
        guard var news = await self.send(isLast: false, clock) else { return nil }
        if await self.findsTailInDoubt(isLast: false, clock) {
            news.append("the end of the WAL archive in \(self.source.store.path) has changed, and is compared with the spool")
        }
        return news.isEmpty ? nil : news.joined(separator: "; ")
    }

    /// Sleeps until the next ``sync(_:)`` may have work.
    func waitForSync(_ clock: any WallClock) async {
        if self.isSteady, self.upload.status.retryDelay == .zero, let end = self.archiver.spooled,
            let delay = await self.sender.timeUntilDue(end, clock)
        {
            await self.uploadDue.wait(atMost: max(delay, .milliseconds(100)), clock)
        } else if self.isSteady || self.upload.stored == nil, self.upload.status.retryDelay == .zero {
            await self.uploadDue.wait(atMost: self.pause, clock)
        } else {
            try? await clock.sleep(for: self.syncPause)
        }
    }

    /// Uploads all that the store lacks, due or not, and tries again until it is there or the follower is closed.
    func flush(_ clock: any WallClock) async {
        await self.sendRest(clock)
        // The spool may be deleted next, and is the only copy of a piece that the store has lost.
        if await self.findsTailInDoubt(isLast: true, clock) { await self.sendRest(clock) }
    }

    private func sendRest(_ clock: any WallClock) async {
        var isNewest = false
        if self.needsRound { await self.catchUp(clock) }
        while await self.send(isLast: true, clock) != nil {
            if self.isPaused, self.isSent {
                // The upload has made room for entries that only the member has.
                await self.catchUp(clock)
                if self.isSent { try? await clock.sleep(for: .milliseconds(250)) }
            } else if self.isSent {
                if isNewest { return }
                // A member's log may have grown, and may be out of reach by now.
                await self.catchUp(clock)
                isNewest = true
                if self.isSent { return }
            } else if self.needsRound {
                await self.catchUp(clock)
            } else {
                try? await clock.sleep(for: min(max(self.upload.status.retryDelay / 4, .milliseconds(250)), .seconds(4)))
            }
        }
    }

    /// - Parameter isLast: Whether to upload also what is not due, and even if no round succeeds any more.
    /// - Returns: Messages for the log; nil if there is nothing to upload.
    private func send(isLast: Bool, _ clock: any WallClock) async -> [String]? {
        guard !self.isClosed else { return nil }
        guard self.upload.phase == .uploading else { return await self.prepare(isLast: isLast, clock) }
        guard let end = self.durableEnd ?? (isLast ? self.spool.spooled : nil) else { return nil }
        // A paused archiver waits for this upload, so nothing is held back.
        let result = await self.sender.upload(
            end, origin: self.source.origin, isLast: isLast || self.isPaused, now: clock.now())
        if !self.isClosed {
            self.now = clock.now()
            let source = self.source
            switch self.upload.uploaded(result, at: self.now, isDamaged: source.isDamaged) {
            case .prune(let location, let index)?: self.prune(location, through: index)
            case .closeArchiver?: self.closeArchiver()
            case nil: break
            }
        }
        return (try? result.get())?.news ?? []
    }

    /// Makes the spool continue what the store has. No round runs until then.
    private func prepare(isLast: Bool, _ clock: any WallClock) async -> [String]? {
        // Without a log there is nothing to archive yet.
        guard let clusterID = self.sourceClusterID else { return nil }
        let hasSpool: Bool
        do throws(BackupError) {
            hasSpool = try ArchiveRoot(self.source.root, disk: self.disk).locations().contains { $0.clusterID == clusterID }
        } catch {
            self.upload.status.receive(ArchiveError(error.message), at: clock.now())
            return nil
        }
        guard let result = await self.sender.prepare(clusterID, hasSpool: hasSpool, isLast: isLast, clock) else { return nil }
        if !self.isClosed {
            self.now = clock.now()
            // After a change, the archiver may not see the entries of the watched revisions again.
            if self.upload.prepared(result, hasSpool: hasSpool, at: self.now) { self.comparison.reset() }
            if self.upload.phase == .uploading { self.prepared.signal() }
        }
        guard case .success(let change?) = result else { return [] }
        return [change]
    }

    /// Reads the store back if that is due.
    /// - Returns: Whether the open segment must be compared with the spool.
    private func findsTailInDoubt(isLast: Bool, _ clock: any WallClock) async -> Bool {
        let entry = self.source.newestSnapshotEntry
        guard let result = await self.sender.confirm(after: entry, at: clock.uptime(), isLast: isLast) else { return false }
        self.upload.readBack(result.map(\.findings), at: clock.now())
        guard case .success(let confirmation) = result else { return false }
        self.growth.stored = confirmation.stored
        return confirmation.findings.isTailInDoubt
    }

    private func prune(_ location: ArchiveLocation, through index: UInt64) {
        guard let live = self.durableEnd?.location else { return }
        do throws(ArchiveError) {
            try self.archiver.pruneSpool(location, through: index, continuing: live)
        } catch {
            self.spool.pruningFailed(error)
        }
    }

    /// Whether the store has all that is here.
    var isSent: Bool { self.upload.phase == .uploading && self.spool.observation != nil && self.unsent == nil }

    /// Whether the archiver may go on, and has nothing to send yet.
    private var needsRound: Bool { self.upload.phase == .uploading && self.spool.spooled == nil && self.spool.closedEnd == nil }

    /// What only this machine has of the log, for a person to read; nil where that is nothing.
    var unsent: String? { self.upload.status.unsent(of: self.spool.observation) }

    /// How long to wait before the store is asked again.
    var syncPause: Duration { max(self.pause, self.upload.status.retryDelay) }
}
