internal import Backups
internal import ClusterState
internal import EtcdWire
internal import KubernetesStorage
internal import Platform
internal import Recovery
package import Resources
internal import Runtimes
internal import WALArchive

extension RunningCluster {
    /// Finds the missing keys under a prefix, and writes them if that is approved. The work ends with the stream.
    package func undelete(_ order: UndeleteRequest) -> AsyncStream<[UndeleteEvent]> {
        AsyncStream { stream in
            let work = PrefixRestore(running: self, order: order) { stream.yield($0) }
            let task = Task {
                await self.holdingBackups(and: order.from) { await work.run() }
                stream.finish()
            }
            stream.onTermination = { _ in task.cancel() }
        }
    }
}

/// One request: finds the missing keys, reports them, and writes them if that was approved.
///
/// A snapshot of the running cluster says what is missing; it has everything that was acknowledged before. The moment comes
/// from that snapshot's own history, or from the backups. Nothing but the missing keys is written, and nothing is stopped.
private struct PrefixRestore: Sendable {
    let running: any RunningCluster
    let order: UndeleteRequest
    let tell: @Sendable ([UndeleteEvent]) -> Void
    private let sources: HistorySources

    /// Keys that are told at once.
    private static let page = 500

    init(running: any RunningCluster, order: UndeleteRequest, tell: @escaping @Sendable ([UndeleteEvent]) -> Void) {
        self.running = running
        self.order = order
        self.tell = tell
        self.sources = HistorySources(running: running) { phase, done, total in
            tell([.progress(phase, done: done, total: total)])
        } note: {
            tell([.note($0)])
        }
    }

    func run() async {
        do {
            try await self.work()
        } catch {
            let (message, isRefusal) = HistorySources.failure(error)
            if !Task.isCancelled { self.tell([.failure(message, isRefusal: isRefusal)]) }
        }
    }

    private func work() async throws {
        let scratch = try await self.sources.makeScratch()
        defer { scratch.remove() }
        let members = try await self.sources.members()
        let uid = self.running.resource.metadata.uid
        if let preview = self.running.prefixPreviews.take(of: uid),
            try await preview.isValid(for: self.order, in: self.running.connect(members.endpoints)),
            case let (found, objects) = try await self.check(preview.candidates, preview.checks, members),
            found.list == self.order.list
        {
            self.report(found, warnings: objects.warnings)
            return try await self.write(found, in: preview.families, objects, members) {
                $0.compactMap { preview.values[$0.key] }
            }
        }
        let (candidates, checks) = try await self.find(members, scratch)
        let (found, objects) = try await self.check(candidates, checks, members)
        self.report(found, warnings: objects.warnings)
        guard !found.missing.isEmpty else { return }
        guard self.order.isApproved else {
            let preview = try await blocking {
                try PrefixPreview(
                    self.order, clusterID: members.status.header.clusterID, candidates: candidates, checks: checks, found: found
                )
            }
            if let preview { self.running.prefixPreviews.keep(preview, of: uid) }
            return
        }
        if let list = self.order.list, !found.isPart(of: list) {
            throw RecoveryError(
                .refused, "", "nothing was written: the list now has keys that were not in the approved one, \(list)")
        }
        try await self.write(found, in: try await blocking { try found.families() }, objects, members) {
            try found.values(of: $0)
        }
    }

    /// Holds back the Kubernetes objects that conflict with the cluster as it is now.
    private func check(
        _ candidates: Undeletion, _ checks: PrefixRestoreChecks, _ members: HistorySources.Members
    ) async throws -> (Undeletion, PrefixRestoreChecks) {
        var (found, objects) = (candidates, checks)
        try await objects.check(against: self.running.connect(members.endpoints))
        found.holdBack(objects.conflicts)
        return (found, objects)
    }

    // MARK: Finding the keys

    /// The missing keys, and the checks of the Kubernetes objects among them.
    private typealias Candidates = (keys: Undeletion, checks: PrefixRestoreChecks)

    private func find(_ members: HistorySources.Members, _ scratch: UndeleteScratch) async throws -> Candidates {
        let snapshot = try await self.sources.snapshot(members, in: scratch)
        var question = Undeletion.Question(
            KeyRange(prefix: KeyText.bytes(self.order.prefix)), at: self.order.target)
        question.takesEndedLeases = self.order.takesEndedLeases
        question.deletedUntil = self.order.deletedUntil
        question.source = self.order.from ?? ""
        if self.order.from == nil { question.replicaDirectory = self.sources.replicaDirectory }
        let (asked, disk, progress) = (question, self.sources.backupDisk, self.sources.makeProgressReport())
        let objectChecks = ObjectChecks(skipping: self.order.skippedChecks)
        func fromHistory() async throws -> Candidates? {
            try await blocking {
                var checks = PrefixRestoreChecks()
                let found = try Undeletion.fromHistory(asked, of: snapshot, disk: disk, progress: progress) {
                    found, earlier throws(RecoveryError) in try checks.add(found, earlier: earlier, checks: objectChecks)
                }
                return found.map { ($0, checks) }
            }
        }
        func fromBackups(recentKeyLists: [KeyList] = []) async throws -> Candidates {
            let (sources, backups) = try await self.backups(members)
            return try await blocking {
                var (question, checks) = (asked, PrefixRestoreChecks())
                question.recentKeyLists = recentKeyLists
                let found = try Undeletion.fromBackups(
                    question, of: snapshot, sources: sources, backups: backups, scratch: "\(scratch.path)/then", disk: disk,
                    progress: progress
                ) { found, earlier throws(RecoveryError) in try checks.add(found, earlier: earlier, checks: objectChecks) }
                return (found, checks)
            }
        }
        guard self.order.from == nil else { return try await fromBackups() }
        if !self.needsArchivedTimes, let found = try await fromHistory() { return found }
        do {
            let isArchived = self.order.target == .latest ? false : try await self.sources.awaitArchive(members)
            guard isArchived, case .beforeDelete = self.order.target else { return try await fromBackups() }
            return try await fromBackups(recentKeyLists: await self.sources.recentKeyLists(members))
        } catch var error as RecoveryError where error.isOfUnreadableBackups {
            try Task.checkCancellation()
            guard self.needsArchivedTimes, let found = try await fromHistory() else {
                error.what += ". The cluster's own history does not have this point; --from can name a snapshot file or a copy"
                throw error
            }
            self.sources.noteUnusedBackups(
                error,
                "The burst of deletions was found by revisions instead of times, and may have begun before etcd's last compaction"
            )
            return found
        }
    }

