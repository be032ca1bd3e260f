/// How many revisions a restore skips, so that no client sees a revision again that stood for something else.
package enum RevisionBump {
    package enum Request: Sendable, Hashable {
        case fromEvidence
        /// 0 for none.
        case by(Int64)
    }

    /// What is known of revisions that clients may have seen.
    struct Evidence: Sendable, Hashable {
        /// The revision that is restored.
        var restored: Int64
        /// The highest revision of any source.
        var highestSeen: Int64
        /// Entries after those that `highestSeen` counts; each may have made one revision more.
        var entriesAfter: UInt64
        /// Whether the logs of a majority of the members are among the sources: every acknowledged write is then in one.
        var hasMajority: Bool

    }

    /// The margin if acknowledged writes may be missing in all sources: what etcd's own guide advises for a snapshot of
    /// a week and 1,500 writes a second.
    package static let marginWithoutMajority: Int64 = 1_000_000_000
    /// The margin if none can be missing.
    static let marginWithMajority: Int64 = 1_000

    /// How many revisions to add to the restored one: past the highest that is known or implied, and a margin.
    static func amount(_ request: Request, _ evidence: Evidence) -> Int64 {
        guard case .fromEvidence = request else {
            if case .by(let amount) = request { return max(0, amount) }
            return 0
        }
        let margin = evidence.hasMajority ? self.marginWithMajority : self.marginWithoutMajority
        let ahead = self.ahead(evidence)
        return ahead == Int64.max / 4 ? ahead : ahead + margin
    }

    /// How far the highest revision that is known or implied lies beyond the restored one.
    static func ahead(_ evidence: Evidence) -> Int64 {
        let (sum, overflow) = max(0, evidence.highestSeen - evidence.restored)
            .addingReportingOverflow(Int64(clamping: evidence.entriesAfter))
        return overflow ? Int64.max / 4 : min(sum, Int64.max / 4)
    }
}
