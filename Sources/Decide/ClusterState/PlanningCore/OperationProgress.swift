internal import EtcdWire
internal import Platform
internal import Resources

/// How long the operation in progress has achieved nothing. Only time in which this controller observed the cluster counts.
///
/// It measures results, not activity: giving up one learner after another is no progress.
package struct OperationProgress: Sendable, Hashable {
    /// A change of any of these is progress.
    private struct Milestone: Sendable, Hashable {
        var generation: Int64
        var healthyVoters: [String]
        var listedVoters: [String]
        var step: Operation.Step?
    }

    /// For a learner that responds with a refusal, which waiting does not change.
    package static let refusalDeadline = Duration.seconds(60)

    private var milestone: Milestone?
    /// The smallest number of entries that a learner has been behind since the last milestone.
    private var leastLag = UInt64.max
    private var observedAt: Timestamp?
    private var timeWithoutOperation = Duration.zero
    package private(set) var idleTime = Duration.zero
    /// Ten minutes, as for a Deployment, and a minute for each 256 MiB: a member is silent while it receives the database.
    package private(set) var deadline = Duration.seconds(600)
    /// How long the member of the operation has refused the controller.
    package private(set) var refusedTime = Duration.zero

    /// - Parameter memory: The rest of the controller's memory.
    mutating func observe(_ input: DecisionInput, _ view: ClusterView, _ operation: Operation?, _ memory: ClusterMemory) {
        let step = min(max(input.now - (self.observedAt ?? input.now), .zero), .seconds(10))
        self.observedAt = input.now
        let changesMembers = [.scaleUp, .scaleDown, .replace, nil].contains(operation?.type)
        let milestone = Milestone(
            generation: input.cluster.metadata.generation,
            healthyVoters: view.voters.filter(\.isHealthy).map(\.name), listedVoters: view.voters.map(\.name),
            step: changesMembers ? nil : operation?.step)
        let member = operation?.member.flatMap { view[$0] }
        let leader = view.leader.flatMap { view[$0]?.response?.raftIndex }
        let lag = member?.response.flatMap { response in leader.map { $0 - min($0, response.raftAppliedIndex) } } ?? .max
        if milestone != self.milestone { self.leastLag = .max }
        // There are a few turns without an operation between one learner and the next.
        self.timeWithoutOperation = operation == nil ? self.timeWithoutOperation + step : .zero
        let hasAdvanced = milestone != self.milestone || lag < self.leastLag || self.timeWithoutOperation > .seconds(30)
        self.idleTime = hasAdvanced ? .zero : self.idleTime + step
        let kinds: [OperationType?: JobKind] = [.restore: .restore, .delete: .snapshot, .defragment: .defragmentation]
        if let job = kinds[operation?.type].flatMap({ input.jobs[$0] }), memory.failures[job.action.retryID] == nil {
            self.idleTime = min(self.idleTime, job.idleTime)
        }
        var size = input.cluster.status.members.map(\.dbSize).max() ?? 0
        if case .restore(let restoration)? = operation?.change { size = max(size, restoration.sizeBytes) }
        self.deadline = .seconds(600) + DatabaseAllowance(bytes: size).transfer
        self.refusedTime = member?.entry != nil && member?.refusal != nil ? self.refusedTime + step : .zero
        self.leastLag = min(self.leastLag, lag)
        self.milestone = milestone
    }
}
