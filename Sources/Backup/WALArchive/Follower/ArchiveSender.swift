internal import Backups
internal import Codecs
internal import Platform
internal import Synchronization

/// Uploads the archives of one cluster to its backup store and reads them back, on a thread that may block for as long as a
/// network takes.
actor ArchiveSender {
    /// What came of one call of the mirror.
    struct Delivery: Sendable {
        /// Nil while that is not known.
        var sent: ArchiveMirror.Sent?
        var end: ArchiveEnd?
        /// What is there and need not be here any more.
        var safe: (ArchiveLocation, through: UInt64)?
        /// What a person may want to know: sentences without their full stops.
        var news: [String] = []
    }

    /// The result of reading the store back.
    struct Confirmation: Sendable {
        var findings: ArchiveReadBack.Findings
        /// The last entry of the newest snapshot, and the stored size of the closed segments after it.
        var stored: (entry: UInt64, bytes: Int64)?
    }

    /// How long an archive that can go on without the bucket waits for its first answer.
    private static let timeout: Duration = .seconds(5)

    private let route: LogArchives.Source.Route
    private let buckets: (any BackupStores)?
    private let disk: any Disk
    private let thread: WorkerThread
    private let limiter: StartupLimiter?
    private var mirror: ArchiveMirror?
    private lazy var readBack = ArchiveReadBack(storePath: self.route.store.path, spool: self.route.root, disk: self.disk)
    /// When the next read-back is due, by the clock's uptime.
    private var readBackDue = Duration.zero

    nonisolated var unownedExecutor: UnownedSerialExecutor { unsafe self.thread.asUnownedSerialExecutor() }

    init(
        _ route: LogArchives.Source.Route, in buckets: (any BackupStores)?, disk: any Disk, on thread: WorkerThread,
        limiter: StartupLimiter? = nil
    ) {
        self.limiter = limiter
        self.route = route
        self.buckets = buckets
        self.disk = disk
        self.thread = thread
    }

    /// Returns once nothing is under way on this thread that was begun before.
    func settle() {}

    /// Does what there is to do now.
    /// - Returns: What a person may want to know of it; nil where that is nothing.
    nonisolated func turn(with follower: LogArchiveFollower, _ clock: any WallClock) async -> String? {
        guard let errand = await follower.errand(now: clock.now()) else { return nil }
        var news = [await self.carryOut(errand, with: follower, clock)]
        if await self.findsTailInDoubt(for: follower, clock) {
            news.append("the end of the WAL archive in \(self.route.store.path) has changed, and is compared with the spool")
        }
        return news.allSatisfy { $0 == nil } ? nil : news.compactMap(\.self).joined(separator: "; ")
    }

    /// Sleeps until the next turn may have work.
    nonisolated func waitForWork(from follower: LogArchiveFollower, _ clock: any WallClock) async {
        if let end = await follower.steadyEnd, let delay = await self.timeUntilDue(end, clock) {
            await follower.uploadDue.wait(atMost: max(delay, .milliseconds(100)), clock)
        } else {
            try? await clock.sleep(for: await follower.sendingPause)
        }
    }

    private func timeUntilDue(_ end: Spooled, _ clock: any WallClock) -> Duration? {
        self.mirror?.timeUntilDue(end, now: clock.now()).map { min($0, self.readBackDue - clock.uptime()) }
    }

    /// Reads the store back if that is due, and tells the follower the result.
    /// - Returns: Whether the open segment must be compared with the spool.
    private nonisolated func findsTailInDoubt(
        for follower: LogArchiveFollower, _ clock: any WallClock, isLast: Bool = false
    ) async -> Bool {
        let entry = await follower.newestSnapshotEntry
        guard let result = await self.confirm(after: entry, at: clock.uptime(), isLast: isLast) else { return false }
        await follower.receive(result, at: clock.now())
        return (try? result.get())?.findings.isTailInDoubt == true
    }

    private func confirm(after snapshotEntry: UInt64?, at uptime: Duration, isLast: Bool) -> Result<Confirmation, ArchiveError>?
    {
        guard let mirror, let archive = mirror.liveArchive, isLast || uptime >= self.readBackDue else { return nil }
        let isLate = uptime - self.readBackDue >= ArchiveReadBack.interval
        self.readBackDue = (isLate ? uptime : self.readBackDue) + ArchiveReadBack.interval
        do {
            let findings = try self.readBack.run(on: archive, after: snapshotEntry ?? 0)
            // A new mirror reads the open segment again, and uploads what the store lacks of it.
            if findings.isTailInDoubt { self.mirror = nil }
            // Housekeeping, which would upload it again, has stopped.
            if isLast, findings.lostSegment != nil, let closed = archive.closed {
                _ = try archive.check(try archive.files.files.list(archive.folder), through: closed, needed: 0)
            }
            let bytes = snapshotEntry.map { (entry: $0, bytes: self.readBack.storedBytes(in: archive, after: $0)) }
            return .success(Confirmation(findings: findings, stored: bytes))
        } catch {
            return .failure(ArchiveError(wrapping: error))
        }
    }

    /// Sends all that the bucket lacks, whether it is due or not, and tries again until it is there. Ends once the follower is
    /// closed.
    nonisolated func finish(with follower: LogArchiveFollower, _ clock: any WallClock) async {
        await self.sendRest(of: follower, clock)
        // The spool may be deleted next, and is the only copy of a piece that the store has lost.
        if await self.findsTailInDoubt(for: follower, clock, isLast: true) { await self.sendRest(of: follower, clock) }
    }

    private nonisolated func sendRest(of follower: LogArchiveFollower, _ clock: any WallClock) async {
        var isNewest = false
        if await follower.needsRound { await follower.catchUp(clock) }
        while let errand = await follower.errand(now: clock.now(), isLast: true) {
            _ = await self.carryOut(errand, with: follower, clock, isLast: true)
            if await follower.isPaused, await follower.isSent {
                // The upload has made room for entries that only the member has.
                await follower.catchUp(clock)
                if await follower.isSent { try? await clock.sleep(for: .milliseconds(250)) }
            } else if await follower.isSent {
                if isNewest { return }
                // A member's log may have grown, and may be out of reach by now.
                await follower.catchUp(clock)
                isNewest = true
                if await follower.isSent { return }
            } else if await follower.needsRound {
                await follower.catchUp(clock)
            } else {
                try? await clock.sleep(for: min(max(await follower.retryDelay / 4, .milliseconds(250)), .seconds(4)))
            }
        }
    }

    /// - Parameter isLast: See ``ArchiveMirror/send(_:isLast:now:)``.
    private nonisolated func carryOut(
        _ errand: LogArchiveFollower.BucketTask, with follower: LogArchiveFollower, _ clock: any WallClock, isLast: Bool = false
    ) async -> String? {
        switch errand {
        case .send(let spooled):
            // A paused archiver waits for this upload, so nothing is held back.
            let isPaused = await follower.isPaused
            let result = await self.send(spooled, isLast: isLast || isPaused, now: clock.now())
            await follower.receive(result, at: clock.now())
            let news = (try? result.get())?.news ?? []
            return news.isEmpty ? nil : news.joined(separator: "; ")
        case .prepare(let clusterID, let canGoOn):
            let limiter = isLast ? nil : self.limiter
            let isAnswered = canGoOn || limiter != nil ? await self.isAnswered(clock) : false
            if canGoOn, !isAnswered {
                await follower.goOn()
                return nil
            }
            guard isLast || !Task.isCancelled else { return nil }
            // A store that does not respond would only keep the others waiting.
            let result =
                if isAnswered, let limiter { await limiter.run { await self.prepare(clusterID, now: clock.now()) } } else {
                    await self.prepare(clusterID, now: clock.now())
                }
            await follower.prepare(with: result, canGoOn: canGoOn, at: clock.now())
            return (try? result.get()) ?? nil
        }
    }

    private nonisolated func isAnswered(_ clock: any WallClock) async -> Bool {
        let isAnswered = Mutex(false)
        await within(Self.timeout, clock) {
            let response = await self.look()
            isAnswered.withLock { $0 = response }
        }
        return isAnswered.withLock { $0 }
    }

    private func look() -> Bool { (try? self.files().entries("archive/")) != nil }

    private func files() throws(ArchiveError) -> PiecedFiles { try self.route.files(in: self.buckets, on: self.disk) }

    private func prepare(_ clusterID: UInt64, now: Timestamp) -> Result<String?, ArchiveError> {
        // By now another may have opened what would be changed here.
        guard !Task.isCancelled else { return .failure(ArchiveError("archiving has stopped")) }
        self.mirror = nil
        defer { self.mirror?.files.releaseBytes() }
        return Result { () throws(ArchiveError) in try self.opened().prepare(clusterID, now: now) }
    }

    private func send(_ spooled: Spooled, isLast: Bool, now: Timestamp) -> Result<Delivery, ArchiveError> {
        do throws(ArchiveError) {
            let mirror = try self.opened()
            defer {
                self.readBack.expect(mirror.takeUploaded())
                mirror.files.releaseBytes()
            }
            var delivery = Delivery(sent: try mirror.upload(spooled, isLast: isLast, now: now))
            delivery.end = mirror.end
            delivery.safe = mirror.safe
            delivery.news = mirror.takeNews()
            return .success(delivery)
        } catch {
            // What it has seen meanwhile may be an empty mount point, and not the store.
            if error.isRefused { self.mirror = nil }
            return .failure(error)
        }
    }

    private func opened() throws(ArchiveError) -> ArchiveMirror {
        if let mirror { return mirror }
        let files = try self.files()
        var writer = self.route.writer
        writer?.requiredStoreID = self.route.storeID.value
        try ArchiveError.wrapping { try writer?.requireOwnership(of: files, isClaimRequired: true) }
        let mirror = ArchiveMirror(
            spool: self.route.root, files: files, cluster: self.route.cluster, disk: self.disk,
            settings: self.route.mirrorSettings)
        self.mirror = mirror
        return mirror
    }
}

extension LogArchives.Source.Route {
    var mirrorSettings: ArchiveMirror.Settings {
        var settings = ArchiveMirror.Settings()
        settings.lag = self.uploadDelay
        settings.encoding = self.encoding
        return settings
    }

    /// The files of the store, which refuse changes unless the writer is its recorded owner.
    func files(in buckets: (any BackupStores)?, on disk: any Disk) throws(ArchiveError) -> PiecedFiles {
        let files = try ArchiveError.wrapping { () -> any BackupFiles in
            guard self.store.isInBucket else { return DirectoryFiles(path: self.store.path, disk: disk) }
            guard let buckets else { throw BackupError(.refused, "\(self.store.path): buckets are not supported here") }
            return try buckets.files(of: self.store)
        }
        let pieced = files as? PiecedFiles ?? PiecedFiles(files)
        guard let writer else { return pieced }
        var fenced = FencedFiles(files: pieced.files, writer: writer, isClaimRequired: true)
        fenced.requiredStoreID = { [storeID] in storeID.value }
        return PiecedFiles(fenced, readsAtOnce: pieced.readsAtOnce)
    }
}
