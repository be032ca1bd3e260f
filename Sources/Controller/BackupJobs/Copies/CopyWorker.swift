internal import BackupAccess
internal import Backups
internal import ClusterState
internal import ExternalBackups
internal import Platform
internal import Resources
internal import Synchronization
internal import WALArchive

/// Keeps one copy of a cluster's backups up to date, in three independent activities: sending the WAL from the spool, catching
/// up on WAL from the first store, and copying snapshots. So neither a large snapshot nor the first store makes the copy lag.
final class CopyWorker: Sendable {
    /// The schedule and the last result of one of the activities.
    private struct Lane<Input: Equatable & Sendable>: Sendable {
        var isRunning = false
        var input: Input?
        /// By the clock's uptime.
        var dueAt = Duration.zero
        var failures = 0
        var problem: BackupStoreProblem?

        /// Whether to run now. A change of the input does not end the delay after a failure.
        mutating func begin(_ input: Input, at uptime: Duration) -> Bool {
            guard !self.isRunning, uptime >= self.dueAt || self.failures == 0 && input != self.input else { return false }
            self.isRunning = true
            self.input = input
            return true
        }

        mutating func end(
            _ error: BackupError?, isDone: Bool, _ clock: any WallClock, period: Duration = RemoteListings.lifetime
        ) {
            self.isRunning = false
            self.failures = error == nil ? 0 : self.failures + 1
            self.problem = error.map { [since = self.problem?.since] in BackupStoreProblem($0, since: since ?? clock.now()) }
            let backoff = Backoff(base: .seconds(2), cap: .seconds(30)).longestDelay(after: self.failures)
            self.dueAt = clock.uptime() + (error != nil ? backoff : isDone ? period : .seconds(2))
        }
    }

    private struct SnapshotInput: Equatable {
        var snapshots: [String]
        var owner: SnapshotOwner
        var restoreSnapshots: [String]
        var permissions: [Bool]
        var changes: Int
        var damagedSegments: Set<String>
        var runStart: TimeMark?
    }

    private struct SpoolInput: Equatable {
        var position: LogPosition?
        var runStart: TimeMark?

        init(_ archive: ArchiveObservation?) {
            self.position = archive?.position
            self.runStart = archive?.runStart
        }
    }

    private struct CatchUpInput: Equatable {
        var timelines: Set<UInt64>
        /// Changes when the first store has a new archive, and so the end of the one before.
        var openedAt: Timestamp?
        var requests: Int
        var hasSpool: Bool
    }

    private struct State {
        var job: CopyJob?
        var updatedAt = Duration.zero
        var lacksSpoolSince: Duration?
        var isStopped = false
        var snapshotLane = Lane<SnapshotInput>()
        /// A snapshot that was received as it was taken. The lane waits, at most until this uptime, for a turn to see it in the
        /// first store. Otherwise that store would seem to be behind, and retention would act on an outdated job.
        var received: (name: String, until: Duration)?
        /// The timelines of the fallback snapshots that were added since the snapshot lane began its last listing.
        var fallbackTimelines: Set<String> = []
        var walLane = Lane<SpoolInput>()
        var catchUpLane = Lane<CatchUpInput>()
        /// Rises when the copy needs WAL that the spool does not have.
        var catchUpRequests = 0
        /// The uptimes before which nothing is uploaded from the spool, and a copy that is behind requests no catch-up.
        var nextUpload = Duration.zero
        var nextCatchUp = Duration.zero
        var observation: CopyObservation
        /// Set once the copy is listed and owned.
        var request: ArchiveCopier.Request?
        var writer: (owner: StoreWriter, writer: CopyWriter)?
        /// Rises when the listing of the copy's archives is out of date, and what it was for the last one.
        var changes = 0
        var listedChanges = 0
        /// The last snapshot for whose time the archives were listed again, and how many there have been. Unlike a change, that
        /// leaves the last listing in use, so the copy stays ready.
        var relistedSnapshot: String?
        var relistings = 0
        /// What the WAL was last pruned for, and when.
        var pruned: (kept: KeptSnapshots, at: Duration)?
        /// The snapshots that are damaged in the first store, by name, and when that was found.
        var damaged: [String: (message: String, at: Duration)] = [:]

