internal import Backups
internal import ClusterState
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import Synchronization
internal import WALArchive

/// Keeps one copy of a cluster's backups up to date, in three independent activities: sending the WAL from the spool, catching
/// up on WAL from the first store, and copying snapshots. So neither a large snapshot nor the first store makes the copy lag.
final class CopyWorker: Sendable {
    /// The last result of one of the activities.
    private struct LaneResult {
        /// How many runs in a row have failed.
        var failures = 0
        var problem: BackupStoreProblem?
        /// The time until the next upload from the spool; nil unless this one has reached its end.
        var uploadInterval: Duration?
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
        /// A snapshot that was received as it was taken. The lane waits, at most until this uptime, for a turn to see it in the
        /// first store. Otherwise that store would seem to be behind, and retention would act on an outdated job.
        var received: (name: String, until: Duration)?
        /// The timelines of the fallback snapshots that were added since the snapshot lane began its last listing.
        var fallbackTimelines: Set<String> = []
        /// Rises when the copy needs WAL that the spool does not have.
        var catchUpRequests = 0
        /// The uptime before which a copy that is behind requests no catch-up.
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

        /// Asks for a listing once the copy has a time mark at which a recovery window may begin, if the listing lacks it.
        mutating func relistIfWindowHasMoved() {
            guard let reached = self.observation.archive, let snapshots = self.observation.snapshots?.snapshots,
                let undated = self.observation.archives.undatedSnapshot(of: snapshots, in: reached),
                undated.name != self.relistedSnapshot
            else { return }
            self.relistedSnapshot = undated.name
            self.relistings += 1
        }
    }

    /// Work stops when no turn has come for this long: the policy may have changed by now.
    private static let maxJobAge = Duration.seconds(300)
    /// How soon an activity that has more to do runs again.
    private static let busyInterval = Duration.seconds(2)
    private static let retryInterval = Duration.seconds(3600)

    let location: CopyLocation
    let source: BackupLocation
    private let stores: StoreAccess
    private let listings: ArchiveListings
    private let clock: any WallClock
    private let files: WorkerFiles
    private let separation = CopySeparation()
    private let state: Mutex<State>
    /// Its input is nil for a snapshot that is received as it is taken.
    private let snapshotLane: PeriodicTask<SnapshotInput?, LaneResult>
    private let walLane: PeriodicTask<SpoolInput, LaneResult>
    private let catchUpLane: PeriodicTask<CatchUpInput, LaneResult>

    init(_ location: CopyLocation, of paths: ClusterPaths, stores: StoreAccess) {
        self.location = location
        self.source = paths.backups
        self.stores = stores
        self.listings = ArchiveListings(disk: stores.disk, workers: stores.workers)
        // The last worker may hang on a first store that was replaced. It checks `mayContinue` before its next change.
        self.files = WorkerFiles("\(location.store.path)/\(paths.cluster.key)", timeout: .seconds(30))
        self.snapshotLane = PeriodicTask(in: stores.workers)
        self.walLane = PeriodicTask(in: stores.workers)
        self.catchUpLane = PeriodicTask(in: stores.workers)
        self.clock = stores.clock
        var observation = CopyObservation(name: location.name)
        observation.observedSince = stores.clock.now()
        self.state = Mutex(State(observation: observation))
    }

    var observation: CopyObservation {
        self.state.withLock { state in
            var observation = state.observation
            observation.archives.isCurrent = observation.archives.isCurrent && state.changes == state.listedChanges
            observation.failure =
                self.walLane.output?.problem ?? self.catchUpLane.output?.problem ?? self.snapshotLane.output?.problem
            observation.sourceDamage =
                state.job?.snapshots.last.flatMap { state.damaged[$0.name]?.message } ?? observation.sourceDamage
            return observation
        }
    }

