import Drills
import Platform
import Resources
import Testing

@Suite struct DrillReportTests {
    @Test func aReportWithoutStepsHasNotPassed() {
        let report = DrillReport(
            cluster: "orders", engine: "Native 3.5.21", replicas: 3, isCopy: true, source: "", startedAt: .init(nanoseconds: 0),
            duration: .seconds(1))
        #expect(!report.isPassed)
        #expect(report.document["passed"]?.bool == false)
    }

    @Test("The verdict names the copy's data, and what the drill left behind")
    func subjectAndLeftovers() {
        var report = DrillReport(
            cluster: "orders", engine: "", replicas: 3, isCopy: true, source: "", startedAt: .init(nanoseconds: 0),
            duration: .zero)
        report.steps = [DrillStepReport(scenario: .scaleUp, summary: "", start: .zero, end: .zero, recovery: .zero)]
        report.subject = "on an empty copy"
        report.leftovers = ["pv-1 is left."]
        #expect(report.sentence == "Passed on an empty copy: every step met its objectives. pv-1 is left.")
        #expect(report.document["notes"] == ["pv-1 is left."])
    }
}