        /// Asks for a listing once the copy has the time mark at which the recovery window begins, if the listing lacks it.
        /// A snapshot can arrive before its last entry does. It is then dated by when it was taken, which is earlier than that
        /// mark, and a restore refuses the time between the two.
        mutating func relistIfWindowHasMoved() {
            guard let reached = self.observation.archive,
                let oldest = self.observation.snapshots?.snapshots.first(where: { $0.labels.clusterID == reached.clusterID }),
                oldest.lastEntry <= reached.position.index, oldest.name != self.relistedSnapshot
            else { return }
            let listed = self.observation.archives.segments.filter { $0.clusterID == reached.clusterID }
            guard listed.contains(where: { $0.after < oldest.lastEntry }),
                listed.allSatisfy({ $0.seenAt[oldest.lastEntry] == nil })
            else { return }
            self.relistedSnapshot = oldest.name
            self.relistings += 1
        }
    }

    /// Work stops when no turn has come for this long: another controller may be the leader by now.
    private static let maxJobAge = Duration.seconds(300)
    private static let retryInterval = Duration.seconds(3600)

    let location: CopyLocation
    let source: BackupLocation
    private let stores: StoreAccess
    private let listings: ArchiveListings
    private let clock: any WallClock
    private let state: Mutex<State>

    init(_ location: CopyLocation, of source: BackupLocation, stores: StoreAccess) {
        self.location = location
        self.source = source
        self.stores = stores
        self.listings = ArchiveListings(disk: stores.disk, clock: stores.clock)
        self.clock = stores.clock
        var observation = CopyObservation(name: location.name)
        observation.observedSince = stores.clock.now()
        self.state = Mutex(State(observation: observation))
    }

    var observation: CopyObservation {
        self.state.withLock { state in
            var observation = state.observation
            observation.archives.isCurrent = observation.archives.isCurrent && state.changes == state.listedChanges
            observation.failure = state.walLane.problem ?? state.catchUpLane.problem ?? state.snapshotLane.problem
            observation.sourceDamage =
                state.job?.snapshots.last.flatMap { state.damaged[$0.name]?.message } ?? observation.sourceDamage
            return observation
        }
    }

    func update(_ job: CopyJob) {
        let (uptime, now) = (self.clock.uptime(), self.clock.now())
        self.state.withLock { state in
            // A listing from before the mode was set lacks the earlier cluster's WAL.
            if job.cluster.comparesCopies, state.job?.cluster.comparesCopies == false {
                state.observation.snapshots = nil
                state.observation.observedSince = now
            }
            state.job = job
            state.updatedAt = uptime
            state.lacksSpoolSince = job.spool == nil ? state.lacksSpoolSince ?? uptime : nil
            // Nothing was written since, so the copy is as complete as the spool.
            if let reached = state.observation.archive, let spooled = job.spool?.archive,
                reached.clusterID == spooled.clusterID,
                SpoolInput(reached) == SpoolInput(spooled)
            {
                state.observation.archive = spooled
            }
        }
    }

    /// Shows a snapshot at once, because the next listing may wait behind a read from a first store that hangs.
    func add(_ snapshot: SnapshotManifest) {
        self.state.withLock { state in
            state.observation.snapshots?.snapshots.removeAll { $0.name == snapshot.name }
            state.observation.snapshots?.snapshots.append(snapshot)
            state.fallbackTimelines.insert(snapshot.labels.clusterID)
            state.snapshotLane.input = nil
        }
    }

    func stop() { self.state.withLock { $0.isStopped = true } }

    private var mayContinue: Bool {
        let uptime = self.clock.uptime()
        return self.state.withLock { !$0.isStopped && uptime - $0.updatedAt < Self.maxJobAge }
    }