    /// Starts the activities that are due.
    func run(_ job: CopyJob) async {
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
        }
        self.noteSpool(job.spool?.archive)
        await self.copySnapshots()
        await self.sendWAL()
        await self.catchUp()
        // A simulation has few turns, and lists what this one has sent.
        if self.stores.workers.isInline { await self.copySnapshots() }
    }

    /// If nothing was written since the last upload, the copy is as complete as the spool.
    func noteSpool(_ spooled: ArchiveObservation?) {
        self.state.withLock { state in
            guard let reached = state.observation.archive, reached.clusterID == spooled?.clusterID,
                SpoolInput(reached) == SpoolInput(spooled)
            else { return }
            state.observation.archive = spooled
        }
    }

    /// Shows a snapshot at once, because the next listing may wait behind a read from a first store that hangs.
    func add(_ snapshot: SnapshotManifest) {
        self.state.withLock { state in
            state.observation.snapshots?.snapshots.removeAll { $0.name == snapshot.name }
            state.observation.snapshots?.snapshots.append(snapshot)
            state.fallbackTimelines.insert(snapshot.labels.clusterID)
        }
        self.snapshotLane.invalidate()
    }

    func stop() {
        self.state.withLock { $0.isStopped = true }
        self.stores.workers.cancel(using: self.files)
    }

    /// A change of the input does not end the delay after a failure.
    private func failure(_ error: any Error, after last: LaneResult?) -> (LaneResult, NextRun) {
        let problem = BackupStoreProblem(BackupError(wrapping: error), since: last?.problem?.since ?? self.clock.now())
        let result = LaneResult(failures: (last?.failures ?? 0) + 1, problem: problem)
        let delay = Backoff(base: .seconds(2), cap: .seconds(30)).longestDelay(after: result.failures)
        return (result, .after(delay, atLeast: delay))
    }

    private var mayContinue: Bool {
        let uptime = self.clock.uptime()
        return !self.stores.workers.isClosed && self.state.withLock { !$0.isStopped && uptime - $0.updatedAt < Self.maxJobAge }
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

    /// Sends new WAL from the spool, until the copy has what the last turn observed. An idle cluster may not have another turn
    /// soon.
    private func sendWAL() async {
        guard self.mayContinue else { return }
        let job = self.state.withLock { $0.request != nil || $0.observation.isOwned ? $0.job : nil }
        guard let job, job.cluster.spec.backup?.archive != nil else {
            self.walLane.amend { $0 = LaneResult() }
            return self.walLane.invalidate()
        }
        await self.walLane.startIfDue(for: SpoolInput(job.spool?.archive), using: self.files) { last in
            do { return try await self.send(job) } catch { return self.failure(error, after: last) }
        } then: { result in
            guard let pause = result.uploadInterval, !self.stores.workers.isInline else { return }
            if (try? await self.clock.sleep(for: pause)) != nil { await self.sendWAL() }
        }
    }

    /// Makes one attempt to send the rest of a spool that is no longer written, after the upload that is running.
    func flush(_ archive: ArchiveObservation) async {
        let spool = self.state.withLock { state -> ArchiveObservation? in
            guard let job = state.job, let spool = CopyJob.spool(of: archive, job.cluster.status),
                state.request != nil || state.observation.isOwned
            else { return nil }
            state.job?.spool = spool
            return spool.archive
        }
        let earlier = self.walLane.state.newest?.number ?? 0
        while spool != nil, self.mayContinue, !Task.isCancelled {
            // An attempt that failed earlier does not count.
            if let (run, result) = self.walLane.state.last, run.input == SpoolInput(spool),
                run.number > earlier || result.uploadInterval != nil
            {
                return
            }
            self.walLane.invalidate()
            self.walLane.skipMinDelay()
            await self.sendWAL()
            try? await self.clock.sleep(for: .milliseconds(20))
        }
    }

    private func send(_ job: CopyJob) async throws -> (LaneResult, NextRun) {
        let uptime = self.clock.uptime()
        let newestEntry = self.state.withLock { $0.observation.snapshots?.snapshots.last?.lastEntry ?? 0 }
        let origin = job.restored?.origin(for: self.state.withLock { $0.observation.snapshots })
        let outcome = try await blocking {
            try self.writer(job).send(
                through: job.spool?.end, encoding: job.paths.encoding, newestEntry: newestEntry, origin: origin,
                now: self.clock.now(), uptime: uptime)
        }
        let isBehind = job.spool != nil && !outcome.isReached
        self.state.withLock { state in
            if outcome.isReached {
                state.observation.archive = job.spool?.archive
                state.relistIfWindowHasMoved()
            }
            if outcome.hasFoundLoss || isBehind && self.catchUpLane.state.running == nil && uptime >= state.nextCatchUp {
                state.catchUpRequests += 1
            }
        }
        guard outcome.isReached else { return (LaneResult(), .after(isBehind ? Self.busyInterval : RemoteListings.lifetime)) }
        return (LaneResult(uploadInterval: job.uploadInterval), .every(RemoteListings.lifetime, atLeast: job.uploadInterval))
    }

    /// Copies the WAL that the copy lacks from the first store.
    private func catchUp() async {
        let (state, uptime) = (self.state.withLock { $0 }, self.clock.uptime())
        guard let job = state.job, job.mayCopy, var request = state.request,
            String(request.timeline, radix: 16) == job.cluster.status.currentTimeline
        else { return self.catchUpLane.amend { $0.problem = nil } }
        // A controller that has just started opens its spool within a few turns.
        request.hasSpool = uptime - (state.lacksSpoolSince ?? uptime) < .seconds(20)
        let input = CatchUpInput(
            timelines: Set(request.oldestEntries.keys).union([request.timeline]),
            openedAt: job.archive?.openedAt ?? self.catchUpLane.state.newest?.input.openedAt, requests: state.catchUpRequests,
            hasSpool: request.hasSpool)
        await self.catchUpLane.startIfDue(for: input, using: self.files) { [request] last in
            do {
                let (damage, hasChanged) = try await blocking {
                    let copier = ArchiveCopier(from: try self.stores.files(of: self.source), to: try self.writer(job))
                    try copier.run(request)
                    return (copier.sourceDamage, copier.hasChanged)
                }
                self.state.withLock { state in
                    state.observation.sourceDamage = damage
                    state.nextCatchUp = self.clock.uptime() + (hasChanged ? .zero : .seconds(30))
                }
                return (LaneResult(), .after(Self.retryInterval))
            } catch {
                return self.failure(error, after: last)
            }
        } then: { result in
            guard result.failures == 0 else { return }
            self.walLane.invalidate()
            await self.sendWAL()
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

    /// False if the snapshot lane is busy or failing, or the copy is not known to be the cluster's.
    var canReceive: Bool {
        let lane = self.snapshotLane.state
        guard lane.running == nil, lane.last?.output.failures == 0 else { return false }
        return self.state.withLock { $0.job?.mayCopy == true && $0.observation.snapshots.map { $0.conflict == nil } == true }
    }

    /// Starts to store a snapshot as it is taken. After a failure, the snapshot is copied later, which reports the cause.
    func receive(_ snapshot: PendingSnapshot, from relay: SnapshotRelay) async {
        guard let job = self.state.withLock({ $0.job }) else { return relay.cancel() }
        let isStarted = await self.snapshotLane.startIfDue(for: nil, using: self.files) { last in
            let isStored = (try? await self.store(snapshot, from: relay, job)) ?? false
            relay.cancel()
            let until = self.clock.uptime() + .seconds(30)
            if isStored { self.state.withLock { $0.received = (snapshot.name, until) } }
            return (last ?? LaneResult(), .after(.zero))
        } then: { _ in
            await self.copySnapshots()
        }
        if !isStarted { relay.cancel() }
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

    /// Lists the copy, copies snapshots and applies retention.
    private func copySnapshots() async {
        // Read in this order, because a snapshot is recorded as received before its lane is free.
        guard self.snapshotLane.state.running == nil, let input = self.nextSnapshotInput() else { return }
        await self.snapshotLane.startIfDue(for: input, using: self.files) { last in
            do {
                while self.mayContinue, let job = self.state.withLock({ $0.job }), try await self.step(job) {}
            } catch {
                return self.failure(error, after: last)
            }
            let copy = self.state.withLock { $0.observation }
            // A missing volume may be mounted again at any time, and a sign of life that was never renewed is about to expire.
            let others = copy.snapshots?.otherClusters
            let isExpiring = others?.isTaking == true && others?.holder?.answered.contains(input.owner.uid) == false
            let interval = copy.snapshots?.conflict == .missing || isExpiring ? .seconds(10) : RemoteListings.lifetime
            return (LaneResult(), .after(copy.archives.isCurrent ? interval : Self.busyInterval))
        }
    }

    /// Nil while the lane waits for a turn to see the snapshot that was received.
    private func nextSnapshotInput() -> SnapshotInput? {
        let uptime = self.clock.uptime()
        return self.state.withLock { state in
            guard let job = state.job else { return nil }
            if let (name, until) = state.received, uptime < until, job.mayCopy,
                !job.snapshots.contains(where: { $0.name == name })
            {
                return nil
            }
            state.received = nil
            return SnapshotInput(
                snapshots: job.snapshots.map(\.name), owner: job.owner,
                restoreSnapshots: job.cluster.status.backup.restoreSnapshots,
                permissions: [job.mayCopy, job.mayRemove, job.archive == nil, job.cluster.comparesCopies],
                changes: state.changes + state.relistings,
                damagedSegments: job.damagedSegments, runStart: state.observation.archive?.runStart)
        }
    }

    /// Lists the copy, and makes one change.
    /// - Returns: Whether it has changed the snapshots, so that they must be listed again.
    private func step(_ job: CopyJob) async throws -> Bool {
        self.state.withLock { $0.fallbackTimelines = [] }
        let listed = try await self.list(job)
        try await self.requireSeparation(of: listed, job)
        let listing = await self.stores.retentionRecorder.update(
            listed, in: self.stores.store(self.location.store), for: job.owner)
        let uptime = self.clock.uptime()
        let damaged = self.state.withLock { state in
            state.damaged = state.damaged.filter { uptime - $0.value.at < Self.retryInterval }
            return state.damaged
        }
        let missing = job.missing(from: listing).filter { damaged[$0.name] == nil }
        self.state.withLock { $0.request = job.walRequest(listing, missing: missing) }
        let copy = try await self.publish(listing, job)
        guard self.mayContinue, job.mayCopy, listing.conflict == nil else { return false }
        let broken = job.snapshots.filter { listing.damaged["\($0.name).manifest.json"] != nil && damaged[$0.name] == nil }
        do {
            for snapshot in missing.prefix(1) + broken where try await self.copy(snapshot, job) { return true }
            if self.mayContinue, !listing.snapshots.isEmpty { try await self.copyRecords(job) }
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
        guard self.mayContinue, !self.stores.archives.holds.isHeld(self.location.store.path),
            let job = self.state.withLock({ $0.job }),
            job.owner.retentionPolicy == listedJob.owner.retentionPolicy, job.damagedSegments == listedJob.damagedSegments
        else { return false }
        let expired = job.expired(in: copy)
        var rest = listing
        if !expired.isEmpty {
            try await self.requireSeparation(of: listing, job, isBeforeRemoval: true)
            let store = try await self.stores.store(self.location.store).claimed(by: job.owner)
            guard self.mayContinue else { return false }
            try await store.remove(expired)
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
        guard let uid = job.predecessor(in: listing) else { return listing }
        var successor = job.owner
        successor.succession = .supersedesAny
        successor.predecessorUID = uid
        return try await store.tend(successor)
    }

    /// Withdraws the listing of a copy that may be another of the cluster's stores, which stops all three activities.
    private func requireSeparation(of listing: SnapshotListing, _ job: CopyJob, isBeforeRemoval: Bool = false) async throws {
        guard listing.conflict == nil else { return }
        do {
            try await self.separation.require(job, storeID: listing.storeID, isBeforeRemoval: isBeforeRemoval, in: self.stores)
        } catch {
            self.state.withLock { state in
                state.observation.snapshots = nil
                state.request = nil
            }
            throw error
        }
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
                waitingAtMost: nil)
        }
        self.state.withLock { state in
            state.observation.snapshots = listing
            state.observation.isTakeoverPending = job.defersTakeover(of: listing)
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
