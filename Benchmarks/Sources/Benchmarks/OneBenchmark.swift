internal import EtcdWire
internal import Foundation

/// One client that puts, and waits for each answer: alone, and while the member does long work for others.
enum OneBenchmark: Benchmark {
    static let name = "one"
    private static let keys = 10_000

    static func run(_ settings: Settings) async throws -> Table {
        var table = Table(title: "One client puts 256 bytes, durable", columns: Comparison.columns(settings))
        func put(_ server: EtcdServer) throws -> Load { try Callers.putting(port: server.port).stop(after: settings.seconds) }
        var servers = try await EtcdServer.both(settings, members: 3)
        table.add(try await Comparison.row("three members", servers, settings, load: put))
        for server in servers { await server.stop() }

        servers = try await ListBenchmark.filled(settings, keys: self.keys, value: ListBenchmark.valueBytes)
        table.add(try await Comparison.row("one member", servers, settings, load: put))
        var lists: [EtcdServer.Engine: [Double]] = [:]
        let row = try await Comparison.row("beside lists of \(self.keys) keys", servers, settings) { server in
            let lister = ListBenchmark.list(self.keys, value: ListBenchmark.valueBytes, clients: 1, server)
            let load = try put(server)
            lists[server.engine, default: []].append(try lister.stop().rate)
            return load
        }
        table.add(row)
        for server in servers {
            if let rates = lists[server.engine] {
                table.notes.append("\(server.engine): \(rates.median.formatted(0)) lists a second.")
            }
            await server.stop()
        }
        try await self.join(settings, &table)
        table.notes += Comparison.notes(settings)
        return table
    }

    /// Once: filling takes longest.
    private static func join(_ settings: Settings, _ table: inout Table) async throws {
        var comparison = Comparison()
        let gigabytes = settings.gigabytes ?? 1
        let title = "while a new member is sent \(gigabytes) GB"
        guard settings.selects(title) else { return }
        for engine in EtcdServer.Engine.allCases {
            let options = ["--snapshot-count=1000", "--quota-backend-bytes=\(8 << 30)"]
            let server = try await EtcdServer(settings, engine: engine, options: options)
            // Two rows fill a page.
            try await server.fill(keys: Int(gigabytes * 1e9) / 2048, value: ListBenchmark.valueBytes)
            // A member keeps 5,000 entries for others to catch up with: after more it must send its database.
            _ = try Callers(8, port: server.port, "KV/Put", PutRequest.small, calls: 1000).wait()
            let megabytes = try await server.connection.status().dbSize / 1_000_000
            try await comparison.measure(server) {
                let writer = Callers.putting(port: server.port)
                let start = ContinuousClock.now
                try await server.addLearner()
                let took = (ContinuousClock.now - start).seconds.formatted(1)
                let load = try writer.stop()
                let longest = load.latencies.quantile(1).milliseconds
                table.notes.append(
                    "\(engine): \(megabytes) MB served by the new member after \(took) s; longest put \(longest) ms.")
                return load
            }
            await server.stop()
        }
        table.add(comparison.row(title))
    }
}
