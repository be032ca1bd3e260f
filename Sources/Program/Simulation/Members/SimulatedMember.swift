internal import EtcdFiles
internal import EtcdWire
internal import MemberCore
internal import Platform
internal import Store

/// A machine with one member: its disk outlives it.
final class SimulatedMember {
    let number: Int
    private(set) var configuration: MemberConfiguration
    /// The cluster that it joins, where it is new in one that runs.
    private var joining: ClusterToJoin?
    private(set) var disk: SimulatedDisk
    /// Nil while it is down.
    private(set) var core: MemberCore?
    private(set) var id: UInt64 = 0
    private(set) var clusterID: UInt64 = 0
    /// When each member that it has a contact with was last heard, by number.
    private(set) var heard: [Int: Duration] = [:]
    /// What the next turn will be told.
    var events: [MemberCore.Event] = []
    /// What another thread of it does with the database, and when that is done.
    private var defragmentation: (step: DefragmentationStep, end: Duration)?
    /// Nil while it is down.
    var diskThreads: SimulatedDiskThreads?
    /// How slow its disk is from the next start on; see ``SimulatedDiskThreads/maximumDelay``.
    var diskDelay = (log: 0, database: 0)
    /// How much longer every sync takes, on a disk that is steadily slow.
    var syncTime = Duration.zero
    /// Until when it does nothing, as if the machine were stuck.
    var pausedUntil: Duration = .zero
    /// How long it takes to apply an entry, or to read ten rows of history. It reads no events meanwhile.
    var workTime = Duration.zero
    /// How fast its clock goes.
    var clockRate = 1.0
    /// Whether etcd runs in its place from the next start on: that neither reads nor changes the cache of the key index.
    var standsInForEtcd = false
    /// When a crashed one comes back.
    var restartAt: Duration?
    private(set) var durable: DurableLog
    /// A stream that is silent for so long is dead, to etcd's transport and ours.
    private static let silence = Duration.seconds(5)

    /// Tells it that streams from another member stand, or are gone.
    func listen(to other: SimulatedMember, isReachable: Bool, at now: Duration) {
        guard isReachable else {
            guard let last = self.heard[other.number], now - last >= Self.silence else { return }
            self.heard[other.number] = nil
            return self.events.append(.contact(other.id, isThere: false))
        }
        if self.heard.updateValue(now, forKey: other.number) == nil { self.events.append(.contact(other.id, isThere: true)) }
    }

    /// Tells it that its connections with another member are gone.
    func disconnect(from other: SimulatedMember) {
        self.heard[other.number] = nil
        self.events.append(.disconnected(other.id))
    }

    /// How often it was started.
    private(set) var starts: UInt64 = 0
    private var seed: UInt64
    private let syncs: Bool

    /// - Parameter disk: Nil for one of its own.
    init(_ number: Int, _ configuration: MemberConfiguration, seed: UInt64, syncs: Bool = true, disk: SimulatedDisk? = nil) {
        self.number = number
        self.configuration = configuration
        self.seed = seed
        self.syncs = syncs
        self.disk = disk ?? SimulatedDisk(seed: seed)
        self.durable = DurableLog(configuration)
        if !syncs { self.disk.ignoreSyncs() }
    }

    var isUp: Bool { self.core != nil }

    /// Whether it goes on while nothing happens.
    var hasWork: Bool {
        self.withCore { $0.hasWork } ?? false || self.defragmentation != nil || self.diskThreads?.isIdle == false
    }

    /// Sets how it starts the next time.
    func configure(_ configuration: MemberConfiguration, joining: ClusterToJoin?) {
        self.configuration = configuration
        self.joining = joining
    }

