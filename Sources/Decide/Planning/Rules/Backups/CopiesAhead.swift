internal import Backups
internal import ClusterState
internal import Platform
internal import Resources

/// A copy gets the WAL while the first store is down, so it may have writes that a default restore lacks.
extension RuleContext {
    /// How far a copy may routinely seem ahead, besides `archive.maxLag`. An idle cluster has only one time mark a minute.
    private static var routineLead: Duration { .seconds(70) }
    /// How long a new cluster waits for a copy that neither responds nor fails.
    private static var copyListingTimeout: Duration { .seconds(60) }

    /// The copy that reaches furthest beyond these snapshots of the first store and their WAL.
    func copyAhead(of snapshots: [SnapshotManifest]) -> (location: CopyLocation, time: Timestamp, lead: Duration)? {
        var observed = self.input.observed
        observed.snapshots?.snapshots = snapshots
        guard !observed.copies.isEmpty, let first = BackupEnd(BackupCatalog(observed, self.status, includesSpool: true)) else {
            return nil
        }
        var best: (location: CopyLocation, time: Timestamp, lead: Duration)?
        for location in ClusterPaths(self.cluster).copies {
            guard var copy = observed.copies.first(where: { $0.name == location.name }), let listing = copy.snapshots else {
                continue
            }
            let related = (listing.snapshots + listing.others).filter {
                $0.labels.cluster == self.name
                    && ([$0.labels.clusterID] + $0.labels.ancestorClusterIDs).contains(first.snapshotClusterID)
            }
            copy.snapshots?.snapshots = related.oldestFirst
            guard let end = BackupEnd(copy.catalog(self.status)), end.isAhead(of: first) else { continue }
            if best.map({ end.time > $0.time }) ?? true { best = (location, end.time, end.time - first.time) }
        }
        return best
    }

    /// Why `mode: Auto` must not restore these snapshots of the first store yet; nil if it may.
    func copiesWait(before snapshots: [SnapshotManifest]) -> InitialData? {
        let observed = self.input.observed
        for copy in observed.copies where copy.snapshots == nil && copy.failure == nil {
            guard let since = copy.observedSince, (.zero..<Self.copyListingTimeout).contains(self.now - since) else { continue }
            return .undecided(
                why: "its copy \(copy.name) may have later writes than its backup store, and has not been listed yet",
                until: "the copy responds or fails, or a minute has passed")
        }
        let allowance = Self.routineLead + (self.spec.backup?.archive?.maxLag ?? .zero)
        guard let ahead = self.copyAhead(of: snapshots), ahead.lead > allowance else { return nil }
        let copy = UserAction.restore(from: ahead.location.store.path)
        guard observed.archives.isCurrent else {
            return .undecided(
                why: "its WAL archive must be compared with the copy \(ahead.location.name), and "
                    + (observed.archives.failure.map { "cannot be listed: \($0)" } ?? "has not been listed yet"),
                until: "it is listed; or you \(self.cluster.howTo(copy, "choose the copy with "))")
        }
        return .undecided(
            why: "its copy \(ahead.location.name) has writes that its backup store lacks, and ends "
                + "\(ahead.lead.components.seconds) s later, at \(ahead.time)",
            until: "you decide. To restore them: \(self.cluster.howTo(copy)). To lose them: "
                + self.cluster.howTo(.restore(from: self.storePath)))
    }
}
