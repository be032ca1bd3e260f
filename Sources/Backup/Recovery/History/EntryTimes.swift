internal import Backups
internal import Platform

/// Looks up when the WAL archive first saw an entry.
struct EntryTimes {
    private let marks: [TimeMark]

    init(_ marks: [TimeMark]) {
        self.marks = marks.sorted { ($0.index, $0.time) < ($1.index, $1.time) }
    }

    /// The last entry that was seen by a time; nil if no mark is later.
    func lastEntry(by time: Timestamp) -> UInt64? {
        self.marks.contains { $0.time > time } ? self.marks.last { $0.time <= time }?.index ?? 0 : nil
    }

    /// Nil for an entry after the last mark.
    func time(of index: UInt64) -> Timestamp? {
        var (low, high) = (0, self.marks.count)
        while low < high {
            let middle = (low + high) / 2
            if self.marks[middle].index < index { low = middle + 1 } else { high = middle }
        }
        return low < self.marks.count ? self.marks[low].time : nil
    }
}
