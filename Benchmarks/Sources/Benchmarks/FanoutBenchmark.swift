internal import EtcdWire
internal import Foundation

/// Changes that many watch, on one member.
enum FanoutBenchmark: Benchmark {
    static let name = "fanout"

    static func run(_ settings: Settings) async throws -> Table {
        var table = Table(
            title: "Events, one member; watches as connections x streams x watches", columns: Comparison.columns(settings))
        for fanout in [
            Fanout(watches: 100, changes: 500), Fanout(watches: 1000, changes: 100),
            Fanout(connections: 100, streams: 100, watches: 1, changes: 40), Fanout(watches: 1000, changes: 1000, pace: .burst),
            Fanout(watches: 100, changes: Int(100 * settings.seconds), pace: .prefixes),
        ] {
            table.add(try await fanout.row(settings))
        }
        table.notes = ["p99: from a put until its last watch is told; of a burst, of its puts."] + Comparison.notes(settings)
        return table
    }
}

/// Watches, and the changes that they are told of.
struct Fanout {
    enum Pace: String {
        /// All watch one key, which changes again when all were told.
        case oneByOne = "one change"
        /// All watch one key, which four clients change as fast as they can.
        case burst = "a burst"
        /// Each watches a prefix of its own, and one of those changes every 10 ms.
        case prefixes = "100/s on prefixes"
    }

    var connections = 10
    /// Of a connection.
    var streams = 1
    /// Of a stream.
    var watches: Int
    var changes: Int
    var value = 256
    var pace = Pace.oneByOne

    private var total: Int { self.connections * self.streams * self.watches }
    private var eventsOfChange: Int { self.pace == .prefixes ? 1 : self.total }

    func row(_ settings: Settings) async throws -> [String]? {
        let title = "\(self.pace.rawValue), \(self.value) B, \(self.connections) x \(self.streams) x \(self.watches)"
        guard settings.selects(title) else { return nil }
        let servers = try await EtcdServer.both(settings)
        let readers = try servers.map { try self.watch($0) }
        var comparison = Comparison()
        for _ in 0..<settings.rounds {
            for (server, reader) in zip(servers, readers) {
                let events = self.changes * self.eventsOfChange
                try await comparison.measure(server, count: events) {
                    let start = ContinuousClock.now
                    let latencies = try self.change(server, reader)
                    return Load(rate: Double(events) / (ContinuousClock.now - start).seconds, latencies: latencies)
                }
            }
        }
        for server in servers { await server.stop() }
        return comparison.row(title)
    }

    private func key(_ watch: Int) -> [UInt8] {
        self.pace == .prefixes ? EtcdServer.key(watch % self.total) : PutRequest.small.key
    }

    private func watch(_ server: EtcdServer) throws -> WatchReader {
        let reader = WatchReader()
        var number = 0
        func request() -> WatchCreateRequest {
            number += 1
            return WatchCreateRequest(key: self.key(number), rangeEnd: self.pace == .prefixes ? self.key(number) + [0xFF] : [])
        }
        for _ in 0..<self.connections {
            reader.connect(
                port: server.port, streams: (0..<self.streams).map { _ in (0..<self.watches).map { _ in request() } })
            try reader.wait(for: self.streams * self.watches)
        }
        return reader
    }

    private func change(_ server: EtcdServer, _ reader: WatchReader) throws -> [Double] {
        let value = [UInt8](repeating: 0x76, count: self.value)
        if self.pace == .burst {
            let writers = Callers(
                4, port: server.port, "KV/Put", PutRequest(key: self.key(0), value: value), calls: self.changes / 4)
            let latencies = try writers.wait().latencies
            try reader.wait(for: latencies.count * self.total)
            return latencies
        }
        let writer = try RawConnection(port: server.port, method: "KV/Put")
        let start = Date()
        return try (1...self.changes).map { change in
            if self.pace == .prefixes { Thread.sleep(until: start + Double(change) / 100) }
            return try ContinuousClock().measure {
                try writer.call(PutRequest(key: self.key(change * 7), value: value).encoded())
                try reader.wait(for: self.eventsOfChange)
            }.seconds
        }
    }
}
