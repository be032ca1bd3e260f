internal import Backups
internal import ClusterState
internal import EtcdWire
internal import Platform
internal import Recovery
internal import Resources
internal import Runtimes
internal import Synchronization
internal import WALArchive

/// Where a running cluster's earlier data can be read: a snapshot with its uncompacted history, and its backups.
struct HistorySources: Sendable {
    /// The voting members that respond.
    struct Members {
        /// Client URLs, the leader's first. There is at least one.
        var endpoints: [String]
        /// Of the first, when it had every write that was acknowledged before the request.
        var status: StatusResponse
    }

    /// How long to wait for the WAL archive to catch up with the cluster.
    private static let archiveTimeout: Duration = .seconds(20)

    let running: any RunningCluster
    let progress: @Sendable (_ phase: String, _ done: Int64, _ total: Int64) -> Void
    let note: @Sendable (String) -> Void
    private let storeProbe = ProbeResult()

    var cluster: EtcdCluster { self.running.resource }
    private var paths: ClusterPaths { ClusterPaths(self.cluster) }
    var storePath: String { self.paths.backups.path }
    var replicaDirectory: String? { self.paths.replicaDirectory }
    var backupDisk: any Disk { self.running.backupDisk }

    /// What to tell the user about an error, and whether the request was refused as unsafe.
    static func failure(_ error: any Error) -> (message: String, isRefusal: Bool) {
        switch error {
        case let error as RecoveryError: (error.description, error.code == .refused)
        case let error as EtcdError: ("the cluster refused the request: \(error.explanation)", false)
        case let error as ActionError: (error.message, error.reason == .refused)
        default: ("\(error)", false)
        }
    }

    func makeScratch() async throws -> UndeleteScratch {
        if self.cluster.status.operation?.type == .restore {
            throw RecoveryError(
                .refused, "",
                "a restore of the whole cluster is in progress; wait until `quorate get er` shows that it has finished")
        }
        let (disk, directory) = (self.running.disk, self.paths.cluster.dataDirectory)
        return try await blocking { try UndeleteScratch(in: directory, disk) }
    }

    func makeProgressReport() -> @Sendable (RecoveryProgress) -> Void {
        let pace = Pace(self.running.clock)
        return { if pace.isDue { self.progress($0.step.rawValue, $0.done, $0.total) } }
    }

    /// - Throws: Also if the scratch directory has no room for their database.
    func members() async throws -> Members {
        let observed = await self.running.observeMembers()
        func term(_ member: ObservedMember) -> UInt64 {
            guard let status = member.status, status.leader == status.header.memberID else { return 0 }
            return status.raftTerm
        }
        let endpoints = observed.members.filter { $0.status?.isLearner == false }.sorted { term($0) > term($1) }.map(\.endpoint)
        guard let first = endpoints.first else {
            let name = self.cluster.metadata.name
            let failure = observed.probes.lazy.compactMap(\.failure).first.map { ": \($0)" } ?? ""
            throw RecoveryError(
                .unreachable, "",
                "no member of \(name) responds\(failure). Keys can be restored only into a running cluster; `quorate restore "
                    + "\(name)` restores the whole cluster, and `quorate objects` reads its backups with --from.")
        }
        let connection = self.running.connect([first])
        // A linearizable read makes the member catch up.
        _ = try await connection.range(RangeRequest(key: [0], keysOnly: true))
        var status = try await connection.status()
        if status.dbSizeQuota == 0, observed.external != nil {
            status.dbSizeQuota = observed.metrics.values.compactMap(\.quotaBytes).min().flatMap { Int64(exactly: $0) } ?? 0
        }
        try self.checkRoom(for: status.dbSize)
        return Members(endpoints: endpoints, status: status)
    }

    /// Nil unless the cluster's host files, as they are now, show how it encrypts at rest.
    func encryption() async throws -> ObjectEncryption? {
        guard let paths = self.cluster.spec.external?.hostFiles, !paths.isEmpty, self.cluster.hasTrustedHostFiles else {
            return nil
        }
        let files = try await blocking { HostFiles.readWithNamedFiles(paths, host: "", on: self.running.disk).files }
        // kube-apiserver's manifest may have been moved aside to stop it.
        if files.pod("kube-apiserver") == nil, files.encryptionConfigurations.isEmpty { return nil }
        guard let current = files.encryptionConfiguration else {
            self.note("kube-apiserver's encryption configuration cannot be read on this host, so nothing is decrypted")
            return nil
        }
        var earlier: [EncryptionConfiguration] = []
        do {
            try await self.requireStore()
            earlier = try await blocking { try self.running.storedEncryptionConfigurations() }
        } catch {
            self.note("only the current keys for encryption at rest are used: \(Self.failure(error).message)")
        }
        return ObjectEncryption(current: current, earlier: earlier)
    }

