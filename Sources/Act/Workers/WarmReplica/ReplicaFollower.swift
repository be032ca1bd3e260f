internal import Backups
internal import EtcdWire
internal import Platform
internal import Recovery
internal import Resources
internal import Synchronization
internal import WALArchive

/// Keeps one replica at the end of a backup store. Every call blocks.
///
/// A step normally requests only the archive's next piece. The archive is listed, and the planner asked whether it still
/// continues the replica, only at the start, after an error, and when the source has changed.
// Unchecked: all calls are made on its worker's queue, except those that say otherwise.
final class ReplicaFollower: @unchecked Sendable {
    /// How long the archive must have been quiet before the store is searched for a successor.
    private static let quietInterval = Duration.seconds(10)
    /// A step reports its progress after this many pieces at the latest.
    private static let maxBatches = 64
    /// How many times longer than the hashing of a compaction the pause after it is.
    private static let hashRest = 50
    /// As many as etcd keeps.
    private static let maxCompactionHashes = 10

    private(set) var progress = ReplicaProgress()
    private let directory: String
    private let disk: any Disk
    private let clock: any WallClock
    private let cancellation: Cancellation
    private let scans: ReplicaScans
    private let job = IOJob(.background)
    private let demand = Mutex(Demand())
    private let isChanging = Atomic(false)
    private var database: ReplicaDatabase?
    /// The preview that is using the database.
    private var loan: ReplicaHandover?
    /// What the database had before each of the last compactions that were hashed, oldest first.
    private var compactionHashes: [MemberHash] = []
    /// Nil if a new plan is needed.
    private var session: Session?
    /// Hashes whose revision has not been replayed yet.
    private var pending: [ExpectedHash] = []
    /// From when the next compaction is hashed; nil unless the members are compared by the hashes of their compactions.
    private var compactionHashDueAt: Duration?
    private var newestSnapshot: String?
    /// Why each snapshot that it found damaged is not read again, by name.
    private var damagedSnapshots: [String: String] = [:]
    /// A managed cluster's snapshots that could not be read. Its replica continues without them.
    private var skippedSnapshots: Set<String> = []
    /// The etcd version by which the open database decides transactions that versions disagree about.
    private var etcdVersion: String?
    /// After a mismatch, the replica is rebuilt only from a snapshot that has the revision.
    private var rejected: (timeline: String, revision: Int64)?
    /// The entry at which the last error stopped it. A later snapshot gets it past that.
    private var stuckAt: UInt64?
    private var role = ReplicaSource.Role.cache
    /// Whether the last error may have come from a standby's database, which the next plan then tries to replace.
    private var isSuspect = false
    private var failures = 0
    /// By the clock's uptime, as are all durations here that stand for a time.
    private var retryAt = Duration.zero
    /// When it last got further than a plan reached.
    private var settledAt: Duration

    /// Why its I/O may not be paced.
    private struct Demand {
        /// How many restores wait for the database.
        var waiters = 0
        /// Whether a restore has the database, whose files still belong to the follower's job.
        var isHandedOver = false
    }

    /// The following of one plan.
    private struct Session {
        var identity: [String?]
        var files: any BackupFiles
        /// The store's archives. A writer that cannot continue one begins another.
        var archives: [String]
        var tail: ArchiveTail?
        /// The replica's last entry at the start, and the store's.
        var firstEntry: UInt64
        var plannedEntry: UInt64
        var plannedAt: Duration
        var readAt: Duration
        /// The same for a piece that had more than a time mark.
        var entriesAt = Duration.zero
        var checkedAt: Duration
        var hasReachedEnd = false
        /// Whether the archive has grown since, which shows that it is the one that is written.
        var isLive = false
    }

    init(directory: String, disk: any Disk, clock: any WallClock, cancellation: Cancellation, isInline: Bool) {
        self.scans = ReplicaScans(isInline: isInline)
        self.directory = directory
        self.disk = disk
        self.clock = clock
        self.cancellation = cancellation
        self.settledAt = clock.uptime()
    }

