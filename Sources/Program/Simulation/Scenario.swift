package import Platform
package import Resources
internal import StateStore

/// A story: a cluster as it is made, what then happens to it, one thing after another, and when each is over.
package struct Scenario: Sendable, CustomStringConvertible {
    /// One thing that happens once the one before it is over.
    package enum Step: Sendable {
        case scale(Int)
        /// Scales, and takes it back after so many turns.
        case scaleBriefly(to: Int, turns: Int, back: Int)
        /// A member's process hangs for good.
        case hang(String)
        case kill(String)
        /// Others hear nothing of a member, nor it of them, for so many seconds.
        case isolate(String, seconds: Int)
        /// All processes end at once, the controller too.
        case losePower
        case loseDisk(String)
        /// So many members lose their data that no majority is left.
        case loseQuorum
        case loseEverything
        /// Has the members run another engine.
        case engine(EngineType)
        /// Has the members keep another release of etcd.
        case release(String)
        /// A person orders to restart all members.
        case restart
        case write(Int)
        /// The members' databases reach their quota.
        case fill
        case snapshot(String)
        case restore(RestoreTarget = .latest)
        case delete
    }

    package var name: String
    package var spec: EtcdClusterSpec
    package var steps: [Step]
    /// How many members the running cluster has that this one adopts when it is made; 0 for none.
    var adopted = 0
    /// Whether one of those is cut off from the others after the first new member joined.
    var losesContact = false

    package var description: String { self.name }

    package init(_ name: String, replicas: Int, steps: [Step] = [], _ change: (inout EtcdClusterSpec) -> Void = { _ in }) {
        self.name = name
        self.spec = EtcdClusterSpec()
        self.spec.replicas = replicas
        self.spec.recovery.memberLossReplaceAfter = .seconds(30)
        change(&self.spec)
        self.steps = steps
    }

    /// A cluster that takes the place of one that runs.
    private static func adoption(_ name: String, of members: Int, losesContact: Bool = false) -> Scenario {
        var scenario = Scenario(name, replicas: 3, steps: [.write(3)])
        scenario.adopted = members
        scenario.losesContact = losesContact
        return scenario
    }

    /// What every operator must get right, each from a fresh world.
    package static let all: [Scenario] = [
        Scenario("create 1", replicas: 1),
        Scenario("create 3", replicas: 3),
        Scenario("create 5", replicas: 5),
        Scenario("scale up", replicas: 3, steps: [.scale(5)]),
        Scenario("scale down", replicas: 5, steps: [.scale(1)]),
        Scenario("replace a hung member", replicas: 3, steps: [.hang("orders-2")]),
        Scenario("disk lost", replicas: 3, steps: [.loseDisk("orders-1")]),
        Scenario("power lost", replicas: 3, steps: [.write(3), .losePower, .write(2)]),
        Scenario("another engine, and back", replicas: 3, steps: [.write(3), .engine(.native), .write(2), .engine(.etcd)]) {
            $0.engine.type = .etcd
        },
        Scenario(
            "another release, and back", replicas: 3,
            steps: [.write(3), .release("3.6"), .write(2), .release("3.5"), .write(2)]),
        Scenario("restart on order", replicas: 3, steps: [.write(3), .restart, .write(2)]),
        Scenario("snapshot", replicas: 3, steps: [.write(7), .snapshot("first"), .write(5), .snapshot("second")]),
        Scenario("restore", replicas: 3, steps: [.write(7), .snapshot("first"), .write(5), .loseEverything, .restore()]) {
            $0.backup = BackupSpec.onRequest
        },
        Scenario("roll back", replicas: 3, steps: [.write(7), .snapshot("first"), .write(5), .restore()]),
        Scenario(
            "roll back to a revision", replicas: 1, steps: [.write(7), .snapshot("first"), .write(5), .restore(.revision(10))]),
        Scenario("database full", replicas: 3, steps: [.write(3), .fill, .write(2)]) { $0.storage.quota = 2 << 20 },
        Scenario("delete", replicas: 3, steps: [.delete]),
        Scenario("delete with a last snapshot", replicas: 3, steps: [.write(3), .delete]) {
            $0.deletionPolicy = .snapshotThenDelete
        },
        .adoption("adopt a cluster of 1", of: 1),
        .adoption("adopt a cluster of 3", of: 3),
        .adoption("adopt a cluster, a member of which is cut off", of: 3, losesContact: true),
        Scenario("spec changed midway", replicas: 3, steps: [.scaleBriefly(to: 5, turns: 9, back: 1), .scale(3)]),
    ]
}

