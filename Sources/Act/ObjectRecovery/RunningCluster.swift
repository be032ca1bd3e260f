package import Backups
package import ClusterState
package import EtcdWire
package import Platform
package import Recovery
package import Resources
package import WALArchive

/// The controller's access to one cluster's members and backups.
package protocol RunningCluster: Sendable {
    var resource: EtcdCluster { get }
    var clock: any WallClock { get }
    /// The controller's own disk.
    var disk: any Disk { get }
    /// A disk that also reads and decodes the cluster's backups.
    var backupDisk: any Disk { get }
    var archives: LogArchives { get }
    /// Identifies the cluster in ``archives``.
    var key: String { get }
    var prefixPreviews: PrefixPreviews { get }

    func observeMembers() async -> ObservedCluster
    /// Tells the archiver what the leader has committed by now, so that it need not wait for the cluster's next turn.
    func confirmCommit() async
    func connect(_ endpoints: [String]) -> any EtcdConnection
    /// Why the backup store counts as unavailable; nil if it responds within ``StoreOutage/timeout``, even with an error.
    func storeOutage() async -> String?
    /// The snapshots in the backup store: the cluster's own, and those of other clusters.
    func snapshots() async throws -> (own: [SnapshotManifest], others: [SnapshotManifest])
    /// These snapshots, together with the cluster's WAL archives.
    func backupSource(_ snapshots: [SnapshotManifest], currentTimeline: String?) -> BackupSource
    /// Those in the backups' host files, as far as this controller can decrypt them. Blocks.
    func storedEncryptionConfigurations() throws -> [EncryptionConfiguration]
    /// Keeps retention from removing the cluster's backups, and those at `source`, during `work`.
    func holdingBackups(and source: String?, _ work: () async -> Void) async
}
