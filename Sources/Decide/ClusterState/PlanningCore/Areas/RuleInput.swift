package import Platform
package import Resources

/// The ``DecisionInput`` that all rules of one decision share. It is a class, because every rule copies its context.
package final class RuleInput: Sendable {
    package let cluster: EtcdCluster
    let spec: EtcdClusterSpec
    package let requests: Requests
    package let observed: ObservedCluster
    package let memory: ClusterMemory
    let jobs: [JobKind: Job]
    package let isPlan: Bool
    let now: Timestamp
    package let zones: [String: ZoneRules]
    package let paths: ClusterPaths
    /// For a forecast, which decides again with a changed input.
    package let original: DecisionInput

    init(_ input: DecisionInput) {
        self.cluster = input.cluster
        self.spec = input.cluster.spec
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
