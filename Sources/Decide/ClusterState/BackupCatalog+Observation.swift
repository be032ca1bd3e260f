package import Backups
package import Platform
package import Resources

extension BackupCatalog {
    /// The catalog of a cluster's backup store, from an observation and the verification results in the status.
    /// - Parameter includesSpool: Whether to count entries that only the controller's host has, as a restore does.
    package init(_ observed: ObservedCluster, _ status: EtcdClusterStatus, includesSpool: Bool = false) {
        var segments = observed.archives.segments
        if let resized = observed.archive?.resizedFiles, !resized.isEmpty {
            for place in segments.indices { segments[place].addDamage(of: resized) }
        }
        if var archive = observed.archive, archive.clusterID == status.currentTimeline {
            // The next time mark may never be stored, and another controller could not restore the times before it.
            if !includesSpool, observed.storeTrouble != nil || archive.failure != nil, let marked = archive.markedUntil {
                archive.completeUntil = archive.completeUntil.map { min($0, marked) }
            }
            // Retention may have removed the first entries since the listing, and the time marks that dated a snapshot.
            if archive.base.index > 0, !observed.archives.isCurrent {
                for place in segments.indices where segments[place].clusterID == archive.clusterID && segments[place].last > 0 {
                    segments[place].after = max(segments[place].after, 1)
                    let first = segments[place].origin?.origin?.baseEntry ?? TimelineOrigin.entry
                    if archive.base.index > first { segments[place].origin = nil }
                    segments[place].seenAt = segments[place].seenAt.filter { $0.key != archive.base.index }
                }
            }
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
            let undated = observed.archives.isCurrent ? [] : observed.snapshots?.snapshots ?? []
            segments += archive.summary(after: own, dating: undated).map { [$0] } ?? []
        }
        if includesSpool, let spool = observed.archive?.spool, spool.clusterID == status.currentTimeline {
            let own = segments.filter { $0.clusterID == spool.clusterID }
            // Before the bucket has told what it has, the spool begins with the snapshots. After a gap, it begins later
            // than the store ends.
            let after = own.map { max($0.last, spool.base) }.max() ?? 0
            var live = SegmentSummary(live: spool.clusterID, after, spool.position.index, name: "2-spool")
            live.addTimes(from: observed.archive?.runStart, until: spool.completeUntil)
            segments.append(live)
        }
        let contents = StoreContents(snapshots: observed.snapshots?.snapshots ?? [], segments: segments)
        self.init(contents, status.backup.verification?.results(for: segments) ?? VerificationResults())
    }
}

extension ArchiveObservation {
    /// What was archived since the store was listed, as one segment; nil if the archive has not been complete yet.
    /// - Parameter snapshots: Those that the next listing may date. Until then, each that ends in this segment gets the
    ///   latest time that it can have, because a restore refuses the time between its start and the mark of its last entry.
    fileprivate func summary(after listed: [SegmentSummary], dating snapshots: [SnapshotManifest]) -> SegmentSummary? {
        guard let until = self.completeUntil else { return nil }
        // It must not cover what the listing found to be lost.
        let known = listed.map { max($0.last, $0.damage.map { $0.lostThrough ?? self.position.index } ?? 0) }.max() ?? 0
        var summary = SegmentSummary(live: self.clusterID, max(known, self.base.index), self.position.index, name: "1-store")
        summary.addTimes(from: self.runStart, until: until)
        for index in snapshots.filter({ $0.labels.clusterID == self.clusterID }).map(\.lastEntry)
        where summary.after < index && index <= summary.last {
            summary.seenAt[index] = self.runStart.flatMap { $0.index >= index ? min($0.time, until) : nil } ?? until
        }
        return summary
    }
}

extension SegmentSummary {
    /// Entries that the controller has archived, and that no listing has shown yet.
    /// - Parameter name: Orders summaries of the same entries.
    fileprivate init(live clusterID: String, _ after: UInt64, _ last: UInt64, name: String) {
        self.init(directory: "", name: name, clusterID: clusterID, after: after, last: max(after, last))
    }

    /// A listing does not show that a file was truncated. Only verification finds out how much of it can still be read.
    fileprivate mutating func addDamage(of resized: Set<String>) {
        if resized.contains(self.path), !self.isVerified {
            self.damage = .init("it no longer has the size that it was written with", lostThrough: self.last)
            self.last = self.after
            self.runs = []
            self.seenAt = [:]
        } else if resized.contains(self.path + ".times") {
            // The runs may be remembered from before. The dates of snapshots are read with each listing.
            self.lacksTimes = true
            self.runs = []

        }
    }

    /// Drops the time marks after the last one that verification could use.
    fileprivate mutating func endTimes(at time: Timestamp?) {
        guard let time, !self.runs.isEmpty else {
            self.times = time.map { $0...$0 }
            return
        }
        self.runs = self.runs.filter { $0.first.time <= time && $0.first.index <= self.last }.map { run in
            var run = run
            run.last = TimeMark(index: min(run.last.index, self.last), time: min(run.last.time, time))
            return run
        }
    }

    /// Covers only the archiver's newest run of time marks: an outage or a jump of the clock came before it.
    fileprivate mutating func addTimes(from start: TimeMark?, until: Timestamp?) {
        guard let until else { return }
        self.times = until...until
        guard let start else { return }
        var run = TimeRun(start)
        run.last = TimeMark(index: self.last, time: until)
        self.runs = start.index <= self.last && start.time <= until ? [run] : []
        self.lacksTimes = self.runs.isEmpty
    }
}

extension ObservedCluster {
    /// The paths of the segments that are known to be damaged, although a listing does not show it.
    package func damagedSegmentPaths(_ status: EtcdClusterStatus) -> Set<String> {
        let resized = (self.archive?.resizedFiles ?? []).map { $0.hasSuffix(".times") ? String($0.dropLast(6)) : $0 }
        return (status.backup.verification?.damagedSegmentPaths ?? []).union(resized)
    }
}

extension VerificationStatus {
    /// The results that a writer left in a store; nil if there are none, or they cannot be read.
    package init?(_ record: VerificationRecord?) {
        guard let document = record?.results, let recorded = try? VerificationStatus(document: document) else { return nil }
        self = recorded
    }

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
                segment.endTimes(at: found.lastTime)
                segment.seenAt = segment.seenAt.filter { index, time in
                    index <= last && found.lastTime.map { time <= $0 } == true
                }
                results.damagedSegments.append(segment)
            }
        }
        return results
    }
}

extension SnapshotVerification {
    package init(_ manifest: SnapshotManifest, _ result: Result, at time: Timestamp) {
        self.init(
            snapshot: manifest.name, number: manifest.number, takenAt: manifest.labels.takenAt,
            revision: manifest.contents.reached, result: result, time: time)
    }
}