    func start(at now: Duration) throws(MemberError) {
        self.starts += 1
        self.restartAt = nil
        self.events = []
        self.heard = [:]
        self.durable = DurableLog(self.configuration)
        let circumstances = MemberParts.Circumstances(
            seed: self.seed &+ self.starts &* 7919, firstRequestID: self.starts << 32, uptime: self.uptime(at: now))
        var configuration = self.configuration
        let cache = MemberDirectory(configuration, self.disk).indexCache.path
        if self.standsInForEtcd { configuration.indexCacheBytes = .max }
        let isHidden = self.standsInForEtcd && (try? self.disk.rename(cache, to: "\(cache).hidden")) != nil
        defer { if isHidden { try? self.disk.rename("\(cache).hidden", to: cache) } }
        let parts = try MemberParts.open(configuration, joining: self.joining, disk: self.disk, circumstances)
        let core = MemberCore(parts, configuration, uptime: self.uptime(at: now))
        self.id = core.identity.memberID
        self.clusterID = core.identity.clusterID
        self.diskThreads = SimulatedDiskThreads(core, self.disk, seed: circumstances.seed, maximumDelay: self.diskDelay)
        self.core = consume core
    }

    /// Compares the key index of a member that has just started with one that is built from all rows.
    /// - Returns: Whether they agree, and whether the member has read fewer rows.
    func compareIndexWithRows() throws(StoreError) -> (isSame: Bool, usedCache: Bool) {
        let result = self.withCore { core in Result { () throws(StoreError) in try Self.compareWithRows(core.store) } }
        return try result?.get() ?? (true, false)
    }

    private static func compareWithRows(_ store: borrowing Store) throws(StoreError) -> (isSame: Bool, usedCache: Bool) {
        let scanned = try Store(backend: store.backend, options: store.options)
        var isSame = try scanned.hashKV(HashKVRequest()) == store.hashKV(HashKVRequest())
        for revision in [max(0, scanned.compactRevision), 0] {
            let request = RangeRequest(key: [0], rangeEnd: [0], revision: revision)
            if try scanned.range(request) != store.range(request) { isSame = false }
        }
        let (own, all) = (store.counts.loadedRows, scanned.counts.loadedRows)
        return (isSame, own < all)
    }

    /// The time by its own clock.
    private func uptime(at now: Duration) -> Duration {
        self.clockRate == 1 ? now : .nanoseconds(Int64(Double(now.nanoseconds) * self.clockRate))
    }

    /// The machine loses power. What its disk keeps of what was not synced is `kind`'s to say.
    func crash(_ kind: CrashKind, until restart: Duration) {
        self.core = nil
        self.diskThreads = nil
        self.events = []
        self.defragmentation = nil
        self.disk = self.disk.afterCrash(kind)
        self.diskFails = false
        if !self.syncs { self.disk.ignoreSyncs() }
        self.restartAt = restart
    }

    /// Whether its disk was made to fail; whatever it does about that, it must not go on.
    private(set) var diskFails = false

    /// Makes the disk's syncs fail from the next one on.
    func failSyncs() {
        self.disk.failSyncs(from: self.disk.operationCount + 1)
        self.diskFails = true
    }

    /// Leaves the disk room for so many bytes.
    func fillDisk(but bytes: Int64) {
        self.disk.setCapacity(self.disk.usedBytes + bytes)
        self.diskFails = true
    }

    /// The process has ended, as it must when its disk fails. The machine goes on, and so does what it has cached of files; the
    /// disk is mended before the next start.
    /// - Parameter restart: Nil where nobody starts it again by itself.
    func end(until restart: Duration?) {
        self.core = nil
        self.diskThreads = nil
        self.events = []
        self.defragmentation = nil
        self.mendDisk()
        self.restartAt = restart
    }

    /// Has it find another disk when it starts again.
    func move(to disk: SimulatedDisk) { self.disk = disk }

    /// Ends the process in order.
    func close() throws(MemberError) {
        defer { self.end(until: nil) }
        for case .diskFailed(let error) in self.events + (self.diskThreads?.finish() ?? []) { throw error }
        try self.core.take()?.close()
    }

    func mendDisk() {
        self.disk.failSyncs(from: .max)
        self.disk.setCapacity(.max)
        self.disk.stop(after: .max)
        self.diskFails = false
    }