    /// - Parameter onBuild: Is called before a rebuild, which can take minutes.
    /// - Returns: The pause before the next step.
    func step(_ source: ReplicaSource, expecting hash: ExpectedHash?, onBuild: (ReplicaProgress) -> Void) -> Duration {
        guard self.reclaimDatabase() else { return .milliseconds(200) }
        self.changeDemand { $0.isHandedOver = false }
        self.role = source.role
        self.reportStoredPosition()
        var source = source
        source.open = { [open = source.open, job] in
            let (files, disk) = try open()
            return (files, disk.paced(for: job))
        }
        source.backups.results.damagedSnapshots.merge(self.damagedSnapshots) { known, _ in known }
        let snapshots = source.usableSnapshots
        guard let newest = snapshots.last else {
            self.setPhase(.building, "it waits for a usable snapshot")
            return .seconds(1)
        }
        self.expect(hash, newest)
        guard self.clock.uptime() >= self.retryAt, self.mayBuild(from: newest) else { return .seconds(1) }
        do {
            if self.etcdVersion != source.backups.snapshots.last?.labels.etcdVersion { self.close() }
            if try self.needsPlan(source, newest) { try self.plan(source, onBuild) }
            self.database?.keepHistory(for: source.spec.history, at: self.clock.now())
            let isAtEnd = try self.readArchive()
            if !self.isAwaited { try self.checkSnapshot(among: snapshots, source) }
            self.report(source)
            try self.scans.complete()
            if !self.isAwaited {
                try self.compare()
                try? self.checkPagesIfDue()
            }
            guard isAtEnd else { return .zero }
            // A download that keeps failing must be repeated less and less often.
            if !self.scans.isRunning(.snapshotCheck) { self.failures = 0 }
            self.stuckAt = nil
            let isQuiet =
                self.session.map { self.clock.uptime() - max($0.plannedAt, $0.entriesAt) > Self.quietInterval } == true
            return isQuiet ? source.pollInterval : .seconds(1)
        } catch {
            self.fail(error)
            return .seconds(1)
        }
    }

    /// The step while there is no store to follow.
    func waitForSource() {
        guard self.reclaimDatabase() else { return }
        self.close()
        self.reportStoredPosition()
        self.setPhase(.building, "it waits for its backup store")
    }

    /// After a restart, shows what the replica has although its store cannot be read.
    private func reportStoredPosition() {
        guard self.database == nil, self.progress.status.timelineID == nil else { return }
        try? self.files.resumeReplacement()
        guard let position = try? self.files.position() else { return }
        self.progress.status.timelineID = position.timeline
        self.progress.status.revision = position.revision
        self.progress.status.sourceTime = position.sourceTime
    }

    private var files: ReplicaFiles { ReplicaFiles(self.directory, disk: self.disk) }

    func close() {
        self.closeDatabase()
        self.session = nil
    }

    private func closeDatabase() {
        self.scans.cancel()
        self.compactionHashes = []
        if self.loan.take()?.giveUpLoan() != true { self.database?.close() }
        self.database = nil
    }

    // MARK: Handing over

    /// Whether it is loading or changing the database, which a restore would otherwise have to do itself. For any thread.
    var isBusy: Bool { self.isChanging.load(ordering: .relaxed) }
    /// For any thread.
    var isAwaited: Bool { self.demand.withLock { $0.waiters > 0 } }

    /// Has it end its step as soon as it can, while `body` runs. For any thread.
    func hurrying(_ body: () async -> Void) async {
        self.changeDemand { $0.waiters += 1 }
        await body()
        self.changeDemand { $0.waiters -= 1 }
    }

    private func changeDemand(_ change: (inout Demand) -> Void) {
        self.demand.withLock { demand in
            change(&demand)
            self.job.priority = demand.waiters > 0 || demand.isHandedOver ? .prompt : .background
        }
    }

    /// - Returns: False if an earlier preview still has the database.
    func handOver(to handover: ReplicaHandover) -> Bool {
        guard self.reclaimDatabase() else { return false }
        guard let database else { return true }
        // A step that has failed may have left entries uncommitted.
        guard (try? self.changingDatabase { try database.commit() }) != nil, handover.offer(database) else { return true }
        if handover.isLoan {
            self.loan = handover
        } else {
            self.changeDemand { $0.isHandedOver = true }
            self.database = nil
            self.close()
        }
        return true
    }

    /// - Returns: False while it is lent.
    private func reclaimDatabase() -> Bool {
        guard let loan else { return true }
        guard loan.isClosed else { return false }
        self.loan = nil
        if self.database?.isClosed == true { self.close() }
        return true
    }

    // MARK: Planning

