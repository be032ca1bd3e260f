import EtcdFiles
import EtcdWire
import Platform
import Raft
import Store

@testable import MemberCore

/// Members' cores without threads and sockets, each on a disk in memory. What one sends arrives in the next step, a heartbeat
/// later, unless one of the two is cut off.
final class CoreCluster {
    final class Machine {
        let disk: SimulatedDisk
        var core: MemberCore
        fileprivate var events: [MemberCore.Event] = []
        /// Work of another thread, and when it is done.
        fileprivate(set) var defragmentation: (step: DefragmentationStep, end: Duration)?

        /// While these are set, its WAL writes or its database syncs wait.
        var (isLogStalled, isDatabaseStalled) = (false, false)
        /// How many steps each sync of its WAL takes.
        var logSyncSteps = 0
        fileprivate(set) var writes: [LogWrite] = []
        /// The writes that a slow WAL is working on, and the step in which they are durable.
        private var syncing: (writes: [LogWrite], until: Int)?
        fileprivate var sync: DatabaseSync?
        fileprivate var recovery: FreePageRecovery?
        var isRecoveryStalled = false

        /// Whom it knows itself to be connected with.
        fileprivate var heard: Set<Int> = []

        var configuration: MemberConfiguration

        init(
            _ configuration: MemberConfiguration, _ disk: SimulatedDisk, seed: UInt64, uptime: Duration = .zero
        ) throws(MemberError) {
            (self.configuration, self.disk) = (configuration, disk)
            let firstRequestID = UInt64(uptime / .milliseconds(1)) << 8
            let circumstances = MemberParts.Circumstances(seed: seed, firstRequestID: firstRequestID, uptime: uptime)
            let parts = try MemberParts.open(configuration, disk: disk, circumstances)
            self.core = MemberCore(parts, configuration, uptime: uptime)
        }

        /// Does the work of its disk threads.
        fileprivate func runDiskThreads(step: Int) -> [MemberCore.Event] {
            var events: [MemberCore.Event] = []
            if self.syncing == nil, !self.isLogStalled, !self.writes.isEmpty {
                self.syncing = (self.writes, step + self.logSyncSteps)
                self.writes = []
            }
            if let syncing, syncing.until <= step {
                self.syncing = nil
                if let event = self.core.logWriter.write(syncing.writes) { events.append(event) }
            }
            if !self.isDatabaseStalled, let sync = self.sync.take() { events.append(sync.run()) }
            if !self.isRecoveryStalled, let recovery = self.recovery.take() { events.append(recovery.run()) }
            return events
        }

        var id: UInt64 { self.core.identity.memberID }
        /// The id of who leads, as far as it knows.
        var leader: UInt64 { self.core.leader }
        var revision: Int64 { self.core.store.revision }
        var leases: [Int64] { self.core.store.leaseLeases().leases.map(\.id) }
        var logBytes: Int { self.core.storage.bytes }
        /// What its log has in memory.
        var entries: ArraySlice<RaftEntry> {
            let log = self.core.storage
            return log.entries(from: log.firstIndex, to: log.lastIndex + 1, maxBytes: .max)
        }
        var level: MemberLevel { self.configuration.level }
        var clusterVersion: String? { self.core.store.clusterVersion }
        var storageVersion: String? { self.core.storageVersion }
        var isDowngradeEnabled: Bool { self.core.store.downgrade?.isEnabled == true }
    }

    private(set) var machines: [Machine] = []
    private(set) var uptime = Duration.zero
    private(set) var answers: [Int: MemberCore.Response] = [:]
    private(set) var mostAnswersInTurn = 0
    /// The times to live that renewals were answered with, in seconds.
    private(set) var renewals: [Int64] = []
    /// What watches were told.
    private(set) var watched: [WatchResponse] = []
    private(set) var snapshotsSent = 0
    /// While this is set, databases stay on their way.
    var holdsTransfers = false
    private(set) var transfers: [(from: Int, transfer: SnapshotTransfer)] = []
    /// How long each step of a defragmentation takes.
    var defragmentationTime = Duration.zero
    /// Heartbeats that each message takes, besides the one to the next step.
    var delay = 0
    private var sent: [(at: Duration, from: Int, message: RaftMessage)] = []
    /// While this is set, entries that a turn leaves to be applied wait for the next step.
    var takesOneTurnPerStep = false
    /// Who neither sends nor hears.
    var cutOff: Set<Int> = []
    /// While this is set, the connections of a member that is cut off stay open.
    var keepsConnections = false
    private var lastCall = 0

