internal import Backups
internal import ClusterState
internal import Platform

/// Shows the progress of long work: on a terminal in one line that is redrawn, and otherwise in a line every ten seconds.
final class ProgressPrinter {
    private static let lineInterval: Duration = .seconds(10)

    private let output: Output
    private let clock: any WallClock
    private var meter: ProgressMeter
    /// The uptime at the last line, or at the start.
    private var printedAt: Duration
    private var isDrawn = false

    init(_ output: Output, clock: any WallClock = SystemClock()) {
        self.output = output
        self.clock = clock
        self.printedAt = clock.uptime()
        self.meter = ProgressMeter(start: self.printedAt)
    }

    func show(_ progress: RecoveryProgress) {
        let now = self.clock.uptime()
        guard let sample = self.meter.report(ActionProgress(progress), at: now) else { return }
        if let draw = self.output.draw {
            self.isDrawn = true
            // Without the file, the line fits a terminal. One that wraps cannot be redrawn.
            draw("\r\u{1B}[K\(sample.text)")
        } else if now - self.printedAt >= Self.lineInterval {
            self.printedAt = now
            self.output.note("\(sample.text): \(progress.file)\n")
        }
    }

    func clear() {
        if self.isDrawn { self.output.draw?("\r\u{1B}[K") }
        self.isDrawn = false
    }
}