/// How a run ended.
package struct RunResult: Sendable, Hashable {
    /// What the end state is, without what differs between any two runs (times, process ids, ports).
    package var end: [String]
    /// Invariants that did not hold, and steps that never ended.
    package var violations: [String]
    var effects: Int
    package var crashes: Int
    var trace: [String]
    /// Writes to the store, and the most probes of one member, over the turns after all was over.
    var steadyWrites: Int
    var steadyProbes: Int
    /// A hash of all that members did, in its order.
    package var members: UInt64
    /// How long it took by its own clocks.
    package var virtual: Duration
    /// Which steps were over when.
    package var story: [String]
    /// Of clients, acknowledged.
    package var writes: Int
}

extension Scenario {
    static let cluster = "orders"
    /// Figures are stored once more, up to this long after the last change.
    static let refresh: Duration = .seconds(35)

    /// Plays the story to its end under a plan of faults.
    /// - Parameter steadyTurns: For how many turns it is then watched whether anything is still done.
    package func run(
        _ plan: FaultPlan = FaultPlan(), steadyTurns: Int = 5, machine: MachineOptions = MachineOptions()
    ) async -> RunResult {
        var runner = await Runner(plan: plan, machine: machine)
        await self.create(&runner)
        var unfinished: [String] = []
        if await !runner.run(Self.cluster, until: Self.isSettled) { unfinished.append("creating never ended") }
        var story = [Self.line(runner.clock.uptime(), "made, with \(self.spec.replicas) members")]
        await runner.world.machine.setBusy(true)
        for step in self.steps {
            if await !self.play(step, &runner) { unfinished.append("\(step) never ended") }
            story.append(Self.line(runner.clock.uptime(), step.description))
        }
        await runner.world.machine.setBusy(false)
        let isThere = await runner.cluster(Self.cluster) != nil
        if isThere { await runner.turn(Self.cluster, for: Self.refresh) }
        let writes = runner.world.storeWrites
        _ = runner.world.takeProbes()
        for _ in 0..<steadyTurns where isThere { _ = await runner.turn(Self.cluster) }
        let (steadyWrites, steadyProbes) = (runner.world.storeWrites - writes, runner.world.takeProbes())
        if isThere { unfinished += await runner.world.machine.checkKeys() }
        return RunResult(
            end: await self.end(&runner), violations: await runner.world.violations + unfinished,
            effects: runner.world.effects, crashes: runner.crashes, trace: runner.world.trace, steadyWrites: steadyWrites,
            steadyProbes: steadyProbes, members: await runner.world.machine.trace, virtual: runner.clock.uptime(), story: story,
            writes: await runner.world.machine.clients.acknowledged)
    }

    private static func line(_ time: Duration, _ what: String) -> String { "after \(time.components.seconds) s: \(what)" }

    private func create(_ runner: inout Runner) async {
        var metadata = ObjectMeta(name: Self.cluster)
        metadata.uid = "8a5c1e02"
        metadata.generation = 1
        metadata.creationTimestamp = runner.clock.now()
        var spec = self.spec
        if self.adopted > 0 {
            // Where none runs, nothing is ever made.
            spec.bootstrap = BootstrapSpec()
            spec.bootstrap?.adopt = (try? await runner.world.machine.runForeign(self.adopted)) ?? AdoptSpec()
            await runner.world.machine.setBusy(true)
        }
        _ = try? await runner.objects.create(EtcdCluster(metadata: metadata, spec: spec))
        guard self.losesContact else { return }
        let members = self.adopted
        _ = await runner.run(Self.cluster) { standing, _ in standing.quorate?.voters.count ?? 0 > members }
        await runner.world.machine.isolate("etcd-2", for: .seconds(15))
    }

    private func play(_ step: Step, _ runner: inout Runner) async -> Bool {
        let name = Self.cluster
        let step = step.aimed(at: await runner.world.standing.nodes.map(\.name))
        switch step {
        case .scale(let replicas):
            await runner.change(name) { $0.spec.replicas = replicas }
        case .scaleBriefly(let replicas, let turns, let back):
            await runner.change(name) { $0.spec.replicas = replicas }
            for _ in 0..<turns { _ = await runner.turn(name) }
            await runner.change(name) { $0.spec.replicas = back }
        case .hang(let member):
            let id = await runner.world.standing[member]?.memberID ?? 0
            await runner.world.machine.hang(member)
            return await runner.run(name) { standing, cluster in
                let ids = standing.quorate.map { $0.voters + $0.learners } ?? [id]
                return !ids.contains(id) && Self.isSettled(standing, cluster)
            }
        case .kill(let member):
            await runner.world.machine.kill(member)
        case .isolate(let member, let seconds):
            await runner.world.machine.isolate(member, for: .seconds(seconds))
            await runner.turn(name, for: .seconds(seconds))
        case .losePower:
            runner.world.with { $0.isCrashed = true }
            await runner.world.machine.losePower()
        case .loseDisk(let member):
            await runner.world.machine.loseData(of: member)
        case .loseQuorum, .loseEverything:
            runner.world.with { $0.mayLackQuorum = true }
            let nodes = await runner.world.standing.nodes
            let lost = if case .loseQuorum = step { nodes.count / 2 + 1 } else { nodes.count }
            for node in nodes.prefix(lost) { await runner.world.machine.loseData(of: node.name) }
            return await runner.run(name) { _, cluster in cluster?.status.phase == .quorumLost }
        case .engine(let kind):
            await runner.change(name) { $0.spec.engine.type = kind }
        case .release(let version):
            await runner.change(name) { $0.spec.engine.version = version }
            return await runner.run(name) { standing, cluster in
                guard let cluster, Self.isSettled(standing, cluster) else { return false }
                return cluster.status.members.allSatisfy { cluster.spec.engine.isRelease($0.version) }
            }
        case .restart:
            return await self.restart(&runner)
        case .write(let count):
            let written = await runner.world.machine.write(count)
            await runner.turn(name, for: Self.refresh)
            return written == count
        case .fill:
            guard await runner.world.machine.fill() else { return false }
            return await runner.run(name) { standing, cluster in
                standing.quorate?.hasAlarms == false && Self.isSettled(standing, cluster)
            }
        case .snapshot(let snapshot):
            return await self.takeSnapshot(snapshot, &runner)
        case .restore(let target):
            return await self.restore(target, &runner)
        case .delete:
            await self.delete(&runner)
            return await runner.run(name) { _, cluster in cluster == nil }
        }
        return await runner.run(name, until: Self.isSettled)
    }

