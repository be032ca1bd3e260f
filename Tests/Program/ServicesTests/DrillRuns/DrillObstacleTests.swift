import Resources
import Testing

@testable import Services

@Suite struct DrillObstacleTests {
    @Test func aDrillRunsOrSaysWhyNot() {
        var drill = EtcdDrill(metadata: ObjectMeta(name: "d"), spec: EtcdDrillSpec(clusterRef: "orders", steps: [.scaleUp]))
        func obstacle() -> String { drill.obstacle { _ in false } ?? "" }
        #expect(obstacle().contains("no spec.schedule"))
        drill.metadata.annotations[RequestAnnotation.run] = "true"
        #expect(obstacle().contains("`Copy` or `Live`"))
        drill.requestedTarget = .copy
        #expect(obstacle().isEmpty)
        drill.spec.schedule = "0 3 * * *"
        #expect(obstacle().contains("without spec.schedule"))
        drill.requestedTarget = nil
        drill.spec.timeZone = "Europe/Atlantis"
        #expect(obstacle().contains("no time zone"))
        // The record of a drill that the command ran.
        drill.spec.schedule = nil
        drill.status.phase = .passed
        #expect(obstacle().isEmpty)
    }
}
