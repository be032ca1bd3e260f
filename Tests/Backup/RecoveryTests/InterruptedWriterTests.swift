import Codecs
import Testing

@testable import Recovery

@Suite struct InterruptedWriterTests {
    /// This is also what a restore finds after the controller's host is lost at that step.
    @Test("A directory store restores every archived write at each step of its writer", arguments: [false, true])
    func restoresAtEachStep(isCompressed: Bool) async throws {
        let history = try await BackupHistory(
            seed: 3, isBucket: false, encodings: isCompressed ? [Encoding(compresses: true)] : [])
        var steps = 0
        try history.write(count: 12) {
            steps += 1
            #expect(throws: Never.self, "step \(steps)") {
                let report = try Restore.run(RestoreRequest(from: ["/store"], to: "/step-\(steps)"), disk: history.liveDisk())
                #expect(report.revision >= history.points.last?.revision ?? .max && report.omitted == [], "step \(steps)")
            }
        }
        #expect(steps > 4)
    }
}
