internal import Resources

extension Conditions {
    /// There only while members run on with a program that was replaced, or are to be restarted by a person's order. The
    /// cluster is well all the same, so they are True.
    func restarts() -> [Condition] {
        var conditions: [Condition] = []
        let old = self.status.members.filter(\.runsOldProgram).map(\.name)
        if !old.isEmpty {
            let run = old.count == 1 ? "runs" : "run"
            conditions.append(
                self.make(
                    "RestartAdvised", .true, "ProgramReplaced",
                    "\(old.joined(separator: ", ")) still \(run) a binary that has been replaced. For a rolling "
                        + "restart with the new one: \(self.builder.cluster.howTo(.restart))"
                ))
        }
        if let restart = self.status.restart, !restart.waiting.isEmpty {
            let waiting = self.view.members.map(\.name).filter { restart.waiting[$0] != nil }
            conditions.append(
                self.make(
                    "Restarting", .true, "Ordered",
                    "Still to be restarted, one at a time and the leader last: \(waiting.joined(separator: ", "))."))
        }
        return conditions
    }
}
