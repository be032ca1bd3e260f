package import EtcdFiles
package import EtcdWire
package import Platform
package import Raft
package import Store

/// One member of a cluster, without its network, clock and threads: consensus, log, store and watches as a synchronous
/// machine. Events go into ``turn(_:uptime:now:isShort:send:write:)`` and effects come out; files go through `Disk`. The same
/// machine serves clients and runs in a simulation.
///
/// A turn does not wait for a sync. It hands out WAL writes and database syncs, and their results are events of later turns.
/// `MemberCore+Durability.swift` lists what must be durable before each message, response, role change and file removal.
package struct MemberCore: ~Copyable {
    /// Who waits for an answer, by a number that the core's owner chose.
    package typealias Caller = Int
    package typealias Response = Result<ClientResponse, StoreError>

    /// What happened.
    package enum Event: Sendable {
        case call(Caller, ClientRequest, Credentials? = nil)
        /// A read that asks only whether reads are answered, of learners too.
        case probe(Caller, isSerializable: Bool)
        /// With credentials even while nobody needs any: the stream may live on when that changes.
        case watchOpened(StreamID, Credentials? = nil)
        case watch(StreamID, WatchRequest)
        case watchClosed(StreamID)
        /// The client of a watch stream does not keep up, or does again.
        case watchPaused(StreamID)
        case watchResumed(StreamID)
        case keepAlive(StreamID, LeaseKeepAliveRequest, Credentials? = nil)
        case passwordChecked(PasswordCheck, isRight: Bool)
        /// From a peer.
        case message(RaftMessage)
        case unreachable(UInt64)
        /// No connection with a peer is left.
        case disconnected(UInt64)
        /// A peer is heard on a stream of its own, or on none any more: it is gone, or silent.
        case contact(UInt64, isThere: Bool)
        /// The member is to end: it leads no more once this is answered, where another one can.
        case resign(Caller)
        case snapshotSent(UInt64, succeeded: Bool)
        /// What each other member says its release is; nil where it does not answer.
        case versions([UInt64: String?])
        /// What came of a step of a defragmentation.
        case defragmented(Result<BoltCopy, StoreError>)
        /// The ``LogWrite`` with this number, and all before it, are durable.
        case logWritten(through: UInt64)
        /// The running ``DatabaseSync`` has succeeded.
        case databaseSynced
        /// The ``FreePageRecovery`` has succeeded.
        case freePagesFound(FreePageSearch.Found)
        /// A WAL write, a database sync or that recovery has failed. The member must stop.
        case diskFailed(MemberError)
    }

    /// What only the leader can answer, and this member is not it.
    package enum Forward: Sendable {
        case keepAlive(StreamID, LeaseKeepAliveRequest)
        /// What comes of it is to be told if ``refusal(ofTelling:to:)`` has nothing against it.
        case timeToLive(Caller, LeaseTimeToLiveRequest, Credentials?)
        /// The leader checks the token again.
        case promote(Caller, UInt64, token: String?)
    }

    /// What is to be done about it.
    package struct Effects {
        package var answers: [(caller: Caller, answer: Response)] = []
        package var watches: [WatchStreams.Message] = []
        package var keepAlives: [(stream: StreamID, answer: Result<LeaseKeepAliveResponse, StoreError>)] = []
        /// To be done on another thread; what comes of each is to be told.
        package var passwordChecks: [PasswordCheck] = []
        /// Databases to be sent to peers that are too far behind. How each ended is to be told.
        package var snapshots: [SnapshotTransfer] = []
        /// To be run on another thread; what comes of it is to be told.
        package var defragmentation: DefragmentationStep?
        /// To be run on another thread, whose result is an event.
        package var databaseSync: DatabaseSync?
        /// To be run on another thread, which must have finished when the member is closed.
        package var indexCache: IndexCacheWrite?
        /// To be run on another thread, whose result is an event.
        package var freePageRecovery: FreePageRecovery?
        /// To be asked of the leader.
        package var forwards: [Forward] = []
        /// Who is in the cluster, or where, or what the cluster's version is, has changed.
        package var hasNewMembers = false
        /// The member is removed from its cluster, and must end.
        package var isRemoved = false
    }

    package let configuration: MemberConfiguration
    package let identity: MemberIdentity
    package private(set) var store: Store
    package var raft: RaftNode
    /// What raft reads back: the log's newest part.
    let storage: MemoryStorage
    private(set) var files: MemberFiles
    var proposals: Proposals
    var reads: Reads
    var catchingUp = CatchingUp()
    /// Nil unless this member leads.
    var followerLags: FollowerLags?
    /// Writes that wait for an exact quota check, oldest first.
    var quotaChecks: [QuotaCheck] = []
    var contacts = PeerContacts()
    /// The transaction rules of each other member's release, as last reported.
    private var peerRules: [UInt64: TxnRules] = [:]
    /// The oldest first.
    var moves: [LeaderMove] = []
    /// The answers to compactions whose clients wait until the rows are gone.
    private var compacting: [(caller: Caller, answer: Response)] = []
    /// Those whose rows are gone, and that wait until this is durable: until ``MemberFiles/syncCount`` reaches `sync`.
    private var compacted: [(sync: Int, caller: Caller, answer: Response)] = []
    /// Who waits for the database to be defragmented.
    var defragmenting: [Caller] = []
    /// The result of a defragmentation's last step, kept until no sync is running. Success with nil before the first step.
    var defragmentationResult: Result<BoltCopy?, StoreError>?
    /// A change of the storage version that is in progress.
    var migration: StorageMigration?
    var watches: WatchStreams
    /// Whom members know by a token that they were given.
    var tokens = SimpleTokens()
    /// Who waits to be logged in. Looked up only.
    var logins: [Caller: PasswordCheck] = [:]
    var pendingAuth = PendingAuthRequests()
    var effects = Effects()
    /// Leases whose end has been proposed and not applied yet, and from when on it is to be proposed again. Looked up only.
    var revoking: [Int64: Duration] = [:]
    /// The data of entries to be proposed in this turn: those that clients wait for, and this member's own.
    var batch: [[UInt8]] = []
    var ownBatch: [[UInt8]] = []
    /// For the data of one entry after the other.
    var writer = ProtoWriter()
    var postponed = PostponedProposals()
    /// Set from when the leader was lost until there is one.
    var succession: Succession?
    /// Whether the running database sync has succeeded, until the turn has acted on that.
    var hasSynced = false
    /// Entries after this index are known to be quick to apply.
    var lastSlowEntry: UInt64
    /// Whether the last turn was short, and left a commit of the database to the next one.
    package private(set) var hasDeferredCommit = false
    var uptime: Duration
    /// The clock of leases. It stops while the member's thread is suspended, because no renewal can be received then.
    private(set) var leaseTime: Duration
    /// ``leaseTime`` in the previous turn. An event of this turn may have waited since then.
    private(set) var previousLeaseTime: Duration
    /// The commit index that the member found on its disk.
    private let recoveredCommit: UInt64
    var rejoining = Rejoining.due
    var now = Timestamp(seconds: 0)
    private var lastTick: Duration
    /// When this member last told the cluster its name, or the cluster its version.
    var lastPublication: Duration?
    /// Whether the cluster's version may be another than that of this member's rows.
    var isStorageDue = true
    private var wasLeader = false
    /// The last term in which this member led, and applied an entry of its own.
    private var settledTerm: UInt64?
    /// Who led when someone last did.
    private var lastLeader: UInt64 = 0
    var counts = MemberCounts()
    /// Times what is applied, for the metrics alone: nothing that a member does depends on it.
    package var clock: (any WallClock)?
    /// Reads and signs tokens. Nil: they are etcd's simple ones, which members remember.
    package var tokenVerifier: (any TokenVerifier)?
    /// For tokens, which nobody may guess. Runs that are to be repeated are given their own.
    var randomness: any RandomNumberGenerator & Sendable = SystemRandomNumberGenerator()
    /// How long a simple token is good after it was last used: etcd's `--auth-token-ttl`.
    package var tokenLifetime = Duration.seconds(300)
    /// When this member, as the leader, last looked for leases to checkpoint.
    var lastCheckpoint = Duration.zero
    /// The index of the last checkpoint that this member has proposed in its current term as the leader.
    var checkpointIndex: UInt64 = 0
    private var compactor: AutoCompactor
    /// Why the member cannot go on, where that was met while a request was answered.
    package var failure: MemberError?

    package init(_ parts: consuming MemberParts, _ configuration: MemberConfiguration, uptime: Duration) {
        self.configuration = configuration
        self.identity = parts.identity
        self.files = parts.files
        self.storage = parts.storage
        self.lastSlowEntry = parts.raft.lastIndex
        self.recoveredCommit = parts.raft.committed
        self.raft = parts.raft
        self.store = parts.store
        let start = planted(.repeatsRequestIDs) ? 0 : parts.firstRequestID
        self.proposals = Proposals(memberID: parts.identity.memberID, start: start)
        self.reads = Reads(memberID: parts.identity.memberID, start: parts.firstRequestID)
        self.watches = WatchStreams(
            progressInterval: configuration.watchProgressInterval,
            fragmentBytes: configuration.maximumRequestBytes + 512 << 10)
        self.compactor = AutoCompactor(configuration.autoCompaction, uptime: uptime)
        self.uptime = uptime
        self.leaseTime = uptime
        self.previousLeaseTime = uptime
        self.lastTick = uptime
        self.files.recordLoaded(self.store)
    }

    /// Whether requests need a user. While they do not, nobody need be looked for: events may come without credentials.
    package var isAuthEnabled: Bool { self.store.isAuthEnabled }
    package var isLeader: Bool { self.raft.role == .leader }
    /// Whether it leads, and has applied all entries of earlier leaders. Until then its leases and versions may be out of date.
    package var isSettledLeader: Bool { self.isLeader && self.settledTerm == self.raft.term }
    /// Who leads; 0 for no one.
    package var leader: UInt64 { self.raft.leader }

    /// Carries out the writes that a turn hands out, on one other thread.
    package var logWriter: LogWriter { self.files.writer }

    /// Takes what has happened, and does a bounded share of what follows from it; see ``hasWork``.
    ///
    /// Every turn must be given all events that are waiting. Timers run after them, so no lease expires and no election begins
    /// for want of a message that has arrived.
    ///
    /// - Parameters:
    ///   - uptime: Time since some fixed point, never less than before.
    ///   - now: The date, for the ids of new members and for tokens that name their end, alone.
    ///   - isShort: Whether a commit that is due is left to the next turn; see ``hasDeferredCommit``.
    ///   - send: Takes messages to peers.
    ///   - write: Takes writes for ``logWriter``. Both are called before entries are applied, so that the work overlaps.
    /// - Throws: When the disk failed, or what it holds makes no sense: the member must end, and nothing that it has not
    ///   answered yet may be.
    package mutating func turn(
        _ events: [Event], uptime: Duration, now: Timestamp, isShort: Bool = false, send: ([RaftMessage]) -> Void,
        write: (LogWrite) -> Void
    ) throws(MemberError) -> Effects {
        // Turns follow each other within a heartbeat. After a suspend, renewals are still waiting to be read.
        let grace = self.configuration.electionTimeout / 2
        let pausedSince = planted(.pausesLeasesOnSlowDisk) ? self.files.log.waitingSince ?? self.uptime : self.uptime
        let before = self.leaseTime
        self.leaseTime += max(.zero, min(uptime, pausedSince + grace) - self.uptime)
        self.previousLeaseTime = planted(.runsTimersBeforeInput) ? self.leaseTime : before
        self.uptime = uptime
        self.now = now
        let puts = self.store.counts.puts
        self.resumeTardy()
        for event in events {
            self.handle(event)
            if let failure { throw failure }
        }
        let hasTicked = self.advanceTime()
        try self.completeWrites(send, write)
        if hasTicked { self.transferLeadershipIfDiskIsSlow() }
        if hasTicked, self.isSettledLeader { self.checkpointLeases() }
        // Just before it is proposed: a leader that is none any more would hand it to the new one, which has renewed the lease.
        if hasTicked, self.isSettledLeader { self.revokeExpired() }
        self.chooseSuccessor()
        self.campaignIfDue()
        self.proposeBatch()
        self.rejoin()
        self.requestReadIndex()
        try self.processReady(send, write)
        self.respondToReads()
        self.respondToMoves()
        if let failure { throw failure }
        try self.collectWatchMessages()
        try self.maintain(newRows: self.store.counts.puts &- puts, defersCommit: isShort)
        var effects = Effects()
        swap(&effects, &self.effects)
        return effects
    }

    /// Whether the last turn left committed entries to apply; see ``MemberConfiguration/appliedBytesPerTurn``.
    package var isApplying: Bool { self.raft.committed > self.store.appliedIndex && self.raft.hasReady }

    /// Whether the member has applied what its WAL had committed when it started. Until then it would serve older data than it
    /// did before.
    package var hasReplayed: Bool { self.store.appliedIndex >= self.recoveredCommit }

    /// The most requests, or entries, that a short turn handles.
    package static var shortTurnLimit: Int { 4 }

    /// Whether the entries that the next turn may apply are few and quick, and so are the reads that it may serve. No entry is
    /// applied in the turn that appends it.
    package var hasShortBacklog: Bool {
        self.lastSlowEntry <= self.store.appliedIndex && self.reads.slowCount == 0
            && self.raft.lastIndex <= self.store.appliedIndex + UInt64(Self.shortTurnLimit)
    }

    /// Whether there is something left to do while nothing happens.
    package var hasWork: Bool {
        self.store.hasWatchResponses || self.store.isCompacting && self.files.hasRoomForCompaction || self.raft.hasReady
            || self.files.isSyncDue
            || self.hasDeferredCommit || !self.batch.isEmpty || !self.ownBatch.isEmpty
            || !self.pendingAuth.isEmpty && self.pendingAuth.isDue(applied: self.store.appliedIndex)
    }

    // MARK: Time

    /// - Returns: Whether a tick has passed.
    private mutating func advanceTime() -> Bool {
        let interval = self.configuration.heartbeatInterval
        let elapsed = self.uptime - self.lastTick
        guard elapsed >= interval else { return false }
        // Missed ticks are dropped. The member was busy or suspended then, so its peers' silence proves nothing.
        self.lastTick = elapsed < interval * 2 ? self.lastTick + interval : self.uptime
        if !self.isElectionTimerPaused { self.raft.tick() }
        self.proposals.expire(at: self.uptime) {
            self.effects.answers.append(($0, .failure(.timedOut)))
            self.logins[$0] = nil
            self.counts.failedProposals += 1
        }
        for read in self.reads.expire(at: self.uptime) {
            self.refuse(read, .timedOut)
            self.counts.failedReads += 1
        }
        if let revision = self.compactor.due(at: self.uptime, revision: self.store.revision, isLeader: self.isLeader) {
            self.propose(.compaction(CompactionRequest(revision: revision)))
        }
        self.publish()
        self.tokens.sweep(at: self.uptime)
        for message in self.watches.tick(self.store, uptime: self.uptime) { self.effects.watches.append(message) }
        return true
    }

    // MARK: Consensus

    /// Does the work that Raft hands out until there is none, or until this turn's share of entries has been applied.
    private mutating func processReady(_ send: ([RaftMessage]) -> Void, _ write: (LogWrite) -> Void) throws(MemberError) {
        while self.raft.hasReady {
            let ready = self.raft.ready()
            if let request = ready.storageAppend { self.requestWrite(request, send, write) }
            try self.post(ready.messages, send)
            for state in ready.readStates { self.reads.confirm(state) }
            if let request = ready.storageApply {
                for entry in request.entries { try self.apply(entry) }
                for response in request.responses { self.raft.deliver(response) }
            }
            self.updateLeadership()
            if ready.storageApply != nil, self.isApplying { break }
        }
    }

    /// A new leader does not know which leases were renewed: it gives each its whole time again, or what is known to be left.
    private mutating func updateLeadership() {
        if self.leader != 0, self.leader != self.lastLeader {
            self.lastLeader = self.leader
            self.leaderChanged()
        }
        if self.isLeader, !self.isSettledLeader, self.store.appliedTerm == self.raft.term {
            self.settledTerm = self.raft.term
            self.store.renewLeases(uptime: self.leaseTime + self.configuration.electionTimeout)
        }
        guard self.isLeader != self.wasLeader else { return }
        self.wasLeader = self.isLeader
        self.revoking = [:]
        self.checkpointIndex = 0
        self.followerLags = self.isLeader ? FollowerLags(since: self.uptime, self.configuration) : nil
    }

    /// Messages go out as they are, but for snapshots: with those goes the database as it is now.
    private mutating func post(_ messages: [RaftMessage], _ send: ([RaftMessage]) -> Void) throws(MemberError) {
        // A leader sends another database to a follower that responds to heartbeats and stays behind its log. So a follower
        // does not respond until it has installed the database that it has; an etcd member does not either.
        let messages = self.files.log.hasReceivedSnapshot ? messages.filter { $0.kind != .heartbeatResponse } : messages
        guard !messages.isEmpty else { return }
        guard messages.contains(where: { $0.kind == .snapshot }) else { return send(messages) }
        send(messages.filter { $0.kind != .snapshot })
        for message in messages where message.kind == .snapshot {
            var message = message
            let metadata = RaftSnapshotMetadata(
                confState: self.store.confState, index: self.store.appliedIndex, term: self.store.appliedTerm)
            message.snapshot = RaftSnapshot(data: self.store.v2Membership().json(), metadata: metadata)
            self.raft.reportSnapshot(message.to, isAt: metadata.index)
            self.catchingUp.begin(message.to, at: metadata.index)
            do throws(StoreError) {
                self.effects.snapshots.append(SnapshotTransfer(message: message, database: try self.snapshot()))
            } catch {
                throw MemberError(.corrupt, error.message)
            }
        }
    }

    /// Takes a leader's state for this member's own: its database has come, and is durable, before the message did. Watches
    /// go on where they were.
    mutating func install(_ snapshot: RaftSnapshot) throws(MemberError) {
        let backend = try self.files.install(snapshot)
        self.storage.apply(snapshot)
        var store = try MemberParts.store(backend, self.identity, self.configuration, self.leaseTime)
        try Self.restoreMembers(&store, snapshot)
        if !planted(.watchesLostWithSnapshot) { store.adoptWatches(of: &self.store) }
        let passwords = self.store.passwords
        self.store = store
        self.forgetReleases(of: self.store.removedMembers)
        self.updateTokens(passwords)
        self.files.recordLoaded(self.store)
        self.revoking = [:]
        self.effects.hasNewMembers = true
        self.isStorageDue = true
        guard self.store.appliedIndex == snapshot.metadata.index else {
            throw MemberError(
                .corrupt,
                "the database that came with the snapshot at index \(snapshot.metadata.index) is of index "
                    + "\(self.store.appliedIndex)")
        }
    }

    private mutating func apply(_ entry: RaftEntry) throws(MemberError) {
        let content: EntryContent
        do throws(WireError) { content = try EntryContent(entry) } catch {
            throw MemberError(.corrupt, "the WAL entry at index \(entry.index) is invalid: \(error)")
        }
        self.files.recordApplied(entry)
        let begin = self.clock?.uptime()
        let waiter = self.proposals.remove(content.waiterID)
        var reads = ResponseReads(waiter == nil ? .nothing : .deferringLongRanges(committed: self.files.committedRevision))
        let result = self.store.apply(entry, content, uptime: self.leaseTime, reads: &reads)
        if let clock, let begin, clock.uptime() - begin > .milliseconds(100) { self.counts.slowApplies += 1 }
        if case .failure(let error) = result, error.isFatal { throw MemberError(.corrupt, error.message) }
        if case .success(.auth) = result, case .request(let request) = content {
            self.updateTokens(request.operation, at: entry.index)
        }
        if case .confChange(let change) = content { try self.configure(change, isVoid: result.isFailure) }
        if content.changesMembers {
            self.effects.hasNewMembers = true
            self.isStorageDue = true
        }
        if case .request(let request) = content, case .leaseRevoke(let revoke) = request.operation {
            self.revoking[revoke.id] = nil
        }
        guard let waiter else { return }
        if case .login = waiter.kind, case .request(let request) = content {
            return self.finishLogin(waiter.caller, request, result)
        }
        var response = self.response(to: waiter.kind, result)
        if case .success(.txn(let txn)) = response {
            do throws(StoreError) { response = .success(try self.response(txn, reads)) } catch {
                throw MemberError(.disk, error.message)
            }
        }
        if content.isPhysicalCompaction, !result.isFailure {
            self.compacting.append((waiter.caller, response))
        } else {
            self.effects.answers.append((waiter.caller, response))
        }
    }

    /// A change of members that made no sense when its turn came changes nothing here either.
    private mutating func configure(_ change: ConfChange, isVoid: Bool) throws(MemberError) {
        guard !isVoid else { return }
        do throws(ConfChangeRefused) {
            try self.raft.applyConfChange(change)
        } catch {
            throw MemberError(.corrupt, "the log has an impossible change of members: \(error)")
        }
        guard change.kind == .removeNode else { return }
        self.forgetReleases(of: [change.nodeID])
        if change.nodeID == self.identity.memberID { self.effects.isRemoved = true }
    }

    // MARK: Releases of peers

    /// Takes note of the other members' releases. Entries are applied by the rules of the oldest, so that this member keeps the
    /// same data as the etcd members beside it; see ``TxnRules``.
    /// - Parameter releases: Nil for a member that did not respond. It keeps the release that it reported last.
    package mutating func recordReleases(_ releases: [UInt64: String?]) {
        for (id, release) in releases { self.peerRules[id] = release.flatMap { TxnRules(release: $0) } ?? self.peerRules[id] }
        self.forgetReleases(of: self.store.removedMembers)
    }

    private mutating func forgetReleases(of members: [UInt64]) {
        for id in members { self.peerRules[id] = nil }
        self.store.txnRules = self.peerRules.values.reduce(.current) { $0.intersection($1) }
    }

    // MARK: Watches, files

    private mutating func collectWatchMessages() throws(MemberError) {
        guard self.store.hasWatchResponses else { return }
        do throws(StoreError) {
            self.effects.watches += try self.watches.collect(&self.store)
        } catch {
            throw MemberError(.corrupt, error.message)
        }
    }

    private mutating func maintain(newRows: UInt64, defersCommit: Bool) throws(MemberError) {
        do throws(StoreError) {
            // Requests wait for a step, so it is small, but it grows with the load to remove rows faster than they are added.
            let limit = (self.files.hasRoomForCompaction ? 50 : 0) + 8 * Int(min(newRows, 250))
            if self.store.isCompacting, limit > 0 { try self.store.compactionStep(limit: limit) }
        } catch {
            throw MemberError(.corrupt, error.message)
        }
        if !self.compacting.isEmpty, !self.store.isCompacting {
            // What they free shows in the database's size in use after the sync.
            let sync = try self.files.commit(self.store, uptime: self.uptime)
            self.compacted += self.compacting.map { (sync, $0.caller, $0.answer) }
            self.compacting = []
        }
        while let first = self.compacted.first, first.sync <= self.files.syncCount {
            self.effects.answers.append((first.caller, first.answer))
            self.compacted.removeFirst()
        }
        try self.continueQuotaChecks()
        self.files.removeUnusedDatabases()
        self.continueDefragmentation()
        if let failure { throw failure }
        let wantsSnapshot = self.files.wantsSnapshot(self.store.appliedIndex, self.configuration)
        let isCommitDue = wantsSnapshot || self.files.isCommitDue(uptime: self.uptime)
        self.hasDeferredCommit = isCommitDue && defersCommit
        if wantsSnapshot, !defersCommit {
            try self.files.snapshot(self.store, self.storage)
            self.catchingUp.compact(self.storage, through: self.files.lastSnapshot, self.raft.status, self.configuration)
        } else if isCommitDue, !defersCommit {
            try self.files.commit(self.store, uptime: self.uptime)
        }
        try self.migrateStorage()
        if !defersCommit { self.effects.indexCache = try self.stampIndexIfDue(uptime: self.uptime) }
        self.effects.freePageRecovery = self.files.freePageRecovery.take()
        self.effects.databaseSync = self.files.beginSyncIfDue(uptime: self.uptime)
        if self.effects.databaseSync != nil {
            self.storage.trim(applied: self.store.appliedIndex, self.raft.status, self.configuration)
        }
    }

    /// The database as it stands now, with all that was applied, to be read while the member goes on.
    package mutating func snapshot() throws(StoreError) -> BoltReadTransaction {
        if planted(.sendsOldDatabase) { return try self.files.backend.snapshot() }
        try self.store.prepareCommit()
        try self.files.backend.commit()
        return try self.files.backend.snapshot()
    }

    /// Ends the member in order. Every WAL write and database sync that it handed out must have succeeded.
    /// - Parameter freeBytes: See ``IndexCacheWrite/run(freeBytes:)``.
    package consuming func close(freeBytes: (_ path: String) -> Int64? = { _ in nil }) throws(MemberError) {
        if case .success(let copy) = self.defragmentationResult { copy?.discard() }
        let indexCache = try self.stampIndexIfDue(uptime: nil)
        try self.files.close(self.store)
        indexCache?.run(freeBytes: freeBytes)
    }

    private mutating func stampIndexIfDue(uptime: Duration?) throws(MemberError) -> IndexCacheWrite? {
        guard self.files.isIndexCacheDue(self.store, uptime: uptime) else { return nil }
        let stamp = self.randomness.next() | 1
        return try self.files.stampIndex(self.store, with: stamp, uptime: self.uptime)
    }

    /// Changes of the store that are of this member alone, such as renewals and watches.
    mutating func withStore<Value, Failure>(_ body: (inout Store) throws(Failure) -> Value) throws(Failure) -> Value {
        try body(&self.store)
    }

    package mutating func withWatches(_ body: (inout WatchStreams, inout Store) -> Void) { body(&self.watches, &self.store) }
}

extension Result {
    fileprivate var isFailure: Bool { if case .failure = self { true } else { false } }
}

/// A database on its way to a peer, with the message that it belongs to.
package struct SnapshotTransfer: Sendable {
    /// Of kind `snapshot`; its `to` is the peer.
    package var message: RaftMessage
    /// To be closed when it is sent.
    package var database: BoltReadTransaction

    /// The whole of the database's file. Closes it.
    package func readAll() throws(BoltError) -> [UInt8] {
        defer { self.database.close() }
        return try self.database.image(at: 0, count: Int(self.database.imageBytes))
    }
}
