internal import Platform
package import Resources

/// What an order to restart members will do, and how far it is.
package enum RestartView {
    /// The member that a step restarts; nil where it does something else.
    package static func restarted(in step: PlanStep) -> String? {
        let words = step.action.split(separator: " ")
        return words.count > 1 && words[0] == "Restart" ? String(words[1]) : nil
    }

    /// What keeps members from being restarted.
    package static func obstacle(among blocked: [BlockedAction]) -> BlockedAction? {
        blocked.first { $0.action.hasPrefix("Restart") } ?? blocked.first { $0.action.hasPrefix("Everything") }
    }

    /// - Parameter steps: Up to the last restart.
    package static func lines(_ steps: [PlanStep], of cluster: EtcdCluster, style: Style = .plain) -> [String] {
        let members = steps.compactMap(self.restarted)
        var table = TextTable(header: ["STEP", "ACTION", "MAY FAIL", "WHY"])
        table.rows = steps.enumerated().map { index, step in
            // The member itself is away meanwhile.
            let spare = step.toleranceBefore - (self.restarted(in: step) == nil ? 0 : 1)
            return [
                .init(String(index + 1)), .init(step.action), spare < 0 ? .init("no quorum", .yellow) : .init(String(spare)),
                .init(step.why),
            ]
        }
        return ["\(cluster.metadata.name): \(members.joined(separator: ", then ")) will be restarted.", ""]
            + table.lines(style: style, indent: 2)
            + ["", "  MAY FAIL is how many other members can fail during the step without losing quorum."]
            + ["  " + self.safety(of: cluster)]
    }

    /// What clients notice.
    private static func safety(of cluster: EtcdCluster) -> String {
        let voters = cluster.status.members.count { $0.state != .learner }
        guard voters < 3 else {
            return "The cluster stays available: members restart one at a time, each after all are healthy."
        }
        return "The cluster is unavailable for a few seconds during each restart: with "
            + "\(Human.count(voters, "member")), quorum needs all of them."
    }

    package static func phase(waiting: [String], _ away: [String]) -> String {
        waiting.isEmpty
            ? "Waiting for \(away.joined(separator: ", ")) to be healthy"
            : "Still to be restarted: \(waiting.joined(separator: ", "))"
    }

    /// Why nothing happens at the moment; empty where something does.
    package static func delay(of cluster: EtcdCluster) -> String {
        self.obstacle(among: cluster.status.blocked)?.reason ?? ""
    }
}
