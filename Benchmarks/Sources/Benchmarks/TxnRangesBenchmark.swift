internal import EtcdWire

/// The memory that a writing transaction with large ranges takes. Every member applies it, but only one has to respond.
enum TxnRangesBenchmark: Benchmark {
    static let name = "txn-ranges"

    private static let (keys, ranges) = (10_000, 10)

    static func run(_ settings: Settings) async throws -> Table {
        var table = Table(
            title:
                "1 put and \(self.ranges) ranges of \(self.keys) x \(ListBenchmark.valueBytes) B in a txn, 3 members",
            columns: ["", "leader MB before", "peak", "follower MB before", "peak", "median ms", "elections"],
            notes: [
                "Sent to the initial leader \(settings.rounds) times in sequence. Follower: the one with the higher peak.",
                "MB: resident memory, mapped pages of the database included. Elections: increase of the raft term.",
            ])
        for engine in EtcdServer.Engine.allCases.reversed() where settings.selects(settings.name(of: engine)) {
            let server = try await EtcdServer(settings, engine: engine, members: 3)
            table.rows.append([settings.name(of: engine)] + (try await self.measure(server, rounds: settings.rounds)))
            await server.stop()
        }
        return table
    }

    private static func measure(_ server: EtcdServer, rounds: Int) async throws -> [String] {
        try await server.fill(keys: self.keys, value: ListBenchmark.valueBytes)
        try server.waitUntilApplied()
        let range = RequestOp.range(RangeRequest(key: EtcdServer.key(0), rangeEnd: EtcdServer.key(self.keys)))
        let request = TxnRequest(success: [.put(.small)] + Array(repeating: range, count: self.ranges)).encoded()
        let connection = try RawConnection(port: server.port, method: "KV/Txn")
        let term = try await server.highestTerm()
        server.forgetPeak()
        let before = server.megabytesByMember("VmRSS")
        var latencies: [Double] = []
        for _ in 0..<rounds {
            let start = ContinuousClock.now
            try connection.call(request, least: self.ranges * self.keys * ListBenchmark.valueBytes)
            latencies.append((ContinuousClock.now - start).seconds)
            try server.waitUntilApplied()
        }
        let peaks = server.megabytesByMember("VmHWM")
        let elections = try await server.highestTerm() - term
        let follower = peaks.indices.filter { $0 != server.leader }.max { peaks[$0] < peaks[$1] } ?? 0
        return [server.leader, follower].flatMap { [before[$0].formatted(0), peaks[$0].formatted(0)] }
            + [latencies.median.milliseconds, "\(elections)"]
    }
}
