package import Platform
package import Resources

/// The rules that detect problems from members' metrics and data.
package typealias HealthRules = RuleContext<HealthState>

/// What ``HealthRules`` may change.
package struct HealthState: AreaState {
    package var metrics: [String: MetricsHistory]
    package var data: DataCheck
    package var troublesSince: Timestamp?
    package var troubles: [ConditionKind: TroubleVerdict]

    package init(_ all: PlanningState) {
        self.metrics = all.memory.metrics
        self.data = all.memory.data
        self.troublesSince = all.memory.troublesSince
        self.troubles = all.troubles
    }

    package func store(in all: PlanningState) {
        all.memory.metrics = self.metrics
        all.memory.data = self.data
        all.memory.troublesSince = self.troublesSince
        all.troubles = self.troubles
    }
}
