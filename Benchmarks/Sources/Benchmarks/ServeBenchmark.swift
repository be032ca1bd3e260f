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

/// One member that serves gRPC and HTTP on one TLS port, as by default. etcd then passes gRPC through Go's slower `net/http`.
enum ServeSecureBenchmark: Benchmark {
    static let name = "serve-tls"

    static func run(_ settings: Settings) async throws -> Table {
        try await self.run(settings, tls: .sharedPort)
    }

    fileprivate static func run(_ settings: Settings, tls: EtcdServer.TLS) async throws -> Table {
        let (puts, ranges) = ([(1, 1), (64, 1), (50, 20)], [(1, 1), (50, 20)])
        return try await ServeComparison.run(settings, members: 1, tls: tls, puts: puts, ranges: ranges)
    }
}

/// One member that serves only gRPC on its TLS port, which is etcd's faster configuration.
enum ServeSecureGRPCBenchmark: Benchmark {
    static let name = "serve-tls-grpc"

    static func run(_ settings: Settings) async throws -> Table {
        try await ServeSecureBenchmark.run(settings, tls: .grpcPort)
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
        _ settings: Settings, members: Int, tls: EtcdServer.TLS? = nil, puts: [InFlight], ranges: [InFlight]
    ) async throws -> Table {
        let servers = try await EtcdServer.both(settings, members: members, tls: tls)
        let transport = tls.map { ", \($0.rawValue)" } ?? ""
        var table = Table(
            title: "\(members == 1 ? "One member" : "\(members) members")\(transport), 256-byte values, durable",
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
