internal import Backups
internal import Codecs
internal import Platform
internal import Synchronization

/// Sends the archives of one cluster to a bucket, on a thread that may block for as long as a network takes.
actor ArchiveSender {
    /// What came of one call of the mirror.
    struct Delivery: Sendable {
        /// Nil while that is not known.
        var sent: ArchiveMirror.Sent?
        var end: ArchiveEnd?
        /// What is there and need not be here any more.
        var safe: Safe?
        /// What a person may want to know: sentences without their full stops.
        var news: [String] = []
    }

    /// Up to which entry an archive is in the bucket.
    struct Safe: Sendable, Hashable {
        var location: ArchiveLocation
        var through: UInt64
    }

    /// How long an archive that can go on without the bucket waits for its first answer.
    private static let timeout: Duration = .seconds(5)

    private let route: LogArchives.Source.Route
    private let bucket: BackupLocation
    private let buckets: (any BackupStores)?
    private let disk: any Disk
    private let thread: WorkerThread
    private var mirror: ArchiveMirror?

    nonisolated var unownedExecutor: UnownedSerialExecutor { unsafe self.thread.asUnownedSerialExecutor() }

    init(
        _ route: LogArchives.Source.Route, to bucket: BackupLocation, in buckets: (any BackupStores)?, disk: any Disk,
        on thread: WorkerThread
    ) {
        self.route = route
        self.bucket = bucket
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
        return await self.carryOut(errand, with: follower, clock)
    }

    /// Sends all that the bucket lacks, whether it is due or not, and tries again until it is there. Ends once the follower is
    /// closed.
    nonisolated func finish(with follower: LogArchiveFollower, _ clock: any WallClock) async {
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
            if canGoOn, !(await self.isAnswered(clock)) {
                await follower.goOn()
                return nil
            }
            let result = await self.prepare(clusterID, now: clock.now())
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

    private func files() throws(ArchiveError) -> PiecedFiles { try self.route.files(of: self.bucket, in: self.buckets) }

    private func prepare(_ clusterID: UInt64, now: Timestamp) -> Result<String?, ArchiveError> {
        // By now another may have opened what would be changed here.
        guard !Task.isCancelled else { return .failure(ArchiveError("archiving has stopped")) }
        return Result { () throws(ArchiveError) in try self.opened().prepare(clusterID, now: now) }
    }

    private func send(_ spooled: Spooled, isLast: Bool, now: Timestamp) -> Result<Delivery, ArchiveError> {
        Result { () throws(ArchiveError) in
            let mirror = try self.opened()
            var delivery = Delivery(sent: try mirror.upload(spooled, isLast: isLast, now: now))
            delivery.end = mirror.end
            delivery.safe = mirror.safe.map { Safe(location: $0.0, through: $0.through) }
            delivery.news = mirror.takeNews()
            return delivery
        }
    }

    private func opened() throws(ArchiveError) -> ArchiveMirror {
        if let mirror { return mirror }
        let mirror = ArchiveMirror(
            spool: self.route.root, files: try self.files(), cluster: self.route.cluster, disk: self.disk,
            settings: self.route.mirrorSettings)
        self.mirror = mirror
        return mirror
    }
}

extension LogArchives.Source.Route {
    var mirrorSettings: ArchiveMirror.Settings {
        var settings = ArchiveMirror.Settings()
        settings.lag = self.timeout ?? settings.lag
        settings.encoding = self.encoding
        return settings
    }

    /// The files of the store, which refuse changes once the writer has lost it.
    func files(of bucket: BackupLocation, in buckets: (any BackupStores)?) throws(ArchiveError) -> PiecedFiles {
        do throws(BackupError) {
            guard let files = try buckets?.files(of: bucket) else {
                throw BackupError(.refused, "\(bucket.path): buckets are not supported here")
            }
            let pieced = files as? PiecedFiles ?? PiecedFiles(files)
            return self.writer.map { pieced.fenced(for: $0) } ?? pieced
        } catch {
            throw ArchiveError(error.message)
        }
    }

    /// The path of the backup store. Without a bucket, the archives are in a directory of the store itself.
    var storePath: String { self.bucket?.path ?? String(self.root[..<(self.root.lastIndex(of: "/") ?? self.root.endIndex)]) }

    /// Checks ownership of a directory store that the archiver writes to itself. ``files(of:in:)`` checks any other.
    func requireDirectoryOwnership(on disk: any Disk) throws(BackupError) {
        guard self.bucket == nil, let writer else { return }
        try writer.requireOwnership(of: DirectoryFiles(path: "\(self.storePath)/", disk: disk))
    }
}
