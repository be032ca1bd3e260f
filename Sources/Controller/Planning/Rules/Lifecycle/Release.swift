internal import ClusterState
internal import Domain
internal import Resources

extension DecisionBuilder {
    /// Ends the care for a cluster whose owner ordered that. Nothing is stopped, and all data stays: `deletionPolicy` is for
    /// clusters that are deleted.
    mutating func letGo() -> RuleResult? {
        guard self.cluster.metadata.deletionTimestamp == nil, ReleaseRequest.isGiven(to: self.cluster.metadata) else {
            return nil
        }
        if !self.runtime.allowsUnmanagedMembers {
            self.block("Release", "without a controller nothing starts members in pods", until: "the order is taken back")
            return nil
        }
        // What has begun would stay half done: it goes on to its end first.
        if let operation = self.operation {
            self.block(
                "Release", "\(operation.type.rawValue) is under way: \(operation.intent)", until: "it is done",
                isTransient: true)
            return nil
        }
        if self.isAdopting {
            self.block("Release", "it is still being taken over", until: "its old members are gone, or ours")
            return nil
        }
        if let failure = self.input.observed.runtimeFailure {
            self.block("Release", failure, until: "the machine's processes can be seen")
            return nil
        }
        return self.act(.forget, why: "The cluster was released; its members run on.")
    }
}