    private func mayBuild(from newest: SnapshotManifest) -> Bool {
        guard let rejected, rejected.timeline == newest.labels.clusterID else { return true }
        return newest.contents.reached >= rejected.revision
    }

    private func needsPlan(_ source: ReplicaSource, _ newest: SnapshotManifest) throws -> Bool {
        guard let session, let database, session.identity == source.identity,
            !database.predatesDivergence(in: source.backups.snapshots)
        else { return true }
        let now = self.clock.uptime()
        let interval = max(Self.quietInterval, (source.pollInterval - .seconds(3)) * 10)
        guard session.tail == nil || now - max(session.readAt, session.checkedAt) >= interval else { return false }
        self.session?.checkedAt = now
        if try Self.archives(in: session.files) != session.archives || session.tail?.recheck() == false {
            self.settledAt = now
            return true
        }
        let isOvertaken =
            newest.labels.clusterID == database.timeline && newest.lastEntry > database.lastEntry
            && min(now - session.readAt, self.clock.now() - newest.labels.takenAt) > source.maxLag * 2
        // An archive may have been listed before it had an entry. The pause doubles, because the source may also have stopped.
        let pause = min(max(session.plannedAt - self.settledAt, Self.quietInterval), .seconds(3600))
        return isOvertaken || !session.isLive && now - session.plannedAt >= pause
    }

    private static func archives(in files: any BackupFiles) throws(BackupError) -> [String] {
        try files.entries(SnapshotDirectory.archiveName).map(\.name)
    }

    private func plan(_ source: ReplicaSource, _ onBuild: (ReplicaProgress) -> Void) throws {
        self.session = nil
        let isSuspect = exchange(&self.isSuspect, with: false)
        if self.database == nil, self.rejected == nil, !isSuspect { try? self.open(source) }
        if self.database?.predatesDivergence(in: source.backups.snapshots) == true {
            try? self.database?.markAsSuspect()
            self.giveUpDatabase()
        }
        let (files, disk) = try source.open()
        let archives = try Self.archives(in: files)
        let plan = try ReplicaPlan(source.backups, disk: disk)
        let isBypassed = self.stuckAt.map { plan.path.snapshot?.lastEntry ?? 0 > $0 } ?? false
        if isBypassed || self.database.map({ plan.continues($0.lastEntry, of: $0.timeline) }) != true {
            try self.rebuild(source, plan, on: disk, onBuild)
        }
        let (entry, now) = (self.database?.lastEntry ?? 0, self.clock.uptime())
        if entry >= plan.path.lastEntry, let time = plan.path.segments.last(where: { $0.times != nil })?.times?.upperBound {
            self.progress.status.sourceTime = time
        }
        self.session = Session(
            identity: source.identity, files: files, archives: archives,
            tail: plan.segment(after: entry).map { ArchiveTail(from: $0, files: files, disk: disk) }, firstEntry: entry,
            plannedEntry: plan.path.lastEntry, plannedAt: now, readAt: now, checkedAt: now)
    }

    /// A standby's replica stays until its replacement is complete, and is not replaced by one that lacks its writes.
    private func rebuild(
        _ source: ReplicaSource, _ plan: ReplicaPlan, on disk: any Disk, _ onBuild: (ReplicaProgress) -> Void
    ) throws {
        try self.files.resumeReplacement()
        let old = self.role == .cache ? nil : try self.files.position()
        if self.role == .cache || old.map({ self.role == .standby(ownTimeline: $0.timeline) }) == true {
            self.discard()
        } else if let old, !plan.supersedes(old) {
            throw RecoveryError(
                .refused, "",
                "it is kept at revision \(old.revision) of cluster \(old.timeline), which the source's store lacks. A promotion "
                    + "with --fenced restores it. To give it up and follow that store, delete this standby and apply it again")
        }
        self.close()
        if old == nil { try self.files.moveAside() }
        if self.failures == 0 { self.setPhase(.building, "") }
        onBuild(self.progress)
        // A disk keeps the snapshot that it has decoded, so the tail must not share this one.
        let reading = try source.open().disk
        let next = ReplicaFiles(self.directory, disk: disk).replacement
        try next.requireSpace(
            for: plan.path.snapshot?.sizeBytes ?? 0, in: parentDirectory(of: self.directory), replacing: self.files)
        try ReplicaDatabase.build(next, from: source.backups.forReplica, disk: reading, self.cancellation, clock: self.clock)
        // The store may have lost files since the plan.
        if let old, let new = try next.position(), self.files.exists, new.timeline == old.timeline,
            new.lastEntry < old.lastEntry,
            plan.path.lastEntry >= old.lastEntry
        {
            throw RecoveryError(.unreachable, "", "the WAL archive has become shorter while a replacement was built")
        }
        try self.files.adoptReplacement()
        self.resetProgress()
        try self.open(source)
        self.rejected = nil
        self.progress.status.sourceTime = plan.path.snapshotTime
    }

