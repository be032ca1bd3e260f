package import Backups
package import Platform
internal import WALArchive

/// The result of replaying a part of a WAL archive onto a snapshot.
package struct ReplayResult: Sendable, Hashable {
    /// The revision that was reached, and a time by which it had been written; nil if nothing records one.
    package var revision: Int64
    package var writtenBy: Timestamp?
}

/// Verifies backups by doing what a restore would do, in a scratch directory. Every call blocks; the store is only read.
package struct StoreVerification: Sendable {
    /// With everything that was found.
    package let catalog: BackupCatalog
    /// Everything that is damaged or missing: a sentence each.
    package private(set) var problems: [String] = []
    /// Why each encrypted file could not be opened: a sentence each. Only the stored bytes of those were checked.
    package private(set) var unopened: [String] = []
    /// The last revision that can be restored of each timeline, by its cluster id.
    package private(set) var ends: [String: ReplayResult] = [:]
    /// The timelines whose newest WAL could not be decrypted. Their ``ends`` are only those of their newest snapshots.
    package private(set) var unreplayed: Set<String> = []

    /// Reads every snapshot and every segment, and replays each continuous range of the archive from its oldest snapshot.
    /// - Parameter scratch: A path that does not exist. Nothing is left there.
    /// - Throws: If a file cannot be read, or the scratch space is full. Neither says anything about the backups.
    package init(_ source: BackupSource, scratch: String, disk: any Disk, progress: ProgressReport? = nil) throws(RecoveryError)
    {
        var reader = CatalogReader(source, disk: disk, progress: progress)
        if let unreadable = reader.unreadableRoots.first { throw RecoveryError(unreadable) }
        if let notice = reader.catalog.coldStorageNotice { throw RecoveryError(.disk, "", notice) }
        reader.verifiesAllFiles = true
        var trials = ArchiveTrials(scratch: scratch)
        // The download of a snapshot is kept only until the next one is read, so each replay follows the check of its own.
        for timeline in reader.catalog.timelines {
            for range in timeline.ranges { try Self.replayListed(range, of: timeline.clusterID, &trials, &reader) }
        }
        try reader.check(reader.catalog.usableSnapshots)
        try reader.verify(reader.contents.segments)
        self.catalog = reader.catalog
        self.problems =
            source.notes + reader.results.damagedSnapshots.sorted { $0.key < $1.key }.map { "\($0.key): \($0.value)" }
        // Snapshots of other tools never had a manifest.
        let own = source.snapshots.filter { $0.hasManifest || $0.uri.hasSuffix(".snapshot") }
        let paths = try own.map { snapshot throws(RecoveryError) in try snapshot.path }
        // The source may have only a copy of a manifest, from the store's index.
        let areStored = try RecoveryError.inStore { () throws(BackupError) in
            try ConcurrentReads.map(paths, in: paths.first ?? "") { path throws(BackupError) in
                try SnapshotManifest.beside(path, disk: disk) != nil
            }
        }
        for (snapshot, isStored) in zip(own, areStored) where !isStored || !snapshot.hasManifest {
            self.problems.append("\(snapshot.name): its manifest is missing or damaged")
        }
        for segment in reader.contents.segments {
            if case .damaged(let cause)? = segment.origin { self.problems.append(cause) }
            if let damage = segment.damage {
                self.problems.append("\(segment.path): \(damage.reason)")
            } else if segment.lacksTimes {
                self.problems.append("\(segment.path): its timestamps are damaged or missing")
            }
        }
        self.unopened = reader.unopened.sorted { $0.key < $1.key }.map(\.value.description)
        for timeline in self.catalog.timelines { try self.replay(timeline, trials, reader) }
    }

    /// The path from a snapshot of a range, or from its first entry, to its end.
    private static func path(
        through range: Timeline.WALRange, of timeline: Timeline, from snapshot: SnapshotManifest?
    ) -> RecoveryPath {
        var path = timeline.path(from: snapshot)
        path.segments = range.segments.filter { $0.last >= snapshot?.lastEntry ?? 0 }
        return path
    }

    /// The longest path through a range; nil if there is nothing to replay it onto.
    private static func path(through range: Timeline.WALRange, of timeline: Timeline, _ reader: CatalogReader) -> RecoveryPath?
    {
        guard range.needsNoSnapshot || !range.snapshots.isEmpty else { return nil }
        let path = Self.path(through: range, of: timeline, from: range.needsNoSnapshot ? nil : range.snapshots.first)
        // The earlier timeline may be encrypted for a key that is no longer in use.
        guard let snapshot = range.snapshots.first, let base = path.rebuiltBase,
            reader.missingIdentity(along: base.parent) != nil
        else { return path }
        return Self.path(through: range, of: timeline, from: snapshot)
    }

    /// The HashKV that an external cluster reported last within a range.
    private static func hash(in range: Timeline.WALRange, of timeline: Timeline) -> MemberHash? {
        timeline.unit == .revisions ? range.snapshots.last?.labels.memberHash : nil
    }

    /// See ``ArchiveTrials/replayListed(_:expecting:_:)``.
    private static func replayListed(
        _ listed: Timeline.WALRange, of clusterID: String, _ trials: inout ArchiveTrials, _ reader: inout CatalogReader
    ) throws(RecoveryError) {
        func choose() -> (path: RecoveryPath, hash: MemberHash?)? {
            guard let timeline = reader.catalog[clusterID],
                let range = timeline.ranges.first(where: { $0.after == listed.after })
            else { return nil }
            return Self.path(through: range, of: timeline, reader).map { ($0, Self.hash(in: range, of: timeline)) }
        }
        while let (path, hash) = choose() {
            if let snapshot = path.firstSnapshot, try reader.check(snapshot) { continue }
            guard reader.missingIdentity(along: path) == nil else { return }
            // Only its records show where an open segment ends.
            if try reader.verify(Array(path.segments.suffix(1))) { continue }
            if try reader.dateSnapshots(of: path) { continue }
            return try trials.replayListed(path, expecting: hash, &reader)
        }
    }

    private mutating func replay(_ timeline: Timeline, _ trials: ArchiveTrials, _ reader: CatalogReader) throws(RecoveryError) {
        let newest = timeline.snapshots.last
        self.ends[timeline.clusterID] = newest.map {
            ReplayResult(revision: $0.contents.reached, writtenBy: timeline.time(of: $0).roundedUp)
        }
        for range in timeline.ranges {
            guard let path = Self.path(through: range, of: timeline, reader) else { continue }
            guard reader.missingIdentity(along: path) == nil else {
                if range.last >= newest?.lastEntry ?? 0 { self.unreplayed.insert(timeline.clusterID) }
                continue
            }
            do throws(RecoveryError) {
                let hash = Self.hash(in: range, of: timeline)
                var outcome = try trials.outcome(of: path, expecting: hash, reader)
                // The rows of a rebuilt base are checked with its digest. Its history need not be the members'.
                if path.rebuiltBase != nil, let hash, let snapshot = range.snapshots.first, snapshot.lastEntry < hash.revision {
                    let own = Self.path(through: range, of: timeline, from: snapshot)
                    outcome.mismatch = try trials.outcome(of: own, expecting: hash, reader).mismatch
                }
                if let mismatch = outcome.mismatch {
                    self.problems.append("the WAL archive of timeline \(timeline.clusterID) is wrong: \(mismatch)")
                }
                if range.last >= newest?.lastEntry ?? 0 { self.ends[timeline.clusterID] = outcome.replay }
            } catch {
                guard error.code != .disk else { throw error }
                self.problems.append("the WAL archive of cluster \(timeline.clusterID) cannot be replayed: \(error)")
            }
        }
    }

    /// Verifies the part of the archive from a snapshot to the next one, or to its end.
    /// - Parameter scratch: A path that does not exist; nil to read the records without replaying them.
    /// - Returns: The segments of that part that are damaged, how far the replay came, and why a segment could not be
    ///   decrypted. In that case only the stored bytes were checked.
    package static func checkArchive(
        after snapshot: SnapshotManifest, in source: BackupSource, scratch: String?, expecting hash: MemberHash? = nil,
        disk: any Disk, progress: ProgressReport? = nil
    ) throws(RecoveryError) -> (damaged: [SegmentSummary], replay: ReplayResult?, missingIdentity: RecoveryError?) {
        var reader = CatalogReader(source, disk: disk, progress: progress)
        if let unreadable = reader.unreadableRoots.first { throw RecoveryError(unreadable) }
        func choose(_ catalog: BackupCatalog) -> RecoveryPath? { catalog[snapshot.labels.clusterID]?.path(from: snapshot) }
        var trials = scratch.map(ArchiveTrials.init)
        if trials != nil, let path = try reader.verifiedPath(choose), reader.missingIdentity(along: path) == nil, path.replays {
            try trials?.replayListed(path, expecting: hash, &reader)
            // The replay ends at the first damage, and there may be more.
            _ = try reader.verify(path.segments)
        }
        guard let path = try reader.verifiedPath(readsAll: true, choose) else { return ([], nil, nil) }
        var damaged = reader.contents.segments.filter { $0.isVerified && ($0.damage != nil || $0.lacksTimes) }
        let missing = reader.missingIdentity(along: path)
        guard let trials, missing == nil, path.replays else { return (damaged, nil, missing) }
        let isComplete = path.gap?.cause != .coldArchive && damaged.allSatisfy { $0.damage?.lostThrough == $0.last }
        let outcome = try trials.outcome(of: path, expecting: isComplete ? hash : nil, reader)
        // A hash does not tell which revision is wrong, so the first segment after the snapshot counts as damaged.
        if let mismatch = outcome.mismatch, var segment = path.segments.first(where: { $0.last > snapshot.lastEntry }) {
            segment.damage = .init(mismatch, lostThrough: segment.last)
            segment.last = max(segment.after, snapshot.lastEntry)
            segment.times = nil
            damaged = [segment] + damaged.filter { $0.path != segment.path }
        }
        return (damaged, outcome.replay, nil)
    }
}
