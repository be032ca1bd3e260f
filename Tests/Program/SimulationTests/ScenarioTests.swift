@testable import Simulation
import TestSupport
import Testing

/// The controller, whole, with members as they ship, where every effect meets every fault.
@Suite("scenarios under faults")
struct ScenarioTests {
    @Test("Each scenario ends well undisturbed, and then costs nothing; a run is repeatable", arguments: Scenario.all)
    func undisturbed(scenario: Scenario) async {
        let result = await scenario.run(steadyTurns: 20)
        #expect(result.violations.isEmpty)
        #expect(result.steadyWrites == 0, "writes in steady state")
        #expect(result.steadyProbes <= 20, "probes of a member in 20 turns")
        guard isLongRun || scenario.name == Scenario.all[0].name else { return }
        let again = await scenario.run(steadyTurns: 20)
        #expect(again == result, "the same run came out differently")
    }

    /// Every 32nd effect meets one of the faults, which by `QUORATE_SEED`; `quorate simulate --controller` has each effect
    /// meet all of them.
    @Test("An effect of a scenario meets a fault, and the end is the same", arguments: Scenario.all)
    func faults(scenario: Scenario) async {
        let first = environmentNumber("QUORATE_SEED", default: 1)
        let outcome = await FaultSweep(scenario).run { effect in
            let place = first + effect
            return place % 32 == 0 ? [Fault.allCases[place / 32 % Fault.allCases.count]] : []
        }
        #expect(outcome.failures.isEmpty)
    }

    @Test("The cluster takes writes again if the first status write after a power loss fails")
    func failedStatusWriteAfterPowerLoss() async throws {
        let scenario = try #require(Scenario.all.first { $0.name == "power lost" })
        let trace = await scenario.run().trace
        // Effects count from 1, so the index of the restart is the number of the effect before it.
        let effect = try #require(trace.lastIndex { $0.contains("Start orders-1") })
        try #require(trace[effect - 1].contains("/etcdclusters/"))
        #expect(await scenario.run(FaultPlan([effect: .dropped])).violations.isEmpty)
    }

    @Test("Under overlapping faults the controller never stalls")
    func liveness() async {
        for seed in 1...UInt64(isLongRun ? 20 : 1) {
            let report = await LivenessSimulation.run(seed: seed)
            #expect(report.violations.isEmpty, "\(report)")
            #expect(report.writes > 0)
        }
    }

    @Test("A cluster with its controller keeps its promises from any seed, and runs the same again")
    func seeds() async {
        let first = UInt64(environmentNumber("QUORATE_SEED", default: 1))
        for seed in sampled(first..<first + 4) {
            let report = await ClusterSimulation.run(MachineOptions(seed: seed))
            #expect(report.violations.isEmpty, "\(report)")
            #expect(report.writes > 0)
            if seed == first { #expect(await ClusterSimulation.run(MachineOptions(seed: seed)) == report) }
        }
    }
}
