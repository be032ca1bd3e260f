package import Platform
package import Resources

/// What would be done, step by step, and what would not.
package enum PlanView {
    package static func lines(_ plan: Plan, of cluster: String, now: Timestamp, style: Style = .plain) -> [String] {
        var lines = ["\(cluster): \(plan.summary)"]
        if !plan.pendingRemovals.isEmpty {
            lines += ["", style.paint("Pending removal", .bold)] + BackupsView.pending(plan.pendingRemovals)
        }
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
        if !plan.notes.isEmpty {
            lines += ["", style.paint("Spec file", .bold)] + plan.notes.map { "  \(style.paint($0, .yellow))" }
        }
        if !plan.blocked.isEmpty {
            lines += ["", style.paint("Blocked", .bold)] + DescribeView.blocked(plan.blocked, now: now)
        }
        return lines
    }

    /// The risks, and then every object with its changed fields.
    package static func lines(_ diffs: [ObjectDiff], style: Style = .plain) -> [String] {
        let namesNamespaces = Set(diffs.map(\.namespace)).count > 1
        func name(_ diff: ObjectDiff) -> String { diff.reference + (namesNamespaces ? " in \(diff.namespace)" : "") }
        // A restore loses data, and the rest only protection.
        let ordered = diffs.filter { $0.kind == EtcdRestore.kind } + diffs.filter { $0.kind != EtcdRestore.kind }
        var lines = ordered.flatMap { diff in diff.risks.map { "  \(style.paint("\(name(diff)): \($0).", .red))" } }
        if !lines.isEmpty { lines = [style.paint("Can lose data or protection", .bold)] + lines + [""] }
        for diff in diffs {
            lines.append("\(name(diff)) \(diff.isChange ? "would be \(diff.outcome.rawValue)" : "is unchanged")")
            lines += diff.fields.map { field in
                guard let new = field.new else { return "  \(field.path): removed" }
                return "  \(field.path): " + [field.old, new].compactMap { $0.map(self.text) }.joined(separator: " -> ")
            }
        }
        return lines
    }

    private static func text(_ value: Node) -> String { String(decoding: value.json(), as: UTF8.self) }

    /// Below zero there is no quorum to lose.
    private static func tolerance(_ members: Int) -> String {
        members < 0 ? "none" : String(members)
    }

    private static func colour(of risk: PlanStep.Risk) -> Style.Colour? {
        switch risk {
        case .none: .green
        case .leaderChange, .memberRestart, .dataMove, .memberRemoval: .yellow
        case .dataLoss: .red
        }
    }
}
