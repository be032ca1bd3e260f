internal import EtcdWire
internal import Foundation

/// One member that serves.
enum ServeBenchmark: Benchmark {
    static let name = "serve"

    static func run(_ settings: Settings) async throws -> Table {
        let puts = [(1, 1), (8, 1), (64, 1), (64, 4), (50, 20), (1000, 1)]
        return try await ServeComparison.run(settings, members: 1, puts: puts, ranges: [(1, 1), (64, 4), (50, 20)])
    }
}

/// One member that serves over TLS.
enum ServeSecureBenchmark: Benchmark {
    static let name = "serve-tls"

    static func run(_ settings: Settings) async throws -> Table {
        let (puts, ranges) = ([(1, 1), (64, 1), (50, 20)], [(1, 1), (50, 20)])
        return try await ServeComparison.run(settings, members: 1, isSecure: true, puts: puts, ranges: ranges)
    }
}

/// Three members on one machine, the load on the leader.
enum ServeThreeBenchmark: Benchmark {
    static let name = "serve3"

    static func run(_ settings: Settings) async throws -> Table {
        let puts = [(1, 1), (8, 1), (64, 1), (64, 4), (50, 20)]
        return try await ServeComparison.run(settings, members: 3, puts: puts, ranges: [(64, 4), (50, 20)])
    }
}

/// Clusters that serve: ours and etcd's, beside each other on one disk, loaded in turns by the same generator.
private enum ServeComparison {
    typealias InFlight = (connections: Int, streams: Int)

    static func run(
        _ settings: Settings, members: Int, isSecure: Bool = false, puts: [InFlight], ranges: [InFlight]
    ) async throws -> Table {
        let servers = try await EtcdServer.both(settings, members: members, isSecure: isSecure)
        var table = Table(
            title: "\(members == 1 ? "One member" : "\(members) members")\(isSecure ? ", TLS" : ""), 256-byte values, durable",
            columns: Comparison.columns(settings), notes: ["Connections x streams in flight."] + Comparison.notes(settings))
        for (connections, streams) in puts {
            let row = try await Comparison.row("put \(connections) x \(streams)", servers, settings) {
                try await $0.putLoad(connections: connections, streams: streams, seconds: settings.seconds)
            }
            table.add(row)
        }
        // The ranges read this key, which does not exist yet if the puts were skipped.
        for server in servers { try RawConnection(port: server.port, method: "KV/Put").call(PutRequest.small.encoded()) }
        for (kind, isSerializable) in [("linearizable", false), ("serializable", true)] {
            let request = RangeRequest(key: PutRequest.small.key, serializable: isSerializable)
            for (connections, streams) in ranges {
                let row = try await Comparison.row("range, \(kind) \(connections) x \(streams)", servers, settings) {
                    try $0.load("KV/Range", request, connections: connections, streams: streams, seconds: settings.seconds)
                }
                table.add(row)
            }
        }
        for server in servers { await server.stop() }
        return table
    }
}
