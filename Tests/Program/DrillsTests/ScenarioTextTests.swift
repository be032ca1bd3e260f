import Drills
import Resources
import Testing

@Suite struct ScenarioTextTests {
    @Test("Only the scenarios that change the number of members are described as scaling")
    func scaling() {
        #expect(Set(DrillScenario.allCases.filter { $0.explanation.contains("scaled") }) == [.scaleUp, .scaleDown])
    }
}
