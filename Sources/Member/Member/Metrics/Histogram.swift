internal import Platform

/// How often a duration lay at or below each of some bounds.
struct Histogram: Sendable, Hashable {
    /// In seconds.
    let bounds: [Double]
    /// Of each bound, those above the one before; last, those above all.
    private(set) var counts: [UInt64]
    private(set) var sum: Double = 0

    /// With bounds that double from one to the next.
    init(from first: Double, count: Int) {
        self.bounds = (0..<count).map { first * Double(UInt64(1) << UInt64($0)) }
        self.counts = Array(repeating: 0, count: count + 1)
    }

    /// - Parameter counts: One more than there are bounds.
    init(bounds: [Double], counts: [UInt64], sum: Double) {
        precondition(counts.count == bounds.count + 1, "the last count is of what is above all bounds")
        self.bounds = bounds
        self.counts = counts
        self.sum = sum
    }

    mutating func observe(_ duration: Duration) {
        let seconds = Double(duration.nanoseconds) / 1e9
        self.counts[self.bounds.firstIndex { seconds <= $0 } ?? self.bounds.count] += 1
        self.sum += seconds
    }
}
