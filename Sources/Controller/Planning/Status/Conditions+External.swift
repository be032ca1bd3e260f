internal import ClusterState
internal import Resources

extension Conditions {
    /// The conditions of an external cluster. Those about processes, disks and placement are left out.
    func externalDetails() -> [Condition] {
        let mismatch = self.builder.clusterMismatch.map { self.make("ClusterIDMismatch", .true, "AnotherCluster", $0) }
        let conditions: [Condition?] = [
            self.withoutQuorum("Available") ?? self.available(),
            self.make("Progressing", .false, "AsSpecified", "Quorate does not change the members of an external cluster."),
            self.withoutMembers() ?? self.degraded(), self.withoutQuorum("Quorate") ?? self.quorate(), self.allMembersReady(),
            self.backupReady(),
            self.refusedUser() ?? self.authenticationRequired(), self.status.tls == nil ? nil : self.certificateExpiry(),
            self.schedulesReady(), self.alarmsActive(), mismatch ?? self.clusterIDMismatch(), self.paused(),
            self.backupVerified(),
            self.updateAdvised(), self.synced(), self.backupStoreLimited(), self.predecessorBackups(),
            self.builder.rollbackNotice.map { self.make(RollbackAcceptance.condition, .true, "NotAccepted", $0) },
        ]
        return conditions.compactMap(\.self) + self.troubles()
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
