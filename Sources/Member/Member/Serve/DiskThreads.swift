internal import MemberCore
internal import Platform

/// The threads that wait for a member's disk: one writes the WAL, one syncs the database, and one saves the key index.
struct DiskThreads {
    private let writes = Mailbox<LogWrite>()
    private let syncs = Mailbox<DatabaseSync>()
    private let indexes = Mailbox<IndexCacheWrite>()
    /// Each thread sends its first failure, or nil, when it ends.
    private let ends = Mailbox<MemberError?>()

    /// Starts the threads. They send their results to `scheduler`.
    init(_ writer: LogWriter, _ scheduler: MemberScheduler, _ meter: DiskMeter) {
        self.start("wal", self.writes, scheduler) { writer.write($0) }
        // The member hands out the next sync only when it has the result of the last.
        self.start("database", self.syncs, scheduler) { syncs in meter.timeCommit { syncs[0].run() } }
        self.start("index", self.indexes, scheduler) { writes in
            writes.last?.run(freeBytes: freeBytes(at:))
            return nil
        }
    }

    private func start<Job>(
        _ name: String, _ jobs: Mailbox<Job>, _ scheduler: MemberScheduler,
        _ run: @escaping @Sendable ([Job]) -> MemberCore.Event?
    ) {
        startThread(named: name) { [ends] in
            var failure: MemberError?
            while let batch = jobs.receive() {
                guard let event = run(batch) else { continue }
                if case .diskFailed(let error) = event { failure = failure ?? error }
                scheduler.deliver(.disk(event))
            }
            ends.send(failure)
        }
    }

    func write(_ write: LogWrite) { self.writes.send(write) }
    func run(_ sync: DatabaseSync) { self.syncs.send(sync) }
    func save(_ index: IndexCacheWrite) { self.indexes.send(index) }

    /// Waits until all threads have done what they were given, and have ended.
    /// - Returns: The first failure, if there was one.
    func finish() -> MemberError? {
        self.writes.close()
        self.syncs.close()
        self.indexes.close()
        var results: [MemberError?] = []
        while results.count < 3 { results += self.ends.receive() ?? [] }
        return results.compactMap(\.self).first
    }
}