    /// Only the WAL archive's times show where a burst of deletions under a prefix began.
    private var needsArchivedTimes: Bool {
        guard case .beforeDelete(let key) = self.order.target else { return false }
        return key.hasSuffix("/") && self.running.resource.spec.backup?.archive != nil
            && self.running.resource.status.backup.recoveryWindow != nil
    }

    /// The snapshots and archives that lead to the moment.
    private func backups(_ members: HistorySources.Members) async throws -> (paths: [String], backups: BackupSource?) {
        var backups: BackupSource
        if let from = self.order.from {
            let path = try SnapshotLocation.parse(from).path
            var listed: [SnapshotManifest] = []
            do {
                let listing = try await self.sources.snapshots()
                listed = listing.own + listing.others
            } catch let error as RecoveryError where error.isOfUnreadableBackups {
                guard !"\(path)/".hasPrefix("\(self.sources.storePath)/") else { throw error }
                self.sources.noteUnusedBackups(error, "Only \(from) is read")
            }
            let known = listed.first { (try? SnapshotLocation.parse($0.uri).path) == path }
            guard let known else { return ([path], nil) }
            backups = self.running.backupSource([known], currentTimeline: nil)
        } else {
            backups = try await self.sources.backups(members, includesEarlierTimelines: true)
            if self.order.target == .latest, backups.snapshots.isEmpty {
                throw RecoveryError(
                    .notFound, "",
                    "there is no snapshot yet; choose a point in time with --before-delete, --to-revision or --to-time")
            }
        }
        backups.replaysArchive = false
        return ([], backups)
    }

    // MARK: Reporting

    private func report(_ found: Undeletion, warnings: [String]) {
        let lists: [(UndeleteKey.Fate, [Undeletion.Key])] = [
            (.comesBack, found.missing), (.leaseEnded, found.ended), (.deletedLater, found.deletedLater),
            (.writtenAgain, found.writtenAgain),
        ]
        for (fate, keys) in lists {
            for start in stride(from: 0, to: keys.count, by: Self.page) {
                self.tell(keys[start..<min(start + Self.page, keys.count)].map { .key(UndeleteKey($0, fate)) })
            }
        }
        for start in stride(from: 0, to: found.heldBack.count, by: Self.page) {
            self.tell(found.heldBack[start...].prefix(Self.page).map { .key(UndeleteKey($0.key, .failed, reason: $0.reason)) })
        }
        var findings = UndeleteFindings(
            revision: found.revision, seenRevision: found.seenRevision, list: found.missing.isEmpty ? "" : found.list)
        findings.reasons = found.reasons
        findings.warnings = warnings
        findings.changed = Int64(found.changed)
        findings.new = Int64(found.new)
        findings.deletedBefore = Int64(found.deletedBefore.count)
        findings.lastDeletedBefore = found.deletedBefore.last
        self.tell([.findings(findings)])
    }

    // MARK: Writing

    private func write(
        _ found: Undeletion, in families: [[Undeletion.Key]], _ objects: PrefixRestoreChecks, _ members: HistorySources.Members,
        read: @escaping @Sendable (ArraySlice<Undeletion.Key>) throws -> [[UInt8]]
    ) async throws {
        try self.sources.checkQuota(for: found.missing.map { $0.size + $0.key.count }, members)
        let writer = UndeleteWriter(client: self.running.connect(members.endpoints), clock: self.running.clock)
        let keys = Array(families.joined())
        let numbers = families.enumerated().flatMap { Array(repeating: $0, count: $1.count) }
        var result = UndeleteResult()
        result.failed = Int64(found.heldBack.count)
        for batch in UndeleteWriter.batches(keys.map { ($0.key.count, $0.size) }, families: numbers) {
            try Task.checkCancellation()
            let part = keys[batch]
            let values = try await blocking { try read(part) }
            let items = try zip(part, values).map { key, value in
                UndeleteWriter.Item(key: key.key, value: try objects.value(of: key.key, earlier: value), lease: key.lease)
            }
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
            return .key(UndeleteKey(key, .failed, reason: reason))
        }
    }
}

extension UndeleteKey {
    fileprivate init(_ key: Undeletion.Key, _ fate: Fate, reason: String? = nil) {
        self.init(
            key: KeyText.printable(key.key), fate: fate, size: Int64(key.size), revision: key.revision, deletedAt: key.deletedAt
        )
        self.hadEndedLease = key.hadEndedLease
        self.reason = reason
    }
}
