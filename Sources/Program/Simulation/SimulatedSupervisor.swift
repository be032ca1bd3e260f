internal import Backups
internal import ClusterState
internal import Controller
internal import Resources
internal import StateStore
internal import WALArchive

extension SupervisorTable {
    /// The supervisors of one life of a simulated controller.
    static func simulated(in world: World) async -> SupervisorTable {
        let machine = world.machine
        let disk = await machine.disk
        return LiveSupervisors(
            runtime: machine, connector: SimulatedConnector(machine: machine),
            archives: LogArchives(disk: disk, clock: world.clock), clock: world.clock, disk: disk, freeBytes: { _ in nil },
            boundsStoreWaits: false
        ).table { SimulatedSupervisor(world: world, live: $0) }
    }
}

/// The production supervisor on simulated processes, connections, disks and time. It injects the planned faults, and checks the
/// invariants after each action.
private struct SimulatedSupervisor: ClusterSupervisor {
    let world: World
    let live: any ClusterSupervisor

    func observe(_ cluster: EtcdCluster, _ claims: ClusterClaims) async -> ObservedCluster {
        let observed = await self.live.observe(cluster, claims)
        self.world.with { state in
            for probe in observed.probes { state.probes[probe.name, default: 0] += 1 }
        }
        // They were waited for.
        if observed.probes.contains(where: { $0.status == nil }) { await self.world.machine.pass(.seconds(1)) }
        return observed
    }

    func perform(
        _ action: Action, on cluster: EtcdCluster, progress: @escaping @Sendable (ActionProgress) -> Void
    ) async throws -> Outcome {
        let lost = ActionError(action: action.description, reason: .unreachable, message: "no reply")
        let verdict = await self.world.meet(action.description)
        if verdict == .diesBefore { throw lost }
        let before = await self.world.standing
        var outcome: Result<Outcome, any Error> = .failure(lost)
        if verdict == .fails {
            // A restart has two halves: the first happened.
            guard case .restart(let member, _, let grace) = action else { throw lost }
            _ = await self.carryOut(.stop(members: [member.name], grace: grace), cluster)
        } else {
            outcome = await self.carryOut(action, cluster)
            if verdict == .happensTwice {
                // The second of two equal effects may be refused: it was done already.
                let second = await self.carryOut(action, cluster)
                if case .failure = outcome { outcome = second }
            }
        }
        let after = await self.world.standing
        self.world.with { state in
            state.violations += Invariants.check(
                action, on: cluster, before: before, after: after, mayLackQuorum: state.mayLackQuorum)
        }
        if verdict == .diesAfter || verdict == .replyLost { throw lost }
        return try outcome.get()
    }

    /// Members are started and stopped side by side; here one after the other, so that each run is like the last.
    private func carryOut(_ action: Action, _ cluster: EtcdCluster) async -> Result<Outcome, any Error> {
        let parts: [Action] =
            switch action {
            case .start(let members): members.map { .start(members: [$0]) }
            case .stop(let members, let grace): members.map { .stop(members: [$0], grace: grace) }
            default: [action]
            }
        var outcome = Outcome.done
        for part in parts {
            do { outcome = try await self.live.perform(part, on: cluster) { _ in } } catch { return .failure(error) }
        }
        return .success(outcome)
    }

    // MARK: As in production

    func sharePolicy(of cluster: EtcdCluster) async -> BackupPolicyStatus? { await self.live.sharePolicy(of: cluster) }
    func claim(_ cluster: EtcdCluster) async -> ClusterClaims { await self.live.claim(cluster) }

    func catchUp(
        with cluster: EtcdCluster, _ observed: ObservedCluster, among objects: ObjectReader, mayAct: () -> Bool
    ) async -> ObservedCluster {
        await self.live.catchUp(with: cluster, observed, among: objects, mayAct: mayAct)
    }

    func idlePause(after input: DecisionInput, _ decision: Decision) -> Duration? {
        self.live.idlePause(after: input, decision)
    }

    func supervise(_ work: BackgroundWork, for cluster: EtcdCluster, _ observed: ObservedCluster) async -> Bool {
        await self.live.supervise(work, for: cluster, observed)
    }

    func storeProbe(for job: Action, on cluster: EtcdCluster) -> (@Sendable () async -> Void)? {
        self.live.storeProbe(for: job, on: cluster)
    }

    func check(_ job: Action, on cluster: EtcdCluster, among objects: ObjectReader) async throws {
        try await self.live.check(job, on: cluster, among: objects)
    }

    func invalidateListings(of store: BackupLocation) { self.live.invalidateListings(of: store) }
    func end(_ ending: WorkEnding) async { await self.live.end(ending) }
}
