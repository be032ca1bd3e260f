package import ClusterState
package import Controller
package import Resources
internal import WALArchive

/// The production executor on simulated processes, connections, disks and time. It injects the planned faults, and checks the
/// invariants after each action.
package struct SimulatedExecutor: ActionExecutor {
    private let world: World
    private let live: LiveExecutor

    package init(_ world: World) async {
        self.world = world
        let machine = world.machine
        let disk = await machine.disk
        self.live = LiveExecutor(
            runtime: machine, connector: SimulatedConnector(machine: machine),
            archives: LogArchives(disk: disk, clock: world.clock), clock: world.clock, disk: disk, freeBytes: { _ in nil },
            boundsStoreWaits: false)
    }

    package var hooks: ReconcilerHooks { self.live.hooks }

    package func observe(_ cluster: EtcdCluster) async -> ObservedCluster {
        let observed = await self.live.observe(cluster)
        self.world.with { state in
            for probe in observed.probes { state.probes[probe.name, default: 0] += 1 }
        }
        // They were waited for.
        if observed.probes.contains(where: { $0.status == nil }) { await self.world.machine.pass(.seconds(1)) }
        return observed
    }

    package func perform(_ action: Action, on cluster: EtcdCluster) async throws -> Outcome {
        let lost = ActionError(action: action.description, reason: "Unreachable", message: "no reply")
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
            do { outcome = try await self.live.perform(part, on: cluster) } catch { return .failure(error) }
        }
        return .success(outcome)
    }
}
