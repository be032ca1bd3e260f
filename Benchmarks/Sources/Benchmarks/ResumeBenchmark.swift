internal import EtcdWire
internal import Foundation

/// Watches on separate prefixes resume from one old revision, as after a member's restart, beside a reader and a writer.
enum ResumeBenchmark: Benchmark {
    static let name = "resume"
    private static let connections = 10

    static func run(_ settings: Settings) async throws -> Table {
        let columns = ["s", "CPU s", "read p99 ms", "put p99 ms", "longest ms"]
        var table = Table(
            title: "Prefix watches resume, one member",
            columns: [""]
                + EtcdServer.Engine.allCases.map(settings.name).flatMap { name in
                    ["\(name) \(columns[0])"] + columns.dropFirst()
                },
            notes: [
                "Medians of \(settings.rounds) rounds in turns, until the last event has arrived. Every change has one watch.",
                "Meanwhile one client reads and one puts. CPU time includes them.",
                "Fixed rate: a request is due every 5 ms, and is timed from then. Waiting: each follows the previous response.",
            ])
        let methods: [(name: String, interval: Duration?)] = [("fixed rate", .milliseconds(5)), ("waiting", nil)]
        for (watches, changes) in [(500, 10_000), (5000, 100_000)] {
            for (method, interval) in methods {
                let title = "\(watches) watches, \(changes) changes, \(method)"
                guard settings.selects(title) else { continue }
                let servers = try await EtcdServer.both(settings)
                for server in servers { try await server.fill(keys: changes, value: 100) }
                let rounds = try (0..<settings.rounds).map { _ in
                    try servers.map { try self.resume(watches, changes, $0, interval: interval) }
                }
                let medians = servers.indices.flatMap { server in
                    columns.indices.map { column in rounds.map { $0[server][column] }.median }
                }
                table.add([title] + medians.map { $0.formatted(2) })
                for server in servers { await server.stop() }
            }
        }
        return table
    }

    /// - Returns: The values of the table's columns.
    private static func resume(_ watches: Int, _ changes: Int, _ server: EtcdServer, interval: Duration?) throws -> [Double] {
        let keys = changes / watches
        let requests = (0..<watches).map {
            WatchCreateRequest(key: EtcdServer.key($0 * keys), rangeEnd: EtcdServer.key(($0 + 1) * keys), startRevision: 2)
        }
        let probes = [
            Callers(1, port: server.port, "KV/Range", RangeRequest(key: PutRequest.small.key), interval: interval),
            Callers(1, port: server.port, "KV/Put", PutRequest.small, interval: interval),
        ]
        let (reader, cpu, start) = (WatchReader(), server.cpuSeconds, ContinuousClock.now)
        let share = watches / self.connections
        for first in stride(from: 0, to: watches, by: share) {
            reader.connect(port: server.port, streams: [Array(requests[first..<first + share])])
        }
        try reader.wait(for: watches + changes)
        let cost = [(ContinuousClock.now - start).seconds, server.cpuSeconds - cpu]
        let latencies = try probes.map { try $0.stop().latencies }
        return cost + (latencies.map { $0.quantile(0.99) } + [latencies.flatMap(\.self).quantile(1)]).map { $0 * 1000 }
    }
}
