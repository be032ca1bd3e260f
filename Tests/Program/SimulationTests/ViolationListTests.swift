@testable import Simulation
import Testing

@Suite("What a simulation prints")
struct ViolationListTests {
    @Test("The first twenty violations are shown, and the rest are counted")
    func shown() {
        func lines(_ count: Int) -> [Substring] {
            ViolationList.text((0..<count).map { "broken \($0)" }).split(separator: "\n  ")
        }
        #expect(lines(0) == ["ok"])
        #expect(lines(20).last == "broken 19")
        #expect(lines(100_000) == lines(20) + ["99980 more not shown"])
    }
}