    /// Fails unless the backup store responds within seconds. It is asked once for each request.
    private func requireStore() async throws(RecoveryError) {
        if self.storeProbe.result.withLock({ $0 == nil }) {
            let outage = await self.running.storeOutage().map {
                RecoveryError(.disk, "", "\(self.storePath) is unavailable: \($0)")
            }
            self.storeProbe.result.withLock { $0 = outage.map { .failure($0) } ?? .success(()) }
        }
        try self.storeProbe.result.withLock { $0 }?.get()
    }

    /// The snapshots in the backup store: the cluster's own, and those of other clusters.
    func snapshots() async throws -> (own: [SnapshotManifest], others: [SnapshotManifest]) {
        try await self.requireStore()
        do { return try await self.running.snapshots() } catch let error as BackupError { throw RecoveryError(error) }
    }

    /// - Parameter effect: What cannot be checked without them.
    func noteUnusedBackups(_ cause: RecoveryError, _ effect: String) {
        self.note("the backups are not used (\(cause)). \(effect)")
    }

    /// - Returns: The path of a new snapshot.
    func snapshot(_ members: Members, in scratch: UndeleteScratch) async throws -> String {
        let (path, disk) = ("\(scratch.path)/now.snapshot", self.running.disk)
        let file = ReceivedFile(try disk.open(path, .createNew))
        let pace = Pace(self.running.clock)
        try await self.running.connect([members.endpoints[0]]).snapshot { chunk in
            let done = try await file.append(chunk.blob)
            if pace.isDue { self.progress("Reading the cluster", done, members.status.dbSize) }
        }
        _ = try await blocking {
            try file.close()
            return try SavedSnapshot.verify(path, disk)
        }
        return path
    }

    /// Waits a short time for the WAL archive to have what the members had.
    /// - Returns: Whether it has.
    /// - Throws: At once if the backup store does not respond.
    @discardableResult
    func awaitArchive(_ members: Members) async throws -> Bool {
        try await self.requireStore()
        let status = members.status
        let index = self.cluster.spec.external == nil ? status.raftIndex : UInt64(clamping: status.header.revision)
        let start = self.running.clock.uptime()
        while let archive = await self.archive() {
            // What has not arrived in a bucket is read from the spool.
            let last = (archive.spool?.position ?? archive.position).index
            guard last < index else { return true }
            guard self.running.clock.uptime() - start < Self.archiveTimeout else {
                self.note(
                    "the WAL archive still lacks entries \(last + 1) to \(index)\(archive.failure.map { ": \($0)" } ?? "")")
                break
            }
            self.progress("Waiting for the WAL archive", 0, 0)
            try await self.running.clock.sleep(for: .milliseconds(300))
        }
        return false
    }

    /// The key lists of the revisions that the members had, and that the backup store has no list of yet.
    func recentKeyLists(_ members: Members) async -> [KeyList] {
        await self.running.archives.recentKeyLists(of: self.running.key, through: members.status.header.revision)
    }

    /// The cluster's own snapshots and WAL archives.
    func backups(_ members: Members, includesEarlierTimelines: Bool) async throws -> BackupSource {
        let timeline = self.cluster.status.timelineID ?? String(members.status.header.clusterID, radix: 16)
        let snapshots = try await self.snapshots().own
        // A gap begins a new timeline of an external cluster, whose keys may have been deleted before it.
        let usesAll = includesEarlierTimelines || self.cluster.spec.external != nil
        var backups = self.running.backupSource(
            snapshots.filter { usesAll || $0.labels.clusterID == timeline }, currentTimeline: timeline)
        backups.results = self.cluster.status.backup.verification?.results(for: []) ?? VerificationResults()
        backups.skipsDamagedSnapshots = true
        return backups
    }