    func turn(
        at now: Duration, _ send: ([RaftMessage]) -> Void
    ) throws(MemberError) -> MemberCore.Effects? {
        guard self.core != nil else { return nil }
        var events: [MemberCore.Event] = []
        swap(&events, &self.events)
        if let running = self.defragmentation, running.end <= now {
            self.defragmentation = nil
            events.append(.defragmented(Result { () throws(StoreError) in try running.step.run() }))
        }
        events += self.diskThreads?.advance(to: now, syncTime: self.syncTime) ?? []
        if planted(.ignoresInputWhileApplying), self.withCore({ $0.isApplying }) == true { swap(&events, &self.events) }
        let before = self.work
        defer {
            self.pausedUntil = max(self.pausedUntil, now + self.workTime * min(max(0, self.work - before), Self.maximumWork))
        }
        let effects = try self.core!.turn(
            events, uptime: self.uptime(at: now), now: Timestamp(seconds: 1_800_000_000) + now, send: send,
            write: { self.diskThreads?.add($0) })
        if let sync = effects.databaseSync { self.diskThreads?.add(sync) }
        if let write = effects.indexCache { self.diskThreads?.add(write) }
        if let recovery = effects.freePageRecovery { self.diskThreads?.add(recovery) }
        if let step = effects.defragmentation { self.defragmentation = (step, now + .milliseconds(100)) }
        return effects
    }

    /// The work that it has done, in units of ``workTime``.
    private var work: Int { self.withCore { Int($0.store.appliedIndex + $0.store.counts.historyRows / 10) } ?? 0 }
    /// Installing a snapshot skips any number of entries.
    private static let maximumWork = 300

    /// What its disk would hold of its log had it lost power now.
    func durableLog() -> DurableLog {
        self.durable.catchUp(self.disk)
        return self.durable
    }

    /// Whether what a message says of this member is durable: entries it acknowledges, a vote it gives or asks for.
    func hasDurable(_ message: RaftMessage) -> Bool {
        guard !message.reject else { return true }
        switch message.kind {
        case .appendResponse:
            let log = self.durableLog()
            // A later term's leader may have replaced the entry at once: what it had replaced can never be committed.
            return log.holds(message.index) || log.state.term > message.term
        case .voteResponse:
            let state = self.durableLog().state
            return state.term > message.term || state.term == message.term && state.vote == message.to
        // With that bug planted, the faults must lead to a violation of Raft's invariants without this check.
        case .vote where !planted(.leadsBeforeVoteIsDurable):
            let state = self.durableLog().state
            return state.term > message.term || state.term == message.term && state.vote == self.id
        default: return true
        }
    }

    /// Lets a leader's database come in whole, as the transport does before it hands the message on.
    func receive(_ database: [UInt8], at index: UInt64) throws(DiskError) {
        let directory = self.configuration.dataDirectory + "/member/snap"
        let number = String(index, radix: 16)
        let path = "\(directory)/\(String(repeating: "0", count: 16 - number.count))\(number).snap.db"
        let part = path + MemberDirectory.partSuffix
        do throws(DiskError) {
            let file = try self.disk.open(part, .createNew)
            try file.write(database, at: 0)
            try file.sync()
            try file.close()
            try self.disk.rename(part, to: path)
            try self.disk.syncDirectory(directory)
        } catch {
            try? self.disk.remove(part)
            throw error
        }
    }

    /// The names of the databases that leaders have sent, and that it has neither installed nor removed.
    var spareDatabases: [String] {
        ((try? self.disk.list(self.configuration.dataDirectory + "/member/snap")) ?? []).filter { $0.hasSuffix(".snap.db") }
    }

    /// Its whole database; nil where it is down, or its disk fails.
    func image() -> [UInt8]? {
        guard self.core != nil, let database = try? self.core!.snapshot() else { return nil }
        defer { database.close() }
        return try? database.image(at: 0, count: Int(database.imageBytes))
    }

    /// Stops the member, and checks every page of its database.
    func checkDatabase() throws {
        guard self.core != nil else { return }
        try self.close()
        let file = try self.disk.open(self.configuration.dataDirectory + "/member/snap/db", .read)
        try BoltFile(file).check()
        try file.close()
    }

    func withCore<Value>(_ body: (inout MemberCore) -> Value) -> Value? {
        guard self.core != nil else { return nil }
        return body(&self.core!)
    }
}
