internal import EtcdWire
internal import MemberCore
internal import Platform

/// The threads that write a simulated member's WAL, sync its database, save its key index and find its free pages.
///
/// A job is carried out some time after it was handed out, and the member gets its result some time after that. The threads
/// overtake each other, and a crash can come between any two stages.
struct SimulatedDiskThreads {
    private struct Thread<Job> {
        var waiting: [Job] = []
        /// The jobs that the thread has taken, and when they reach the disk.
        var running: (jobs: [Job], until: Duration)?
        /// Results that the member does not have yet, oldest first.
        var results: [(event: MemberCore.Event, at: Duration)] = []
        /// Until when nothing reaches the disk.
        var stalledUntil = Duration.zero

        var isIdle: Bool { self.waiting.isEmpty && self.running == nil && self.results.isEmpty }

        mutating func advance(
            to now: Duration, delay: () -> Duration, syncTime: ([Job]) -> Duration, _ run: ([Job]) -> MemberCore.Event?
        ) -> [MemberCore.Event] {
            if self.running == nil, !self.waiting.isEmpty {
                self.running = (self.waiting, now + delay() + syncTime(self.waiting))
                self.waiting = []
            }
            if let running, max(running.until, self.stalledUntil) <= now {
                self.running = nil
                if let event = run(running.jobs) { self.results.append((event, now + delay())) }
            }
            let due = self.results.prefix { $0.at <= now }
            self.results.removeFirst(due.count)
            return due.map(\.event)
        }

        mutating func finish(_ run: ([Job]) -> MemberCore.Event?) -> [MemberCore.Event] {
            let jobs = (self.running?.jobs ?? []) + self.waiting
            defer { self = Thread() }
            return self.results.map(\.event) + (jobs.isEmpty ? [] : [run(jobs)].compactMap(\.self))
        }
    }

    private let writer: LogWriter
    private let disk: SimulatedDisk
    private let databasePath: String
    private var log = Thread<LogWrite>()
    private var database = Thread<DatabaseSync>()
    private var index = Thread<IndexCacheWrite>()
    /// A member that stops does not wait for this one.
    private var recovery = Thread<FreePageRecovery>()
    private var random: SeededRandom
    /// The longest ordinary delay of each stage, in milliseconds.
    private let maximumDelay: (log: Int, database: Int)
    /// The last hard state that the WAL's thread has taken.
    private var hardState = HardState()

    init(_ core: borrowing MemberCore, _ disk: SimulatedDisk, seed: UInt64, maximumDelay: (log: Int, database: Int)) {
        self.writer = core.logWriter
        self.disk = disk
        self.databasePath = MemberDirectory(core.configuration, disk).database
        self.random = SeededRandom(seed: seed)
        self.maximumDelay = maximumDelay
    }

    var isIdle: Bool { self.log.isIdle && self.database.isIdle && self.index.isIdle && self.recovery.isIdle }

    /// Whether a job has failed, and the member does not know yet.
    var hasFailure: Bool {
        (self.log.results + self.database.results).contains { if case .diskFailed = $0.event { true } else { false } }
    }

    mutating func add(_ write: LogWrite) { self.log.waiting.append(write) }
    mutating func add(_ sync: DatabaseSync) { self.database.waiting.append(sync) }
    mutating func add(_ write: IndexCacheWrite) { self.index.waiting.append(write) }
    mutating func add(_ recovery: FreePageRecovery) { self.recovery.waiting.append(recovery) }

    mutating func stallLog(until end: Duration) { self.log.stalledUntil = end }
    mutating func stallDatabase(until end: Duration) { self.database.stalledUntil = end }

    /// Carries out the jobs that are due.
    /// - Parameter syncTime: How much longer each job takes that syncs.
    /// - Returns: The results that reach the member now.
    mutating func advance(to now: Duration, syncTime: Duration) -> [MemberCore.Event] {
        var (random, hardState) = (self.random, self.hardState)
        defer { (self.random, self.hardState) = (random, hardState) }
        func logSyncTime(_ writes: [LogWrite]) -> Duration {
            let before = hardState
            hardState = writes.last { $0.hardState != nil }?.hardState ?? before
            return writes.contains(where: \.hasData) || hardState.term != before.term || hardState.vote != before.vote
                ? syncTime : .zero
        }
        let (writer, limits, disk, path) = (self.writer, self.maximumDelay, self.disk, self.databasePath)
        func delay(_ limit: Int) -> Duration { .milliseconds(random.chance(0.5) ? 0 : .random(in: 0...limit, using: &random)) }
        _ = self.index.advance(to: now, delay: { delay(limits.database) }, syncTime: { _ in syncTime }, Self.save)
        return self.log.advance(to: now, delay: { delay(limits.log) }, syncTime: logSyncTime, writer.write)
            + self.database.advance(
                to: now, delay: { delay(limits.database) }, syncTime: { _ in syncTime }, { Self.run($0[0], on: path, disk) })
            + self.recovery.advance(to: now, delay: { delay(3000) }, syncTime: { _ in .zero }, { $0[0].run() })
    }

    /// Lets each thread do the first few disk operations of its jobs, as it has if a crash comes in the middle of them. The crash
    /// then loses or tears what they wrote.
    mutating func interrupt(after operations: Int) {
        guard !self.disk.isStopped else { return }
        let disk = self.disk
        // Most WAL jobs are one write and one sync, so this often stops between the two.
        disk.stop(after: disk.operationCount + max(1, operations - 1))
        _ = self.log.finish(self.writer.write)
        guard !disk.isStopped else { return }
        disk.stop(after: disk.operationCount + operations)
        _ = self.database.finish { $0[0].run() }
        _ = self.index.finish(Self.save)
    }

    private static func save(_ writes: [IndexCacheWrite]) -> MemberCore.Event? {
        writes.last?.run()
        return nil
    }

    /// Runs a sync, and checks that a meta page with the previous durable state remains. The simulated disk writes a sector
    /// whole or not at all, so no crash would show that; a real disk can destroy the sector that it is writing.
    private static func run(_ sync: DatabaseSync, on path: String, _ disk: SimulatedDisk) -> MemberCore.Event {
        // The state is the root, the freelist and the size. In a leader's snapshot both pages have the same one.
        func metaPages() -> [(state: [UInt8], id: UInt64)] {
            guard let file = try? disk.open(path, .read) else { return [] }
            defer { try? file.close() }
            return [32, 4096 + 32].compactMap { try? file.read(at: $0, count: 40) }.map { fields in
                (Array(fields.prefix(32)), fields.dropFirst(32).reversed().reduce(0) { $0 << 8 | UInt64($1) })
            }
        }
        let newest = metaPages().max { $0.id < $1.id }
        let event = sync.run()
        let after = metaPages().map(\.state)
        guard case .databaseSynced = event, let newest, after.count == 2, !after.contains(newest.state) else { return event }
        return .diskFailed(MemberError(.corrupt, "a sync overwrote the meta page of transaction \(newest.id)"))
    }

    /// Carries out all jobs at once.
    mutating func finish() -> [MemberCore.Event] {
        self.log.finish(self.writer.write) + self.database.finish { $0[0].run() } + self.index.finish(Self.save)
    }
}