    private func open(_ source: ReplicaSource) throws {
        self.closeDatabase()
        self.etcdVersion = source.backups.snapshots.last?.labels.etcdVersion
        let releases = [self.etcdVersion].compactMap(\.self)
        // Writes through this disk leave the volume's reserve free.
        let files = ReplicaFiles(self.directory, disk: try source.open().disk)
        self.database = try self.whileBusy { try ReplicaDatabase.open(files, releases: releases, now: self.clock.now()) }
    }

    private func whileBusy<Value>(_ body: () throws -> Value) rethrows -> Value {
        self.isChanging.store(true, ordering: .relaxed)
        defer { self.isChanging.store(false, ordering: .relaxed) }
        return try body()
    }

    /// Stops using a database that may be wrong. Only a cache is removed before it has a replacement.
    private func giveUpDatabase() {
        if self.role == .cache { self.discard() } else { self.close() }
    }

    private func discard() {
        self.close()
        try? self.files.remove()
        self.resetProgress()
    }

    private func resetProgress() {
        self.stuckAt = nil
        let old = self.progress.status
        self.progress = ReplicaProgress()
        self.progress.status.lastMismatch = old.lastMismatch
        self.setPhase(old.phase == .failed ? .failed : .building, old.message)
    }

    // MARK: Following

    /// - Returns: Whether the store has nothing more.
    private func readArchive() throws -> Bool {
        guard let database, let session else { return true }
        var (count, time) = (0, self.progress.status.sourceTime)
        var isAtEnd = false
        while count < Self.maxBatches, !self.isAwaited {
            guard let batch = try session.tail?.next() else {
                isAtEnd = true
                break
            }
            if !batch.entries.isEmpty { self.session?.entriesAt = self.clock.uptime() }
            try self.cancellation.check()
            try self.hashCompactionIfDue(in: batch.entries, of: database)
            try self.changingDatabase { try database.apply(batch.entries) }
            if let mark = batch.lastMark, mark.index >= session.firstEntry, mark.index <= database.lastEntry {
                time = mark.time
                database.noteSourceTime(mark.time, after: mark.index)
            }
            count += 1
        }
        try self.changingDatabase { try database.commit() }
        self.progress.status.sourceTime = time
        if count > 0 { self.session?.readAt = self.clock.uptime() }
        if count > 0, session.hasReachedEnd {
            self.session?.isLive = true
            self.settledAt = self.clock.uptime()
        }
        guard isAtEnd else { return false }
        self.session?.hasReachedEnd = true
        guard database.lastEntry < session.plannedEntry else { return true }
        guard database.lastEntry > session.firstEntry else {
            throw RecoveryError(.unreachable, "", "the WAL archive cannot be read beyond entry \(database.lastEntry)")
        }
        // The rest is in another archive.
        self.session = nil
        return false
    }

    /// Downloads the next snapshot whose users the replica lacks, and then takes them.
    private func checkSnapshot(among snapshots: [SnapshotManifest], _ source: ReplicaSource) throws {
        let known = snapshots.lastIndex { $0.name == self.database?.snapshot }
        for snapshot in snapshots.dropFirst(known.map { $0 + 1 } ?? 0) where !self.scans.isRunning(.snapshotCheck) {
            guard let database, database.needsUsers(of: snapshot), !self.skippedSnapshots.contains(snapshot.name) else {
                continue
            }
            let disk = try source.open().disk
            // The manifest of a large snapshot has no hash. Its revision may be compacted by the time it is downloaded.
            let comparesKeys =
                snapshot.labels.memberHash == nil && snapshot.sizeBytes > HashScan.maxBytes
                && database.compactRevision < snapshot.contents.reached
            let state = comparesKeys ? try self.changingDatabase { try database.freeze() } : nil
            try self.scans.start(.snapshotCheck) { job in
                try ReplicaDatabase.check(snapshot, disk: disk.paced(for: job))
            } completion: { result in
                if case .failure(let error) = result {
                    return try self.reject(snapshot, RecoveryError(converting: error) ?? error)
                }
                try self.takeUsers(from: snapshot, into: database, disk: disk)
                if let state { try self.compareKeys(of: snapshot, with: state, disk: disk) }
            }
        }
    }

