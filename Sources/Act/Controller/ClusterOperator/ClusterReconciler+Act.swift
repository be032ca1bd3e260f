internal import Backups
internal import ClusterState
internal import Logging
internal import Planning
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore

// The last step of a turn: carries out an action, and records its result.

extension ClusterReconciler {
    /// Carries out the decision's action, or queues it as a job.
    /// - Returns: When the next turn is due; nil if the cluster is gone.
    func act(_ decision: Decision, _ turn: Turn) async throws -> Duration? {
        let cluster = turn.cluster
        var memory = decision.memory
        let now = self.time(&memory)
        guard let action = decision.action else {
            turn.entry.remember(memory)
            return decision.requeueAfter
        }
        guard self.mayAct() else { return DecisionBuilder.steadyInterval }
        // An action that is repeated because it came too early is logged once.
        let isAgain = memory.failures[action.retryID]?.isTooEarly(at: now) ?? false
        self.log.log(
            level: isAgain ? .debug : .info, "\(action.description)",
            metadata: .cluster(cluster).merging(["why": "\(decision.why)"]) { $1 })
        // Their objects go first: while a snapshot is there its removal is asked for again, and nothing asks after it.
        for snapshot in action.removedSnapshots { try await self.removeObject(of: snapshot.name, cluster) }
        if let kind = action.jobKind {
            turn.entry.remember(memory)
            self.startJob(action, as: kind, on: cluster, by: turn.supervisor)
            return .milliseconds(1)
        }
        do {
            let outcome = try await turn.supervisor.perform(action, on: cluster) { _ in }
            if action == .forget { return try await self.finishDeletion(of: cluster) }
            await self.record(.success(outcome), of: action, on: cluster, in: &memory)
        } catch let error as ActionError {
            await self.record(.failure(error), of: action, on: cluster, in: &memory)
        }
        turn.entry.remember(memory)
        return .milliseconds(1)
    }

    private func startJob(_ action: Action, as kind: JobKind, on cluster: EtcdCluster, by supervisor: any ClusterSupervisor) {
        let probe = supervisor.storeProbe(for: action, on: cluster)
        self.jobs.start(action, as: kind, on: cluster, probe: probe) { [mayAct, objects] progress in
            func failure(_ message: String) -> Result<Outcome, ActionError> {
                .failure(ActionError(action: action.description, reason: .other, message: message))
            }
            // The job may have been queued for long.
            guard mayAct() else { return failure("this controller is no longer the leader") }
            do {
                try await supervisor.check(action, on: cluster, among: objects.reader)
                return .success(try await supervisor.perform(action, on: cluster, progress: progress))
            } catch let error as BackupError {
                return .failure(ActionError(action: action.description, reason: error.reason, message: error.message))
            } catch let error as ActionError {
                return .failure(error)
            } catch {
                return failure("\(error)")
            }
        }
    }

    /// Records the result of an action in the cluster's memory, and as an event.
    func record(
        _ result: Result<Outcome, ActionError>, of action: Action, on cluster: EtcdCluster, in memory: inout ClusterMemory
    ) async {
        let now = self.time(&memory)
        switch result {
        case .success(let outcome):
            memory.record(outcome, of: action, at: now)
            if let event = action.successEvent { await self.record(event, on: cluster) }
        case .failure(let error):
            let before = memory.failures[action.retryID]
            memory.record(error, of: action, at: now)
            await self.report(error, of: action, before: before, on: cluster)
        }
    }

    private func finishDeletion(of cluster: EtcdCluster) async throws -> Duration? {
        await self.endWork(on: cluster.storeKey, .stop)
        // The next cluster of this name is another one: what was asked of this one is not for it.
        let unfinished = try await Self.listedRequests(self.objects.reader)(cluster)
        try await self.end(unfinished, "the cluster was deleted first")
        let isGone = try await self.objects.finish(cluster.declared, at: self.clock.now())
        let holders = cluster.metadata.foreignFinalizers.joined(separator: ", ")
        self.log.info(
            isGone
                ? "The cluster is gone"
                : "The cluster is gone; its object remains until these finalizers are removed: \(holders)",
            metadata: .cluster(cluster))
        return nil
    }

    /// Starts members on their own data though the store takes no writes: that needs no intent. A hibernation that is still
    /// stored says that none has run since its last entry, so that must end first.
    func startUnstored(_ decision: Decision, _ observed: ObservedCluster, _ turn: Turn) async {
        let cluster = turn.cluster
        guard case .start(let members)? = decision.action, cluster.status.clusterID != nil,
            cluster.status.hibernation == nil, decision.status.operation == cluster.status.operation, self.mayAct()
        else { return }
        let own = members.filter { member in
            observed.processes.contains { $0.place.name == member.name && $0.data == .present }
        }
        guard !own.isEmpty else { return }
        let action = Action.start(members: own)
        self.log.warning(
            "\(action.description), although the status cannot be stored", metadata: .cluster(cluster))
        var memory = decision.memory
        do {
            let outcome = try await turn.supervisor.perform(action, on: cluster) { _ in }
            memory.record(outcome, of: action, at: self.time(&memory))
        } catch let error as ActionError {
            memory.record(error, of: action, at: self.time(&memory))
        } catch {
            self.log.warning("\(action.description) failed: \(error)", metadata: .cluster(cluster))
        }
        turn.entry.remember(memory)
    }

    /// Records a new failure as an event. A repeated one, and an action that came too early, are only logged.
    private func report(
        _ error: ActionError, of action: Action, before: ClusterMemory.Failure?, on cluster: EtcdCluster
    ) async {
        let isEarly = error.reason == .tooEarly
        guard isEarly || before?.message == error.message && before?.reason != .tooEarly else {
            return await self.record(
                PendingEvent(.warning, "\(action.name)Failed", "\(action.description): \(error.message)"), on: cluster)
        }
        self.log.log(
            level: isEarly ? .debug : .warning, "\(action.description) failed: \(error.message)",
            metadata: .cluster(cluster))
    }
}