    /// Blocks.
    private func fencedFiles(_ job: CopyJob) throws(BackupError) -> FencedFiles {
        let files = try self.stores.files(of: self.location.store)
        var fenced = FencedFiles(
            files: (files as? PiecedFiles)?.files ?? files, writer: job.owner.writer, isClaimRequired: true)
        fenced.requiredStoreID = { [weak self] in self?.state.withLock { $0.job?.owner.storeID } }
        return fenced
    }

    // MARK: The WAL

    /// Sends until the copy has what the last turn observed. An idle cluster may not have another turn soon.
    func keepSendingWAL() async {
        while let pause = await self.sendWAL() {
            guard (try? await self.clock.sleep(for: pause)) != nil else { return }
        }
    }

    /// Sends new WAL from the spool, if that is due and not running.
    /// - Returns: The time until the next upload may start; nil unless it has reached the end of the spool.
    @discardableResult
    func sendWAL() async -> Duration? {
        guard self.mayContinue else { return nil }
        let uptime = self.clock.uptime()
        let started = self.state.withLock { state -> (CopyJob, UInt64)? in
            guard let job = state.job, job.cluster.spec.backup?.archive != nil,
                state.request != nil || state.observation.isOwned
            else {
                if !state.walLane.isRunning { state.walLane = Lane() }
                return nil
            }
            guard uptime >= state.nextUpload, state.walLane.begin(SpoolInput(job.spool?.archive), at: uptime) else {
                return nil
            }
            return (job, state.observation.snapshots?.snapshots.last?.lastEntry ?? 0)
        }
        guard let (job, newestEntry) = started else { return nil }
        do {
            let outcome = try await blocking {
                try self.writer(job).send(
                    through: job.spool?.end, encoding: job.paths.encoding, newestEntry: newestEntry, now: self.clock.now(),
                    uptime: uptime)
            }
            self.state.withLock { state in
                let isBehind = job.spool != nil && !outcome.isReached
                if outcome.isReached {
                    state.observation.archive = job.spool?.archive
                    state.nextUpload = uptime + job.uploadInterval
                    state.relistIfWindowHasMoved()
                }
                if outcome.hasFoundLoss || isBehind && !state.catchUpLane.isRunning && uptime >= state.nextCatchUp {
                    state.catchUpRequests += 1
                }
                state.walLane.end(nil, isDone: !isBehind, self.clock)
            }
            return outcome.isReached ? job.uploadInterval : nil
        } catch {
            self.state.withLock { $0.walLane.end(BackupError(wrapping: error), isDone: false, self.clock) }
            return nil
        }
    }

    /// Copies the WAL that the copy lacks from the first store, if that is due and not running.
    /// - Returns: Whether it has run to its end.
    func catchUp() async -> Bool {
        let uptime = self.clock.uptime()
        let started = self.state.withLock { state -> (CopyJob, ArchiveCopier.Request)? in
            guard let job = state.job, job.mayCopy, var request = state.request,
                String(request.timeline, radix: 16) == job.cluster.status.currentTimeline
            else {
                state.catchUpLane.problem = nil
                return nil
            }
            // A controller that has just started opens its spool within a few turns.
            request.hasSpool = uptime - (state.lacksSpoolSince ?? uptime) < .seconds(20)
            let input = CatchUpInput(
                timelines: Set(request.oldestEntries.keys).union([request.timeline]),
                openedAt: job.archive?.openedAt ?? state.catchUpLane.input?.openedAt, requests: state.catchUpRequests,
                hasSpool: request.hasSpool)
            return state.catchUpLane.begin(input, at: uptime) ? (job, request) : nil
        }
        guard let (job, request) = started else { return false }
        do {
            let (damage, hasChanged) = try await blocking {
                let copier = ArchiveCopier(from: try self.stores.files(of: self.source), to: try self.writer(job))
                try copier.run(request)
                return (copier.sourceDamage, copier.hasChanged)
            }
            self.state.withLock { state in
                state.observation.sourceDamage = damage
                state.nextCatchUp = self.clock.uptime() + (hasChanged ? .zero : .seconds(30))
                state.catchUpLane.end(nil, isDone: true, self.clock, period: Self.retryInterval)
                state.walLane.input = nil
            }
            return true
        } catch {
            self.state.withLock { $0.catchUpLane.end(BackupError(wrapping: error), isDone: false, self.clock) }
            return false
        }
    }

