internal import Backups
internal import ClusterState
internal import Domain
internal import EtcdAPI
internal import EtcdWire
internal import Planning
internal import Platform
internal import Recovery
public import Resources
internal import Runtimes
internal import Synchronization
internal import WALArchive

extension LiveExecutor: KeyUndeleter {
    public func undelete(_ order: UndeleteRequest, in cluster: EtcdCluster) -> AsyncStream<[UndeleteEvent]> {
        AsyncStream { stream in
            let work = UndeleteWork(executor: self.scoped(to: cluster), order: order, cluster: cluster) { stream.yield($0) }
            let task = Task {
                await self.holdingBackups(of: ClusterPaths(cluster), and: order.from) { await work.run() }
                stream.finish()
            }
            stream.onTermination = { _ in task.cancel() }
        }
    }
}

/// One run: looks, tells, and writes what was approved.
///
/// A snapshot of the running cluster says what is missing; it has everything that was acknowledged before. The moment comes
/// from that snapshot's own history, or from the backups. Nothing but the missing keys is written, and nothing is stopped.
private struct UndeleteWork: Sendable {
    let executor: LiveExecutor
    let order: UndeleteRequest
    let cluster: EtcdCluster
    let tell: @Sendable ([UndeleteEvent]) -> Void

    /// How long to wait for the archive to have what the cluster has.
    private static let archiveTimeout: Duration = .seconds(20)
    /// Keys that are told at once.
    private static let page = 500

    private var disk: any Disk { self.executor.disk }
    private var places: ClusterPaths { ClusterPaths(self.cluster) }

    /// The member that is asked, and what it said.
    private struct Source {
        /// Client URLs, the leader's first.
        var endpoints: [String]
        var status: StatusResponse
        /// The snapshot of the cluster as it is.
        var snapshot: String
    }

    func run() async {
        do {
            try await self.work()
        } catch let error as RecoveryError {
            self.tell([.failure(error.description, isRefusal: error.code == .refused)])
        } catch let error as EtcdError {
            self.tell([.failure("the cluster refused the request: \(error.explanation)")])
        } catch let error as ActionError {
            self.tell([.failure(error.message, isRefusal: error.reason == "Refused")])
        } catch {
            if !Task.isCancelled { self.tell([.failure("\(error)")]) }
        }
    }

    private func work() async throws {
        if self.cluster.status.operation?.type == .restore {
            throw Self.refusal(
                "a restore of the whole cluster is in progress; wait until `quorate get er` shows that it has finished")
        }
        let (disk, directory) = (self.disk, self.places.cluster.dataDirectory)
        let scratch = try await blocking { try UndeleteScratch(in: directory, disk) }
        defer { scratch.remove() }
        let source = try await self.lookAtCluster(scratch)
        let found = try await self.find(source, scratch)
        self.report(found)
        guard self.order.isApproved, !found.missing.isEmpty else { return }
        if let list = self.order.list, !found.isPart(of: list) {
            throw Self.refusal("nothing was written: the list now has keys that were not in the approved one, \(list)")
        }
        try self.checkQuota(found, source.status)
        try await self.write(found, to: source.endpoints)
    }

    private static func refusal(_ message: String) -> ActionError {
        ActionError(action: "Undelete", reason: "Refused", message: message)
    }

    // MARK: Looking

    private func lookAtCluster(_ scratch: UndeleteScratch) async throws -> Source {
        let observed = await self.executor.observe(self.cluster)
        let answering = observed.members.filter { $0.status?.isLearner == false }.sorted { left, right in
            func term(_ member: ObservedMember) -> UInt64 {
                guard let status = member.status, status.leader == status.header.memberID else { return 0 }
                return status.raftTerm
            }
            return term(left) > term(right)
        }
        let endpoints = answering.map(\.endpoint)
        guard let first = endpoints.first else {
            let failure = observed.probes.lazy.compactMap(\.failure).first.map { ": \($0)" } ?? ""
            throw ActionError(
                action: "Undelete", reason: "Unreachable",
                message:
                    "no member of \(self.cluster.metadata.name) responds\(failure). Keys can be restored only into "
                    + "a running cluster; `quorate restore \(self.cluster.metadata.name)` restores the whole cluster.")
        }
        let connection = self.executor.connect([first])
        // The member answers this when it has all that was acknowledged before.
        _ = try await connection.range(RangeRequest(key: [0], keysOnly: true))
        var status = try await connection.status()
        if status.dbSizeQuota == 0, observed.external != nil {
            status.dbSizeQuota = observed.metrics.values.compactMap(\.quotaBytes).min().flatMap { Int64(exactly: $0) } ?? 0
        }
        try self.checkRoom(for: status.dbSize)
        let path = "\(scratch.path)/now.snapshot"
        let file = ReceivedFile(try self.disk.open(path, .createNew))
        let pace = Pace(self.executor.clock)
        try await connection.snapshot { [status] chunk in
            let done = try await file.append(chunk.blob)
            if pace.isDue { self.tell([.progress("Reading the cluster", done: done, total: status.dbSize)]) }
        }
        let disk = self.disk
        _ = try await blocking {
            try file.close()
            return try SavedSnapshot.verify(path, disk)
        }
        return Source(endpoints: endpoints, status: status, snapshot: path)
    }

