import Platform
import Testing

@testable import Backups

@Suite("Which time marks are trusted")
struct TrustedTimesTests {
    private static let epoch: Int64 = 1_800_000_000

    /// A mark each second, each of a new entry unless the cluster is idle.
    private struct Marks {
        var all: [TimeMark] = []

        func busy(_ seconds: ClosedRange<Int64>) -> Marks { self.adding(seconds, entries: 1) }
        func idle(_ seconds: ClosedRange<Int64>) -> Marks { self.adding(seconds, entries: 0) }

        func adding(_ seconds: some Sequence<Int64>, entries: UInt64) -> Marks {
            var marks = self
            for second in seconds {
                let index = (marks.all.last?.index ?? 0) + entries
                marks.all.append(TimeMark(index: index, time: Timestamp(seconds: TrustedTimesTests.epoch + second)))
            }
            return marks
        }

        /// With a new segment after every `length` marks, or as soon as the segment has an entry.
        func timeline(length: Int) -> Timeline {
            var segments: [SegmentSummary] = []
            var rest = self.all[...]
            while !rest.isEmpty {
                let after = segments.last?.last ?? 0
                let marks = rest.prefix(max(length, rest.prefix { $0.index == after }.count + 1))
                rest.removeFirst(marks.count)
                var segment = SegmentSummary(
                    directory: "/a", name: "\(1_000_000 + segments.count)", clusterID: "a", after: after,
                    last: marks.last?.index ?? after)
                segment.runs = [TimeRun](joining: marks.map(TimeRun.init))
                segments.append(segment)
            }
            return Timeline("a", [], segments, damaged: [:])
        }
    }

    /// The result must not depend on where the segments end.
    private func expect(_ marks: Marks, _ windows: [ClosedRange<Int64>], sourceLocation: SourceLocation = #_sourceLocation) {
        for length in [1, 7, 64, .max] {
            let found = marks.timeline(length: length).windows.map {
                ($0.lowerBound.seconds - Self.epoch)...($0.upperBound.seconds - Self.epoch)
            }
            #expect(found == windows, "segments of \(length) marks", sourceLocation: sourceLocation)
        }
    }

    private static func time(_ second: Int64) -> Timestamp { Timestamp(seconds: self.epoch + second) }

    @Test("An outage with writes is a gap, and one without is not")
    func outage() {
        self.expect(Marks().busy(0...60).busy(90...99), [0...60, 90...99])
        self.expect(Marks().busy(0...60).idle(9000...9001).busy(9002...9010), [0...9010])
        let timeline = Marks().busy(0...60).busy(90...99).timeline(length: 7)
        #expect(timeline.gap(at: Self.time(61), from: 0)?.cause == .lostTimes)
        #expect([60, 90, 500].allSatisfy { timeline.gap(at: Self.time($0), from: 0) == nil })
    }

    @Test("The marks of a long idle period are one run, although they become rare")
    func longIdlePeriod() {
        var seconds: [Int64] = [5]
        while let last = seconds.last, last < 3_000_000 { seconds.append(last + max(5, last / 1000) + 1) }
        #expect([TimeRun](joining: Marks().busy(0...0).adding(seconds, entries: 0).all.map(TimeRun.init)).count == 1)
    }

    @Test("A clock that was ahead affects only the writes of that period")
    func ahead() {
        self.expect(Marks().busy(0...60).busy(7261...7264).busy(65...66), [0...60, 65...66])
        self.expect(Marks().busy(0...60).idle(7261...7261).busy(7262...7264).busy(65...8000), [0...60, 65...8000])
        self.expect(Marks().busy(0...60).idle(7261...7264).idle(65...66).busy(67...70), [0...70])
        // For longer than it was ahead, and since before the archive began.
        self.expect(Marks().busy(0...60).busy(121...720).busy(661...900), [0...60, 661...900])
        self.expect(Marks().busy(7200...7230).busy(31...100), [31...100])
    }

    @Test("A clock that was behind affects only the writes of that period")
    func behind() {
        let marks = Marks().busy(0...9000).busy(1801...1804).busy(9005...9010)
        self.expect(marks, [0...9000, 9005...9010])
        #expect(marks.timeline(length: 64).ranges.first?.times.backdated.map(\.last.index) == [9005])
        self.expect(Marks().busy(0...10).busy(-7189 ... -7000).busy(201...210), [0...10, 201...210])
        self.expect(Marks().busy(0...100).busy(41...640).busy(701...710), [0...100, 701...710])
    }

    @Test("Times that the clock showed twice are in doubt, if nothing shows when it was right")
    func unexplainedStep() {
        let marks = Marks().busy(0...100).busy(71...200)
        self.expect(marks, [0...70, 100...200])
        #expect(marks.timeline(length: 7).gap(at: Self.time(80), from: 0) != nil)
        // The clock is still behind, so the time after the window is not the end of the archive.
        #expect(Marks().busy(0...100).busy(-900 ... -890).timeline(length: 7).gap(at: Self.time(105), from: 0) != nil)
    }

    @Test("Marks of earlier versions, which stood still after the clock was set back, are not trusted")
    func frozenMarks() {
        func frozen(_ marks: Marks, at second: Int64) -> Marks { marks.adding(repeatElement(second, count: 3), entries: 1) }
        let ahead = frozen(Marks().busy(0...60).idle(7261...7261).busy(7262...7264), at: 7264)
        self.expect(ahead, [0...60])
        #expect(ahead.timeline(length: 7).gap(at: Self.time(80), from: 0) != nil)
        self.expect(frozen(Marks().busy(0...60), at: 60).idle(3600...3610), [0...60, 3600...3610])
        // Only one mark had the wrong time, and it looked like the end of an idle period.
        self.expect(frozen(Marks().busy(0...60).idle(7261...7261), at: 7261).busy(7262...7270), [0...60, 7261...7270])
    }
}
