import Simulation
import TestSupport
import Testing

@Suite("Actions that fail or have no effect")
struct RepeatTests {
    /// All of them take over a minute.
    private static let simulations = RepeatSimulation.all.enumerated().filter { isLongRun || $0.offset % 5 == 0 }.map(\.element)

    @Test("Each is repeated within its bound, is reported, and resumes after a change", arguments: Self.simulations)
    func bounded(simulation: RepeatSimulation) async {
        let violations = await simulation.run().violations
        #expect(violations == [])
    }
}
