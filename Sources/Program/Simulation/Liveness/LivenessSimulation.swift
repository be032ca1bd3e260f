internal import Platform
internal import Resources

/// Checks that the controller never stalls. A seed draws faults that overlap with each other and with the controller's own
/// changes; ``LivenessChecker`` watches every turn; and once the faults stop, the cluster must reach its spec.
package struct LivenessSimulation {
    /// For how long faults are injected.
    private static let faultPeriod: Duration = .seconds(150)
    /// How long the cluster may take to reach its spec after the last fault.
    private static let convergenceBound: Duration = .seconds(300)
    private static let name = Scenario.cluster

    private var runner: Runner
    private var random: SeededRandom
    private var checker = LivenessChecker()
    private var story: [String] = []
    /// A fault that waits for the controller to change a member, and the number of turns to let pass after that.
    private var pending: (fault: MemberFault, turns: Int)?
    /// Whether a member is killed as soon as the controller runs a job.
    private var killsDuringJob = false
    private var hasFilled = false

    private enum MemberFault {
        case kill
        case pause(seconds: Int)
    }

    /// Runs one simulation to its end. The same seed gives the same run.
    package static func run(seed: UInt64) async -> ClusterSimulation.Report {
        var simulation = Self(
            runner: await Runner(machine: MachineOptions(seed: seed)), random: SeededRandom(seed: seed ^ 0x11FE))
        let violations = await simulation.run()
        let world = simulation.runner.world
        var trace = Trace()
        trace.note(await world.machine.trace)
        for effect in world.trace { trace.note(FNV1a.checksum(effect.utf8)) }
        return ClusterSimulation.Report(
            seed: seed, story: simulation.story,
            violations: await world.violations + simulation.checker.violations + violations,
            trace: trace.value, effects: world.effects, crashes: simulation.runner.crashes,
            writes: await world.machine.clients.acknowledged, virtual: world.clock.uptime())
    }

    private init(runner: Runner, random: SeededRandom) {
        self.runner = runner
        self.random = random
    }

    private var now: Duration { self.runner.clock.uptime() }
    private var machine: Machine { self.runner.world.machine }

    private mutating func run() async -> [String] {
        guard await self.runner.settle(Self.name, replicas: [1, 2, 3, 3].randomElement(using: &self.random) ?? 3) else {
            return ["the cluster was never created"]
        }
        await self.runner.change(Self.name) { cluster in
            cluster.spec.backup = BackupSpec.onRequest
            cluster.spec.backup?.schedule = "* * * * *"
            cluster.spec.backup?.retention.keepLast = 2
            cluster.spec.recovery.memberLossReplaceAfter = .seconds(30)
            cluster.spec.storage.quota = 2 << 20
        }
        await self.machine.setBusy(true)
        let end = self.now + Self.faultPeriod
        var nextFault = self.now + .seconds(10)
        while self.now < end {
            if self.now >= nextFault {
                await self.injectFault()
                nextFault = self.now + .milliseconds(Int.random(in: 500...20_000, using: &self.random))
            }
            await self.turn()
        }
        await self.endFaults()
        return await self.converge()
    }

    private mutating func turn() async {
        _ = await self.runner.turn(Self.name)
        guard let cluster = await self.runner.cluster(Self.name) else { return }
        self.checker.check(await self.runner.world.standing, cluster, now: self.runner.clock.now())
        if self.killsDuringJob, !cluster.status.jobs.isEmpty,
            let member = cluster.status.members.randomElement(using: &self.random)
        {
            self.killsDuringJob = false
            await self.inject(.kill, into: member.name)
        }
        guard let (fault, turns) = self.pending, let member = cluster.status.operation?.member else { return }
        self.pending = turns > 0 ? (fault, turns - 1) : nil
        if turns == 0 { await self.inject(fault, into: member) }
    }

    // MARK: Faults

    private mutating func injectFault() async {
        let members = await self.runner.world.standing.nodes.map(\.name)
        let member = members.randomElement(using: &self.random) ?? ""
        let pause = MemberFault.pause(seconds: Int.random(in: 2...150, using: &self.random))
        switch Int.random(in: 0..<12, using: &self.random) {
        case 0...3:
            let replicas = Int.random(in: 1...3, using: &self.random)
            self.note("scale to \(replicas)")
            await self.runner.change(Self.name) { $0.spec.replicas = replicas }
            self.pending = (self.random.chance(0.6) ? .kill : pause, Int.random(in: 0...5, using: &self.random))
        case 4, 5: await self.inject(.kill, into: member)
        case 6: await self.inject(pause, into: member)
        case 7:
            self.note("the controller is killed")
            self.runner.world.with { $0.isCrashed = true }
        case 8, 9:
            self.runner.hungJobs = self.runner.hungJobs.isEmpty ? [.snapshot, .retention] : []
            self.killsDuringJob = !self.runner.hungJobs.isEmpty
            self.note(self.runner.hungJobs.isEmpty ? "the backup store responds again" : "the backup store hangs")
        case 10 where !self.hasFilled:
            self.hasFilled = true
            self.note("clients fill the database with keys that they need")
            _ = await self.machine.fill(overwritesOneKey: false)
            // The controller had no turn meanwhile.
            self.checker.restartTimers()
        default: await self.toggleBrokenUpgrade()
        }
    }

    private mutating func inject(_ fault: MemberFault, into member: String) async {
        switch fault {
        case .kill:
            self.note("\(member) is killed")
            await self.machine.kill(member)
            self.checker.memberKilled(member, at: self.runner.clock.now())
        case .pause(let seconds):
            self.note("\(member) is paused for \(seconds) s")
            await self.machine.pause(member, for: .seconds(seconds))
        }
    }

    private mutating func toggleBrokenUpgrade() async {
        let isUpgrade = await self.runner.cluster(Self.name)?.spec.engine.version != Machine.brokenVersion
        self.note(isUpgrade ? "upgrade to a version that does not start" : "the upgrade is taken back")
        // The upgrade of one or two members costs the quorum, whatever the controller does.
        self.runner.world.with { $0.mayLackQuorum = true }
        await self.runner.change(Self.name) { $0.spec.engine.version = isUpgrade ? Machine.brokenVersion : "3.5" }
        self.checker.hasBrokenEngine = true
    }

    /// Ends the faults, and corrects the spec as its owner would.
    private mutating func endFaults() async {
        self.note("the faults stop")
        self.pending = nil
        self.killsDuringJob = false
        self.runner.hungJobs = []
        let quota: Int64 = self.hasFilled ? 16 << 20 : 2 << 20
        await self.runner.change(Self.name) { cluster in
            cluster.spec.engine.version = "3.5"
            cluster.spec.storage.quota = quota
        }
        for node in await self.runner.world.standing.nodes { await self.machine.pause(node.name, for: .zero) }
    }

    private mutating func converge() async -> [String] {
        let (end, since) = (self.now + Self.convergenceBound, self.runner.clock.now())
        while self.now < end {
            await self.turn()
            let (standing, cluster) = (await self.runner.world.standing, await self.runner.cluster(Self.name))
            guard let status = cluster?.status, Scenario.isSettled(standing, cluster), standing.quorate?.hasAlarms == false,
                status.backup.lastSnapshot.map({ $0.takenAt >= since }) == true, standing.snapshots.count <= 2,
                // The turn may have restarted a member with the new quota.
                status.conditions.has(.ready, .true)
            else { continue }
            self.note("the cluster has reached its spec")
            await self.machine.setBusy(false)
            return await self.machine.checkKeys()
        }
        let status = await self.runner.cluster(Self.name)?.status
        let blocked = status?.blocked.map { "\($0.action): \($0.reason)" } ?? []
        return [
            "the cluster did not reach its spec: \(status?.phase ?? .pending), \(status?.operation?.intent ?? ""), \(blocked)"
        ]
    }

    private mutating func note(_ event: String) {
        self.story.append("after \(self.now.components.seconds) s: \(event)")
    }
}
