internal import ClusterState
internal import Planning
internal import Platform
internal import Resources
internal import Synchronization

/// Computes the per-cluster metrics from the last observation, at each scrape. A series ends when its member or cluster is
/// removed, or another controller takes over.
final class ClusterMetricsSource: Sendable {
    private struct Name: Hashable {
        var namespace: String
        var name: String
    }

    private struct Observation {
        /// Nil where no look at it came to an end.
        var cluster: EtcdCluster?
        /// By the member's name.
        var metrics: [String: MemberMetrics] = [:]
        var failures = 0
        var trends = TrendBuffer()
    }

    /// Figures that are older say nothing of now. Members are asked every 15 seconds.
    static let timeout: Duration = .seconds(120)

    private let clock: any WallClock
    private let seen = Mutex<[Name: Observation]>([:])

    init(clock: any WallClock) { self.clock = clock }

    /// Takes what was seen of a cluster.
    func show(_ cluster: EtcdCluster, _ histories: [String: MetricsHistory] = [:]) {
        // A drill breaks its copy on purpose, which must not raise alerts.
        guard !cluster.isDrillCopy else { return }
        let name = Name(namespace: cluster.metadata.namespace, name: cluster.metadata.name)
        let metrics = histories.compactMapValues(\.latest)
        self.seen.withLock { seen in
            seen[name, default: Observation()].cluster = cluster
            seen[name]?.metrics = metrics
            seen[name]?.trends.add(cluster, metrics, at: self.clock.now())
        }
    }

    func trends(of cluster: EtcdCluster) -> TrendReport {
        let name = Name(namespace: cluster.metadata.namespace, name: cluster.metadata.name)
        return TrendReport(time: self.clock.now(), samples: self.seen.withLock { $0[name]?.trends.samples ?? [] })
    }

    /// Counts a turn that failed.
    func failed(_ namespace: String, _ name: String) {
        self.seen.withLock { $0[Name(namespace: namespace, name: name), default: Observation()].failures += 1 }
    }

    func forget(_ namespace: String, _ name: String) {
        self.seen.withLock { $0[Name(namespace: namespace, name: name)] = nil }
    }

    /// Forgets all clusters: who no longer leads does not hear what becomes of them.
    func forgetAll() { self.seen.withLock { $0 = [:] } }

    /// All metrics of clusters and members, also those of which there is no sample.
    func read() -> [MetricReading] {
        let (seen, now) = (self.seen.withLock { $0 }, self.clock.now())
        let clusters = seen.values.compactMap(\.cluster)
        let members = seen.values.flatMap { observation in
            (observation.cluster?.status.members ?? []).compactMap { member -> MeasuredMember? in
                guard let cluster = observation.cluster, let metrics = observation.metrics[member.name],
                    now - metrics.time <= Self.timeout
                else { return nil }
                return MeasuredMember(name: member.name, cluster: cluster, metrics: metrics)
            }
        }
        let failures = seen.filter { $0.value.failures > 0 }.map { name, observation in
            Metric.Sample([EtcdCluster.kind, name.name, name.namespace], .number(Double(observation.failures)))
        }
        return EtcdCluster.metrics.map { $0.reading(of: clusters) } + MeasuredMember.metrics.map { $0.reading(of: members) }
            + [MetricReading(metric: .reconcileErrors, samples: failures)]
    }
}