    /// The writer that both WAL activities share. Blocks.
    private func writer(_ job: CopyJob) throws(BackupError) -> CopyWriter {
        let owner = job.owner.writer
        if let known = self.state.withLock({ $0.writer }), known.owner == owner { return known.writer }
        let readsAtOnce = (try self.stores.files(of: self.location.store) as? PiecedFiles)?.readsAtOnce ?? 1
        let writer = CopyWriter(
            try self.fencedFiles(job), readsAtOnce: readsAtOnce, disk: self.stores.disk,
            mayContinue: { [weak self] in self?.mayContinue ?? false },
            onChange: { [weak self] in self?.noteChange() })
        return self.state.withLock { state in
            if let known = state.writer, known.owner == owner { return known.writer }
            state.writer = (owner, writer)
            return writer
        }
    }

    private func noteChange() { self.state.withLock { $0.changes += 1 } }

    // MARK: Snapshots and retention

    /// Takes the snapshot lane for ``receive(_:from:_:)``, which must follow.
    /// - Returns: Nil if the lane is busy or failing, or the copy is not known to be the cluster's.
    func reserveSnapshotLane() -> CopyJob? {
        self.state.withLock { state -> CopyJob? in
            guard let job = state.job, job.mayCopy, let listing = state.observation.snapshots, listing.conflict == nil,
                !state.snapshotLane.isRunning, state.snapshotLane.failures == 0
            else { return nil }
            state.snapshotLane.isRunning = true
            return job
        }
    }

    /// Stores a snapshot as it is taken, and releases the lane. After a failure, the catch-up retries and reports the cause.
    func receive(_ snapshot: PendingSnapshot, from relay: SnapshotRelay, _ job: CopyJob) async {
        let isStored = (try? await self.store(snapshot, from: relay, job)) ?? false
        relay.cancel()
        let until = self.clock.uptime() + .seconds(30)
        self.state.withLock { state in
            if isStored { state.received = (snapshot.name, until) }
            state.snapshotLane.isRunning = false
            state.snapshotLane.input = nil
        }
    }

    private func store(_ snapshot: PendingSnapshot, from relay: SnapshotRelay, _ job: CopyJob) async throws -> Bool {
        let opened = self.stores.store(self.location.store)
        guard self.mayContinue, job.wants(snapshot, in: try await opened.list(of: job.owner)),
            let store = try await opened.claimed(by: job.owner) as? FileSnapshotStore
        else { return false }
        // Stores may share a file system, where a copy must not take the space that the first store needs.
        let (total, overflows) = snapshot.sizeBytes.multipliedReportingOverflow(by: Int64(job.paths.copies.count + 1))
        try await store.requireSpace(for: overflows ? .max : total)
        try await store.receive(snapshot.name, isEncoded: snapshot.isEncoded, from: relay) { self.mayContinue }
        return true
    }

    /// Lists the copy, copies snapshots and applies retention, if that is due and not running.
    func copySnapshots() async {
        let uptime = self.clock.uptime()
        let isStarted = self.state.withLock { state in
            guard let job = state.job else { return false }
            if let (name, until) = state.received, uptime < until, job.mayCopy,
                !job.snapshots.contains(where: { $0.name == name })
            {
                return false
            }
            state.received = nil
            let input = SnapshotInput(
                snapshots: job.snapshots.map(\.name), owner: job.owner,
                restoreSnapshots: job.cluster.status.backup.restoreSnapshots,
                permissions: [job.mayCopy, job.mayRemove, job.archive == nil, job.cluster.comparesCopies],
                changes: state.changes + state.relistings,
                damagedSegments: job.damagedSegments, runStart: state.observation.archive?.runStart)
            return state.snapshotLane.begin(input, at: uptime)
        }
        guard isStarted else { return }
        var failure: BackupError?
        do {
            while self.mayContinue, let job = self.state.withLock({ $0.job }), try await self.step(job) {}
        } catch {
            failure = BackupError(wrapping: error)
        }
        self.state.withLock { $0.snapshotLane.end(failure, isDone: $0.observation.archives.isCurrent, self.clock) }
    }

