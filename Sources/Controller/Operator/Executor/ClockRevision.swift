internal import Platform

/// The revision at which a restore starts if its sources may be stale: the time, in microseconds since 1970.
///
/// A fixed margin cannot cover a restore that the sources have missed. If a copy ends at revision 50, and the cluster was
/// restored from revision 60 since, then 50 plus the margin is below what clients have seen. No cluster commits a million
/// revisions a second, so the clock stays ahead of every earlier timeline, as long as no margin is added to it. The result is
/// below 2^53, and so exact in JSON and in metrics, until the year 2255.
enum ClockRevision {
    /// From 2020 on. A clock outside this range is wrong.
    private static let plausible: Range<Int64> = 1_577_836_800_000_000..<(1 << 53)

    /// Nil if the clock is wrong, or is not ahead of the highest revision that is known.
    static func at(_ time: Timestamp, above highest: Int64) -> Int64? {
        let revision = time.nanoseconds / 1000
        return self.plausible.contains(revision) && revision > highest ? revision : nil
    }
}
