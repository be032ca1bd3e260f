package import Backups
internal import EtcdFiles
package import EtcdWire
package import Platform
internal import Store
internal import WALArchive

/// A warm replica that is open for writing: a restore whose replay never ends, and which records how to undo it.
///
/// Every call blocks. After an error it must be released, and opened again.
// Unchecked: it has one user at a time, the follower or the restore that it was handed to.
package final class ReplicaDatabase: @unchecked Sendable {
    private let files: ReplicaFiles
    private let log: UndoLog
    private let replay: StoreReplay
    private let staleRevokes: StaleRevokes
    private var term: UInt64 = 0
    private var hasChanges = false
    /// Nil unless the last check passed, and nothing else has written to the file since.
    private var check: ReplicaCheck?
    /// When the last check ran, in seconds since the epoch, even if it failed.
    private var checkedSeconds: Int64?
    /// See ``ReplicaFiles/fileVersion``: after its own last write.
    private var ownVersion: String?
    package private(set) var isClosed = false

    /// Replaces the replica with a restore of the latest point.
    /// - Parameter disk: Reads the backups.
    package static func build(
        _ files: ReplicaFiles, from source: BackupSource, disk: any Disk, _ cancellation: Cancellation,
        clock: any WallClock = SystemClock()
    ) throws {
        try files.remove()
        try files.disk.makeDirectory(files.scratch)
        defer { try? files.disk.deleteTree(files.scratch) }
        let built = try HistoryReader(
            HistoryInput(backups: source), context: ReadContext(cancellation: cancellation), scratch: "\(files.scratch)/data",
            disk: disk
        ).build(.latest)
        var metadata = ReplicaMetadata()
        metadata.timeline = built.report.clusterOfBackups ?? ""
        metadata.hasRevisionRecords = built.report.snapshot?.labels.unit == .revisions
        metadata.baseEntry = built.report.snapshot?.lastEntry ?? 0
        metadata.snapshot = built.report.snapshot?.name ?? ""
        metadata.snapshotEntry = metadata.baseEntry
        metadata.divergenceSeconds = source.snapshots.lastDivergenceSeconds
        metadata.oldestEntry = built.report.index
        metadata.oldestRevision = built.report.revision
        metadata.sourceSeconds = built.report.writtenBy?.seconds ?? 0
        let log = try UndoLog("\(files.scratch)/history", disk: files.disk, metadata: metadata)
        defer { log.close() }
        try log.commit()
        try BuiltDatabase(path: built.state.file.path).keep(at: files.database, disk: files.disk)
        // The restore has read all pages and rows.
        try? files.store(files.fileVersion.map { ReplicaCheck(seconds: clock.now().seconds, fileVersion: $0) })
        try files.disk.rename("\(files.scratch)/history", to: files.history)
        for directory in [files.directory, files.scratch] { try files.disk.syncDirectory(directory) }
    }

    /// - Parameter releases: See ``HistoryInput/sourceReleases``.
    package static func open(_ files: ReplicaFiles, releases: [String], now: Timestamp) throws -> ReplicaDatabase {
        for path in [files.history, files.database] where try files.disk.stat(path)?.size ?? 0 == 0 {
            throw RecoveryError(.notFound, path, "there is no replica")
        }
        try files.disk.deleteTree(files.scratch)
        var input = HistoryInput()
        input.sourceReleases = releases
        let part = try HistoryPart(input, backups: nil, scratch: "\(files.scratch)/data", disk: files.disk, progress: nil)
        let replica = try ReplicaDatabase(files, part)
        replica.log.now = now
        replica.check = files.lastCheck
        replica.checkedSeconds = replica.check?.seconds
        replica.ownVersion = replica.check?.fileVersion
        try replica.writing {
            try replica.log.resume(at: replica.lastEntry, revision: replica.revision)
            // Finishes a compaction that was interrupted.
            try replica.replay.commit()
        }
        return replica
    }

    private init(_ files: ReplicaFiles, _ part: HistoryPart) throws {
        let (log, staleRevokes) = (try UndoLog(files.history, disk: files.disk), StaleRevokes(part))
        do {
            self.replay = try StoreReplay(
                files.database, disk: files.disk, staleRevokes: staleRevokes, disputed: DisputedTransactions(part),
                batchBytes: 8 << 20)
        } catch {
            log.close()
            throw error
        }
        self.files = files
        self.log = log
        self.staleRevokes = staleRevokes
        self.replay.takesRevisionRecords = log.metadata.hasRevisionRecords
        self.replay.record(in: log)
    }

    deinit { self.close() }

    /// Discards what was not committed, and releases the files.
    package func close() {
        self.isClosed = true
        try? self.replay.close()
        self.log.close()
    }

    package var timeline: String { self.log.metadata.timeline }
    package var revision: Int64 { self.replay.revision }
    package var compactRevision: Int64 { self.replay.compactRevision }
    package var lastEntry: UInt64 { self.replay.appliedIndex }
    /// Every entry after this one was replayed.
    package var baseEntry: UInt64 { self.log.metadata.baseEntry }
    /// The name of the last snapshot that it has data of.
    package var snapshot: String { self.log.metadata.snapshot }
    package var oldestRevision: Int64 { self.log.metadata.oldestRevision }
    package var sizeBytes: Int64 { self.replay.sizeBytes + self.log.sizeBytes }

    package var rootPasswordHash: String? { self.replay.rootPasswordHash }

    /// Whether a member's data was found to differ since it was built.
    package func predatesDivergence(in snapshots: [SnapshotManifest]) -> Bool {
        snapshots.lastDivergenceSeconds > self.log.metadata.divergenceSeconds
    }

    /// Limits the history to an age, and to twice the database or 1 GiB, whichever is more.
    package func keepHistory(for age: Duration, at now: Timestamp) {
        self.log.now = now
        self.log.limit = (age, max(1 << 30, 2 * self.replay.sizeBytes))
    }

    /// Records with the next commit until when it has the source's writes.
    package func noteSourceTime(_ time: Timestamp, after entry: UInt64) {
        self.log.metadata.sourceSeconds = time.seconds
        self.log.metadata.sourceEntry = entry
    }

    /// See ``ReplicaPosition/isSuspect``.
    package func markAsSuspect() throws {
        guard !self.log.metadata.isSuspect else { return }
        self.log.metadata.isSuspect = true
        try self.log.commit()
    }

    /// Applies the entries that it does not have yet.
    /// - Throws: With the code `refused` if only a later snapshot can show what the members made of an entry.
    package func apply(_ entries: [RaftEntry]) throws {
        guard entries.last?.index ?? 0 > self.lastEntry else { return }
        var rest = entries[...]
        try self.apply { rest.popFirst() }
    }

    /// Applies the entries before the first compaction among them. Afterwards the keys could not be compared with the hash that
    /// the members store during that compaction any more.
    /// - Returns: The state before it, and its revision; nil if there is no such compaction.
    package func applyUntilCompaction(in entries: [RaftEntry]) throws -> (before: ReplicaSnapshot, revision: Int64)? {
        let compacted = max(0, self.replay.compactRevision)
        let compactions = entries.indices.lazy.filter { entries[$0].index > self.lastEntry }.compactMap { place in
            self.compactRevision(of: entries[place]).map { (place: place, revision: $0) }
        }
        guard let (place, revision) = compactions.first(where: { $0.revision > compacted }) else { return nil }
        try self.apply(Array(entries[..<place]))
        return revision <= self.revision ? (try self.freeze(), revision) : nil
    }

    /// Commits, and returns that state.
    package func freeze() throws -> ReplicaSnapshot {
        try self.commit()
        return try ReplicaSnapshot(self.files, pin: try self.replay.pin(), compactRevision: self.replay.compactRevision)
    }

    /// A replay from the last commit on, for a restore that has taken the file, or for a dry run.
    func continuation(staleRevokes: StaleRevokes, disputed: DisputedTransactions, isDryRun: Bool) -> StoreReplay {
        precondition(!self.hasChanges, "a replica is handed over between commits")
        return StoreReplay(continuing: self.replay, staleRevokes: staleRevokes, disputed: disputed, isDryRun: isDryRun)
    }

    /// See ``StoreReplay/saveFreelist()``. Everything must be committed.
    func saveFreelist() throws { try self.writing { try self.replay.saveFreelist() } }

    private func compactRevision(of entry: RaftEntry) -> Int64? {
        if self.replay.takesRevisionRecords { return (try? RevisionRecord(decoding: entry.data))?.compactRevision }
        guard case .request(let request)? = try? EntryContent(entry), case .compaction(let compaction) = request.operation
        else {
            return nil
        }
        return compaction.revision
    }

    /// The same as ``apply(_:)`` for the entries that `next` returns, until it returns nil.
    func apply(next: () throws -> RaftEntry?) throws {
        try self.writing {
            while let entry = try next() {
                guard entry.index > self.lastEntry else { continue }
                guard entry.index == self.lastEntry + 1 else {
                    throw RecoveryError(.unreachable, "", "the WAL archive has a gap after entry \(self.lastEntry)")
                }
                self.hasChanges = true
                self.log.entry = entry.index
                try self.replay.apply(entry, self.replay.takesRevisionRecords ? nil : try? EntryContent(entry))
                guard self.staleRevokes.notes.isEmpty else {
                    throw RecoveryError(
                        .refused, "", "etcd versions disagree about entry \(entry.index), so it waits for the next snapshot")
                }
                // A commit writes the term, the voters and a compaction, whose undo records must belong to this entry.
                if self.replay.isBatchFull || self.replay.isCompacting || entry.kind != .normal || entry.term != self.term {
                    try self.replay.commit()
                }
                self.term = entry.term
            }
        }
    }

    /// Makes what was applied durable, and visible to readers.
    package func commit() throws {
        guard self.hasChanges else { return try self.requireOwnWrites(self.files.fileVersion) }
        try self.writing { try self.replay.commit() }
        self.hasChanges = false
    }

    /// Begins a check of all pages and rows if that is due, so that a restore need not make one.
    /// - Returns: The state to check. ``endCheck(begunAt:hasPassed:)`` takes the result.
    package func beginCheckIfDue(at now: Timestamp) throws -> ReplicaSnapshot? {
        let interval = ReplicaCheck.interval(size: self.replay.sizeBytes)
        if let checkedSeconds, (now.seconds - interval...now.seconds).contains(checkedSeconds) { return nil }
        try self.writing {}
        self.checkedSeconds = now.seconds
        return try self.freeze()
    }

    /// After a failed check, each restore does its own.
    package func endCheck(begunAt time: Timestamp, hasPassed: Bool) throws {
        try self.writing {
            // Otherwise the file has been moved meanwhile.
            guard self.checkedSeconds == time.seconds else { return }
            self.check = hasPassed ? self.ownVersion.map { ReplicaCheck(seconds: time.seconds, fileVersion: $0) } : nil
            try self.files.store(self.check)
        }
    }

    /// Pages have no checksums, so no check could show that such a file is still right.
    private func requireOwnWrites(_ version: String?) throws(RecoveryError) {
        guard let version, let ownVersion, version != ownVersion else { return }
        throw RecoveryError(.damaged, self.files.database, "another program has written to it")
    }

    /// Keeps readers out while `body` writes, and carries the last check over to the changed file.
    private func writing(_ body: () throws -> Void) throws {
        // A reader may be copying the database.
        try self.files.withLock(timeout: .seconds(600 + self.replay.sizeBytes >> 20)) {
            let before = self.files.fileVersion
            try self.requireOwnWrites(before)
            if before != self.ownVersion {
                self.check = nil
                self.checkedSeconds = nil
                self.ownVersion = before
            }
            try body()
            guard let after = self.files.fileVersion, after != before else { return }
            self.ownVersion = after
            self.check?.fileVersion = after
            if self.check != nil { try? self.files.store(self.check) }
        }
    }

    // MARK: Users and leases

    /// Whether ``takeUsers(from:disk:)`` is due for a snapshot.
    package func needsUsers(of snapshot: SnapshotManifest) -> Bool {
        let metadata = self.log.metadata
        guard snapshot.labels.clusterID == self.timeline, snapshot.lastEntry <= self.lastEntry else { return false }
        if metadata.hasRevisionRecords { return metadata.lacksUsers(of: snapshot) }
        return !snapshot.labels.isCheckpoint && snapshot.lastEntry > metadata.snapshotEntry
            && snapshot.lastEntry >= metadata.oldestEntry
    }

    /// Downloads and checks a snapshot for ``takeUsers(from:disk:)``. Its errors say nothing about a replica.
    package static func check(_ snapshot: SnapshotManifest, disk: any Disk) throws(RecoveryError) {
        try SnapshotTrial.checkHash(snapshot, try snapshot.path, disk, nil)
        _ = try DatabaseSummary.open(try snapshot.path, disk: disk)
    }

    /// Takes from a snapshot what a watch does not report: users, roles, members, alarms and leases without keys. They count as
    /// changed by the snapshot's last entry, as in a restore.
    ///
    /// Of a managed cluster it takes users, roles and leases. HashKV does not cover them, so a fault in their replay would
    /// otherwise last as long as the replica, and be in all its checkpoints.
    package func takeUsers(from snapshot: SnapshotManifest, disk: any Disk) throws {
        let source = try DatabaseSummary.open(try snapshot.path, disk: disk).file
        let own = try DatabaseSummary.open(self.files.database, disk: self.files.disk).file
        // Without history since the snapshot, it is not known which leases have changed.
        let skipped: [Bucket] = self.log.metadata.oldestEntry <= snapshot.lastEntry ? [.key, .meta] : [.key, .meta, .lease]
        let wanted: [Bucket] = self.log.metadata.hasRevisionRecords ? Bucket.allCases : [.lease, .auth, .authUsers, .authRoles]
        let buckets = wanted.filter { !skipped.contains($0) }
        var rows: [String: [[UInt8]: [UInt8]]] = [:]
        for bucket in buckets { rows[bucket.rawValue] = try source.rows(of: bucket, on: disk) }
        var later: [String: Set<[UInt8]>] = [:]
        try self.writing { later = try self.log.amend(after: snapshot.lastEntry, to: rows) }
        for bucket in buckets {
            let (old, new) = (try own.rows(of: bucket, on: self.files.disk), rows[bucket.rawValue] ?? [:])
            for key in Set(old.keys).union(new.keys) where old[key] != new[key] {
                if later[bucket.rawValue]?.contains(key) == true { continue }
                self.log.add(UndoRecord(entry: snapshot.lastEntry, bucket: bucket.rawValue, key: key, value: old[key]))
                try self.replay.overwrite(key, with: new[key], in: bucket)
            }
        }
        try self.writing {
            try self.replay.commitOverwrittenRows()
            self.log.metadata.snapshot = snapshot.name
            self.log.metadata.snapshotEntry = snapshot.lastEntry
            try self.log.commit()
        }
    }
}

extension DatabaseFile {
    func rows(of bucket: Bucket, on disk: any Disk) throws(RecoveryError) -> [[UInt8]: [UInt8]] {
        try self.read(on: disk) { file throws(BoltError) in
            var rows: [[UInt8]: [UInt8]] = [:]
            try file.forEach(in: bucket.rawValue) { rows[Array($0.key)] = Array($0.value) }
            return rows
        }
    }
}