    private static let heartbeat = Duration.milliseconds(100)
    /// The size of a WAL segment. A simulated disk fills memory with every byte that a segment preallocates.
    static let segmentBytes: Int64 = 1 << 20

    init(_ count: Int, _ adjust: (inout MemberConfiguration) -> Void = { _ in }) throws(MemberError) {
        let names = (0..<count).map { "m\($0)" }
        for (number, name) in names.enumerated() {
            var configuration = MemberConfiguration()
            (configuration.name, configuration.dataDirectory) = (name, "/\(name)")
            configuration.heartbeatInterval = Self.heartbeat
            configuration.segmentBytes = Self.segmentBytes
            configuration.initialAdvertisePeerURLs = ["http://\(name):2380"]
            configuration.initialCluster = names.map { .init(name: $0, peerURLs: ["http://\($0):2380"]) }
            adjust(&configuration)
            let seed = UInt64(number + 1)
            self.machines.append(try Machine(configuration, SimulatedDisk(seed: seed), seed: seed))
        }
    }

    /// Starts a member again after it lost power, with what its disk had synced, or with nothing; as one of another release
    /// where that is said.
    func restart(_ number: Int, isEmptied: Bool = false, as level: MemberLevel? = nil) throws(MemberError) {
        let (machine, seed) = (self.machines[number], UInt64(number + 1))
        var configuration = machine.configuration
        configuration.level = level ?? configuration.level
        let disk = isEmptied ? SimulatedDisk(seed: seed) : machine.disk.afterCrash(.nothingUnsynced)
        self.machines[number] = try Machine(configuration, disk, seed: seed, uptime: self.uptime)
    }

    /// Who leads, as far as it itself knows.
    var leader: Int? { self.machines.indices.first { self.machines[$0].core.isLeader && !self.cutOff.contains($0) } }

    /// Asks a member, from the next step on.
    func call(_ number: Int, _ request: ClientRequest, as who: Credentials? = nil) -> Int {
        self.lastCall += 1
        self.machines[number].events.append(.call(self.lastCall, request, who))
        return self.lastCall
    }

    /// Opens a watch stream, or watches on one that is open, from the next step on.
    func watch(_ number: Int, _ stream: UInt64, _ request: WatchCreateRequest?, as who: Credentials? = nil) {
        let stream = StreamID(raw: stream)
        self.machines[number].events.append(request.map { .watch(stream, .create($0)) } ?? .watchOpened(stream, who))
    }

    /// Has a lease renewed, from the next step on.
    func keepAlive(_ number: Int, _ lease: Int64) {
        self.machines[number].events.append(.keepAlive(StreamID(raw: 1), LeaseKeepAliveRequest(id: lease)))
    }

    /// Time passes, and nobody does anything: the machine sleeps, or waits for a disk.
    func stall(for duration: Duration) {
        self.uptime += duration
    }

    /// A member ends: its peers see their connections with it end, and it is cut off.
    func kill(_ number: Int) {
        self.cutOff.insert(number)
        for other in self.machines.indices where other != number { self.disconnect(other, from: number) }
    }

    /// They connect again at once, where neither is cut off.
    func disconnect(_ number: Int, from other: Int) {
        self.machines[number].heard.remove(other)
        self.machines[number].events.append(.disconnected(self.machines[other].id))
    }

    /// Asks a member to end, from the next step on.
    func resign(_ number: Int) -> Int {
        self.lastCall += 1
        self.machines[number].events.append(.resign(self.lastCall))
        return self.lastCall
    }

    /// Tells the leader the releases of all others, as its server does now and then.
    func tellVersions() {
        guard let leader else { return }
        var versions: [UInt64: String?] = [:]
        for (number, machine) in self.machines.enumerated() where number != leader {
            versions[machine.id] = .some(self.cutOff.contains(number) ? nil : machine.level.server)
        }
        self.machines[leader].events.append(.versions(versions))
    }

    /// Lets a member have a message that nobody here sent.
    func deliver(_ message: RaftMessage, to number: Int) {
        self.machines[number].events.append(.message(message))
    }

    /// Asks a member, and waits for what it says.
    func ask(_ number: Int, _ request: ClientRequest, as who: Credentials? = nil) throws -> MemberCore.Response? {
        let call = self.call(number, request, as: who)
        _ = try self.run { self.answers[call] != nil }
        return self.answers[call]
    }

    /// Lets steps pass until `condition` holds.
    /// - Returns: Whether it came to that.
    func run(upTo limit: Duration = .seconds(60), until condition: () -> Bool) throws -> Bool {
        let end = self.uptime + limit
        while !condition() {
            guard self.uptime < end else { return false }
            try self.step()
        }
        return true
    }

