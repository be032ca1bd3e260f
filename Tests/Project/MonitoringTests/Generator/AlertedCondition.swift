internal import Resources

/// A value of a condition for which the catalogue of problems has an alert.
struct AlertedCondition {
    let kind: ConditionKind
    let status: Condition.Status
    let alert: Problem.Alerting
    let summary: String
    /// That of the worst problem with this alert.
    let severity: Severity

    /// In the order of a cluster's status.
    static let all: [AlertedCondition] = ConditionKind.allCases.flatMap { kind in
        Condition.Status.allCases.compactMap { AlertedCondition(kind, $0) }
    }

    private init?(_ kind: ConditionKind, _ status: Condition.Status) {
        let problems = Problem.all.filter { $0.alert != nil && $0.display?.condition == kind && $0.display?.status == status }
        guard let first = problems.first, let alert = first.alert else { return nil }
        self.kind = kind
        self.status = status
        self.alert = alert
        self.summary = alert.summary ?? first.meaning
        self.severity = problems.contains(where: \.severity.isFailure) ? .critical : .warning
    }

    static func of(_ kind: ConditionKind) -> AlertedCondition {
        guard let condition = Self.all.first(where: { $0.kind == kind }) else { preconditionFailure("\(kind) has no alert") }
        return condition
    }
}
