import Platform
import Resources
import Testing

@testable import ClusterState

@Suite("Progress of long actions")
struct ProgressTests {
    @Test(
        "A share and the time left, where there is a total; never an invented one",
        arguments: [
            (1 << 30, 4 << 30, 10, "streaming: 25 % (1 GiB of 4 GiB), 102 MiB/s, about 30 s left"),
            (1 << 20, 1 << 30, 1, "streaming: 0 % (1 MiB of 1 GiB), 1 MiB/s, about 17 min left"),
            (1 << 30, 1 << 30, 10, "streaming: 100 % (1 GiB of 1 GiB)"),
            (0, 2_048, 10, "streaming: 0 % (0 B of 2 KiB)"),
            (1_500, nil, 10, "streaming: 1.5 KiB"),
            // More came than the member had when it was asked: the expectation is worth nothing any more.
            (4_096, 2_048, 10, "streaming: 4 KiB"),
            (5, 0, 10, "streaming: 5 B"),
            (20 << 40, 25 << 40, 3_600, "streaming: 80 % (20 TiB of 25 TiB), 5.7 GiB/s, about 15 min left"),
            (1, .max, 3_600, "streaming: 0 % (1 B of 8 EiB)"),
        ] as [(Int64, Int64?, Int64, String)])
    func message(done: Int64, total: Int64?, seconds: Int64, expected: String) {
        let progress = ActionProgress(phase: "streaming", done: done, total: total)
        #expect(progress.text(after: .seconds(seconds)) == expected)
    }

    @Test("No words in the first second, then one a second, and each phase by its own rate")
    func meter() {
        var meter = ProgressMeter(start: .seconds(100))
        var texts: [String] = []
        for tick in 0...50 {
            let progress = ActionProgress(phase: "verifying", done: Int64(tick), total: 50)
            if let text = meter.report(progress, at: .seconds(100) + .milliseconds(100 * tick))?.text { texts.append(text) }
        }
        #expect(texts.count == 5)
        #expect(texts.first == "verifying: 20 % (10 B of 50 B), 10 B/s, about 4 s left")
        #expect(
            meter.report(ActionProgress(phase: "writing", done: 1, total: 4), at: .seconds(106))?.text
                == "writing: 25 % (1 B of 4 B)"
        )
        #expect(
            meter.report(ActionProgress(phase: "writing", done: 2, total: 4), at: .seconds(107))?.text
                == "writing: 50 % (2 B of 4 B), 2 B/s, about 1 s left")
        // The same phase, for the next file.
        _ = meter.report(ActionProgress(phase: "writing", done: 0, total: 80), at: .seconds(200))
        #expect(
            meter.report(ActionProgress(phase: "writing", done: 20, total: 80), at: .seconds(202))?.text
                == "writing: 25 % (20 B of 80 B), 10 B/s, about 6 s left")
    }
}
