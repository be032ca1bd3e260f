internal import Backups
internal import Platform
internal import Resources
internal import Runtimes

/// Everything that rules change while a decision is made. Each ``AreaState`` is a part of it.
/// ``RuleContext`` copies it on write. Add every new field to `init(copying:)`.
package final class PlanningState {
    var status: EtcdClusterStatus
    var memory: ClusterMemory
    var operation: Operation?
    /// What can be restored from the backup store alone.
    var catalog: BackupCatalog
    /// The request objects to store, with their new status.
    var snapshotWrites: [EtcdSnapshot]
    var restoreWrites: [EtcdRestore]
    var troubles: [ConditionKind: TroubleVerdict]
    /// Members that exited by themselves, and are started again after a pause.
    var exitedMembers: Set<String>

    init(copying other: PlanningState) {
        self.status = other.status
        self.memory = other.memory
        self.operation = other.operation
        self.catalog = other.catalog
        self.snapshotWrites = other.snapshotWrites
        self.restoreWrites = other.restoreWrites
        self.troubles = other.troubles
        self.exitedMembers = other.exitedMembers
    }

    init(_ input: DecisionInput, _ view: ClusterView) {
        self.snapshotWrites = []
        self.restoreWrites = []
        self.troubles = [:]
        self.exitedMembers = []
        self.status = input.cluster.status
        self.status.forgetFuture(after: input.now)
        if self.status.observedGeneration != input.cluster.metadata.generation { self.status.moveAttempts = 0 }
        self.catalog = BackupCatalog(input.observed, self.status)
        self.memory = input.memory
        // A failure that did not recur for two minutes no longer matters, unless the next attempt is running or awaited.
        let horizon = input.now - .seconds(120)
        let awaited = input.memory.history.entries.values.filter { $0.wantedAt > horizon }.map(\.action.retryID)
        let pending = Set(input.jobs.values.map(\.action.retryID) + awaited)
        self.memory.failures = input.memory.failures.filter { $0.value.last > horizon || pending.contains($0.key) }
        self.operation = self.status.operation.flatMap { Operation($0) }
        // What is missing while people work on a paused cluster is not held against it afterwards.
        let isWatched = input.observed.runtimeFailure == nil && !input.cluster.spec.paused && !input.cluster.status.isDormant
        let unreachable = input.observed.processes.filter(\.isUnreachable).map(\.place.name)
        self.memory.absences.observe(
            isWatched ? view : nil, unreachable: unreachable, busy: input.jobs.defragmentingMember, self.memory.restarts,
            now: input.now)
        if isWatched { self.memory.progress.observe(input, view, self.operation, input.memory) }
        self.memory.revision = max(self.memory.revision, view.revision)
        self.status.revision = max(self.status.revision, self.memory.revision)
    }
}

/// The fields of a ``PlanningState`` that the rules of one area may change. They are documented where they are stored.
package protocol AreaState {
    init(_ all: PlanningState)
    func store(in all: PlanningState)
}
