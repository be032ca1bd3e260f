internal import Backups
internal import Codecs
internal import Platform
internal import Synchronization

/// Uploads the archives of one cluster to its backup store and reads them back, on a thread that may block for as long as a
/// network takes. The ``LogArchiveFollower`` says what to upload, and acts on the results.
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
    /// The last record that the store is known to have.
    private var storedOrigin: TimelineOrigin?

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

    // MARK: Finding the position

    /// Makes the spool continue what the store has; see ``ArchiveMirror/prepare(_:now:)``.
    /// - Parameters:
    ///   - hasSpool: Whether the spool has an archive of this cluster. It stays as it is if the store does not respond.
    ///   - isLast: Whether this is the final flush, which waits for no other cluster.
    /// - Returns: What was done to the spool, if anything; nil if the task was cancelled before it began.
    nonisolated func prepare(
        _ clusterID: UInt64, hasSpool: Bool, isLast: Bool, _ clock: any WallClock
    ) async -> Result<String?, ArchiveError>? {
        let limiter = isLast ? nil : self.limiter
        let isAnswered = hasSpool || limiter != nil ? await self.isAnswered(clock) : false
        if hasSpool, !isAnswered { return .success(nil) }
        guard !Task.isCancelled else { return nil }
        // A store that does not respond would only keep the others waiting.
        guard isAnswered, let limiter else { return await self.prepare(clusterID, now: clock.now()) }
        return .some(await limiter.run { await self.prepare(clusterID, now: clock.now()) })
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

    // MARK: Uploading what follows

    /// See ``ArchiveMirror/upload(_:isLast:now:)``.
    /// - Parameter origin: Is stored as soon as the store has an entry of its archive.
    func upload(
        _ spooled: Spooled, origin: TimelineOrigin? = nil, isLast: Bool, now: Timestamp
    ) -> Result<Delivery, ArchiveError> {
        do throws(ArchiveError) {
            let mirror = try self.opened()
            defer {
                self.readBack.expect(mirror.takeUploaded())
                mirror.files.releaseBytes()
            }
            var delivery = Delivery(sent: try mirror.upload(spooled, isLast: isLast, now: now))
            if let origin, origin != self.storedOrigin, let end = mirror.end, end.location == origin.location,
                end.index > end.location.base
            {
                try ArchiveError.wrapping { try origin.store(in: mirror.files.files) }
                self.storedOrigin = origin
                delivery.news = ["\(self.route.store.path) records the restore that began cluster \(origin.timelineID)"]
            }
            delivery.end = mirror.end
            delivery.safe = mirror.safe
            delivery.news += mirror.takeNews()
            return .success(delivery)
        } catch {
            // What it has seen meanwhile may be an empty mount point, and not the store.
            if error.isRefused { self.mirror = nil }
            return .failure(error)
        }
    }

    /// How long neither an upload nor a read-back is due; nil if that is not known.
    func timeUntilDue(_ end: Spooled, _ clock: any WallClock) -> Duration? {
        self.mirror?.timeUntilDue(end, now: clock.now()).map { min($0, self.readBackDue - clock.uptime()) }
    }

    /// Reads the store back, and forgets the position if the store has lost a piece before it.
    /// - Returns: Nil if that is not due, or the position is not known.
    func confirm(after snapshotEntry: UInt64?, at uptime: Duration, isLast: Bool) -> Result<Confirmation, ArchiveError>? {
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