    private func reject(_ snapshot: SnapshotManifest, _ error: any Error) throws {
        guard let known = error as? RecoveryError, !known.isStoreAway else { throw error }
        if snapshot.labels.unit == .raftEntries {
            self.skippedSnapshots.insert(snapshot.name)
        } else if known.code == .damaged {
            self.damagedSnapshots[snapshot.name] = known.description
        } else {
            // Without an open database, the pauses between downloads grow longer.
            self.close()
            throw error
        }
    }

    private func takeUsers(from snapshot: SnapshotManifest, into database: ReplicaDatabase, disk: any Disk) throws {
        // The history since the snapshot may have been trimmed during the download.
        guard database.needsUsers(of: snapshot) else { return }
        do {
            try self.changingDatabase { try database.takeUsers(from: snapshot, disk: disk) }
        } catch let error as RecoveryError where error.code == .damaged {
            self.damagedSnapshots[snapshot.name] = error.description
            throw error
        }
    }

    private func checkPagesIfDue() throws {
        let now = self.clock.now()
        guard self.scans.isEmpty, let database, let state = try database.beginCheckIfDue(at: now) else { return }
        try self.scans.start(.pageCheck) { job in
            try state.requireNoDamage(for: job)
        } completion: { result in
            try? database.endCheck(begunAt: now, hasPassed: (try? result.get()) != nil)
        }
    }

    /// After an error the database is opened again. It is replaced if it may be the cause, or takes space that has run out.
    private func changingDatabase<Value>(_ body: () throws -> Value) throws -> Value {
        do { return try self.whileBusy(body) } catch {
            let known = RecoveryError(converting: error)
            if known?.isStoreAway == true {
                self.close()
            } else if [.refused, .unreachable, .needsIdentity].contains(known?.code) {
                self.stuckAt = self.database?.lastEntry
                self.close()
            } else {
                self.isSuspect = self.role != .cache
                self.giveUpDatabase()
            }
            throw error
        }
    }

    private func fail(_ error: any Error) {
        if RecoveryError(converting: error)?.isStoreAway != true {
            if self.session != nil { self.stuckAt = self.database?.lastEntry }
            self.session = nil
        }
        // Another attempt without a database may download a snapshot.
        let limit = self.database == nil && RecoveryError(converting: error)?.isStoreAway != true ? 1800 : 30
        self.failures += 1
        self.retryAt = self.clock.uptime() + .seconds(min(limit, 1 << min(self.failures, 11)))
        // Reading can collide with retention or with a new writer, so one error is no failure yet.
        if self.failures > 1 { self.setPhase(.failed, "\(error)") }
    }

    private func setPhase(_ phase: ReplicaStatus.Phase, _ message: String) {
        self.progress.status.phase = phase
        self.progress.status.message = message
    }

    private func report(_ source: ReplicaSource) {
        guard let database else { return }
        if source.backups.currentClusterID ?? database.timeline == database.timeline {
            self.setPhase(.following, "")
        } else {
            self.setPhase(.building, "it waits for a snapshot of the new timeline")
        }
        self.progress.baseEntry = database.baseEntry
        self.progress.rootPasswordHash = database.rootPasswordHash
        self.progress.status.timelineID = database.timeline
        self.progress.status.revision = database.revision
        self.progress.status.oldestRevision = database.oldestRevision
        self.progress.status.sizeBytes = database.sizeBytes
    }

    // MARK: Comparing

    /// A snapshot's manifest has a hash too, which is all that a controller without access to the members gets.
    private func expect(_ hash: ExpectedHash?, _ newest: SnapshotManifest) {
        if newest.name != self.newestSnapshot {
            self.newestSnapshot = newest.name
            self.retryAt = .zero
            if let hash = newest.labels.memberHash, hash != self.progress.match?.hash {
                self.pending.append(ExpectedHash(hash, timeline: newest.labels.clusterID, time: newest.labels.takenAt))
            }
        }
        if let hash {
            self.pending.append(hash)
            self.compactionHashDueAt = hash.isOfCompaction ? self.compactionHashDueAt ?? .zero : nil
        }
        // The oldest stay, so that a replica which lags is compared too, and so is a compaction that is still being hashed.
        while self.pending.count > 6 { self.pending.remove(at: 3) }
    }

