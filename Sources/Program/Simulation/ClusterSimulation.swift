internal import Platform
internal import Resources

/// A cluster with its controller, whole, from a seed: it is made and scaled, loses a member's disk, fills its databases, loses
/// its quorum, and is restored, while clients write and read, and effects of the controller meet faults. The same seed gives
/// the same run.
package struct ClusterSimulation {
    /// What came of it.
    package struct Report: Sendable, Hashable, CustomStringConvertible {
        package var seed: UInt64
        /// What happened, one thing a line, by the cluster's clocks.
        package var story: [String] = []
        /// What was promised and not kept; empty when all is well.
        package var violations: [String] = []
        /// The same for the same seed, whatever the machine.
        var trace: UInt64 = 0
        /// What the controller did and wrote, and how much of that met a fault.
        var effects = 0
        package var faults = 0
        package var crashes = 0
        /// Of clients, acknowledged.
        package var writes = 0
        package var virtual = Duration.zero

        package var description: String {
            let found = ViolationList.text(self.violations)
            return "seed \(self.seed): a cluster with its controller, \(self.writes) writes, \(self.effects) effects of the "
                + "controller (\(self.faults) met a fault), \(self.crashes) crashes of it, trace "
                + "\(String(self.trace, radix: 16)): \(found)"
        }
    }

    /// Runs one simulation to its end.
    /// - Parameter machine: Its seed decides all.
    package static func run(_ machine: MachineOptions) async -> Report {
        var random = SeededRandom(seed: machine.seed ^ 0xC105_7E12)
        let scenario = self.scenario(&random)
        var plan = FaultPlan()
        let rate: Double = [0.0, 0.02, 0.05].randomElement(using: &random) ?? 0
        for effect in 1...2_000 where random.chance(rate) { plan.faults[effect] = Fault.allCases.randomElement(using: &random) }
        var machine = machine
        machine.isCalm = random.chance(0.6)
        let result = await scenario.run(plan, machine: machine)
        var trace = Trace()
        trace.note(result.members)
        for effect in result.trace { trace.note(FNV1a.checksum(effect.utf8)) }
        return Report(
            seed: machine.seed, story: result.story, violations: result.violations, trace: trace.value, effects: result.effects,
            faults: plan.faults.keys.count { $0 <= result.effects }, crashes: result.crashes, writes: result.writes,
            virtual: result.virtual)
    }

    private static func scenario(_ random: inout SeededRandom) -> Scenario {
        let first = [1, 3, 3, 3, 5].randomElement(using: &random) ?? 3
        let member = "\(Scenario.cluster)-\(Int.random(in: 1...3, using: &random))"
        var troubles: [Scenario.Step] = [
            .kill(member), .hang(member), .isolate(member, seconds: Int.random(in: 2...50, using: &random)), .losePower,
        ]
        troubles.shuffle(using: &random)
        let size = [3, 5].randomElement(using: &random) ?? 3
        var steps: [Scenario.Step] = [.scale(size), .loseDisk(member), .fill] + troubles.prefix(2)
        // In any order; but a cluster of one has no member to lose.
        steps[(first == 1 ? 1 : 0)...].shuffle(using: &random)
        steps += [.snapshot("first"), .write(5), random.chance(0.7) ? .loseQuorum : .loseEverything, .restore(), .write(5)]
        return Scenario("seed", replicas: first, steps: steps) {
            $0.backup = BackupSpec.onRequest
            $0.storage.quota = 2 << 20
        }
    }
}

extension Scenario.Step: CustomStringConvertible {
    /// The same, done to the first member where the one named was replaced.
    func aimed(at members: [String]) -> Scenario.Step {
        guard let first = members.first else { return self }
        switch self {
        case .hang(let member) where !members.contains(member): return .hang(first)
        case .kill(let member) where !members.contains(member): return .kill(first)
        case .isolate(let member, let seconds) where !members.contains(member): return .isolate(first, seconds: seconds)
        case .loseDisk(let member) where !members.contains(member): return .loseDisk(first)
        default: return self
        }
    }

    package var description: String {
        switch self {
        case .scale(let replicas): "scale to \(replicas)"
        case .scaleBriefly(let to, _, let back): "scale to \(to), and back to \(back)"
        case .hang(let member): "\(member) hangs"
        case .kill(let member): "\(member) is killed"
        case .isolate(let member, let seconds): "\(member) is cut off from the others for \(seconds) s"
        case .losePower: "the machine loses power"
        case .loseDisk(let member): "\(member) loses its data"
        case .loseQuorum: "a majority of the members loses its data"
        case .loseEverything: "all members lose their data"
        case .engine(let kind): "another engine, \(kind.rawValue)"
        case .release(let version): "another release, \(version)"
        case .restart: "all members are restarted on order"
        case .write(let count): "\(count) writes"
        case .fill: "the databases reach their quota"
        case .snapshot(let name): "snapshot \(name)"
        case .restore(let target): target == .latest ? "restore" : "restore to \(target)"
        case .delete: "delete"
        }
    }
}
