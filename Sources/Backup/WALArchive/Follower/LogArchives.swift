package import Backups
package import Codecs
package import EtcdWire
package import Platform
internal import Synchronization

/// The archives of all clusters that want one, followed beside the reconcilers while this controller leads.
///
/// Each cluster's log is read from the data directory of one member; the cluster's watch stream is followed beside it, and
/// must tell the same. What to follow is said again at each look at a cluster, and what is not said any more is let go.
///
/// An archive is written to a spool on this host, and uploaded to the backup store from there. Each cluster has one thread
/// for writing, one for uploading and one for housekeeping, so that none of them waits for another.
package final class LogArchives: Sendable {
    /// The stores whose archives are being restored from, and must not be pruned.
    package let holds = BackupStoreHolds()
    private let disk: any Disk
    private let clock: any WallClock
    private let buckets: (any BackupStores)?
    private let tell: @Sendable (String) -> Void
    private let state = Mutex(State())
    /// By the spool's directory.
    private let threads = Mutex<[String: SpoolThreads]>([:])
    /// Separate, so that opening a spool does not wait behind downloads, nor a download behind housekeeping.
    private let limiters = (preparation: StartupLimiter(limit: 8), rounds: StartupLimiter(), housekeeping: StartupLimiter())

    /// How long a turn waits for a follower, whose thread may be blocked on the backup store.
    package static let timeout: Duration = .milliseconds(250)
    /// How long a reader waits for the watch stream.
    private static let keyListTimeout: Duration = .seconds(5)
    /// How long the watch stream and housekeeping wait if nothing wakes them.
    private static let idleInterval: Duration = .seconds(20)

    private struct State {
        var leads = false
        var followed: [String: Following] = [:]
    }

    /// Shared by successive followers of one spool, so that each begins only after the last call of the one before.
    private struct SpoolThreads {
        let writing = WorkerThread(named: "archives")
        let sending = WorkerThread(named: "archives.send")
        let housekeeping = WorkerThread(named: "archives.retain")
        /// How many followers have not ended yet, including those that were stopped.
        var users = 0
    }

    private struct Following {
        var route: Source.Route
        var follower: LogArchiveFollower
        let latest = LatestObservation()
        /// Separate from `latest`, so that a pending read never makes a turn skip its redirection.
        let redirection = LatestObservation()
        var tasks: [Task<Void, Never>]
        /// Which of the tasks uploads.
        var sending: Task<Void, Never>
        /// Logs a message after the cluster's namespace and name.
        var log: @Sendable (String) -> Void
    }

    /// What is to be followed for one cluster.
    package struct Source: Sendable, Hashable {
        /// What its archives are marked with.
        package var cluster: String
        /// The spool: the directory in which the cluster's archives are written.
        package var root: String
        /// The backup store that they are uploaded to.
        package var store: BackupLocation
        /// The directory of a member's log.
        package var log: String
        /// Client URLs of the members that run.
        package var endpoints: [String]
        /// What to show them.
        package var credentials: ClientCredentials?
        /// What that member said of its log, if it leads.
        package var commit: LogArchiver.Commit?
        package var maxLag: Duration
        /// What is to stay in the archives; nil while that is not certain.
        package var kept: KeptSnapshots?
        /// Who must own the backup store for the archive there to be changed; nil to skip that check.
        package var writer: StoreWriter?
        /// The ID that `store` must have for that; nil if any will do.
        package var storeID: String?
        /// How the archive is stored in `store`.
        package var encoding = Encoding.plain
        /// How many bytes may wait in `root` to be uploaded to `store`.
        package var spoolLimit = Int64.max
        /// What `root` counts against, where namespaces share the disk.
        package var quota: DiskQuota.Account?
        /// For an external cluster, whose revisions are read from `endpoints`. `log` and `commit` are not used then.
        package var watched: WatchedCluster?
        /// The last entry of the current timeline's newest snapshot; nil if there is none, or that is not known.
        package var newestSnapshotEntry: UInt64?
        /// The record to store beside the first archive of a restored timeline; nil if none is needed.
        package var origin: TimelineOrigin?
        /// The paths of the segments in `store` that verification found damaged.
        package var damagedSegments: Set<String> = []
        /// Whether a restore needs the entries, so that none waits for a leader. See ``CommitReportWait``.
        package var isUrgent = false

        package init(
            cluster: String, root: String, store: BackupLocation, log: String, endpoints: [String],
            credentials: ClientCredentials? = nil, commit: LogArchiver.Commit? = nil, maxLag: Duration,
            kept: KeptSnapshots? = nil, writer: StoreWriter? = nil
        ) {
            self.cluster = cluster
            self.root = root
            self.store = store
            self.log = log
            self.endpoints = endpoints
            self.credentials = credentials
            self.commit = commit
            self.maxLag = maxLag
            self.kept = kept
            self.writer = writer
        }

        /// Whether verification found a segment damaged in the store.
        func isDamaged(_ segment: String, of location: ArchiveLocation) -> Bool {
            self.damagedSegments.contains("\(self.store.path)/\(SentArchive.folder(of: location))\(segment)")
        }

        /// What is archived, and how it gets where: when that changes, it is begun anew.
        struct Route: Sendable, Hashable {
            var cluster: String
            var root: String
            var store: BackupLocation
            /// For how long an entry may wait to be uploaded.
            var uploadDelay: Duration
            var writer: StoreWriter?
            var encoding: Encoding
            let storeID = ExpectedStoreID()
        }

        var route: Route {
            // The rest of the allowed lag is for the upload. A bucket charges for each piece, and a directory does not.
            let delay = self.store.isInBucket ? min(self.maxLag * 3 / 5, .seconds(60)) : min(self.maxLag / 10, .seconds(1))
            return Route(
                cluster: self.cluster, root: self.root, store: self.store, uploadDelay: delay, writer: self.writer,
                encoding: self.encoding)
        }
    }

    /// - Parameters:
    ///   - disk: Has the members' logs, and reads by path what is in any backup store.
    ///   - buckets: Nil where there are none.
    ///   - tell: Is told what a person may want to know later: a sentence without its full stop.
    package init(
        disk: any Disk, clock: any WallClock, buckets: (any BackupStores)? = nil,
        tell: @escaping @Sendable (String) -> Void = { _ in }
    ) {
        self.disk = disk
        self.clock = clock
        self.buckets = buckets
        self.tell = tell
    }

    /// From here on, what is asked for is followed: nobody else does, for this controller leads.
    package func begin() {
        self.state.withLock { $0.leads = true }
    }

    /// Lets go of everything, so that another controller may go on.
    package func end() async {
        let all = self.state.withLock { state in
            defer { state = State() }
            return Array(state.followed.values)
        }
        for following in all { await self.stop(following) }
    }

    /// Whether a cluster's WAL is being archived.
    package func isFollowing(_ key: String) -> Bool { self.state.withLock { $0.followed[key] != nil } }

    /// Stops archiving one cluster.
    /// - Parameter limit: For how long the entries that its backup store lacks may be archived first.
    /// - Returns: The archive's state after that; nil if the limit is zero.
    @discardableResult
    package func end(_ key: String, sendingFor limit: Duration = .zero) async -> ArchiveObservation? {
        await self.finish(key, within: limit).archive
    }

    /// The same, for a caller that is about to delete the spool.
    /// - Returns: False if the time did not suffice to upload it.
    package func flush(_ key: String, within limit: Duration) async -> Bool { await self.finish(key, within: limit).isUploaded }

    private func finish(_ key: String, within limit: Duration) async -> (isUploaded: Bool, archive: ArchiveObservation?) {
        guard let following = self.state.withLock({ $0.followed.removeValue(forKey: key) }) else { return (true, nil) }
        var result: (isUploaded: Bool, archive: ArchiveObservation?) = (true, nil)
        if limit > .zero {
            await self.sendRest(of: following, within: limit)
            result = await (!following.follower.awaitsUpload, following.follower.observation)
        }
        await self.stop(following)
        return result
    }

    private func sendRest(of following: Following, within limit: Duration) async {
        for task in following.tasks { task.cancel() }
        let clock = self.clock
        let (follower, task) = (following.follower, following.sending)
        // Whoever ends was cancelled, as a rule, and could wait for nothing itself.
        await Task {
            await Platform.within(limit, clock) {
                await task.value
                await follower.flush(clock)
            }
            if let warning = await follower.flushWarning { following.log(warning) }
        }.value
    }

    private func stop(_ following: Following) async {
        for task in following.tasks { task.cancel() }
        await within(BackupThreads.responseTimeout, self.clock) { [follower = following.follower] in await follower.close() }
        Task {
            for task in following.tasks { await task.value }
            await following.follower.sender.settle()
            await following.follower.close()
            self.threads.withLock { [root = following.route.root] threads in
                threads[root]?.users -= 1
                if threads[root]?.users == 0 { threads[root] = nil }
            }
        }
    }

    /// Whether nothing is archived, and every follower that was stopped has ended.
    package var isIdle: Bool { self.threads.withLock(\.isEmpty) }

    /// The state of a cluster's archive; nil while none is followed.
    /// - Parameter limit: After this long, the last known state is returned.
    package func observation(
        of key: String, within limit: Duration = BackupThreads.responseTimeout
    ) async -> ArchiveObservation? {
        guard let following = self.state.withLock({ $0.followed[key] }) else { return nil }
        return await following.latest.refresh(within: limit, self.clock) { [follower = following.follower] in
            await follower.observation
        }
    }

    /// The key lists of a cluster that its backup store does not have yet. The last one ends at this revision or a later one.
    /// - Returns: None if the revisions are not being recorded, or do not arrive within a few seconds.
    package func recentKeyLists(of key: String, through revision: Int64) async -> [KeyList] {
        guard let follower = self.state.withLock({ $0.followed[key]?.follower }) else { return [] }
        let lists = Mutex<[KeyList]>([])
        await within(Self.keyListTimeout, self.clock) { [clock] in
            let deadline = clock.uptime() + Self.keyListTimeout
            while clock.uptime() < deadline {
                if let found = await follower.recentKeyLists(through: revision) { return lists.withLock { $0 = found } }
                guard (try? await clock.sleep(for: .milliseconds(50))) != nil else { return }
            }
        }
        return lists.withLock { $0 }
    }

    /// Nil unless the cluster's WAL is being archived.
    package func keyListWriter(of key: String) throws(ArchiveError) -> KeyListWriter? {
        guard let route = self.state.withLock({ $0.followed[key]?.route }) else { return nil }
        return KeyListWriter(files: try route.files(in: self.buckets, on: self.disk), encoding: route.encoding)
    }

    /// Archives a cluster's log from now on, and returns the state of the archive.
    /// - Parameter key: The cluster's place among all clusters, which another one may have taken since.
    package func follow(_ key: String, _ source: Source, _ connector: any EtcdConnector) async -> ArchiveObservation? {
        let former = self.state.withLock { state -> Following? in
            guard let following = state.followed[key], following.route != source.route else { return nil }
            return state.followed.removeValue(forKey: key)
        }
        if let former { await self.stop(former) }
        let following = self.state.withLock { state -> Following? in
            guard state.leads else { return nil }
            let route = state.followed[key]?.route ?? source.route
            route.storeID.set(source.storeID)
            if let following = state.followed[key] { return following }
            let threads = self.retainThreads(of: source.root)
            let sender = ArchiveSender(
                route, in: self.buckets, disk: self.disk, on: threads.sending,
                limiter: self.limiters.preparation)
            let follower = LogArchiveFollower(
                source, sender: sender, disk: self.disk, on: threads.writing, clock: self.clock, connector: connector)
            let worker = HousekeepingWorker(
                route, in: self.buckets, holds: self.holds, disk: self.disk,
                on: threads.housekeeping)
            let cluster = key.split(separator: "/").suffix(2).joined(separator: "/")
            let tell: @Sendable (String) -> Void = { [log = self.tell] in log("\(cluster): \($0)") }
            let sending = Task { [clock, tell] in
                // One that was let go may still be changing what is here.
                await sender.settle()
                await Self.send(follower, clock, tell)
            }
            let tasks = [
                sending,
                Task { [clock, limiters] in await Self.copy(follower, limiters.rounds, clock) },
                Task { [clock] in await Self.listen(follower, connector, clock) },
                Task { [clock, tell, limiters] in await Self.housekeep(follower, worker, limiters.housekeeping, clock, tell) },
            ]
            state.followed[key] = Following(route: route, follower: follower, tasks: tasks, sending: sending, log: tell)
            return state.followed[key]
        }
        guard let following else { return nil }
        return await following.redirection.refresh(within: Self.timeout, self.clock) { [follower = following.follower] in
            await follower.redirect(to: source)
        }
    }

    /// Has a replaced cluster's archive completed, before the WAL of its successor is followed. It does not wait for a slow disk.
    package func append(_ restored: RestoredEntries, to key: String) async {
        guard let follower = self.state.withLock({ $0.followed[key]?.follower }) else { return }
        await within(Self.timeout, self.clock) { [clock] in await follower.append(restored, now: clock.now()) }
    }

    /// Notes the cluster's commit index at a later time, under the leader that was last passed to ``follow(_:_:_:)``.
    /// - Returns: Whether the archive keeps up, and has no problem that is new since then.
    package func confirmCommit(_ index: UInt64, at time: Timestamp, of key: String) -> Bool {
        guard let following = self.state.withLock({ $0.followed[key] }),
            let archive = following.follower.confirmCommit(index, at: time)
        else { return false }
        let known = following.latest.value ?? following.redirection.value
        return archive.failure == nil && archive.loss == known?.loss && archive.disagreement == known?.disagreement
            && archive.storeChanges == known?.storeChanges
    }

    private func retainThreads(of root: String) -> SpoolThreads {
        self.threads.withLock { all in
            var threads = all[root] ?? SpoolThreads()
            threads.users += 1
            all[root] = threads
            return threads
        }
    }

    private static func send(
        _ follower: LogArchiveFollower, _ clock: any WallClock, _ tell: @escaping @Sendable (String) -> Void
    ) async {
        while !Task.isCancelled {
            if let news = await follower.sync(clock) { tell(news) }
            await follower.waitForSync(clock)
        }
    }

    private static func housekeep(
        _ follower: LogArchiveFollower, _ worker: HousekeepingWorker, _ limiter: StartupLimiter, _ clock: any WallClock,
        _ tell: @escaping @Sendable (String) -> Void
    ) async {
        var isFirst = true
        while !Task.isCancelled {
            await follower.housekeepingDue.wait(atMost: Self.idleInterval, clock)
            let report =
                isFirst
                ? await limiter.run { await worker.turn(with: follower, clock) } : await worker.turn(with: follower, clock)
            isFirst = isFirst && report.findings == nil
            for news in report.news { tell(news) }
            try? await clock.sleep(for: await worker.pause)
        }
    }

    private static func copy(_ follower: LogArchiveFollower, _ limiter: StartupLimiter, _ clock: any WallClock) async {
        await follower.prepared.wait()
        while !Task.isCancelled, await follower.isOpening {
            try? await clock.sleep(for: await limiter.run { await follower.step(clock) })
        }
        while !Task.isCancelled { try? await clock.sleep(for: await follower.step(clock)) }
    }

    /// Reads the watch stream in strides: each receives what happened since the last one in few responses, and then ends. A
    /// stream that stays open costs a response for every write, and many times what the archive costs. A stride has a fixed
    /// cost too, so it waits until enough entries have gathered, or a reader needs them.
    private static func listen(
        _ follower: LogArchiveFollower, _ connector: any EtcdConnector, _ clock: any WallClock
    ) async {
        var failures = 0
        while !Task.isCancelled {
            if let (endpoints, credentials, revision) = await follower.nextWatch() {
                let connection = connector.connect(to: endpoints, timeout: .seconds(5), as: credentials)
                if revision > 0 {
                    // Without fragments, whose cost to etcd grows with the square of their events.
                    let request = WatchCreateRequest(key: [0], rangeEnd: [0], startRevision: revision)
                    let error = await connection.watch(request, timeout: nil) { await follower.receive($0, at: clock.now()) }
                    failures = error == nil ? 0 : failures + 1
                    if error?.mayBeOversizedResponse == true { await follower.restartComparison() }
                } else if let read = try? await connection.range(RangeRequest(key: [0])) {
                    await follower.beginComparison(after: read.header)
                }
            }
            try? await clock.sleep(for: Backoff(base: .seconds(1), cap: .seconds(30)).longestDelay(after: max(1, failures)))
            if failures == 0 { await follower.watchDue.wait(atMost: Self.idleInterval, clock) }
        }
    }

}

