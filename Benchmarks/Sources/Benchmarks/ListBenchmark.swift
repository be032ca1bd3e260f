internal import EtcdWire
internal import Foundation

/// Ranges of one key to ten thousand, on one member.
enum ListBenchmark: Benchmark {
    static let name = "list"
    /// About what Kubernetes stores of a pod.
    static let valueBytes = 1400
    private static let clients = 4

    static func run(_ settings: Settings) async throws -> Table {
        let rows = try await self.rows(settings, sizes: [1, 20, 100, 500, 10_000], value: self.valueBytes)
        return Table(
            title: "Linearizable ranges, one member", columns: Comparison.columns(settings), rows: rows,
            notes: ["One key: 50 connections x 20 streams in flight. More: \(self.clients) x 1."] + Comparison.notes(settings))
    }

    /// - Parameter sizes: Keys of each range; the database has as many as the largest.
    static func rows(_ settings: Settings, sizes: [Int], value: Int) async throws -> [[String]] {
        func title(_ keys: Int) -> String { "range of \(keys) x \(value) B" }
        guard sizes.map(title).contains(where: settings.selects) else { return [] }
        let servers = try await self.filled(settings, keys: sizes.max() ?? 0, value: value)
        var rows: [[String]] = []
        for keys in sizes {
            let row = try await Comparison.row(title(keys), servers, settings) { server in
                guard keys == 1 else {
                    return try self.list(keys, value: value, clients: self.clients, server).stop(after: settings.seconds)
                }
                let request = RangeRequest(key: EtcdServer.key(0))
                try RawConnection(port: server.port, method: "KV/Range").call(request.encoded(), least: value)
                return try server.load("KV/Range", request, connections: 50, streams: 20, seconds: settings.seconds)
            }
            if let row { rows.append(row) }
        }
        for server in servers { await server.stop() }
        return rows
    }

    /// Started anew after they were filled, so that neither is still busy with that or holds memory for it.
    static func filled(_ settings: Settings, keys: Int, value: Int) async throws -> [EtcdServer] {
        let servers = try await EtcdServer.both(settings)
        for server in servers {
            try await server.fill(keys: keys, value: value)
            server.end()
            try await server.start()
        }
        return servers
    }

    static func list(_ keys: Int, value: Int, clients: Int, _ server: EtcdServer) -> Callers {
        let request = RangeRequest(key: EtcdServer.key(0), rangeEnd: EtcdServer.key(keys))
        return Callers(clients, port: server.port, "KV/Range", request, least: keys * value)
    }
}
