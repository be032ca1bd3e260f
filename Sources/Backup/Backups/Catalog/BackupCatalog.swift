package import Platform

/// What can be restored from a backup store: a pure function of the store's contents and the verification results.
///
/// `quorate backups`, the conditions, retention, verification, restore plans and `restore-files` all use it, so they agree.
/// A copy of a store has the same catalog: file modification times count only for a snapshot that has no manifest and that no
/// archive has seen.
package struct BackupCatalog: Sendable, Hashable {
    /// Oldest first.
    package private(set) var timelines: [Timeline]
    /// The snapshots of all timelines that are neither known to be damaged nor in cold storage, oldest first.
    package private(set) var usableSnapshots: [SnapshotManifest]
    /// The snapshots that retention counts: the usable ones and those in cold storage, oldest first.
    package let intactSnapshots: [SnapshotManifest]
    /// The timelines as they are once everything is restored from cold storage; empty if nothing is there.
    private let restoredTimelines: [Timeline]
    /// See ``VerificationResults/damagedSnapshots``.
    private(set) var damageReasons: [String: String]

    package init(_ contents: StoreContents, _ results: VerificationResults = VerificationResults()) {
        let verified = Dictionary(results.damagedSegments.map { ($0.path, $0) }) { $1 }
        let segments = contents.segments.map { $0.isVerified || verified.isEmpty ? $0 : verified[$0.path] ?? $0 }
        let hasCold =
            contents.snapshots.contains { $0.coldStorageClass != nil } || segments.contains { $0.coldStorageClass != nil }
        self.timelines = Self.timelines(contents.snapshots, hasCold ? segments.withoutColdEntries : segments, results)
        self.restoredTimelines = hasCold ? Self.timelines(contents.snapshots.map(\.ignoringColdStorage), segments, results) : []
        self.damageReasons = results.damagedSnapshots
        self.intactSnapshots = contents.snapshots.filter { results.damagedSnapshots[$0.name] == nil }
        self.usableSnapshots = self.intactSnapshots.filter { $0.coldStorageClass == nil }
    }

    private static func timelines(
        _ snapshots: [SnapshotManifest], _ segments: [SegmentSummary], _ results: VerificationResults
    ) -> [Timeline] {
        let segmentsByID = Dictionary(grouping: segments, by: \.clusterID)
        let snapshotsByID = Dictionary(grouping: snapshots, by: \.labels.clusterID)
        var seen: Set<String> = []
        let chain = snapshots.filter(\.hasManifest).map(\.labels.clusterID)
        let ids = (chain + snapshotsByID.keys.sorted() + segmentsByID.keys.sorted()).filter { seen.insert($0).inserted }
        let all = ids.map { id in
            Timeline(id, snapshotsByID[id] ?? [], segmentsByID[id] ?? [], damaged: results.damagedSnapshots)
        }
        // Manifests form a chain, which no clock affects. Only timelines outside of it are placed by time or revision.
        var timelines = all.filter(\.isChained)
        for timeline in all where !timeline.isChained {
            timelines.insert(timeline, at: timelines.firstIndex { timeline.precedes($0) } ?? timelines.endIndex)
        }
        return timelines.withRebuiltBases()
    }

    /// The catalog as a restore sees it: what came from a member whose data differed counts as damaged.
    package func distrusting(_ divergences: [Divergence]) -> BackupCatalog {
        let reasons = divergences.distrusted(among: self.usableSnapshots)
        guard !reasons.isEmpty else { return self }
        var catalog = self
        let damaged = self.damageReasons.merging(reasons) { found, _ in found }
        catalog.damageReasons = damaged
        catalog.usableSnapshots.removeAll { reasons[$0.name] != nil }
        catalog.timelines = self.timelines.map { Timeline($0.clusterID, $0.allSnapshots, $0.segments, damaged: damaged) }
            .withRebuiltBases()
        return catalog
    }

    /// Why restores do not use the snapshot with this name; nil if they do, or the catalog does not have it.
    package func unusableReason(of name: String) -> String? {
        self.damageReasons[name]
            ?? self.timelines.flatMap(\.coldSnapshots).first { $0.name == name }?.coldStorageClass.map {
                "it is in the storage class \($0)"
            }
    }

    /// The timeline of an etcd cluster, by the cluster's hexadecimal id.
    package subscript(clusterID: String?) -> Timeline? { self.timelines.first { $0.clusterID == clusterID } }

    /// Which intact snapshots stay, and why; oldest first. Damaged snapshots are neither counted nor removed.
    ///
    /// Retention promises every restorable point from the oldest kept snapshot on. After a gap or a restore, the archive can be
    /// replayed only from a later snapshot, so the first one of each such range stays too.
    package func verdicts(of retention: Retention) -> [Retention.Verdict] { self.verdicts(of: retention, pinned: []) }

    /// - Parameter pinned: The names of the snapshots that stay in any case.
    package func verdicts(of retention: Retention, pinned: Set<String>) -> [Retention.Verdict] {
        var verdicts = retention.verdicts(on: self.intactSnapshots, pinned: pinned)
        // Snapshots in cold storage must not displace the last one that can be read.
        if let last = verdicts.lastIndex(where: { $0.snapshot.coldStorageClass == nil }), !verdicts[last].isKept {
            verdicts[last].reasons = [.newest]
        }
        guard let oldest = verdicts.firstIndex(where: \.keepsWAL) else { return verdicts }
        let anchors = Set((self.timelines + self.restoredTimelines).flatMap(\.ranges).compactMap { $0.snapshots.first?.uri })
        for place in verdicts.indices[oldest...] where !verdicts[place].isKept {
            if anchors.contains(verdicts[place].snapshot.uri) { verdicts[place].reasons = [.recoveryWindow] }
        }
        if let uri = self.borrowedSnapshotURI, let place = verdicts.firstIndex(where: { $0.snapshot.uri == uri && !$0.isKept })
        {
            verdicts[place].reasons = [.recoveryWindow]
        }
        return verdicts
    }
}