/// The ID that a route's store must have. All instances are equal, so that learning the ID does not restart the archive.
final class ExpectedStoreID: Sendable, Hashable {
    private let id = Mutex<String?>(nil)

    var value: String? { self.id.withLock { $0 } }

    func set(_ id: String?) { self.id.withLock { $0 = id } }
    func hash(into hasher: inout Hasher) {}
    static func == (left: ExpectedStoreID, right: ExpectedStoreID) -> Bool { true }
}

/// The last state that a follower reported, for callers that must not wait for its thread.
private final class LatestObservation: Sendable {
    private let state = Mutex<(value: ArchiveObservation?, isPending: Bool)>((nil, false))

    var value: ArchiveObservation? { self.state.withLock { $0.value } }

    /// Asks for a new state, unless the last request is still pending, and returns the newest one there is after `limit`.
    func refresh(
        within limit: Duration, _ clock: any WallClock, _ ask: @escaping @Sendable () async -> ArchiveObservation?
    ) async -> ArchiveObservation? {
        let wasPending = self.state.withLock { state in
            defer { state.isPending = true }
            return state.isPending
        }
        if !wasPending {
            await within(limit, clock) {
                let value = await ask()
                self.state.withLock { $0 = (value, false) }
            }
        }
        return self.value
    }
}
