import Backups
internal import Platform
internal import Recovery
internal import TestSupport
internal import Testing

@testable import Client

@Suite("The progress of work on backups")
struct ProgressPrinterTests {
    @Test("Progress has a unit, a rate and the time left, on a terminal and in a pipe", arguments: [true, false])
    func progress(isTerminal: Bool) {
        var (drawn, notes) = ([String](), [String]())
        let clock = TestClock()
        let output = Output(
            terminal: .none, write: { _ in }, note: { notes.append($0) }, draw: isTerminal ? { drawn.append($0) } : nil)
        let printer = ProgressPrinter(output, clock: clock)
        for second in 0...25 as ClosedRange<Int64> {
            printer.show(RecoveryProgress(.replaying, "a.wal", done: second * 1000, total: 50_000, unit: .entries))
            clock.advance(by: .seconds(1))
        }
        printer.clear()
        let texts = [
            "Replaying: 20 % (10000 of 50000 entries), 1000 entries/s, about 40 s left",
            "Replaying: 40 % (20000 of 50000 entries), 1000 entries/s, about 30 s left",
        ]
        #expect(notes == (isTerminal ? [] : texts.map { "\($0): a.wal\n" }))
        #expect(isTerminal ? drawn.contains("\r\u{1B}[K\(texts[0])") && drawn.last == "\r\u{1B}[K" : drawn == [])
    }
}
