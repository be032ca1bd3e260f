internal import ClusterState
internal import Platform
internal import Resources

extension RuleResult {
    /// What the turn waits for; nil if it takes a step. The reason for a step, such as "Certificates are renewed before they
    /// expire", is never the cause of a condition. The shortest wait only stores a step before the next turn takes it.
    var obstacle: String? { self.action == nil && self.requeueAfter > .milliseconds(10) ? self.why : nil }
}

extension Conditions {
    /// Why the cluster does not serve: what was observed, and then what the controller waits for.
    var outageCause: String {
        let observed: String
        // Where the rules know more than the observation, their sentence stands alone.
        var isFallback = true
        if let failure = self.builder.input.observed.runtimeFailure {
            return failure
        } else if let member = self.builder.memberHoldingUpQuorum {
            return member.disruption.message(of: member.name)
        } else if let operation = self.status.operation, operation.type == .restore {
            observed = operation.intent + (operation.intent.hasSuffix(".") ? "" : ".")
            isFallback = false
        } else if !self.builder.mode.runsMembers {
            observed = self.builder.externalFailure
            isFallback = self.status.phase != .paused
        } else if self.status.clusterID == nil {
            observed = "The cluster is being created."
        } else {
            observed = self.missingVoters
            isFallback = false
        }
        return self.obstacle.map { isFallback ? $0 : "\(observed) \($0)" } ?? observed
    }

    private var missingVoters: String {
        let missing = self.view.voters.filter { $0.response == nil && $0.refusal == nil }
        let stopped = missing.filter { !$0.isRunning && !$0.isUnreachable && !$0.isUnmanaged }
        let parts = [("Not running", stopped), ("Not responding", missing.filter { !stopped.contains($0) })]
        let sentences = parts.filter { !$0.1.isEmpty }.map { "\($0.0): \($0.1.map(\.name).joined(separator: ", "))." }
        return sentences.isEmpty ? "No member is known to be the leader." : sentences.joined(separator: " ")
    }
}
