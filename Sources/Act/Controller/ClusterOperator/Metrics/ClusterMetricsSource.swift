internal import ClusterState
internal import Planning
internal import Platform
internal import Resources
internal import Synchronization

/// Computes the per-cluster metrics from the last observation, at each scrape. A series ends when its member or cluster is
/// removed, or another controller takes over. Only ``Metric/isMonitored`` outlasts a deletion, so that the alerts can tell
/// it from the loss of a controller.
final class ClusterMetricsSource: Sendable {
    private struct Name: Hashable {
        var namespace: String
        var name: String
    }

    private struct Identity: Hashable {
        var name: Name
        var uid: String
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

    /// How long a deleted cluster is exported as such. Prometheus must scrape it at least once.
    private static let deletionNoticePeriod: Duration = .seconds(3600)

    private let clock: any WallClock
    private let host: String
    private let seen = Mutex<[Name: Observation]>([:])
    /// Drills' copies and deleted clusters, each with the uptime at which it was last seen.
    private let unmonitored = Mutex<[Identity: Duration]>([:])

    /// - Parameter host: The name of the controller's host.
    init(clock: any WallClock, host: String = "") {
        self.clock = clock
        self.host = host
    }

    /// Takes what was seen of a cluster.
    func show(_ cluster: EtcdCluster, _ histories: [String: MetricsHistory] = [:]) {
        // A drill breaks its copy on purpose, which must not raise alerts.
        guard !cluster.isDrillCopy else { return self.markUnmonitored(cluster) }
        let name = Name(namespace: cluster.metadata.namespace, name: cluster.metadata.name)
        if let earlier = self.seen.withLock({ $0[name]?.cluster }), earlier.metadata.uid != cluster.metadata.uid {
            self.markUnmonitored(earlier)
        }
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

    /// The status of a cluster's last turn; nil if it has had none here.
    func latestStatus(of cluster: EtcdCluster) -> EtcdClusterStatus? {
        let identity = Self.identity(of: cluster)
        let last = self.seen.withLock { $0[identity.name]?.cluster }
        return last?.metadata.uid == identity.uid ? last?.status : nil
    }

    /// Counts a turn that failed.
    func failed(_ namespace: String, _ name: String) {
        self.seen.withLock { $0[Name(namespace: namespace, name: name), default: Observation()].failures += 1 }
    }

    /// Ends the series of a cluster that was deleted.
    func forget(_ namespace: String, _ name: String) {
        let last = self.seen.withLock { $0.removeValue(forKey: Name(namespace: namespace, name: name)) }
        if let cluster = last?.cluster { self.markUnmonitored(cluster) }
    }

    private static func identity(of cluster: EtcdCluster) -> Identity {
        Identity(name: Name(namespace: cluster.metadata.namespace, name: cluster.metadata.name), uid: cluster.metadata.uid)
    }

    private func markUnmonitored(_ cluster: EtcdCluster) {
        let now = self.clock.uptime()
        self.unmonitored.withLock { all in
            all = all.filter { now - $0.value < Self.deletionNoticePeriod }
            all[Self.identity(of: cluster)] = now
        }
    }

    private func monitoredReading(of clusters: [EtcdCluster]) -> MetricReading {
        let now = self.clock.uptime()
        var values = self.unmonitored.withLock { $0 }.filter { now - $0.value < Self.deletionNoticePeriod }.mapValues { _ in 0.0
        }
        for cluster in clusters { values[Self.identity(of: cluster)] = cluster.metadata.deletionTimestamp == nil ? 1 : 0 }
        let samples = values.map { Metric.Sample([$0.key.name.name, $0.key.name.namespace, $0.key.uid], .number($0.value)) }
        return MetricReading(metric: .isMonitored, samples: samples)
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
            + [MetricReading(metric: .reconcileErrors, samples: failures), self.monitoredReading(of: clusters)]
            + [MetricReading(metric: .backupHostTerm, samples: clusters.compactMap { $0.termSample(on: self.host) })]
    }
}
