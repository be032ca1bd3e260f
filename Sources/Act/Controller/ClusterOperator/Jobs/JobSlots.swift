internal import Resources

/// Decides which queued jobs of one kind start, over all clusters. Pure.
///
/// A stalled job gives up its slot. That alone would let twenty hung buckets hold the slot one after another, so a stall also
/// has the backup stores of all queued jobs probed, and those that respond go first. Namespaces take turns.
struct JobSlots {
    /// A job that has not ended. Its times are uptimes.
    struct Claim {
        var namespace: String
        var isRunning = false
        var lastActivity: Duration
        /// How long it may report no progress while its store responds.
        var idleLimit: Duration
        var canProbe: Bool
        var probedAt: Duration?
        var isProbePending = false
        /// Whether its last probe took longer than ``JobSlots/probeTimeout``.
        var isStoreSlow = false

        func isStalled(at now: Duration) -> Bool {
            let isHung = self.isProbePending && now - (self.probedAt ?? now) >= JobSlots.probeTimeout
            return self.isRunning && now - self.lastActivity >= (isHung ? JobSlots.probeTimeout : self.idleLimit)
        }
    }

    static let probeTimeout = Duration.seconds(2)

    private let limit: Int
    private var starts = 0
    /// The number of each namespace's last start, while it has jobs.
    private var lastStart: [String: Int] = [:]

    /// Snapshots buffer their uploads in memory, and a verification needs disk space for a whole restore.
    init(for kind: JobKind) {
        self.limit = [.snapshot: 8, .verification: 1][kind] ?? .max
    }

    /// Marks the claims that start now, and those whose stores are probed.
    /// - Parameter claims: Oldest first.
    /// - Returns: Their positions.
    mutating func assign(_ claims: inout [Claim], now: Duration) -> (started: [Int], probed: [Int]) {
        let stalledAt = claims.filter { $0.isStalled(at: now) }.map(\.lastActivity)
        let lastStall = stalledAt.max()
        let probed = claims.indices.filter { index in
            let claim = claims[index]
            guard claims.count > self.limit, claim.canProbe, !claim.isProbePending else { return false }
            guard claim.isRunning else { return lastStall.map { claim.probedAt ?? .zero <= $0 } ?? false }
            return now - max(claim.lastActivity, claim.probedAt ?? .zero) >= Self.probeTimeout && !claim.isStalled(at: now)
        }
        for index in probed {
            claims[index].probedAt = now
            claims[index].isProbePending = true
        }
        let namespaces = Set(claims.map(\.namespace))
        self.lastStart = self.lastStart.filter { namespaces.contains($0.key) }
        var running = claims.count(where: \.isRunning)
        var started: [Int] = []
        while running - stalledAt.count < self.limit {
            let candidates = claims.indices.filter { !claims[$0].isRunning && running < self.maxRunning(with: claims[$0]) }
            guard let next = candidates.min(by: { self.rank(claims[$0]) < self.rank(claims[$1]) }) else { break }
            claims[next].isRunning = true
            claims[next].lastActivity = now
            self.starts += 1
            self.lastStart[claims[next].namespace] = self.starts
            started.append(next)
            running += 1
        }
        return (started, probed)
    }

    /// How many jobs may run once this one has started. Stalled jobs count, since they keep their memory and disk space. Jobs
    /// whose stores hang start too, so that they fail and are reported, but they leave room for the others.
    private func maxRunning(with claim: Claim) -> Int {
        guard self.limit < .max, !claim.isProbePending else { return self.limit }
        return self.limit * (claim.isStoreSlow ? 2 : 4)
    }

    private func rank(_ claim: Claim) -> (Int, Int) {
        (claim.isProbePending || claim.isStoreSlow ? 1 : 0, self.lastStart[claim.namespace] ?? 0)
    }
}
