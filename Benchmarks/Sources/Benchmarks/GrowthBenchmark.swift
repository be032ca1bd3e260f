/// The largest loads of `list` and `fanout`, with ten times the keys, the watches and the values.
enum GrowthBenchmark: Benchmark {
    static let name = "growth"

    static func run(_ settings: Settings) async throws -> Table {
        var table = Table(
            title: "Ten times as much, one member", columns: Comparison.columns(settings), notes: Comparison.notes(settings))
        for (keys, value) in [(100_000, ListBenchmark.valueBytes), (10_000, 10 * ListBenchmark.valueBytes)] {
            table.rows += try await ListBenchmark.rows(settings, sizes: [keys], value: value)
        }
        for fanout in [Fanout(connections: 100, watches: 1000, changes: 20), Fanout(watches: 1000, changes: 50, value: 2560)] {
            table.add(try await fanout.row(settings))
        }
        return table
    }
}