    /// Lists the copy, and makes one change.
    /// - Returns: Whether it has changed the snapshots, so that they must be listed again.
    private func step(_ job: CopyJob) async throws -> Bool {
        self.state.withLock { $0.fallbackTimelines = [] }
        let listing = await self.stores.retentionRecorder.update(
            try await self.list(job), in: self.stores.store(self.location.store), for: job.owner)
        let uptime = self.clock.uptime()
        let damaged = self.state.withLock { state in
            state.damaged = state.damaged.filter { uptime - $0.value.at < Self.retryInterval }
            return state.damaged
        }
        let missing = job.missing(from: listing).filter { damaged[$0.name] == nil }
        self.state.withLock { $0.request = job.walRequest(listing, missing: missing) }
        let copy = try await self.publish(listing, job)
        guard job.mayCopy, listing.conflict == nil else { return false }
        let broken = job.snapshots.filter { listing.damaged["\($0.name).manifest.json"] != nil && damaged[$0.name] == nil }
        do {
            for snapshot in missing.prefix(1) + broken where try await self.copy(snapshot, job) { return true }
            if !listing.snapshots.isEmpty { try await self.copyRecords(job) }
        } catch {
            // A copy that is full accepts nothing before retention has made room.
            if (try? await self.applyRetention(listing, copy, missing: missing, job)) == true { return true }
            throw error
        }
        return try await self.applyRetention(listing, copy, missing: missing, job)
    }

    /// - Returns: Whether it has removed snapshots.
    private func applyRetention(
        _ listing: SnapshotListing, _ copy: CopyObservation, missing: [SnapshotManifest], _ listedJob: CopyJob
    ) async throws -> Bool {
        if let failure = copy.archives.failure { throw BackupError(.unavailable, failure) }
        // Copying may have taken minutes, in which the policy, the pins or the restores have changed.
        guard !self.stores.archives.holds.isHeld(self.location.store.path), let job = self.state.withLock({ $0.job }),
            job.owner.retentionPolicy == listedJob.owner.retentionPolicy, job.damagedSegments == listedJob.damagedSegments
        else { return false }
        let expired = job.expired(in: copy)
        var rest = listing
        if !expired.isEmpty {
            try await self.stores.store(self.location.store).claimed(by: job.owner).remove(expired)
            rest.snapshots.removeAll(where: Set(expired).contains)
            self.state.withLock { $0.observation.snapshots = rest }
        }
        if copy.archives.isCurrent, let kept = job.kept(in: rest, missing: missing) { try await self.prune(to: kept, job) }
        return !expired.isEmpty
    }

    private func list(_ job: CopyJob) async throws(BackupError) -> SnapshotListing {
        let store = self.stores.store(self.location.store)
        let listing = try await store.tend(job.owner)
        // The first store has passed from that cluster to this one, and so does its copy.
        guard job.mayCopy, case .otherCluster(let uid)? = listing.conflict,
            job.snapshots.contains(where: { $0.labels.originUID == uid })
        else { return listing }
        var successor = job.owner
        successor.succession = .supersedesAny
        successor.predecessorUID = uid
        return try await store.tend(successor)
    }

    /// Lists the copy's archives if that is due, and makes both listings what turns see.
    private func publish(_ listing: SnapshotListing, _ job: CopyJob) async throws -> CopyObservation {
        let (changes, relistings, reached) = self.state.withLock { ($0.changes, $0.relistings, $0.observation.archive) }
        var archives = ArchiveListing()
        if job.cluster.spec.backup?.archive != nil, job.cluster.status.currentTimeline != nil || job.cluster.comparesCopies {
            // Only what the copy has reached may outdate its listing.
            let none = LogPosition(index: 0, term: 0)
            var key = ArchiveObservation(
                base: none, position: reached?.position ?? none, clusterID: reached?.clusterID ?? "", openedAt: self.clock.now()
            )
            key.runStart = reached?.runStart
            key.completeUntil = reached?.completeUntil
            key.storeChanges = changes + relistings
            archives = await self.listings.listing(
                of: try job.paths.reading(copy: self.location.name), listing.archiveBases(for: job.cluster), archive: key,
                damaged: job.damagedSegments,
                waits: true)
        }
        self.state.withLock { state in
            state.observation.snapshots = listing
            state.observation.archives = archives
            state.listedChanges = changes
        }
        return self.observation
    }

