internal import ClusterState
internal import Platform
internal import Resources

/// A member with its own figures.
struct MeasuredMember: Sendable {
    var name: String
    var cluster: EtcdCluster
    var metrics: MemberMetrics

    /// What `/metrics` has of them.
    static let metrics: [MetricRow<MeasuredMember>] = [
        Self.number(.metricsTime) { Double($0.time.seconds) },
        Self.distribution(.logSyncs) { $0.logSyncs },
        Self.distribution(.backendCommits) { $0.backendCommits },
        MetricRow(.roundTrips) { member in
            member.metrics.roundTrips.map { id, times in
                let peer = member.cluster.status.members.first { $0.id == id }?.name ?? id
                return Metric.Sample(member.labels + [peer], times.value)
            }
        },
        Self.number(.leaderChanges) { $0.leaderChanges },
        Self.number(.lateHeartbeats) { $0.lateHeartbeats },
        Self.number(.failedProposals) { $0.failedProposals },
        Self.number(.pendingProposals) { $0.pendingProposals },
        Self.number(.slowApplies) { $0.slowApplies },
        Self.number(.slowReads) { $0.slowReads },
        Self.number(.quota) { $0.quotaBytes },
        Self.number(.logSize) { $0.logBytes },
        Self.number(.volumeFree) { $0.diskFreeBytes },
        Self.number(.volumeSize) { $0.diskBytes },
        Self.number(.cpuTime) { $0.cpuSeconds },
        Self.number(.residentMemory) { $0.residentBytes },
    ]

    private var labels: [String] { [self.cluster.metadata.name, self.cluster.metadata.namespace, self.name] }

    private static func number(
        _ metric: Metric, _ figure: @escaping @Sendable (MemberMetrics) -> Double?
    ) -> MetricRow<MeasuredMember> {
        MetricRow(metric) { member in
            figure(member.metrics).map { [Metric.Sample(member.labels, .number($0))] } ?? []
        }
    }

    private static func distribution(
        _ metric: Metric, _ figure: @escaping @Sendable (MemberMetrics) -> Distribution?
    ) -> MetricRow<MeasuredMember> {
        MetricRow(metric) { member in figure(member.metrics).map { [Metric.Sample(member.labels, $0.value)] } ?? [] }
    }
}

extension Distribution {
    fileprivate var value: Metric.Value {
        // The text has the infinite one by itself.
        let finite = self.buckets.filter(\.upperBound.isFinite)
        return .distribution(
            buckets: finite.map { Metric.Bucket(upperBound: $0.upperBound, count: $0.count) }, sum: self.sum, count: self.count)
    }
}
