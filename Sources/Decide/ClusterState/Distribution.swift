/// How often something took how long: a histogram of Prometheus, since the process began. In seconds.
package struct Distribution: Sendable, Hashable {
    package struct Bucket: Sendable, Hashable {
        /// The longest that is counted here; infinite in the last bucket.
        package var upperBound: Double
        /// How often it took that long or less: shorter ones are counted here too.
        package var count: Double

        package init(upperBound: Double, count: Double) {
            self.upperBound = upperBound
            self.count = count
        }
    }

    package var count: Double
    package var sum: Double
    /// Sorted by bound.
    package var buckets: [Bucket]

    package init(count: Double, sum: Double, buckets: [Bucket]) {
        self.count = count
        self.sum = sum
        self.buckets = buckets
    }

    /// The mean; nil where nothing was counted.
    package var mean: Double? { self.count > 0 ? self.sum / self.count : nil }

    /// What was counted since then; nil where the process began anew, or has other buckets.
    package func since(_ earlier: Distribution) -> Distribution? {
        guard self.buckets.map(\.upperBound) == earlier.buckets.map(\.upperBound), self.count >= earlier.count,
            zip(self.buckets, earlier.buckets).allSatisfy({ $0.count >= $1.count })
        else { return nil }
        return Distribution(
            count: self.count - earlier.count, sum: max(0, self.sum - earlier.sum),
            buckets: zip(self.buckets, earlier.buckets).map { now, then in
                Bucket(upperBound: now.upperBound, count: now.count - then.count)
            })
    }

    /// The same without so many of those that took longest. The sum stays.
    package func without(slowest count: Double) -> Distribution {
        let rest = max(0, (self.buckets.last?.count ?? 0) - count)
        return Distribution(
            count: rest, sum: self.sum,
            buckets: self.buckets.map { Bucket(upperBound: $0.upperBound, count: min($0.count, rest)) })
    }

    /// The time that a share of them did not exceed, as Prometheus' `histogram_quantile` estimates it: evenly spread in each
    /// bucket, and the highest bound that is finite for those beyond it. Nil where nothing was counted.
    /// - Parameter share: 0.99 for all but the slowest hundredth.
    package func quantile(_ share: Double) -> Double? {
        guard let total = self.buckets.last?.count, total > 0 else { return nil }
        let rank = min(max(share, 0), 1) * total
        var (lowerBound, below) = (0.0, 0.0)
        for bucket in self.buckets {
            guard bucket.upperBound.isFinite else { break }
            if bucket.count >= rank, bucket.count > below {
                return lowerBound + (bucket.upperBound - lowerBound) * max(0, rank - below) / (bucket.count - below)
            }
            (lowerBound, below) = (bucket.upperBound, bucket.count)
        }
        return lowerBound
    }
}
