import Platform
import Testing

@testable import Backups

@Suite("Time marks of overlapping WAL archives")
struct ArchiveOverlapTests {
    /// - Parameter marks: Entries, and the seconds at which they were seen.
    private func segment(_ archive: String, _ after: UInt64, _ last: UInt64, _ marks: [(UInt64, Int64)]) -> SegmentSummary {
        var segment = SegmentSummary(
            directory: "/archive/\(archive)", name: "\(after)", clusterID: "a", after: after, last: last)
        segment.runs = [TimeRun](joining: marks.map { TimeRun(TimeMark(index: $0.0, time: Timestamp(seconds: $0.1))) })
        return segment
    }

    private func windows(_ segments: SegmentSummary...) -> [ClosedRange<Int64>] {
        Timeline("a", [], segments, damaged: [:]).windows.map { $0.lowerBound.seconds...$0.upperBound.seconds }
    }

    @Test(
        "The earlier archive dates its entries, wherever the later one ends its segment",
        arguments: 2...7 as ClosedRange<UInt64>)
    func earlierMarks(cut: UInt64) {
        let windows = self.windows(
            self.segment("old", 0, 3, [(1, 0), (3, 5)]), self.segment("old", 3, 5, [(4, 10), (5, 15)]),
            self.segment("new", 0, cut, [(1, 0), (cut, 100)]), self.segment("new", cut, 9, [(8, 101), (9, 105)]))
        #expect(windows.first?.contains(0) == true && windows.first?.contains(15) == true)
        #expect(windows.last?.upperBound == 105)
        // Entry 5, seen again at 100, shows that the cluster was idle.
        #expect(windows.count == (cut == 5 ? 1 : 2))
    }

    @Test("The idle marks of an empty last segment count after a handover")
    func emptySegment() {
        let windows = self.windows(
            self.segment("old", 0, 3, [(1, 0), (3, 5)]), self.segment("old", 3, 3, [(3, 10), (3, 15)]),
            self.segment("new", 3, 9, [(8, 100), (9, 105)]))
        #expect(windows == [0...15, 100...105])
    }

    @Test("Unread marks do not hide the outage between two archives")
    func unreadMarks() {
        let windows = self.windows(
            self.segment("old", 0, 5, [(1, 0), (5, 5)]), self.segment("new", 1, 3, [(3, 100)]), self.segment("new", 3, 7, []),
            self.segment("new", 7, 9, [(9, 200)]))
        #expect(windows == [0...5, 100...200])
    }
}
