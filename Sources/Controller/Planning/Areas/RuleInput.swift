internal import ClusterState
internal import Platform
internal import Resources

/// The ``DecisionInput`` that all rules of one decision share. It is a class, because every rule copies its context.
final class RuleInput: Sendable {
    let cluster: EtcdCluster
    let requests: Requests
    let observed: ObservedCluster
    let memory: ClusterMemory
    let jobs: [JobKind: Job]
    let isPlan: Bool
    let now: Timestamp
    let zones: [String: ZoneRules]
    let paths: ClusterPaths
    /// For a forecast, which decides again with a changed input.
    let original: DecisionInput

    init(_ input: DecisionInput) {
        self.cluster = input.cluster
        self.requests = input.requests
        self.observed = input.observed
        self.memory = input.memory
        self.jobs = input.jobs
        self.isPlan = input.isPlan
        self.now = input.now
        self.zones = input.zones
        self.paths = ClusterPaths(input.cluster)
        self.original = input
    }
}
