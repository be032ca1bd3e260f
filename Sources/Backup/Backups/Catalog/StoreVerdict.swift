internal import Domain
package import Platform

/// What a backup store offers, and whether its latest point and its pinned snapshots can be restored. It reads no file.
package struct StoreVerdict {
    private let planner: RestorePlanner
    /// Why the latest point or a pinned snapshot cannot be restored without further flags.
    package private(set) var failures: [String] = []

    /// Without the snapshots that a restore does not trust.
    package var catalog: BackupCatalog { self.planner.catalog }
    /// The files of the latest point, even if its restore is refused; nil if there are none.
    package var path: RecoveryPath? { self.catalog.paths(to: .latest).first }

    /// - Parameter cluster: The name of the cluster to assess, in a store that several share.
    package init(_ contents: StoreContents, _ results: VerificationResults, cluster: String? = nil) {
        var (contents, results) = (contents, results)
        if let cluster {
            contents.pinned.subtract(contents.snapshots.filter { $0.labels.cluster != cluster }.map(\.name))
            contents.snapshots.removeAll { $0.labels.cluster != cluster }
            let timelines = Set(contents.snapshots.map(\.labels.clusterID))
            contents.segments.removeAll { !timelines.contains($0.clusterID) }
        }
        let divergences = contents.snapshots.divergences
        results.damagedSnapshots.merge(divergences.distrusted(among: contents.snapshots)) { found, _ in found }
        self.planner = RestorePlanner(BackupCatalog(contents, results), current: nil, divergences: divergences)
        do { _ = try self.planner.plan(to: .latest) } catch {
            let nothing = "nothing can be restored" + (self.catalog.coldStorageNotice.map { ": \($0)" } ?? "")
            self.failures = [self.path == nil ? nothing : "a restore of the latest point would be refused: \(error.message)"]
        }
        for name in contents.pinned.subtracting(self.catalog.usableSnapshots.map(\.name)).sorted() {
            let cold = contents.snapshots.first { $0.name == name }?.coldStorageClass.map { "it is in cold storage (\($0))" }
            let reason = results.damagedSnapshots[name] ?? cold ?? "it is missing, or has no intact manifest"
            self.failures.append("the pinned snapshot \(name) cannot be restored: \(reason)")
        }
    }

    /// The times that can be restored from a timeline of ``catalog``, oldest first.
    package func windows(of timeline: Timeline) -> [ClosedRange<Timestamp>] {
        var planner = self.planner
        planner.timeline = timeline.clusterID
        return timeline.ranges.flatMap { planner.periods(of: $0, timeline) }.map(\.times)
    }
}
