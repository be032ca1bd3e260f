internal import EtcdWire
internal import Platform
internal import Resources
internal import Synchronization

extension DrillClients {
    /// How long a cluster may take, when the load is over, to tell what it holds, and watches to tell the last of it.
    private static let finalReadTimeout = Duration.seconds(10)
    private static let pause = Duration.milliseconds(20)

    /// Follows the prefix until the task is cancelled: after a break from the next revision on, and where that is compacted,
    /// from what is there.
    func watch(_ watcher: Int) async {
        let client = self.state.withLock { $0.turns.count } - Self.watchers + watcher
        while !Task.isCancelled {
            if let (connection, turn) = self.connection(of: client) {
                do throws(EtcdError) {
                    let start = try await self.start(of: watcher, connection)
                    let prefix = self.prefix
                    let request = WatchCreateRequest(key: prefix.start, rangeEnd: prefix.end, startRevision: start)
                    try await connection.watch(request) { self.note($0, watcher) }
                } catch {
                    self.leave(turn, of: client)
                }
            }
            try? await self.clock.sleep(for: Self.pause)
        }
    }

    private var prefix: LoadPrefix { self.state.withLock { $0.history.prefix } }

    /// The revision from which on a watcher wants to know what happens.
    private func start(of watcher: Int, _ connection: any EtcdConnection) async throws(EtcdError) -> Int64 {
        if let wanted = self.state.withLock({ $0.wanted[watcher] }) { return wanted }
        let prefix = self.prefix
        let list = try await connection.range(RangeRequest(key: prefix.start, rangeEnd: prefix.end, countOnly: true))
        let start = list.header.revision + 1
        let listed = self.now
        self.state.withLock { state in
            let isAnew = state.history.watches.contains { $0.watcher == watcher }
            state.wanted[watcher] = start
            state.history.watches.append(
                LoadHistory.WatchedKeys(watcher: watcher, isAnew: isAnew, start: start, listed: listed))
        }
        return start
    }

    private func note(_ response: WatchResponse, _ watcher: Int) {
        self.state.withLock { state in
            if response.canceled, response.compactRevision > 0 { state.wanted[watcher] = nil }
            guard let last = response.events.last, let index = state.history.watches.lastIndex(where: { $0.watcher == watcher })
            else { return }
            let prefix = state.history.prefix
            state.history.watches[index].events += response.events.compactMap { prefix.read($0.kv) }
            state.wanted[watcher] = last.kv.modRevision + 1
        }
    }

    /// Ends the load, reads all that the cluster now has under the prefix, and fills in what follows from it: the load's
    /// series, lost writes, violations, and of each step what was measured and its objectives. The steps must be there, with
    /// their times. A cluster that does not answer fails the report.
    /// - Throws: `CancellationError`, and nothing else.
    func judge(_ report: inout DrillReport, objectives: DrillObjectives, endpoints: [String]) async throws {
        await self.stop()
        self.use(endpoints)
        let remaining = try await self.remaining(at: endpoints)
        if let remaining { await self.completeWatches(to: remaining.rows.values.map(\.modRevision).max() ?? 0) }
        try Task.checkCancellation()
        report.judge(self.state.withLock { $0.history }, remaining, objectives)
    }

    /// Nil when the cluster does not answer.
    private func remaining(at endpoints: [String]) async throws -> RemainingKeys? {
        let deadline = self.elapsed + Self.finalReadTimeout
        let connection = self.connector.connect(to: endpoints, timeout: .seconds(5))
        while self.elapsed < deadline {
            do throws(EtcdError) { return try await self.remaining(connection) } catch {
                try await self.clock.sleep(for: Self.pause)
            }
        }
        return nil
    }

    private func remaining(_ connection: any EtcdConnection) async throws(EtcdError) -> RemainingKeys {
        let prefix = self.prefix
        var remaining = RemainingKeys()
        var start = prefix.start
        while true {
            let page = try await connection.range(RangeRequest(key: start, rangeEnd: prefix.end, limit: 5_000))
            remaining.revision = page.header.revision
            for row in page.kvs {
                if let (key, row) = prefix.read(row) { remaining.rows[key] = row }
            }
            guard page.more, let last = page.kvs.last else { return remaining }
            start = last.key + [0]
        }
    }

    /// Gives each watch the time to tell all that was written.
    private func completeWatches(to revision: Int64) async {
        let deadline = self.elapsed + Self.finalReadTimeout
        await withTaskGroup(of: Void.self) { group in
            for watcher in 0..<Self.watchers { group.addTask { await self.watch(watcher) } }
            while self.elapsed < deadline, !Task.isCancelled {
                if self.state.withLock({ $0.wanted.allSatisfy { $0 ?? 0 > revision } }) { break }
                try? await self.clock.sleep(for: Self.pause)
            }
            group.cancelAll()
        }
    }
}
