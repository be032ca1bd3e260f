package import Backups
package import ClusterState
package import EtcdWire
package import Platform
package import Resources
internal import Runtimes
internal import StateStore
package import WALArchive

/// Archives the WAL of clusters, each named by its key in the state store. A simulation has one that it steps itself.
package protocol Archiver: Sendable {
    func follow(_ key: String, _ source: LogArchives.Source, _ connector: any EtcdConnector) async -> ArchiveObservation?
    func observation(of key: String, within limit: Duration) async -> ArchiveObservation?
    func isFollowing(_ key: String) -> Bool
    @discardableResult
    func end(_ key: String, sendingFor limit: Duration) async -> ArchiveObservation?
}

extension LogArchives: Archiver {}

/// Starts, redirects and stops a cluster's WAL archiver.
package struct ArchiveWorker: Sendable {
    private let archiver: any Archiver
    private let members: MemberClient
    private let disk: any Disk
    private let quota: DiskQuota?

    package init(archiver: any Archiver, members: MemberClient, disk: any Disk, quota: DiskQuota?) {
        self.quota = quota
        self.archiver = archiver
        self.members = members
        self.disk = disk
    }

    /// - Parameter continuesArchive: Whether an external cluster is known to continue its previous writer's archive.
    /// - Returns: The archive's state; nil if it has no source.
    package func run(
        _ work: ArchiveWork, for cluster: EtcdCluster, _ paths: ClusterPaths, _ observed: ObservedCluster,
        continuesArchive: Bool
    ) async -> ArchiveObservation? {
        let key = cluster.storeKey
        if paths.formerSpool != nil, cluster.spec.backup?.archive != nil, !self.archiver.isFollowing(key) {
            // If this fails, the archive continues from the bucket, as on a new host.
            try? await blocking { try paths.migrateSpool(on: self.disk) }
        }
        guard work.hasSource, let spec = cluster.spec.backup?.archive else {
            if work == .stop { await self.archiver.end(key, sendingFor: .zero) }
            return nil
        }
        let (owner, listing) = (paths.snapshotOwner, observed.snapshots)
        let newest = listing?.snapshots.last { $0.labels.clusterID == paths.timelineID }
        var source = LogArchives.Source(
            cluster: "\(paths.cluster.key)/\(owner.uid)", root: paths.spool, store: paths.backups, log: "", endpoints: [],
            maxLag: spec.maxLag, writer: owner.writer)
        if observed.storeTrouble == nil {
            source.kept = KeptSnapshots(listing, cluster, retention: StoreRetention(cluster, cluster.status, listing))
        }
        source.storeID = owner.storeID
        source.encoding = paths.encoding
        source.spoolLimit = spec.spoolLimit
        source.quota = self.quota?.account(for: .spool, in: paths.spool, of: cluster.metadata.namespace)
        source.newestSnapshotEntry = newest?.lastEntry
        let restored = RestoredTimeline(cluster, observed)
        source.origin = restored?.origin(for: listing)
        source.damagedSegments = cluster.status.backup.verification?.damagedSegmentPaths ?? []
        if case .readWAL(let wal, let isUrgent) = work {
            source.isUrgent = isUrgent
            source.log = wal.directory
            source.endpoints = wal.endpoints
            source.credentials = self.members.credentials[wal.clientURL]
            source.commit = wal.commit.map { LogArchiver.Commit(index: $0.index, at: $0.time, by: $0.member) }
        } else if case .watch(let endpoints, let clusterID, let timelineID) = work {
            source.endpoints = endpoints
            source.credentials = endpoints.first.flatMap { self.members.credentials[$0] }
            source.watched = WatchedCluster(
                clusterID: clusterID, timelineID: timelineID, snapshotHash: newest?.labels.memberHash)
            source.watched?.continuesArchive = continuesArchive
            source.watched?.startRevision = restored?.startRevision
        }
        return await self.archiver.follow(key, source, self.members.connector)
    }
}
