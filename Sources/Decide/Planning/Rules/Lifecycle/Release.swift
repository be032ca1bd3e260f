internal import ClusterState
internal import Platform
internal import Resources

extension MembershipRules {
    /// Ends the care for a cluster whose owner ordered that. Nothing is stopped, and all data stays: `deletionPolicy` is for
    /// clusters that are deleted.
    mutating func letGo() -> RuleResult? {
        guard self.cluster.metadata.deletionTimestamp == nil, ReleaseRequest.isGiven(to: self.cluster.metadata) else {
            return nil
        }
        if !self.runtime.allowsUnmanagedMembers {
            self.block("Release", "members in pods cannot start without the operator", until: "the request is withdrawn")
            return nil
        }
        // What has begun would stay half done: it goes on to its end first.
        if let operation = self.operation {
            self.block(
                "Release", "\(operation.type.rawValue) is in progress: \(operation.intent)", until: "it completes",
                isTransient: true)
            return nil
        }
        if self.isAdopting {
            self.block("Release", "it is still being adopted", until: "its old members have been removed or adopted")
            return nil
        }
        if let failure = self.input.observed.runtimeFailure {
            self.block("Release", failure, until: "the host's processes can be listed")
            return nil
        }
        return self.act(.forget, why: "The cluster was released. Its members keep running.")
    }
}
