import Simulation
import Testing

@Suite("Actions that fail or have no effect")
struct RepeatTests {
    @Test("Each is repeated within its bound, is reported, and resumes after a change", arguments: RepeatSimulation.all)
    func bounded(simulation: RepeatSimulation) async {
        let violations = await simulation.run().violations
        #expect(violations == [])
    }
}
