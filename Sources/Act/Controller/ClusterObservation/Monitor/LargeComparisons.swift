internal import Backups
internal import ClusterState
internal import Platform

/// Chooses how to compare etcd members that are too large to scan, and when.
///
/// The hashes of compactions cost the members nothing, so each compaction is compared, once the next has happened. Where that
/// yields nothing, their snapshots are hashed instead. For example, Kubernetes compacts to 100 at 12:00, and to 200 at 12:05.
/// A poll then finds 200, and asks for the hashes of 100.
struct LargeComparisons: Sendable {
    /// How often a voter is asked for a new compaction, which takes one read of a missing key.
    static let pollInterval = Duration.seconds(10)
    /// How long stored hashes are waited for: three of kube-apiserver's compactions.
    private static let storedHashTimeout = Duration.seconds(900)
    private static let maxSamples = 1_024

    /// A stored hash vouches only for the writes up to its revision, and for the data as it was during the compaction.
    private struct Compaction {
        var revision: Int64 = 0
        /// A time before both; nil if none is known.
        var time: Timestamp?
    }

    /// The last compaction that was seen; its revision is 0 if there is none.
    private var last = Compaction()
    /// The one before it, until its hashes have been compared.
    private var pending: Compaction?
    /// When the cluster had which revision, oldest first.
    private var samples: [(revision: Int64, time: Timestamp)] = []
    /// The uptime from which snapshots are hashed; nil before the first poll, and zero to ask for them at once.
    var snapshotsDueAt: Duration?
    /// The last comparison that did not fail, and how many in a row had its verdict.
    private var evidence: (comparison: DataComparison, count: Int)?

    /// - Parameter observedAt: When the observation of the voters began.
    /// - Returns: Nil if nothing was compared.
    mutating func poll(
        _ voters: [VoterHashes.Voter], _ number: Int, at revision: Int64, observedAt: Timestamp?, _ hashes: VoterHashes,
        clock: any WallClock
    ) async -> DataComparison? {
        // The cluster was restored to an earlier revision.
        if voters.allSatisfy({ $0.revision < self.last.revision }) { self = LargeComparisons() }
        if voters.allSatisfy(\.mayStoreHashes) { await self.findCompaction(at: voters[0], hashes) }
        self.addSample(revision, at: observedAt)
        let start = clock.uptime()
        var dueAt = self.snapshotsDueAt ?? start + (self.last.revision > 0 ? Self.storedHashTimeout : .zero)
        defer { self.snapshotsDueAt = dueAt }

        // An older hash must not overrule what snapshots have shown since.
        if let pending, pending.revision > self.evidence?.comparison.revision ?? 0,
            var stored = await hashes.compareStored(voters, number, ofCompaction: pending.revision)
        {
            self.pending = nil
            stored.observedAt = pending.time
            // Snapshots that were asked for must cover later writes than this hash does.
            if self.record(stored), dueAt > .zero { dueAt = max(dueAt, start + Self.storedHashTimeout) }
            return stored
        }
        // A member that differed is reported until its replacement has been compared.
        if let known = self.evidence?.comparison, known.verdict != .same, !known.covers(voters) {
            self.evidence = nil
            dueAt = start
        }
        guard voters.count > 1, start >= dueAt else { return nil }
        var comparison = await hashes.compareBySnapshots(voters, number, at: revision)
        comparison.observedAt = observedAt
        let isSuspicion = self.record(comparison) && comparison.verdict != .same && self.evidence?.count ?? 0 < DataCheck.proof
        let (end, rest) = (clock.uptime(), comparison.failure == nil ? DataWatch.rest : DataWatch.retryRest)
        dueAt = isSuspicion ? end : end + max(DataWatch.interval, (end - start) * rest)
        return comparison
    }

    private mutating func findCompaction(at voter: VoterHashes.Voter, _ hashes: VoterHashes) async {
        // The voter may have compacted beyond the revision that it was observed with. The result is then no compaction's
        // revision, so its hash is refused, and the next poll finds the right one.
        let found = try? await HashScan.lastCompaction(after: self.last.revision, through: voter.revision) {
            guard let isCompacted = await hashes.isCompacted(voter, $0) else { throw CancellationError() }
            return isCompacted
        }
        guard let found else { return }
        self.pending = self.last
        self.last = Compaction(revision: found, time: self.samples.last { $0.revision <= found }?.time)
        self.samples.removeFirst(self.samples.lastIndex { $0.revision <= found } ?? 0)
    }

    private mutating func addSample(_ revision: Int64, at time: Timestamp?) {
        guard let time else { return }
        if self.samples.count >= Self.maxSamples {
            self.samples = stride(from: 0, to: self.samples.count, by: 2).map { self.samples[$0] }
        }
        self.samples.append((revision, time))
    }

    /// - Returns: Whether it has a verdict.
    private mutating func record(_ comparison: DataComparison) -> Bool {
        guard let verdict = comparison.verdict else { return false }
        self.evidence = (comparison, self.evidence.map { $0.comparison.verdict == verdict ? $0.count + 1 : 1 } ?? 1)
        return true
    }
}

extension DataComparison {
    /// Whether it has a hash of each of these voters, and of no other.
    func covers(_ voters: [VoterHashes.Voter]) -> Bool { Set(self.hashes.keys) == Set(voters.map(\.id)) }
}