    private func takeSnapshot(_ name: String, _ runner: inout Runner) async -> Bool {
        let snapshot = EtcdSnapshot(metadata: ObjectMeta(name: name), spec: EtcdSnapshotSpec(clusterRef: Self.cluster))
        _ = try? await runner.objects.create(snapshot)
        for _ in 0..<500 {
            if await runner.object(EtcdSnapshot.self, name)?.status.phase == .succeeded { return true }
            _ = await runner.turn(Self.cluster)
        }
        return false
    }

    /// Whether all members run as another process in the end.
    private func restart(_ runner: inout Runner) async -> Bool {
        let before = await runner.cluster(Self.cluster)?.status.members.map(\.pid) ?? []
        await runner.change(Self.cluster) { $0.metadata.annotations[RestartRequest.annotation] = "now" }
        return await runner.run(Self.cluster) { standing, cluster in
            guard let status = cluster?.status, status.restart?.order == "now", status.restart?.waiting.isEmpty == true else {
                return false
            }
            return Self.isSettled(standing, cluster) && status.members.allSatisfy { !before.contains($0.pid) }
        }
    }

    private func restore(_ target: RestoreTarget, _ runner: inout Runner) async -> Bool {
        var restore = EtcdRestore(metadata: ObjectMeta(name: "back"), spec: EtcdRestoreSpec(clusterRef: Self.cluster))
        restore.spec.source.target = target
        restore.spec.approved = true
        _ = try? await runner.objects.create(restore)
        for _ in 0..<1_000 {
            let report = await runner.object(EtcdRestore.self, "back")?.status
            if report?.phase == .succeeded, let result = report?.report {
                // What the report says is there, and nothing else.
                await runner.world.machine.noteRestore(to: result.revision)
                let isReached = if case .revision(let revision) = target { result.revision == revision } else { true }
                return await runner.run(Self.cluster, until: Self.isSettled) && isReached && result.target == target
            }
            _ = await runner.turn(Self.cluster)
        }
        return false
    }

    private func delete(_ runner: inout Runner) async {
        let now = runner.clock.now()
        await runner.change(Self.cluster) { $0.metadata.deletionTimestamp = now }
    }

    /// As the spec says, and nothing in flight.
    static func isSettled(_ standing: ClusterStanding, _ cluster: EtcdCluster?) -> Bool {
        // The status is out of date after a failed write, so the members are checked too.
        guard let cluster, standing.hasLeader else { return false }
        let status = cluster.status
        return status.observedGeneration == cluster.metadata.generation && status.phase == .running && status.operation == nil
            && status.readyReplicas == cluster.spec.replicas && standing.nodes.count == cluster.spec.replicas
            && standing.nodes.allSatisfy { node in
                node.isRunning && !node.isHung && node.engine == cluster.spec.engine.kind
            }
    }

    private func end(_ runner: inout Runner) async -> [String] {
        let standing = await runner.world.standing
        var end = standing.nodes.map { "\($0.name) \($0.data) runs: \($0.isRunning)" }
        end.append("voters \(standing.quorate?.voters.count ?? 0), learners \(standing.quorate?.learners.count ?? 0)")
        end.append("snapshots \(standing.snapshots.map { $0.prefix(12) })")
        if let status = await runner.cluster(Self.cluster)?.status {
            end.append("phase \(status.phase), members \(status.members.map { "\($0.name) \($0.state)" })")
        } else {
            end.append("no object")
        }
        return end
    }
}
