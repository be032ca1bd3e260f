package import Backups
package import Platform

/// Members' data, compared at one revision: their answers to `HashKV`.
package struct DataComparison: Sendable, Hashable {
    /// Each comparison of a cluster has its own.
    package var number: Int
    package var revision: Int64
    /// By the voter's id: a new member may get the name of one that went, but never its id.
    package var hashes: [UInt64: UInt32]
    /// Why not all voters could be compared. Then it shows nothing.
    package var failure: String?
    /// When an observation began that found the cluster at this revision, or an earlier one; nil if that is not known.
    package var observedAt: Timestamp?
    /// The hash that all voters returned, and the cluster's timeline then. Nil if a single voter was not hashed.
    package var agreedHash: MemberHash?
    package var timelineID: String?
    /// Whether these are the hashes that the members stored when they compacted to `revision`.
    package var isOfCompaction = false

    package init(number: Int, revision: Int64, hashes: [UInt64: UInt32], failure: String? = nil) {
        self.number = number
        self.revision = revision
        self.hashes = hashes
        self.failure = failure
    }

    package enum Verdict: Sendable, Hashable {
        case same
        /// These differ from a majority, which agrees. Sorted.
        case differ([UInt64])
        /// No majority agrees.
        case split
    }

    /// Nil where it failed.
    package var verdict: Verdict? {
        guard self.failure == nil, !self.hashes.isEmpty else { return nil }
        var counts: [UInt32: Int] = [:]
        for hash in self.hashes.values { counts[hash, default: 0] += 1 }
        guard counts.count > 1 else { return .same }
        guard let right = counts.first(where: { $0.value >= self.hashes.count / 2 + 1 })?.key else {
            return .split
        }
        return .differ(self.hashes.filter { $0.value != right }.keys.sorted())
    }
}

/// What `HashKV` shows of voters that run different engines or releases, or of which some belong to an adopted cluster.
package enum MigrationResult: Sendable, Hashable {
    /// The first comparison of these members is running.
    case pending
    case same
    /// With the names of the members that agree with each other.
    case differ(revision: Int64, groups: [[String]])
    /// Why they could not be compared: a sentence without its full stop.
    case failed(String)
}
