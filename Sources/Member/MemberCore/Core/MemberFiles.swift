internal import EtcdFiles
internal import EtcdWire
internal import Platform
internal import Raft
internal import Store

/// What a member keeps in its data directory, as etcd lays it out: `member/wal`, `member/snap/db` and `member/snap/*.snap`.
///
/// Other threads write the WAL and sync the database. This decides what they do, in an order that any crash can interrupt;
/// `MemberCore+Durability.swift` lists the rules.
final class MemberFiles {
    let writer: LogWriter
    var log: LogQueue
    private(set) var backend: BoltBackend
    private let place: MemberDirectory
    let quotaBytes: Int64
    /// The index of the newest snapshot, which may not be durable yet; see ``isSnapshotting``.
    private(set) var lastSnapshot: UInt64
    /// Bytes of the entries applied since then.
    private var bytesSinceSnapshot = 0
    private var committedAt: Duration
    /// Up to where a read transaction of the database has all rows.
    private(set) var committedRevision: Int64 = 0
    /// How many syncs of the database have finished.
    private(set) var syncCount = 0
    /// The sync that is running: when it began, the snapshot that waits for it, and ``BoltBackend/committedBytes`` then.
    private var sync: (since: Duration, snapshot: RaftSnapshot?, bytes: Int)?
    /// ``BoltBackend/committedBytes`` as of the last sync that finished.
    private var syncedBytes = 0
    private var isSyncRequested = false
    /// The snapshot that waits for the next sync.
    private var nextSnapshot: RaftSnapshot?
    private var indexSchedule: IndexCacheSchedule
    /// Until it is handed out.
    var freePageRecovery: FreePageRecovery?
    /// The indexes of the databases that leaders have sent, until they are installed or removed.
    private var receivedDatabases: [UInt64] = []

    /// Rows, bytes and time after which the database is committed. What is not committed is in the log. The member's thread
    /// copies a commit's pages to the page cache, so larger commits would delay requests.
    private static let (commitRows, commitBytes, commitInterval) = (20_000, 4_000_000, Duration.seconds(5))
    /// While the disk keeps up, commits are smaller still.
    private static let earlyCommitBytes = 256 << 10
    private static let earlyCommitInterval = Duration.milliseconds(50)

    init(
        log: WriteAheadLog, place: MemberDirectory, backend: BoltBackend, _ configuration: MemberConfiguration,
        lastSnapshot: UInt64, hardState: HardState, uptime: Duration
    ) {
        self.writer = LogWriter(log, place.snapshots, configuration)
        self.log = LogQueue(hardState: hardState, snapshot: lastSnapshot)
        self.place = place
        self.backend = backend
        // etcd's default quota is 2 GiB; less than nothing is none.
        let quota = configuration.quotaBytes
        self.quotaBytes = quota == 0 ? 2 << 30 : quota < 0 ? .max : quota
        self.lastSnapshot = lastSnapshot
        self.committedAt = uptime
        self.indexSchedule = IndexCacheSchedule(configuration)
        self.freePageRecovery = backend.freePageSearch.map { FreePageRecovery(search: $0, indexCache: place.indexCache) }
    }

    var sizeBytes: Int64 { self.backend.sizeBytes }
    var inUseBytes: Int64 { self.backend.inUseBytes }
    /// False during a ``FreePageRecovery``.
    var knowsFreePages: Bool { self.backend.freePageSearch == nil }

    // MARK: Database

    /// A store was just loaded from the database.
    func recordLoaded(_ store: borrowing Store) { self.committedRevision = store.revision }

    func isCommitDue(uptime: Duration) -> Bool {
        guard self.backend.changes > 0 else { return false }
        let (bytes, age) = (self.backend.changedBytes, uptime - self.committedAt)
        return self.backend.changes >= Self.commitRows || bytes >= Self.commitBytes || age >= Self.commitInterval
            || self.sync == nil && bytes >= Self.earlyCommitBytes && age >= Self.earlyCommitInterval
            || self.backend.rewrittenBytes >= Self.commitBytes * (self.sync == nil ? 1 : 2)
    }

