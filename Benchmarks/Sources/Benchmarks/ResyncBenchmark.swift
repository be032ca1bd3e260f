internal import ClusterState
internal import Controller
internal import Foundation
internal import Planning
internal import Platform
internal import Resources
internal import Simulation
internal import Synchronization

/// The cost of looking once at each of 200 clusters that need nothing.
enum ResyncBenchmark: Benchmark {
    static let name = "resync"
    static let clusters = 200

    static func run(_ settings: Settings) async throws -> Table {
        var runner = await Runner(model: ModelHands())
        for index in 0..<self.clusters {
            guard await runner.settle("cluster-\(index)", replicas: 3) else { throw Failure("a cluster did not settle") }
        }
        var times: [Double] = []
        for _ in 0..<settings.rounds {
            let before = cpuSeconds()
            for index in 0..<self.clusters { _ = await runner.turn("cluster-\(index)") }
            times.append(cpuSeconds() - before)
        }
        var table = Table(
            title: "Full resync of \(self.clusters) clusters of three, which are models",
            columns: ["", "median", "goal"])
        table.rows = [
            ["CPU of one resync, s", times.median.formatted(3), "< 1"],
            ["resident memory, world included, MB", residentMegabytes(of: "self").formatted(0), "< 150"],
        ]
        return table
    }
}

/// Clusters as models: what is measured is the controller, not its members.
private final class ModelHands: ModelSupervisor {
    private let clusters = Mutex<[String: ModelCluster]>([:])

    func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        self.clusters.withLock { clusters in
            let name = cluster.metadata.name
            clusters[name, default: ModelCluster(name: name)].converge()
            return clusters[name, default: ModelCluster(name: name)].observe(cluster)
        }
    }

    func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome {
        try self.clusters.withLock { clusters in
            let name = cluster.metadata.name
            let now = cluster.metadata.creationTimestamp ?? Timestamp(seconds: 0)
            return try clusters[name, default: ModelCluster(name: name)].perform(action, now: now)
        }
    }
}

/// CPU time of this process, as POSIX counts it: a million a second.
private func cpuSeconds() -> Double { Double(clock()) / 1e6 }
