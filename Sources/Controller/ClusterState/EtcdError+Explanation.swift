package import EtcdAPI

extension EtcdError {
    /// A call that timed out or reached no member is worth another try, and proves nothing about the cluster.
    package var reason: String {
        if Self.tooEarly[self.message] != nil { return ActionError.tooEarly }
        return self.mayHaveHappened ? "Unreachable" : "Refused"
    }

    /// The server's message, explained where it needs it.
    package var explanation: String {
        if self.needsUser { return "\(self.description): authentication is enabled, and the controller lacks permission" }
        // etcd reports these routine delays as failures.
        return Self.tooEarly[self.message] ?? self.description
    }

    /// What etcd answers to a change that comes too soon after the last one, and what it waits for.
    private static let tooEarly = [
        "etcdserver: unhealthy cluster": "etcd accepts a membership change only after its members have been connected for 5 s",
        "etcdserver: can only promote a learner member which is in sync with leader": "the learner is still catching up",
        "etcdserver: invalid downgrade target version": "the cluster version follows the members' version within seconds",
    ]
}
