package import Platform
package import Resources

/// What would be done, step by step, and what would not.
package enum PlanView {
    package static func lines(_ plan: Plan, of cluster: String, now: Timestamp, style: Style = .plain) -> [String] {
        var lines = ["\(cluster): \(plan.summary)"]
        if !plan.steps.isEmpty {
            var table = TextTable(header: ["STEP", "ACTION", "RISK", "TOLERANCE", "WHY"])
            table.rows = plan.steps.enumerated().map { index, step in
                [
                    .init(String(index + 1)), .init(step.action), .init(step.risk.rawValue, self.colour(of: step.risk)),
                    .init("\(self.tolerance(step.toleranceBefore)) -> \(self.tolerance(step.toleranceAfter))"), .init(step.why),
                ]
            }
            lines += [""] + table.lines(style: style, indent: 2)
            lines += ["", "  TOLERANCE is how many members can fail without losing quorum, before and after the step."]
        }
        if !plan.pendingRemovals.isEmpty {
            lines += ["", style.paint("Pending removal", .bold)] + BackupsView.pending(plan.pendingRemovals)
        }
        if !plan.notes.isEmpty {
            lines += ["", style.paint("Spec file", .bold)] + plan.notes.map { "  \(style.paint($0, .yellow))" }
        }
        if !plan.blocked.isEmpty {
            lines += ["", style.paint("Blocked", .bold)] + DescribeView.blocked(plan.blocked, now: now)
        }
        return lines
    }

    /// Below zero there is no quorum to lose.
    private static func tolerance(_ members: Int) -> String {
        members < 0 ? "none" : String(members)
    }

    private static func colour(of risk: PlanStep.Risk) -> Style.Colour? {
        switch risk {
        case .none: .green
        case .leaderChange, .memberRestart, .dataMove: .yellow
        case .dataLoss: .red
        }
    }
}
