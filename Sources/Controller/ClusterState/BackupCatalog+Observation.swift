package import Backups
internal import Platform
package import Resources

extension BackupCatalog {
    /// The catalog of a cluster's backup store, from an observation and the verification results in the status.
    /// - Parameter includesSpool: Whether to count entries that only the controller's host has, as a restore does.
    package init(_ observed: ObservedCluster, _ status: EtcdClusterStatus, includesSpool: Bool = false) {
        var segments = observed.archives.segments
        if let archive = observed.archive, archive.clusterID == status.currentTimeline {
            // With a bucket, the observation is of what the bucket has.
            let isInBucket = archive.spool != nil && observed.snapshots?.snapshots.last?.uri.hasPrefix("file:") != true
            func isOwn(_ segment: SegmentSummary) -> Bool {
                segment.clusterID == archive.clusterID && (!isInBucket || SnapshotLocation.isInBucket(segment.directory))
            }
            // Pieces that were uploaded after a damaged one since the listing cannot be read either.
            if !includesSpool, archive.spool != nil,
                let open = segments.filter(isOwn).max(by: { ($0.after, $0.name) < ($1.after, $1.name) }),
                open.after >= archive.base.index, let lost = open.damage?.lostThrough, let place = segments.firstIndex(of: open)
            {
                segments[place].damage?.lostThrough = max(lost, archive.position.index)
            }
            let own = segments.filter(isOwn)
            segments += archive.summary(after: own).map { [$0] } ?? []
        }
        if includesSpool, let spool = observed.archive?.spool, spool.clusterID == status.currentTimeline {
            let own = segments.filter { $0.clusterID == spool.clusterID }
            // Before the bucket has told what it has, the spool begins with the snapshots.
            let after = own.map(\.last).max() ?? 0
            segments.append(SegmentSummary(live: spool.clusterID, after, spool.position.index, until: spool.completeUntil))
        }
        let contents = StoreContents(snapshots: observed.snapshots?.snapshots ?? [], segments: segments)
        self.init(contents, status.backup.verification?.results(for: segments) ?? VerificationResults())
    }
}

extension ArchiveObservation {
    /// What was archived since the store was listed, as one segment; nil if the archive has not been complete yet.
    fileprivate func summary(after listed: [SegmentSummary]) -> SegmentSummary? {
        guard let until = self.completeUntil else { return nil }
        // It must not cover what the listing found to be lost.
        let known = listed.map { max($0.last, $0.damage.map { $0.lostThrough ?? self.position.index } ?? 0) }.max() ?? 0
        var summary = SegmentSummary(live: self.clusterID, max(known, self.base.index), self.position.index, until: until)
        if let proof = self.proof { summary.seenAt[proof.index] = proof.time }
        return summary
    }
}

extension SegmentSummary {
    /// Entries that the controller has archived, and that no listing has shown yet.
    fileprivate init(live clusterID: String, _ after: UInt64, _ last: UInt64, until: Timestamp?) {
        self.init(directory: "", name: "", clusterID: clusterID, after: after, last: max(after, last))
        self.times = until.map { $0...$0 }
    }

}

extension VerificationStatus {
    /// The paths of the segments that verification found damaged.
    package var damagedSegmentPaths: Set<String> { Set(self.proofs.flatMap(\.damagedSegments).map(\.path)) }

    /// The damage that the last verification of each snapshot found.
    package func results(for segments: [SegmentSummary]) -> VerificationResults {
        var results = VerificationResults()
        for proof in self.proofs {
            if proof.result == .damaged { results.damagedSnapshots[proof.snapshot] = proof.message }
            for found in proof.damagedSegments {
                guard var segment = segments.first(where: { $0.path == found.path }) else { continue }
                let last = UInt64(clamping: found.lastEntry)
                if let lost = found.lostThrough {
                    segment.damage = .init(found.message, lostThrough: max(UInt64(clamping: lost), segment.last))
                    segment.last = max(segment.after, last)
                } else {
                    segment.lacksTimes = true
                }
                segment.times = found.lastTime.map { min($0, segment.times?.lowerBound ?? $0)...$0 }
                segment.seenAt = segment.seenAt.filter { $0.key <= last }
                results.damagedSegments.append(segment)
            }
        }
        return results
    }
}
