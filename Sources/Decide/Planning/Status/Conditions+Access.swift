internal import ClusterState
internal import Resources

extension Conditions {
    /// Whether etcd's users are on, and the controller is none of those who may do what it has to do.
    func authenticationRequired() -> Condition {
        if let refusal = self.builder.userRefusal {
            return self.make(
                .authenticationRequired, .true, "ControllerRefused",
                "Authentication is enabled, and etcd refuses the controller: \(refusal). Members that exit are "
                    + "restarted, but membership is not changed and no snapshots are taken until "
                    + "\(self.builder.userRemedy).")
        }
        guard self.view.isQuorate else {
            return self.make(.authenticationRequired, .unknown, "NoAnswer", "No leader is reachable.")
        }
        return self.make(.authenticationRequired, .false, "NotRequired", "")
    }

    /// What is said of a quorum that may well be there, and is not shown to the controller.
    func withheld(_ type: ConditionKind) -> Condition? {
        self.builder.withheld.map { self.make(type, .unknown, "Refused", "\($0.member) answers: \($0.refusal.message)") }
    }
}
