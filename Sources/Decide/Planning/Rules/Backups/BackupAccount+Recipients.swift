internal import Backups
package import ClusterState
internal import Platform
package import Resources

extension BackupAccount {
    /// The recipients of the first store and of each copy; empty if the cluster is not known to use encryption.
    /// - Parameter isArchiveListed: Whether the input has a current listing of the first store's WAL archive.
    package static func recipients(_ input: DecisionInput, isArchiveListed: Bool) -> [StoreRecipients] {
        func row(_ copy: String?, _ listing: SnapshotListing?, _ segments: [SegmentSummary]?) -> StoreRecipients {
            var row = StoreRecipients(copy: copy)
            // A volume that is not mounted looks empty.
            guard let listing, listing.conflict != .missing else { return row }
            let predecessors = listing.others.filter { $0.labels.cluster == input.cluster.metadata.name }
            row.snapshots = RequiredIdentities(snapshots: listing.snapshots + predecessors).recipientIDs
            row.wal = segments.map { RequiredIdentities(segments: $0).recipientIDs }
            return row
        }
        let (observed, spec) = (input.observed, input.cluster.spec.backup)
        var rows = [row(nil, observed.snapshots, isArchiveListed ? observed.archives.segments : nil)]
        for name in spec?.copies.map(\.name) ?? [] {
            let copy = observed.copies.first { $0.name == name }
            rows.append(row(name, copy?.snapshots, copy?.archives.isCurrent == true ? copy?.archives.segments : nil))
        }
        let isEncrypted = rows.contains { $0.snapshots?.isEmpty == false || $0.wal?.isEmpty == false }
        return isEncrypted || spec?.encryption != nil ? rows : []
    }

    /// Marks the commands that the spec's identities are not enough for. Identities that are kept offline are taken to be those
    /// of the current recipients.
    static func addMissingIdentities(_ builder: DecisionBuilder, to report: inout BackupReport) {
        let observed = builder.input.observed
        let identities = observed.identityIDs ?? ClusterPaths(builder.cluster).recipientIDs
        let all = RequiredIdentities(snapshots: observed.snapshots?.snapshots ?? [], segments: observed.archives.segments)
        guard !all.missing(from: identities).isEmpty else { return }
        let planner = builder.storedPoints.planner
        let latest = [planner.plan(to: .latest).path].compactMap(\.self)
        // The command for a managed cluster restores the snapshot alone.
        let newest =
            report.isExternal ? RequiredIdentities(along: latest) : RequiredIdentities(snapshots: latest.compactMap(\.snapshot))
        report.newestMissingIdentities = newest.missing(from: identities)
        let fromSnapshots = planner.catalog.timelines.flatMap(\.pathsFromEachBase)
        for (index, period) in report.stretches.enumerated() {
            let first = [planner.plan(to: .time(period.earliest)).path].compactMap(\.self)
            let later = fromSnapshots.filter { $0.snapshotTime.map((period.earliest...period.latest).contains) == true }
            report.stretches[index].missingIdentities = RequiredIdentities(along: first + later).missing(from: identities)
        }
    }
}
