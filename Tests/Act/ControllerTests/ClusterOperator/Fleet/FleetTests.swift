import Glibc
import TestSupport
import Testing

/// What many clusters cost over a long time.
@Suite("Fleets", .serialized)
struct FleetTests {
    /// Measures in a child process, so that CPU and memory are the fleet's alone.
    private static func metrics(_ count: Int, snapshots: Int, days: Int, restSeconds: Int) async throws -> FleetFigures {
        let result = await #expect(processExitsWith: .success, observing: [\.standardOutputContent]) {
            [count = count as Int, snapshots = snapshots as Int, days = days as Int, seconds = restSeconds as Int] in
            print(try await FleetFigures.measure(count, snapshots: snapshots, days: days, rest: .seconds(seconds)).line)
        }
        return try #require(FleetFigures(in: result?.standardOutputContent ?? []))
    }

    @Test("The state store grows no faster than the number of clusters, and not with time", .enabled(if: isLongRun))
    func growth() async throws {
        var sizes: [Int64] = []
        for count in [2, 8] {
            let fleet = try await Fleet(of: count, snapshots: 4)
            try await fleet.live(days: 0..<3)
            let halfway = try fleet.sizes().database
            try await fleet.live(days: 3..<6)
            let size = try fleet.sizes().database
            try await fleet.end()
            // The file grows by doubling. Without compaction, eight clusters would need more than 2 MiB.
            #expect(size <= max(2 << 20, halfway), "\(halfway) bytes became \(size)")
            sizes.append(size)
        }
        #expect(sizes[1] <= sizes[0] * 4)
    }

    /// As `scripts/checks/benchmark controller` asks for it.
    private static var sizes: [Int] {
        let text = unsafe getenv("QUORATE_FLEETS").map { unsafe String(cString: $0) } ?? ""
        return text.split(separator: " ").compactMap { Int($0) }
    }

    @Test("The table of the controller", .enabled(if: !Self.sizes.isEmpty))
    func table() async throws {
        let columns = [
            "clusters", "CPU s a minute", "memory MB", "ms to the first action", "store MB after 15 days", "after 30",
            "its log MB",
        ]
        print("| \(columns.joined(separator: " | ")) |")
        print("| --- | --- | --- | --- | --- | --- | --- |")
        for size in Self.sizes {
            let metrics = try await Self.metrics(size, snapshots: 20, days: 30, restSeconds: 60)
            let cells = [
                metrics.cpu, metrics.memory, metrics.reaction, metrics.halfway / 1e6, metrics.database / 1e6, metrics.log / 1e6,
            ]
            print("| \(([String(size)] + cells.map { String(($0 * 10).rounded() / 10) }).joined(separator: " | ")) |")
        }
    }
}
