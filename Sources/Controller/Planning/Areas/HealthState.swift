internal import Platform

/// The rules that detect problems from members' metrics and data.
typealias HealthRules = RuleContext<HealthState>

struct HealthState: AreaState {
    var metrics: [String: MetricsHistory]
    var data: DataCheck
    var troublesSince: Timestamp?
    var troubles: [TroubleVerdict]

    init(_ all: PlanningState) {
        self.metrics = all.memory.metrics
        self.data = all.memory.data
        self.troublesSince = all.memory.troublesSince
        self.troubles = all.troubles
    }

    func store(in all: inout PlanningState) {
        all.memory.metrics = self.metrics
        all.memory.data = self.data
        all.memory.troublesSince = self.troublesSince
        all.troubles = self.troubles
    }
}
