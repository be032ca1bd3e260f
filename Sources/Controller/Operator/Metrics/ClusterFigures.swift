internal import ClusterState
internal import ControllerRuntime
internal import Planning
internal import Platform
internal import Resources
internal import Synchronization

/// What the metrics tell of each cluster, made of what was last seen of it when somebody asks. So a series lasts as long as its
/// value is known: that of a member goes with the member, and all go when the cluster is gone, or another controller looks
/// after it.
final class ClusterFigures: Sendable {
    private struct Name: Hashable {
        var namespace: String
        var name: String
    }

    private struct Sight {
        /// Nil where no look at it came to an end.
        var cluster: EtcdCluster?
        /// By the member's name.
        var figures: [String: MemberFigures] = [:]
        var failures = 0
    }

    /// Figures that are older say nothing of now. Members are asked every 15 seconds.
    static let patience: Duration = .seconds(120)

    private let clock: any WallClock
    private let seen = Mutex<[Name: Sight]>([:])

    init(clock: any WallClock) { self.clock = clock }

    /// Takes what was seen of a cluster.
    func show(_ cluster: EtcdCluster, _ histories: [String: FigureHistory] = [:]) {
        let name = Name(namespace: cluster.metadata.namespace, name: cluster.metadata.name)
        let figures = histories.compactMapValues(\.latest)
        self.seen.withLock { seen in
            seen[name, default: Sight()].cluster = cluster
            seen[name]?.figures = figures
        }
    }

    /// Counts a turn that failed.
    func failed(_ namespace: String, _ name: String) {
        self.seen.withLock { $0[Name(namespace: namespace, name: name), default: Sight()].failures += 1 }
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
        let members = seen.values.flatMap { sight in
            (sight.cluster?.status.members ?? []).compactMap { member -> MeasuredMember? in
                guard let cluster = sight.cluster, let figures = sight.figures[member.name],
                    now - figures.time <= Self.patience
                else { return nil }
                return MeasuredMember(name: member.name, cluster: cluster, figures: figures)
            }
        }
        let failures = seen.filter { $0.value.failures > 0 }.map { name, sight in
            Metric.Sample([EtcdCluster.kind, name.name, name.namespace], .number(Double(sight.failures)))
        }
        return EtcdCluster.metrics.map { $0.reading(of: clusters) } + MeasuredMember.metrics.map { $0.reading(of: members) }
            + [MetricReading(metric: .reconcileErrors, samples: failures)]
    }
}
