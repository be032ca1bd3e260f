import Drills
import Platform
import Resources
import Testing
import YAML

@Suite struct DrillReportTests {
    @Test func aReportWithoutStepsHasNotPassed() {
        let report = DrillReport(
            cluster: "orders", engine: "Native 3.5.21", replicas: 3, isCopy: true, source: "", startedAt: .init(nanoseconds: 0),
            duration: .seconds(1))
        #expect(!report.isPassed)
        #expect(report.document["passed"]?.bool == false)
    }
}
