internal import Backups
internal import Domain
internal import Platform

/// Keeps a restore from using what came from a member whose data differed from the majority's.
struct DistrustedBackups {
    private static let remedy = "to use it anyway, add --allow-damaged-log (in a spec: allowDamagedLog: true)"

    private let snapshots: [SnapshotManifest]
    private let divergences: [Divergence]

    init(_ snapshots: [SnapshotManifest]) {
        self.snapshots = snapshots
        self.divergences = snapshots.divergences
    }

    /// Why each distrusted snapshot is skipped, by its name. An earlier snapshot and the archive may reach the same points.
    var skippedSnapshots: [String: String] {
        var reasons: [String: String] = [:]
        for snapshot in self.snapshots {
            guard let divergence = self.divergence(of: snapshot) else { continue }
            reasons[snapshot.name] = "it \(divergence.explanation); \(Self.remedy)"
        }
        return reasons
    }

    private func divergence(of snapshot: SnapshotManifest) -> Divergence? {
        self.divergences.first { $0.affects(snapshot.labels) }
    }

    /// The divergence whose archived revisions the path would replay to reach the target.
    private func divergence(along path: RecoveryPath, to target: RestoreTarget) -> Divergence? {
        guard !path.isSnapshotAlone, !path.segments.isEmpty else { return nil }
        let base = Int64(clamping: path.snapshot?.lastEntry ?? 0)
        return self.divergences.first { divergence in
            guard divergence.affectsArchive, divergence.timelineID == path.clusterID else { return false }
            let trusted = max(base, divergence.agreedRevision)
            switch target {
            case .revision(let revision): return revision > trusted
            // The member may have failed transactions that the majority applied, so even an archive without entries can be wrong.
            case .time(let time): return time != path.snapshotTime && divergence.agreedAt.map { time > $0 } ?? true
            case .latest, .beforeDelete: return Int64(clamping: path.lastEntry) > trusted
            }
        }
    }

    /// Sentences about the distrusted backups that a path reads.
    func warnings(along path: RecoveryPath, to target: RestoreTarget) -> [String] {
        var warnings: [String] = []
        if let snapshot = path.snapshot, let divergence = self.divergence(of: snapshot) {
            warnings.append("the snapshot \(snapshot.name) \(divergence.explanation)")
        }
        if let divergence = self.divergence(along: path, to: target) {
            warnings.append("the end of the archive may lack writes, or have wrong ones: it \(divergence.explanation)")
        }
        return warnings
    }

    /// Refuses a target that only distrusted revisions reach.
    func requireTrustedArchive(along path: RecoveryPath, to target: RestoreTarget) throws(RecoveryError) {
        guard let divergence = self.divergence(along: path, to: target) else { return }
        throw RecoveryError(
            .refused, "",
            "the archive of that point may lack writes, or have wrong ones: it \(divergence.explanation). Restore a point "
                + "outside that period or, \(Self.remedy)")
    }
}
