package import Platform
package import Resources

/// The rules for compaction, defragmentation and the NOSPACE alarm.
package typealias MaintenanceRules = RuleContext<MaintenanceState>

/// What ``MaintenanceRules`` may change.
package struct MaintenanceState: AreaState {
    /// The cluster's ``Operation``, if it clears a NOSPACE alarm. It never replaces another operation.
    package var spaceRecovery: (step: Operation.Step, startedAt: Timestamp)?
    package var maintenance: MaintenanceStatus
    package var samples: [ClusterMemory.RevisionSample]
    package var shrinkage: ClusterMemory.Shrinkage?
    package var growth: ClusterMemory.Growth?
    package var defragmented: [String: Timestamp]

    package init(_ all: PlanningState) {
        self.maintenance = all.status.maintenance
        self.samples = all.memory.samples
        self.shrinkage = all.memory.shrinkage
        self.growth = all.memory.growth
        self.defragmented = all.memory.defragmented
        self.spaceRecovery = all.operation.flatMap { $0.change == .freeSpace ? ($0.step, $0.startedAt) : nil }
    }

    package func store(in all: PlanningState) {
        all.status.maintenance = self.maintenance
        all.memory.samples = self.samples
        all.memory.shrinkage = self.shrinkage
        all.memory.growth = self.growth
        all.memory.defragmented = self.defragmented
        guard all.operation?.change ?? .freeSpace == .freeSpace else { return }
        all.operation = self.spaceRecovery.map {
            Operation(
                change: .freeSpace, step: $0.step, startedAt: $0.startedAt,
                intent: "Free space: defragment, compact if that is not enough, disarm.")
        }
    }
}
