internal import Foundation

/// What clients saw.
struct Load {
    /// Answers, or events, a second.
    var rate: Double
    /// From request to answer, in seconds, of every request.
    var latencies: [Double]
}

/// One row of a table: the same load on our members and on etcd's, in turns.
struct Comparison {
    private struct Stats {
        var rates: [Double] = []
        var tails: [Double] = []
        var costs: [Double] = []
        var megabytes = 0.0

        var cells: [String] {
            let (rate, cost) = (self.rates.median, self.costs.median * 1e6)
            return [
                rate.formatted(rate < 100 ? 1 : 0), self.tails.median.milliseconds, cost.formatted(cost < 10 ? 2 : 0),
                self.megabytes.formatted(0),
            ]
        }
    }

    static func columns(_ settings: Settings) -> [String] {
        ["", "quorate/s", "p99 ms", "CPU us", "MB", "\(settings.etcdName)/s", "p99 ms", "CPU us", "MB", "rate", "CPU"]
    }

    static func notes(_ settings: Settings) -> [String] {
        [
            "Medians of \(settings.rounds) rounds in turns. CPU: user and system time of all members, for each one counted.",
            "MB: the most resident memory under this load, mapped pages of the database included.",
        ]
    }

    private var figures: [EtcdServer.Engine: Stats] = [:]

    /// Puts a load on each server, round by round. Returns nil without measuring if `--only` excludes the row.
    static func row(
        _ title: String, _ servers: [EtcdServer], _ settings: Settings, load: (EtcdServer) async throws -> Load
    ) async throws -> [String]? {
        guard settings.selects(title) else { return nil }
        var comparison = Comparison()
        for round in 0..<settings.rounds {
            // Who goes first changes, so that neither always finds the machine as the other left it.
            for server in round % 2 == 0 ? servers : servers.reversed() {
                try await comparison.measure(server) { try await load(server) }
            }
        }
        return comparison.row(title)
    }

    /// - Parameter count: What CPU time is divided by, if not by the requests.
    mutating func measure(_ server: EtcdServer, count: Int? = nil, load: () async throws -> Load) async throws {
        server.forgetPeak()
        let before = server.cpuSeconds
        let load = try await load()
        var figures = self.figures[server.engine] ?? Stats()
        figures.costs.append((server.cpuSeconds - before) / Double(count ?? load.latencies.count))
        figures.rates.append(load.rate)
        figures.tails.append(load.latencies.quantile(0.99))
        figures.megabytes = max(figures.megabytes, server.peakMegabytes)
        self.figures[server.engine] = figures
    }

    func row(_ title: String) -> [String] {
        let (ours, theirs) = (self.figures[.quorate] ?? Stats(), self.figures[.etcd] ?? Stats())
        let rate = (ours.rates.median / theirs.rates.median).formatted(1) + "x"
        let cost = (ours.costs.median / theirs.costs.median).formatted(2) + "x"
        FileHandle.standardError.write(Data("measured \(title): \(rate) the rate, \(cost) the CPU\n".utf8))
        return [title] + ours.cells + theirs.cells + [rate, cost]
    }
}
