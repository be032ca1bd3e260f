package import Backups
internal import Domain

/// Whether the default restore from a backup store would be refused, as far as a listing shows. It applies the rules of
/// ``CatalogSearch``, and reads no file.
package struct StoreVerdict {
    /// The files of the latest point; nil if there are none.
    package let path: RecoveryPath?
    /// Why the latest point cannot be restored without further flags.
    package let failures: [String]

    /// - Parameter cluster: The name of the cluster to assess, in a store that several share.
    package init(_ contents: StoreContents, _ results: VerificationResults, cluster: String? = nil) {
        var (contents, results) = (contents, results)
        if let cluster {
            contents.snapshots.removeAll { $0.labels.cluster != cluster }
            let timelines = Set(contents.snapshots.map(\.labels.clusterID))
            contents.segments.removeAll { !timelines.contains($0.clusterID) }
        }
        let distrusted = DistrustedBackups(contents.snapshots)
        results.damagedSnapshots.merge(distrusted.skippedSnapshots) { found, _ in found }
        let catalog = BackupCatalog(contents, results)
        let path = catalog.paths(to: .latest).first
        var refusals = [path?.gap?.message].compactMap(\.self)
        do throws(RecoveryError) {
            _ = try TimelineChoice(catalog).preferred(for: .latest)
            if let path { try distrusted.requireTrustedArchive(along: path, to: .latest) }
        } catch {
            refusals.append(error.what)
        }
        self.path = path
        self.failures =
            path == nil
            ? ["nothing can be restored" + (catalog.coldStorageNotice.map { ": \($0)" } ?? "")]
            : refusals.map { "a restore of the latest point would be refused: \($0)" }
    }
}
