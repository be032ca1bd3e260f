internal import Bolt
internal import EtcdWire
internal import Raft
internal import Store
internal import WriteAheadLog

/// What a member keeps in its data directory, as etcd lays it out: `member/wal`, `member/snap/db` and `member/snap/*.snap`.
final class MemberFiles {
    private let log: WriteAheadLog
    private let snapshots: SnapshotFiles
    private(set) var backend: BoltBackend
    private let place: MemberDirectory
    let quotaBytes: Int64
    /// The log can be read from here on.
    private(set) var lastSnapshot: UInt64
    /// Bytes of the entries applied since then.
    private var bytesSinceSnapshot = 0
    private var committedAt: Duration
    private var hardState: HardState
    /// Up to where the database on the disk has all rows.
    private(set) var committedRevision: Int64 = 0
    /// What was to be made durable, and is not yet, where that mistake is planted.
    private var late: [([RaftEntry], HardState?)] = []

    /// Rows, bytes and time after which the database is committed. What is not committed is in the log.
    private static let (commitRows, commitBytes, commitInterval) = (20_000, 16_000_000, Duration.seconds(5))

    init(
        log: WriteAheadLog, place: MemberDirectory, backend: BoltBackend, quotaBytes: Int64, lastSnapshot: UInt64,
        hardState: HardState, uptime: Duration
    ) {
        self.log = log
        self.place = place
        self.snapshots = place.snapshots
        self.backend = backend
        // etcd's default quota is 2 GiB; less than nothing is none.
        self.quotaBytes = quotaBytes == 0 ? 2 << 30 : quotaBytes < 0 ? .max : quotaBytes
        self.lastSnapshot = lastSnapshot
        self.committedAt = uptime
        self.hardState = hardState
    }

    var sizeBytes: Int64 { self.backend.sizeBytes }
    var inUseBytes: Int64 { self.backend.inUseBytes }

    /// Makes entries and the hard state durable: one write, one sync.
    func append(_ entries: ArraySlice<RaftEntry>, _ state: HardState?) throws(MemberError) {
        var state = planted(.forgetsHardState) ? nil : state
        if planted(.forgetsVote) { state?.vote = 0 }
        if let state { self.hardState = state }
        if planted(.writesLate) { return try self.appendLate(Array(entries), state) }
        try self.onLog { () throws(WALError) in try self.log.append(Array(entries), state) }
    }

    /// Writes only once there is much to write. A process that is killed meanwhile loses what it answered for.
    private func appendLate(_ entries: [RaftEntry], _ state: HardState?) throws(MemberError) {
        self.late.append((entries, state))
        guard self.late.count >= 50 else { return }
        let late = self.late
        self.late = []
        try self.onLog { () throws(WALError) in
            for (entries, state) in late { try self.log.append(entries, state) }
        }
    }

    // MARK: Database

    /// A store was just loaded from the database.
    func recordLoaded(_ store: borrowing Store) { self.committedRevision = store.revision }

    func commitIfDue(_ store: borrowing Store, uptime: Duration) throws(MemberError) {
        guard self.backend.changes > 0 else { return }
        let isDue =
            self.backend.changes >= Self.commitRows || self.backend.changedBytes >= Self.commitBytes
            || uptime - self.committedAt >= Self.commitInterval
        if isDue { try self.commit(store, uptime: uptime) }
    }

    func commit(_ store: borrowing Store, uptime: Duration) throws(MemberError) {
        self.committedAt = uptime
        do throws(StoreError) {
            try store.prepareCommit()
            try self.backend.commit()
        } catch {
            throw MemberError(.disk, error.message)
        }
        self.committedRevision = store.revision
    }

    /// Begins to rewrite the database without its free pages, or goes on with that.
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
        return step
    }

    // MARK: Snapshots

    func recordApplied(_ entry: RaftEntry) { self.bytesSinceSnapshot += entry.data.count }

    func wantsSnapshot(_ applied: UInt64, _ configuration: MemberConfiguration) -> Bool {
        guard applied > self.lastSnapshot else { return false }
        return applied - self.lastSnapshot >= configuration.snapshotCount
            || self.bytesSinceSnapshot >= configuration.snapshotBytes
    }

    /// Commits the database and notes that the log need not be read from before here.
    func snapshot(
        _ store: borrowing Store, _ storage: MemoryStorage, _ configuration: MemberConfiguration
    ) throws(MemberError) {
        try self.commit(store, uptime: self.committedAt)
        let index = store.appliedIndex
        let (tree, members) = (store.v2Membership().json(), store.confState)
        storage.createSnapshot(at: index, confState: members, data: tree)
        guard let snapshot = storage.snapshot() else { return }
        try self.onLog { () throws(WALError) in
            try self.snapshots.save(snapshot)
            // It counts once the log's commit index covers it.
            try self.log.append([], self.hardState)
            try self.log.append(WALSnapshot(index: index, term: snapshot.metadata.term, confState: members))
            if configuration.maximumSnapshots > 0 { try self.snapshots.purge(keeping: configuration.maximumSnapshots) }
            if configuration.maximumLogs > 0 { try self.log.purge(before: index, keeping: configuration.maximumLogs) }
        }
        self.lastSnapshot = index
        self.bytesSinceSnapshot = 0
    }

    /// Whether the database that belongs to a leader's state has come. Where the disk does not say, it has not.
    func hasReceived(_ index: UInt64) -> Bool {
        (try? self.place.isThere(self.snapshots.receivedDatabasePath(index))) ?? false
    }

    /// Notes that a leader's state is to be this member's. Its database has come before.
    func save(_ snapshot: RaftSnapshot) throws(MemberError) {
        let metadata = snapshot.metadata
        try self.onLog { () throws(WALError) in
            try self.snapshots.save(snapshot)
            try self.log.append(WALSnapshot(index: metadata.index, term: metadata.term, confState: metadata.confState))
        }
        self.lastSnapshot = metadata.index
        self.bytesSinceSnapshot = 0
    }

    /// Goes on with the database that came with a leader's state. ``save(_:)`` was called, and the hard state that covers
    /// it is in the log: a crash in here is mended when the member is opened again.
    func install(_ snapshot: RaftSnapshot) throws(MemberError) -> BoltBackend {
        // Without the commit index the snapshot would not count, and the log would end before the database.
        try self.onLog { () throws(WALError) in try self.log.sync() }
        self.backend = try self.place.installReceived(snapshot.metadata.index, instead: self.backend)
        return self.backend
    }

    func close() throws(MemberError) {
        do throws(StoreError) { try self.backend.close() } catch { throw MemberError(.disk, error.message) }
        try self.onLog { () throws(WALError) in try self.log.close() }
    }

    private func onLog(_ body: () throws(WALError) -> Void) throws(MemberError) {
        do throws(WALError) { try body() } catch { throw MemberError(error) }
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
