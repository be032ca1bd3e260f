package import EtcdWire

extension EtcdError {
    /// A call that timed out or reached no member is worth another try, and proves nothing about the cluster.
    package var reason: ActionError.Reason {
        if Self.tooEarly[self.kind] != nil { return .tooEarly }
        return self.mayHaveHappened ? .unreachable : .refused
    }

    /// The server's message, explained where it needs it.
    package var explanation: String {
        if self.needsUser { return "\(self.description): authentication is enabled, and the controller lacks permission" }
        // etcd reports these routine delays as failures.
        return Self.tooEarly[self.kind] ?? self.description
    }

    /// What etcd answers to a change that comes too soon after the last one, and what it waits for.
    private static let tooEarly: [Kind?: String] = [
        .unhealthyCluster: "etcd accepts a membership change only after its members have been connected for 5 s",
        .learnerNotReady: "the learner is still catching up",
        .invalidDowngradeTarget: "the cluster version follows the members' version within seconds",
    ]
}
