internal import ClusterState
internal import Resources

extension Conditions {
    /// Present only while members run a binary that was replaced. The cluster is healthy all the same.
    func restartAdvised() -> Condition? {
        let old = self.status.members.filter(\.runsOldProgram).map(\.name)
        guard !old.isEmpty else { return nil }
        return self.make(
            .restartAdvised, .true, "ProgramReplaced",
            "\(old.joined(separator: ", ")) still \(old.count == 1 ? "runs" : "run") a binary that has been replaced. "
                + "For a rolling restart with the new one: \(self.builder.cluster.howTo(.restart))")
    }

    /// Present only during a requested restart.
    func restarting() -> Condition? {
        guard let restart = self.status.restart, !restart.waiting.isEmpty else { return nil }
        let waiting = self.view.members.map(\.name).filter { restart.waiting[$0] != nil }
        return self.make(
            .restarting, .true, "Ordered",
            "Still to be restarted, one at a time and the leader last: \(waiting.joined(separator: ", ")).")
    }
}