    /// A snapshot that is damaged or gone is left out for an hour.
    /// - Returns: Whether the copy must be listed again.
    private func copy(_ snapshot: SnapshotManifest, _ job: CopyJob) async throws -> Bool {
        let source = try await blocking { try self.stores.files(of: self.source) }
        guard let store = try await self.stores.store(self.location.store).claimed(by: job.owner) as? FileSnapshotStore else {
            return false
        }
        do throws(BackupError) {
            // While a read hangs, a fallback snapshot may begin a later timeline, which this one must not follow in the chain.
            return try await store.copy(snapshot, from: source) {
                self.mayContinue && self.state.withLock { $0.fallbackTimelines.isSubset(of: [snapshot.labels.clusterID]) }
            }
        } catch {
            guard error.code == .damaged || error.code == .notFound else { throw error }
            let uptime = self.clock.uptime()
            self.state.withLock { $0.damaged[snapshot.name] = (error.message, uptime) }
            return true
        }
    }

    /// Copies what a new controller and a new control plane host need besides the data.
    private func copyRecords(_ job: CopyJob) async throws {
        let writer = job.owner.writer
        let record = try await blocking {
            let source = try self.stores.files(of: self.source)
            if job.cluster.spec.external != nil {
                try StoreRecord.copyLineage(of: writer.cluster, from: source, to: try self.fencedFiles(job))
            }
            // Read first and written last, so that it never describes a version that the copy lacks.
            let hosts = job.cluster.spec.external == nil ? nil : try? HostFilesRecord(of: writer.cluster, in: source)
            if job.cluster.spec.external?.hostFiles.isEmpty == false {
                try HostFileStore(of: writer.cluster, in: try self.fencedFiles(job))
                    .copyVersions(from: HostFileStore(of: writer.cluster, in: source))
            }
            try hosts?.write(of: writer.cluster, to: try self.fencedFiles(job))
            return try RecordFile.record(of: writer.uid, in: source)
        }
        if let record { try await self.stores.store(self.location.store).keep(record.bytes, of: writer) }
    }

    private func prune(to kept: KeptSnapshots, _ job: CopyJob) async throws {
        let uptime = self.clock.uptime()
        let last = self.state.withLock { $0.pruned }
        guard last?.kept != kept || uptime - (last?.at ?? .zero) >= Self.retryInterval,
            let timeline = job.cluster.status.currentTimeline.flatMap({ UInt64($0, radix: 16) })
        else { return }
        try await blocking {
            let root = ArchiveRoot(of: try self.fencedFiles(job), disk: self.stores.disk).readingPieces
            try Retirement(root: root, cluster: "\(job.owner.key)/\(job.owner.uid)").run(kept, timeline: timeline) {
                self.mayContinue && !self.stores.archives.holds.isHeld(self.location.store.path)
            }
        }
        self.state.withLock { state in
            state.pruned = (kept, uptime)
            // The listing must not show WAL that is gone after the cluster's first entry, or after a pinned snapshot.
            let pinned = (state.observation.snapshots?.snapshots ?? []).filter { snapshot in
                UInt64(snapshot.labels.clusterID, radix: 16).flatMap { kept.oldest[$0] }.map { snapshot.lastEntry < $0 } ?? true
            }
            let isStale = state.observation.archives.segments.contains { segment in
                segment.after == 0 && last?.kept != kept
                    || pinned.contains {
                        $0.labels.clusterID == segment.clusterID && segment.after <= $0.lastEntry
                            && $0.lastEntry <= segment.last
                    }
            }
            if isStale { state.changes += 1 }
        }
    }
}
