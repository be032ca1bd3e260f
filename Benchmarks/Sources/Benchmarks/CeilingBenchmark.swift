internal import EtcdWire
internal import Foundation

/// How far one member can go with more cores: what a put costs the one thread that owns raft, log and store.
enum CeilingBenchmark: Benchmark {
    static let name = "ceiling"

    static func run(_ settings: Settings) async throws -> Table {
        var rounds: [[Double]] = []
        for _ in 0..<settings.rounds {
            let server = try await EtcdServer(settings, engine: .quorate)
            let before = (all: server.cpuSeconds, thread: server.cpuSeconds(ofThreads: "member"))
            let load = try await server.putLoad(connections: 50, streams: 20, seconds: settings.seconds)
            let (all, thread) = (server.cpuSeconds - before.all, server.cpuSeconds(ofThreads: "member") - before.thread)
            let disk = try self.diskSeconds(server)
            rounds.append([load.rate] + ([all, thread] + disk).map { $0 / Double(load.latencies.count) * 1e6 })
            await server.stop()
        }
        let medians = rounds[0].indices.map { column in rounds.map { $0[column] }.median }
        return Table(
            title: "Durable puts of 256 bytes, 50 connections x 20 streams, one member of ours",
            columns: ["puts/s", "CPU us", "of the member's thread", "log's syncs us", "database's commits us"],
            rows: [[medians[0].formatted(0)] + medians.dropFirst().map { $0.formatted(2) }],
            notes: ["For each put; medians of \(settings.rounds) rounds. The thread waits for syncs and commits."])
    }

    /// How long the log's syncs and the database's commits took, by the member's metrics.
    private static func diskSeconds(_ server: EtcdServer) throws -> [Double] {
        let file = server.dataDirectory + ".metrics"
        _ = try measured("/usr/bin/curl", ["-sf", "--noproxy", "*", "-o", file, "http://127.0.0.1:\(server.port)/metrics"])
        let lines = try String(contentsOfFile: file, encoding: .utf8).split(separator: "\n")
        return try ["wal_fsync", "backend_commit"].map { kind in
            let name = "etcd_disk_\(kind)_duration_seconds_sum "
            guard let line = lines.first(where: { $0.hasPrefix(name) }), let sum = Double(line.dropFirst(name.count)) else {
                throw Failure("the member has no metric \(name)")
            }
            return sum
        }
    }
}