    /// Refuses writes that may fill the database, which would then refuse everyone's.
    /// - Parameter rows: Bytes of each key with its value.
    func checkQuota(for rows: [Int], _ members: Members) throws(RecoveryError) {
        let status = members.status
        if self.cluster.spec.external != nil, status.dbSizeQuota <= 0 {
            // Any client's request may add about as much.
            let limit = min(status.dbSize, 1 << 60) + (2 << 20)
            guard !QuotaHeadroom(size: status.dbSize, inUse: status.dbSizeInUse, quota: limit).holds(rows) else { return }
            throw RecoveryError(
                .refused, "",
                "nothing was written: these keys may grow the database by more than 2 MiB, and its quota is unknown. Set "
                    + "spec.external.quota or spec.external.metricsURLs, or restore fewer keys")
        }
        let quota = status.dbSizeQuota > 0 ? status.dbSizeQuota : self.cluster.spec.storage.quota
        guard !QuotaHeadroom(size: status.dbSize, inUse: status.dbSizeInUse, quota: quota).holds(rows) else { return }
        throw RecoveryError(
            .refused, "",
            "nothing was written: with these keys the database (\(status.dbSize >> 20) MiB) may reach its quota of "
                + "\(quota >> 20) MiB, and would then refuse all writes. Raise \(self.cluster.spec.quotaSetting), or restore "
                + "fewer keys")
    }

    /// Members may be on the same disk, and must not run out of space.
    private func checkRoom(for size: Int64) throws(RecoveryError) {
        let directory = self.paths.cluster.dataDirectory
        let copies = 3 * max(1, UndeleteScratch.count(in: directory, self.running.disk))
        guard let free = freeBytes(at: directory), free < Int64(copies) * size + 64 << 20 else { return }
        throw RecoveryError(
            .refused, "",
            "\(directory) has \(free >> 20) MiB free, but needs room for three copies of the database, which is "
                + "\(size >> 20) MiB, for each request in progress")
    }

    private func archive() async -> ArchiveObservation? {
        if self.cluster.spec.external == nil { await self.running.confirmCommit() }
        return await self.running.archives.observation(of: self.running.key)
    }
}

extension RecoveryError {
    /// For an error of listing or reading backups: whether they cannot be read, as opposed to lacking what was asked for.
    var isOfUnreadableBackups: Bool { [.disk, .damaged, .needsIdentity].contains(self.code) && !self.isOutOfSpace }
}

/// Whether a database can take more rows before it reaches its quota.
struct QuotaHeadroom: Sendable {
    /// Bytes of the file, and those of them that hold data.
    var size: Int64
    var inUse: Int64
    var quota: Int64

    /// - Parameter rows: Bytes of each key with its value. Pages are rarely full: rows take up to half as much again.
    func holds(_ rows: [Int]) -> Bool {
        let needed = rows.reduce(0 as Int64) { $0 + Int64($1) + 64 } * 3 / 2
        let growth = max(0, needed - max(0, self.size - self.inUse))
        return self.size + growth < self.quota
    }
}

/// Nil until the backup store has been probed.
private final class ProbeResult: Sendable {
    let result = Mutex<Result<Void, RecoveryError>?>(nil)
}

/// Limits progress reports to ten a second.
private final class Pace: Sendable {
    private let clock: any WallClock
    private let last: Mutex<Duration>

    init(_ clock: any WallClock) {
        self.clock = clock
        self.last = Mutex(clock.uptime())
    }

    var isDue: Bool {
        let now = self.clock.uptime()
        return self.last.withLock { last in
            guard now - last >= .milliseconds(100) else { return false }
            last = now
            return true
        }
    }
}

/// A file that grows by what is received.
private final class ReceivedFile: Sendable {
    private static let thread = WorkerThread(named: "undelete")

    private let file: any DiskFile
    private let size = Mutex<Int64>(0)

    init(_ file: any DiskFile) {
        self.file = file
    }

    /// - Returns: The bytes so far.
    func append(_ bytes: [UInt8]) async throws -> Int64 {
        let start = self.size.withLock { $0 }
        try await Self.thread.run { () throws(DiskError) in try self.file.write(bytes, at: start) }
        return self.size.withLock { size in
            size += Int64(bytes.count)
            return size
        }
    }

    func close() throws(DiskError) {
        try self.file.close()
    }
}
