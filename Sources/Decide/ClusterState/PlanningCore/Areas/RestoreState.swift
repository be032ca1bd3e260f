package import Platform
package import Resources

/// The rules that preview, approve and run restores.
package typealias RestoreRules = RuleContext<RestoreState>

/// What ``RestoreRules`` may change.
package struct RestoreState: AreaState {
    /// The cluster's ``Operation``, if it is a restore.
    package typealias Running = (restoration: Restoration, step: Operation.Step, startedAt: Timestamp, intent: String)

    /// A restore replaces every member, so it also replaces any other operation.
    package var running: Running?
    package var lastRestore: LastRestore?
    package var completedRestores: [String]
    package var attended: Set<String>
    package var resolved: [String: TargetQueryResult]
    package var movedAside: [String]
    var restoreWrites: [EtcdRestore]

    package init(_ all: PlanningState) {
        self.lastRestore = all.status.lastRestore
        self.completedRestores = all.status.completedRestores
        self.attended = all.memory.attended
        self.resolved = all.memory.resolved
        self.movedAside = all.memory.movedAside
        self.restoreWrites = all.restoreWrites
        guard let operation = all.operation, case .restore(let restoration) = operation.change else { return }
        self.running = Running(
            restoration: restoration, step: operation.step, startedAt: operation.startedAt, intent: operation.intent)
    }

    package func store(in all: PlanningState) {
        all.status.lastRestore = self.lastRestore
        all.status.completedRestores = self.completedRestores
        all.memory.attended = self.attended
        all.memory.resolved = self.resolved
        all.memory.movedAside = self.movedAside
        all.restoreWrites = self.restoreWrites
        guard self.running != nil || all.operation?.type == .restore else { return }
        all.operation = self.running.map {
            Operation(change: .restore($0.restoration), step: $0.step, startedAt: $0.startedAt, intent: $0.intent)
        }
    }
}

extension RestoreRules {
    package mutating func write(_ restore: EtcdRestore) {
        self.state.restoreWrites = self.restoreWrites.filter { $0.metadata.name != restore.metadata.name } + [restore]
    }
}
