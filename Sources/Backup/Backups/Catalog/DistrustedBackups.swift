package import Platform

/// Keeps a restore from using what came from a member whose data differed from the majority's.
extension [Divergence] {
    static let remedy = "to use it anyway, add --allow-damaged-log (in a spec: allowDamagedLog: true)"

    /// Why each distrusted snapshot is skipped, by its name. An earlier snapshot and the archive may reach the same points.
    package func distrusted(among snapshots: [SnapshotManifest]) -> [String: String] {
        let reasons = snapshots.compactMap { snapshot in
            self.divergence(of: snapshot).map { (snapshot.name, "it \($0.explanation); \(Self.remedy)") }
        }
        return Dictionary(reasons) { $1 }
    }

    func affectingArchive(of timeline: String) -> [Divergence] {
        self.filter { $0.affectsArchive && $0.timelineID == timeline }
    }

    private func divergence(of snapshot: SnapshotManifest) -> Divergence? {
        self.first { $0.affects(snapshot.labels) }
    }

    /// The divergence whose archived revisions the path would replay to reach the target.
    func divergence(along path: RecoveryPath, to target: RestoreTarget) -> Divergence? {
        guard !path.isSnapshotAlone, !path.segments.isEmpty else { return nil }
        let base = Int64(clamping: path.snapshot?.lastEntry ?? 0)
        return self.affectingArchive(of: path.clusterID).first { divergence in
            let trusted = Swift.max(base, divergence.agreedRevision)
            switch target {
            case .revision(let revision): return revision > trusted
            // The member may have failed transactions that the majority applied, so even an archive without entries can be wrong.
            case .time(let time): return time != path.snapshotTime && time > divergence.trustedUntil
            case .latest, .beforeDelete: return Int64(clamping: path.lastEntry) > trusted
            }
        }
    }

    /// Sentences about the distrusted backups that a path reads.
    package func warnings(along path: RecoveryPath, to target: RestoreTarget) -> [String] {
        var warnings: [String] = []
        if let snapshot = path.snapshot, let divergence = self.divergence(of: snapshot) {
            warnings.append("the snapshot \(snapshot.name) \(divergence.explanation)")
        }
        if let divergence = self.divergence(along: path, to: target) {
            warnings.append("the end of the archive may lack writes, or have wrong ones: it \(divergence.explanation)")
        }
        return warnings
    }
}