    /// Makes what was applied visible to read transactions, and requests a sync.
    /// - Returns: The ``syncCount`` from which on it is durable.
    @discardableResult
    func commit(_ store: borrowing Store, uptime: Duration) throws(MemberError) -> Int {
        self.committedAt = uptime
        do throws(StoreError) {
            try store.prepareCommit()
            try self.backend.commit()
        } catch {
            throw MemberError(.disk, error.message)
        }
        self.committedRevision = store.revision
        self.isSyncRequested = true
        return self.syncCount + (self.sync == nil ? 1 : 2)
    }

    /// When the running sync of the database began; nil if none is running.
    var syncingSince: Duration? { self.sync?.since }
    var isSyncDue: Bool { self.sync == nil && (self.isSyncRequested || self.backend.needsSync) }
    /// Bytes of rows that are committed and not durable.
    var unsyncedBytes: Int { self.backend.committedBytes - self.syncedBytes }

    /// Whether a compaction may change more pages. They are committed when the running sync has ended, so a compaction proceeds
    /// at the pace of the disk: a sync of the WAL can wait for all that the database has not synced.
    var hasRoomForCompaction: Bool { self.backend.rewrittenBytes < Self.commitBytes && self.knowsFreePages }

    /// - Parameter uptime: Nil when the member stops.
    func isIndexCacheDue(_ store: borrowing Store, uptime: Duration?) -> Bool {
        // The last save may have failed.
        if uptime == nil, !self.place.indexCache.exists { self.backend.indexStamp = nil }
        return self.indexSchedule.isDue(store, self.backend, at: uptime)
    }

    /// Commits the database with a new stamp.
    /// - Returns: The write that saves the key index under it.
    func stampIndex(_ store: borrowing Store, with stamp: UInt64, uptime: Duration) throws(MemberError) -> IndexCacheWrite? {
        guard let image = IndexImage(store) else { return nil }
        self.backend.indexStamp = IndexStamp(stamp, of: image)
        self.indexSchedule.recordSave(at: uptime)
        try self.commit(store, uptime: uptime)
        return IndexCacheWrite(image: image, stamp: stamp, file: self.place.indexCache)
    }

    func beginSyncIfDue(uptime: Duration) -> DatabaseSync? {
        guard self.isSyncDue else { return nil }
        let snapshot = self.nextSnapshot.take()
        self.isSyncRequested = false
        self.sync = (uptime, snapshot, self.backend.committedBytes)
        let commits = planted(.logsSnapshotBeforeSync) && snapshot != nil ? nil : self.backend.beginSync()
        return DatabaseSync(commits: commits, snapshot: snapshot, snapshots: self.place.snapshots)
    }

    /// - Returns: The write that records the snapshot which waited for this sync.
    func endSync(uptime: Duration) -> LogWrite? {
        guard let sync = self.sync.take() else { preconditionFailure("no sync of the database is running") }
        self.backend.endSync()
        self.syncCount += 1
        self.syncedBytes = sync.bytes
        // A leader's newer snapshot may have been recorded meanwhile.
        guard let snapshot = sync.snapshot, snapshot.metadata.index == self.lastSnapshot || planted(.logsOlderSnapshot) else {
            return nil
        }
        return self.log.add(LogWrite(snapshot: .own(snapshot), hardState: self.log.hardState), responses: [], at: uptime)
    }

    /// Begins to rewrite the database without its free pages, or goes on with that. No sync is running.
    ///
    /// - Parameter copy: What came of the last step.
    /// - Returns: The next one, for another thread; nil when it is done.
    func defragment(_ store: borrowing Store, _ copy: BoltCopy?) throws(StoreError) -> DefragmentationStep? {
        try store.prepareCommit()
        let step: DefragmentationStep?
        if let copy, self.backend.isDefragmenting {
            step = try self.backend.continueDefragmentation(copy)
        } else {
            // A leader's database has taken the place of the one that was copied.
            copy?.discard()
            step = try self.backend.beginDefragmentation()
        }
        self.committedRevision = store.revision
        if step == nil, self.backend.indexStamp != nil {
            // The copy has no stamp until its first commit.
            try store.prepareCommit()
            try self.backend.commit()
        }
        // The copy is durable when it replaces the file. No sync follows, so its rows would count as a backlog for good.
        if step == nil { self.syncedBytes = self.backend.committedBytes }
        return step
    }

