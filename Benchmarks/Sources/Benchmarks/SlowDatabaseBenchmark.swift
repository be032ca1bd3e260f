internal import EtcdWire

/// Three members whose leader has a very slow database file and a healthy WAL: does it keep its leadership and keep serving?
enum SlowDatabaseBenchmark: Benchmark {
    static let name = "slow-database"

    private static let delay = Duration.milliseconds(2500)
    /// Fixed, because a commit syncs twice and several commits must fit.
    private static let duration = Duration.seconds(15)
    private static let clients = 16

    static func run(_ settings: Settings) async throws -> Table {
        var table = Table(
            title: "Three members, every sync of the leader's database delayed by \(self.delay.seconds) s",
            columns: ["", "elections", "puts/s", "slowest put ms", "failed puts", "delayed syncs"],
            notes: [
                "\(self.clients) clients put \(ListBenchmark.valueBytes) bytes to the initial leader for "
                    + "\(self.duration.seconds.formatted(0)) s, once. Elections: increase of the raft term.",
                "puts/s counts successful puts; the slowest put may be a failed one.",
            ])
        for engine in EtcdServer.Engine.allCases.reversed() where settings.selects(settings.name(of: engine)) {
            let server = try await EtcdServer(
                settings, engine: engine, members: 3, options: [EtcdServer.quota], syncDelay: .init())
            table.rows.append([settings.name(of: engine)] + (try await self.measure(server)))
            await server.stop()
        }
        return table
    }

    private static func measure(_ server: EtcdServer) async throws -> [String] {
        let (leader, term) = (server.leader, try await server.highestTerm())
        let before = try server.diskTime("backend_commit", of: leader).seconds
        let syncDelay = server.syncDelays[leader]
        syncDelay.apply(.init(delay: self.delay, pathSuffix: "/member/snap/db"))
        let (load, failed) = try self.put(port: server.port)
        syncDelay.apply(.init())
        // Lets the last delayed sync finish, so that its commit is in the metrics and an election that it caused is counted.
        try await Task.sleep(for: self.delay + .seconds(1))
        let committing = try server.diskTime("backend_commit", of: leader).seconds - before
        guard syncDelay.delayedSyncs > 0, committing >= self.delay.seconds else {
            throw Failure("\(server.engine): the delay was not in effect: database commits took \(committing) s in total")
        }
        let elections = try await server.highestTerm() - term
        return [
            "\(elections)", load.rate.formatted(0), load.latencies.quantile(1).milliseconds, "\(failed)",
            "\(syncDelay.delayedSyncs)",
        ]
    }

    /// Failed puts are expected during an election, so they are counted instead of failing the benchmark.
    private static func put(port: Int) throws -> (load: Load, failed: Int) {
        let value = filler(0, ListBenchmark.valueBytes)
        let requests = (0..<self.clients).map { PutRequest(key: EtcdServer.key($0), value: value).encoded() }
        var (latencies, failed) = ([Double](), 0)
        let start = ContinuousClock.now
        try RawConnection(port: port, method: "KV/Put").pipeline(clients: self.clients) { client in
            ContinuousClock.now - start < self.duration ? requests[client] : nil
        } completed: { _, response, seconds in
            latencies.append(seconds)
            if response.revision == nil { failed += 1 }
        }
        let rate = Double(latencies.count - failed) / (ContinuousClock.now - start).seconds
        return (Load(rate: rate, latencies: latencies), failed)
    }
}
