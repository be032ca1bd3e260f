internal import Backups
internal import ClusterState
internal import Planning
public import Platform
internal import Recovery
public import Resources

extension ClusterPlans {
    /// What there is to restore a cluster from. Nothing is changed.
    /// - Parameter disk: Reads the WAL archives.
    public func backups(of cluster: EtcdCluster, disk: any Disk) async throws -> BackupReport {
        var input = try await self.input(for: cluster)
        // A store that does not respond is not asked again for its archives.
        guard let snapshots = input.observed.snapshots?.snapshots, !snapshots.isEmpty else {
            return BackupAccount.report(input)
        }
        let source = ClusterPaths(input.cluster).backupSource(snapshots, current: cluster.status.clusterID)
        let found = try await blocking {
            let reader = CatalogReader(source, disk: disk, comparesManifests: true)
            return (segments: reader.contents.segments, failures: reader.unreadableRoots)
        }
        if found.segments.isEmpty, let error = found.failures.first { throw error }
        input.observed.archives.segments = found.segments
        var report = BackupAccount.report(input)
        report.notes += found.failures.map {
            "a WAL archive cannot be read, so only other copies of the WAL are counted: \($0.message)"
        }
        return report
    }
}
