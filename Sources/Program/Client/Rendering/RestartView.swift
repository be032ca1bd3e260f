internal import Platform
package import Resources

/// What an order to restart members will do, and how far it is.
package enum RestartView {
    /// What keeps members from being restarted.
    package static func obstacle(among blocked: [BlockedAction]) -> BlockedAction? {
        blocked.first { ActionVerb(of: $0.action) == .restart } ?? blocked.first { ActionVerb(of: $0.action) == .everything }
    }

    /// - Parameter steps: Up to the last restart.
    package static func lines(_ steps: [PlanStep], of cluster: EtcdCluster, style: Style = .plain) -> [String] {
        let members = steps.compactMap(\.restartedMember)
        var table = TextTable(header: ["STEP", "ACTION", "MAY FAIL", "WHY"])
        table.rows = steps.enumerated().map { index, step in
            // The member itself is away meanwhile.
            let spare = step.toleranceBefore - (step.restartedMember == nil ? 0 : 1)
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