    /// Members may be on the same disk, and must not run out of room.
    private func checkRoom(for size: Int64) throws(ActionError) {
        let directory = self.places.cluster.dataDirectory
        guard let free = freeBytes(at: directory), free < 3 * size + 64 << 20 else { return }
        throw Self.refusal(
            "\(directory) has \(free >> 20) MiB free, but needs room for three copies of the database, which is "
                + "\(size >> 20) MiB")
    }

    private func find(_ source: Source, _ scratch: UndeleteScratch) async throws -> Undeletion {
        var question = Undeletion.Question(
            KeyRange(prefix: KeyText.bytes(self.order.prefix)), at: self.order.target)
        question.takesEndedLeases = self.order.takesEndedLeases
        question.deletedUntil = self.order.deletedUntil
        question.source = self.order.from ?? ""
        let (asked, disk) = (question, self.executor.backupDisk(for: self.places))
        let pace = Pace(self.executor.clock)
        let progress: @Sendable (RecoveryProgress) -> Void = { progress in
            if pace.isDue { self.tell([.progress(progress.step.rawValue, done: progress.done, total: progress.total)]) }
        }
        if self.order.from == nil {
            let found = try await blocking {
                try Undeletion.fromHistory(asked, of: source.snapshot, disk: disk, progress: progress)
            }
            if let found { return found }
            let last =
                self.cluster.spec.external == nil ? source.status.raftIndex : UInt64(clamping: source.status.header.revision)
            if self.order.target != .latest { try await self.awaitArchive(reaching: last) }
        }
        let timeline = self.cluster.status.timelineID ?? String(source.status.header.clusterID, radix: 16)
        let (sources, backups) = try await self.backups(of: timeline)
        return try await blocking {
            try Undeletion.fromBackups(
                asked, of: source.snapshot, sources: sources, backups: backups, scratch: "\(scratch.path)/then", disk: disk,
                progress: progress)
        }
    }

    /// Observing tells the archiver a member's commit index. For an external cluster it could restore an outdated timeline.
    private func archive() async -> ArchiveObservation? {
        self.cluster.spec.external == nil
            ? await self.executor.observe(self.cluster).archive
            : await self.executor.archives.observation(of: self.cluster.storeKey)
    }

    /// Waits until the archive has what the cluster has, but not for long.
    private func awaitArchive(reaching index: UInt64) async throws {
        let start = self.executor.clock.uptime()
        var isTold = false
        while let archive = await self.archive() {
            // What has not arrived in a bucket is read here.
            let last = (archive.spool?.position ?? archive.position).index
            guard last < index else { return }
            let gap = "entries \(last + 1) to \(index)"
            guard self.executor.clock.uptime() - start < Self.archiveTimeout else {
                let why = archive.failure.map { ": \($0)" } ?? ""
                return self.tell([.note("the WAL archive still lacks \(gap)\(why); the changes in those entries are unknown")])
            }
            if !isTold { self.tell([.note("waiting for the WAL archive, which lacks \(gap)")]) }
            isTold = true
            try await self.executor.clock.sleep(for: .milliseconds(300))
        }
    }

