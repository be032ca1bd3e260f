internal import EtcdWire
internal import Foundation

/// How far one member can go with more cores: what a put costs the one thread that runs Raft and the store.
enum CeilingBenchmark: Benchmark {
    static let name = "ceiling"

    static func run(_ settings: Settings) async throws -> Table {
        var rounds: [[Double]] = []
        for _ in 0..<settings.rounds {
            let server = try await EtcdServer(settings, engine: .quorate)
            let before = (all: server.cpuSeconds, thread: server.cpuSeconds(ofThreads: "member"))
            let load = try await server.putLoad(connections: 50, streams: 20, seconds: settings.seconds)
            let (all, thread) = (server.cpuSeconds - before.all, server.cpuSeconds(ofThreads: "member") - before.thread)
            let disk = try ["wal_fsync", "backend_commit"].map { try server.diskTime($0, of: 0).seconds }
            rounds.append([load.rate] + ([all, thread] + disk).map { $0 / Double(load.latencies.count) * 1e6 })
            await server.stop()
        }
        let medians = rounds[0].indices.map { column in rounds.map { $0[column] }.median }
        return Table(
            title: "Durable puts of 256 bytes, 50 connections x 20 streams, one member of ours",
            columns: ["puts/s", "CPU us", "of the member's thread", "WAL syncs us", "database syncs us"],
            rows: [[medians[0].formatted(0)] + medians.dropFirst().map { $0.formatted(2) }],
            notes: ["For each put; medians of \(settings.rounds) rounds. Other threads wait for the syncs."])
    }
}
