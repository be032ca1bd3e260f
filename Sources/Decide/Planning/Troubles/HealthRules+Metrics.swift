internal import ClusterState
internal import Resources

extension HealthRules {
    /// Remembers members' figures for as long as the members have places.
    mutating func recordMetrics() {
        let observed = self.input.observed
        // What is restored is no growth, nor what its members do one of theirs.
        if self.operation?.type == .restore { self.state.metrics = [:] }
        for (member, metrics) in observed.metrics { self.state.metrics[member, default: MetricsHistory()].add(metrics) }
        guard observed.runtimeFailure == nil, !self.memory.metrics.isEmpty else { return }
        let members = Set(observed.members.map(\.name))
        self.state.metrics = self.memory.metrics.filter { members.contains($0.key) }
    }
}
