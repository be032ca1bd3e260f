internal import ClusterState
package import Domain
internal import Operator
internal import Platform
package import Recovery
package import Rendering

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

extension Output {
    /// Runs a recovery with its progress on standard error, and its errors as the command's.
    package func run<Value>(_ work: (ProgressReport?) throws(RecoveryError) -> Value) throws(CommandError) -> Value {
        let meter = ProgressPrinter(self)
        do throws(RecoveryError) {
            let value = try work(meter.show)
            meter.clear()
            return value
        } catch {
            meter.clear()
            throw CommandError(error.code == .refused ? .unsafe : .failed, error.description)
        }
    }
}