    private func hashCompactionIfDue(in entries: [RaftEntry], of database: ReplicaDatabase) throws {
        let start = self.clock.uptime()
        // The members no longer have the hashes of the compactions that a replica passes while it catches up.
        guard let dueAt = self.compactionHashDueAt, start >= dueAt, self.session?.hasReachedEnd == true,
            !self.scans.isRunning(.compactionHash),
            let (state, revision) = try self.changingDatabase({ try database.applyUntilCompaction(in: entries) })
        else { return }
        try self.scans.start(.compactionHash) { job in
            try state.hash(compactingTo: revision, for: job)
        } completion: { result in
            if let hash = try self.changingDatabase({ try result.get() }) {
                self.compactionHashes = self.compactionHashes.suffix(Self.maxCompactionHashes - 1) + [hash]
            }
            guard self.compactionHashDueAt != nil else { return }
            self.compactionHashDueAt = start + (self.clock.uptime() - start) * Self.hashRest
        }
    }

    /// Hashes the keys of a snapshot that has been downloaded anyway.
    private func compareKeys(of snapshot: SnapshotManifest, with state: ReplicaSnapshot, disk: any Disk) throws {
        guard !self.scans.isRunning(.snapshotComparison) else { return }
        try self.scans.start(.snapshotComparison) { job -> (hash: MemberHash, isEqual: Bool?)? in
            guard let hash = try? KeyHash.ofLiveKeys(snapshot.path, at: snapshot.contents.reached, disk: disk.paced(for: job))
            else { return nil }
            return (hash, try state.matches(hash, for: job))
        } completion: { result in
            guard let (hash, isEqual) = try self.changingDatabase({ try result.get() }) else { return }
            self.record(isEqual, ExpectedHash(hash, timeline: snapshot.labels.clusterID, time: snapshot.labels.takenAt))
        }
    }

    private func compare() throws {
        guard let database, self.progress.status.phase == .following, !self.scans.isRunning(.comparison),
            !self.scans.isRunning(.compactionHash)
        else { return }
        self.pending.removeAll { $0.timeline != database.timeline }
        let due = self.pending.filter { $0.hash.revision <= database.revision || $0.entry ?? .max <= database.lastEntry }
        self.pending.removeAll(where: due.contains)
        // While a compaction was hashed, later ones may have become due, which cannot be compared.
        let hashed = due.filter { self.storedHash(for: $0.hash) != nil }
        guard
            let expected = (hashed.isEmpty ? due : hashed).max(by: { ($0.hash.revision, $0.time) < ($1.hash.revision, $1.time) }
            ),
            case let hash = expected.hash, hash.revision >= self.progress.match?.hash.revision ?? 0
        else { return }
        guard hash.revision <= database.revision else { return self.record(false, expected) }
        if let stored = self.storedHash(for: hash) { return self.record(stored == hash.hash, expected) }
        let state = try self.changingDatabase { try database.freeze() }
        try self.scans.start(.comparison) { job in
            try state.matches(hash, for: job)
        } completion: { result in
            self.record(try self.changingDatabase { try result.get() }, expected)
        }
    }

    private func storedHash(for hash: MemberHash) -> UInt32? {
        self.compactionHashes.first { $0.revision == hash.revision && $0.compactRevision == hash.compactRevision }?.hash
    }

    /// - Parameter isEqual: Nil if the replica could not be compared with the hash.
    private func record(_ isEqual: Bool?, _ expected: ExpectedHash) {
        let revision = expected.hash.revision
        if isEqual == true, revision >= self.progress.match?.hash.revision ?? 0 {
            self.progress.match = expected
            self.progress.status.lastMatch = .init(revision: revision, time: expected.time)
        } else if isEqual == false {
            self.rejected = (expected.timeline, revision)
            self.giveUpDatabase()
            let kept = self.role == .cache ? nil : try? self.files.moveAside()
            self.resetProgress()
            self.progress.status.lastMismatch = .init(revision: revision, time: Timestamp(seconds: self.clock.now().seconds))
            self.setPhase(
                .building,
                "it differed from the cluster at revision \(revision), and waits for a new snapshot"
                    + (kept.map { "; its data is in \($0)" } ?? ""))
        }
    }
}
