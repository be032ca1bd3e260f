internal import ClusterState
internal import Resources

extension Conditions {
    /// The value of a condition where it differs because the controller is only a client of the cluster; otherwise nil.
    func seenAsClient(_ kind: ConditionKind) -> [Condition]? {
        switch kind {
        case .available: self.withoutQuorum("Available").map { [$0] }
        case .progressing:
            [self.make("Progressing", .false, "AsSpecified", "Quorate does not change the members of an external cluster.")]
        case .degraded: self.withoutMembers().map { [$0] }
        case .quorate: self.withoutQuorum("Quorate").map { [$0] }
        case .authenticationRequired: self.refusedUser().map { [$0] }
        case .certificateExpiry: self.status.tls == nil ? [] : nil
        case .clusterIDMismatch:
            self.builder.clusterMismatch.map { [self.make("ClusterIDMismatch", .true, "AnotherCluster", $0)] }
        default: nil
        }
    }

    func rollbackDetected() -> Condition? {
        self.builder.rollbackNotice.map { self.make(RollbackAcceptance.condition, .true, "NotAccepted", $0) }
    }

    /// False only if the members say so. A cluster that the controller cannot reach may well serve its clients.
    private func withoutQuorum(_ type: String) -> Condition? {
        guard !self.view.isServing else { return nil }
        if let kept = self.kept(type) { return kept }
        let message = self.builder.externalFailure
        return self.builder.isLeaderless
            ? self.make(type, .false, "QuorumLost", message) : self.make(type, .unknown, "Unreachable", message)
    }

    private func withoutMembers() -> Condition? {
        self.view.members.contains { $0.response != nil }
            ? nil : self.make("Degraded", .unknown, "Unreachable", self.builder.externalFailure)
    }

    private func refusedUser() -> Condition? {
        self.builder.userRefusal == nil
            ? nil : self.make("AuthenticationRequired", .true, "ControllerRefused", self.builder.externalFailure)
    }
}