    /// Tells a member whom it hears now, and whom no more.
    private func listen(_ number: Int) {
        let machine = self.machines[number]
        for other in self.machines.indices where other != number {
            let isHeard = self.keepsConnections || self.cutOff.isDisjoint(with: [number, other])
            guard isHeard != machine.heard.contains(other) else { continue }
            if isHeard { machine.heard.insert(other) } else { machine.heard.remove(other) }
            machine.events.append(.contact(self.machines[other].id, isThere: isHeard))
        }
    }

    func step() throws {
        self.uptime += Self.heartbeat
        _ = try self.exchangeMessages()
    }

    /// A step in which no time passes, so that the leader sends no heartbeat.
    /// - Returns: The messages that were due, including those that were lost.
    func exchangeMessages() throws -> [RaftMessage] {
        for number in self.machines.indices { self.listen(number) }
        for number in self.machines.indices {
            let machine = self.machines[number]
            var events = machine.events
            machine.events = []
            if let running = machine.defragmentation, running.end <= self.uptime {
                machine.defragmentation = nil
                events.append(.defragmented(Result { () throws(StoreError) in try running.step.run() }))
            }
            // A disk that is not stalled takes no time.
            repeat {
                try self.turn(number, events)
                events = machine.runDiskThreads(step: Int(self.uptime / Self.heartbeat))
            } while !events.isEmpty || machine.core.isApplying && !self.takesOneTurnPerStep
            guard !self.holdsTransfers else { continue }
            for (from, transfer) in self.transfers { try self.deliver(transfer, from: from) }
            self.transfers = []
        }
        let due = self.sent.filter { $0.at <= self.uptime }
        self.sent.removeAll { $0.at <= self.uptime }
        for (_, from, message) in due {
            if let to = self.connected(from, message.to) { self.machines[to].events.append(.message(message)) }
        }
        return due.map { $0.message }
    }

    /// Commits a member's database, and makes it durable.
    func commit(_ number: Int) throws {
        try self.machines[number].core.snapshot().close()
        try self.step()
    }

    private func turn(_ number: Int, _ events: [MemberCore.Event]) throws {
        let machine = self.machines[number]
        let effects = try machine.core.turn(
            events, uptime: self.uptime, now: Timestamp(seconds: 1),
            send: { self.sent += $0.map { (self.uptime + Self.heartbeat * self.delay, number, $0) } },
            write: { machine.writes.append($0) })
        machine.sync = effects.databaseSync ?? machine.sync
        machine.recovery = effects.freePageRecovery ?? machine.recovery
        effects.indexCache?.run()
        self.mostAnswersInTurn = max(self.mostAnswersInTurn, effects.answers.count)
        for (call, response) in effects.answers { self.answers[call] = response.decoded }
        if let step = effects.defragmentation { machine.defragmentation = (step, self.uptime + self.defragmentationTime) }
        self.watched += effects.watches.flatMap(\.responses).map(\.response)
        for check in effects.passwordChecks {
            // Passwords are their own hashes here.
            let isRight = check.hash == Array(check.request.password.utf8)
            machine.events.append(.passwordChecked(check, isRight: isRight))
        }
        for case (_, .success(let renewal)) in effects.keepAlives { self.renewals.append(renewal.ttl) }
        self.transfers += effects.snapshots.map { (number, $0) }
    }

    /// The number of the member with this id, if messages reach it from there.
    private func connected(_ from: Int, _ id: UInt64) -> Int? {
        guard let to = self.machines.firstIndex(where: { $0.id == id }), self.cutOff.isDisjoint(with: [from, to]) else {
            return nil
        }
        return to
    }

    /// The database comes before the message that belongs to it.
    private func deliver(_ transfer: SnapshotTransfer, from: Int) throws {
        let database = try transfer.readAll()
        guard let to = self.connected(from, transfer.message.to), let state = transfer.message.snapshot else {
            return self.machines[from].events.append(.snapshotSent(transfer.message.to, succeeded: false))
        }
        let name = String(state.metadata.index, radix: 16)
        let directory = "/m\(to)/member/snap"
        let path = "\(directory)/\(String(repeating: "0", count: 16 - name.count))\(name).snap.db"
        let file = try self.machines[to].disk.open(path, .create)
        try file.write(database, at: 0)
        try file.sync()
        try file.close()
        try self.machines[to].disk.syncDirectory(directory)
        self.machines[to].events.append(.message(transfer.message))
        self.machines[from].events.append(.snapshotSent(transfer.message.to, succeeded: true))
        self.snapshotsSent += 1
    }
}