    // MARK: Snapshots

    func recordApplied(_ entry: RaftEntry) { self.bytesSinceSnapshot += entry.data.count }

    func wantsSnapshot(_ applied: UInt64, _ configuration: MemberConfiguration) -> Bool {
        guard applied > self.lastSnapshot, !self.isSnapshotting else { return false }
        return applied - self.lastSnapshot >= configuration.snapshotCount
            || self.bytesSinceSnapshot >= configuration.snapshotBytes
    }

    /// Whether a snapshot is not yet recorded in the WAL.
    var isSnapshotting: Bool { self.nextSnapshot != nil || self.sync?.snapshot != nil || self.log.hasSnapshot }

    /// Commits the database, and begins a snapshot at the last applied entry. The WAL need not be read from before it.
    func snapshot(_ store: borrowing Store, _ storage: MemoryStorage) throws(MemberError) {
        try self.commit(store, uptime: self.committedAt)
        storage.createSnapshot(at: store.appliedIndex, confState: store.confState, data: store.v2Membership().json())
        self.nextSnapshot = storage.snapshot()
        self.lastSnapshot = store.appliedIndex
        self.bytesSinceSnapshot = 0
    }

    /// Notes that a leader's snapshot has arrived, so that its database is removed if it is not installed.
    /// - Returns: Whether the database is there. False also if the disk does not tell.
    func recordReceived(_ index: UInt64) -> Bool {
        self.receivedDatabases.append(index)
        return (try? self.place.hasReceivedDatabase(index)) ?? false
    }

    /// Removes the received databases that Raft did not need. Every snapshot that Raft has accepted has been passed to ``add``.
    func removeUnusedDatabases() {
        guard !self.receivedDatabases.isEmpty, !self.log.hasReceivedSnapshot else { return }
        // An installed database has another name by now. After any other error, the next start removes the file.
        for index in self.receivedDatabases { try? self.place.disk.remove(self.place.snapshots.receivedDatabasePath(index)) }
        self.receivedDatabases = []
    }

    /// Queues Raft's request to store entries, a hard state or a leader's snapshot.
    func add(_ request: RaftMessage, responses: [RaftMessage], uptime: Duration) -> LogWrite {
        var write = LogWrite(snapshot: request.snapshot.map { .received($0) }, entries: request.entries)
        if request.term != 0 { write.hardState = HardState(term: request.term, vote: request.vote, commit: request.commit) }
        if let snapshot = request.snapshot {
            self.lastSnapshot = snapshot.metadata.index
            self.bytesSinceSnapshot = 0
            self.nextSnapshot = nil
        }
        return self.log.add(write, responses: responses, at: uptime)
    }

    /// Continues with the database that came with a leader's snapshot. The snapshot and the hard state that covers it are
    /// durable in the WAL, so after a crash in here the next start completes the step.
    func install(_ snapshot: RaftSnapshot) throws(MemberError) -> BoltBackend {
        self.backend = try self.place.installReceived(snapshot.metadata.index, instead: self.backend)
        self.syncedBytes = 0
        return self.backend
    }

    /// Makes the database durable and closes the files. Every write and sync that was handed out has succeeded.
    func close(_ store: borrowing Store) throws(MemberError) {
        self.backend.endSync()
        try self.commit(store, uptime: self.committedAt)
        // The next start then needs no walk over all pages. A full disk must not keep the last commit from being synced.
        if self.indexSchedule.applies(to: self.backend) { try? self.backend.saveFreelist() }
        do throws(BoltError) { try self.backend.beginSync()?.run() } catch { throw MemberError(.disk, error.description) }
        self.backend.endSync()
        do throws(StoreError) { try self.backend.close() } catch { throw MemberError(.disk, error.message) }
        try self.writer.close()
    }
}

extension MemberError {
    init(_ error: WALError) {
        let code: Code =
            switch error.code {
            case .disk: .disk
            case .locked: .locked
            default: .corrupt
            }
        self.init(code, error.description)
    }
}