    /// The snapshots and archives that lead to the moment.
    private func backups(of clusterID: String) async throws -> (paths: [String], backups: BackupSource?) {
        let places = self.places
        let listing = try await self.executor.store(places.backups).list(of: places.snapshotOwner)
        var backups: BackupSource
        if let from = self.order.from {
            let path = try SnapshotLocation.parse(from).path
            let known = (listing.snapshots + listing.others).first { (try? SnapshotLocation.parse($0.uri).path) == path }
            guard let known else { return ([path], nil) }
            backups = places.backupSource([known], current: nil)
        } else {
            if self.order.target == .latest, listing.snapshots.isEmpty {
                throw ActionError(
                    action: "Undelete", reason: "NoSnapshot",
                    message:
                        "there is no snapshot yet; choose a point in time with --before-delete, --to-revision or --to-time")
            }
            // A gap begins a new timeline of an external cluster, whose keys may have been deleted before it.
            let usesAll = self.order.target == .latest || self.cluster.spec.external != nil
            let own = listing.snapshots.filter { usesAll || $0.labels.clusterID == clusterID }
            backups = places.backupSource(own, current: clusterID)
            backups.results = self.cluster.status.backup.verification?.results(for: []) ?? VerificationResults()
            backups.skipsDamagedSnapshots = true
        }
        backups.replaysArchive = false
        return ([], backups)
    }

    // MARK: Telling

    private func report(_ found: Undeletion) {
        let lists: [(UndeleteKey.Fate, [Undeletion.Key])] = [
            (.comesBack, found.missing), (.leaseEnded, found.ended), (.deletedLater, found.deletedLater),
            (.writtenAgain, found.writtenAgain),
        ]
        for (fate, keys) in lists {
            for start in stride(from: 0, to: keys.count, by: Self.page) {
                self.tell(keys[start..<min(start + Self.page, keys.count)].map { .key(UndeleteKey($0, fate)) })
            }
        }
        var findings = UndeleteFindings(
            revision: found.revision, seenRevision: found.seenRevision, list: found.missing.isEmpty ? "" : found.list)
        findings.reasons = found.reasons
        findings.changed = Int64(found.changed)
        findings.new = Int64(found.new)
        findings.deletedBefore = Int64(found.deletedBefore.count)
        findings.lastDeletedBefore = found.deletedBefore.last
        self.tell([.findings(findings)])
    }

    // MARK: Writing

    /// A database that reaches its quota takes no writes from anybody.
    private func checkQuota(_ found: Undeletion, _ status: StatusResponse) throws(ActionError) {
        let quota = status.dbSizeQuota > 0 ? status.dbSizeQuota : self.cluster.spec.storage.quota
        let capacity = QuotaHeadroom(size: status.dbSize, inUse: status.dbSizeInUse, quota: quota)
        guard !capacity.holds(found.missing.map { $0.size + $0.key.count }) else { return }
        throw Self.refusal(
            "nothing was written: with these keys the database (\(status.dbSize >> 20) MiB) may reach its quota of "
                + "\(quota >> 20) MiB, and would then refuse all writes. Raise \(self.cluster.spec.quotaSetting), or restore "
                + "fewer keys with a longer --prefix")
    }

    private func write(_ found: Undeletion, to endpoints: [String]) async throws {
        let writer = UndeleteWriter(client: self.executor.connect(endpoints), clock: self.executor.clock)
        let keys = found.missing
        var result = UndeleteResult()
        for batch in UndeleteWriter.batches(keys.map { ($0.key.count, $0.size) }) {
            try Task.checkCancellation()
            let part = keys[batch]
            let values = try await blocking { try found.values(of: part) }
            let items = zip(part, values).map { UndeleteWriter.Item(key: $0.key, value: $1, lease: $0.lease) }
            do throws(EtcdError) {
                let outcomes = try await writer.write(items)
                self.tell(zip(part, outcomes).compactMap { Self.count($0, $1, &result) })
            } catch {
                result.untried = Int64(keys.count - batch.lowerBound)
                result.stopped = error.explanation
                break
            }
            self.tell([.progress("Writing", done: Int64(batch.upperBound), total: Int64(keys.count))])
        }
        self.tell([.result(result)])
    }

    /// - Returns: What is to be told of a key; nil where it came back.
    private static func count(
        _ key: Undeletion.Key, _ outcome: UndeleteWriter.Outcome, _ result: inout UndeleteResult
    ) -> UndeleteEvent? {
        switch outcome {
        case .back:
            result.back += 1
            return nil
        case .changedMeanwhile:
            result.changedMeanwhile += 1
            return .key(UndeleteKey(key, .changedMeanwhile))
        case .failed(let reason):
            result.failed += 1
            var told = UndeleteKey(key, .failed)
            told.reason = reason
            return .key(told)
        }
    }
}

extension UndeleteKey {
    fileprivate init(_ key: Undeletion.Key, _ fate: Fate) {
        self.init(
            key: KeyText.printable(key.key), fate: fate, size: Int64(key.size), revision: key.revision, deletedAt: key.deletedAt
        )
        self.hadEndedLease = key.hadEndedLease
    }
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

/// Lets progress be told ten times a second at most.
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
