public import Backups
public import EtcdAPI
public import Platform
public import Runtimes
public import WALArchive

extension LiveObserver {
    /// An observer for snapshots in directories of the disk that members are on, and in buckets.
    public init(
        runtime: any RuntimeReader, connector: any EtcdConnector, archives: LogArchives,
        authorities: any CertificateReader = NoAuthorities(), clock: any WallClock, disk: any Disk,
        buckets: (any BackupStores)? = nil
    ) {
        let stores = SnapshotStores(buckets: buckets, disk: disk)
        self.init(
            runtime: runtime, connector: connector, store: { stores.open($0) }, archives: archives, authorities: authorities,
            clock: clock)
        self.archiveListings = ArchiveListings(disk: disk, clock: clock)
    }
}

extension LiveExecutor {
    /// Hands that keep snapshots in directories of the disk that members are on, and in buckets.
    /// - Parameters:
    ///   - disk: Reads by path what is in any store.
    ///   - freeBytes: The room at a path, or nil where that is not known.
    ///   - metrics: Nil where members are not to be asked for their figures.
    ///   - boundsStoreWaits: False to wait for backup stores without a limit, as a deterministic simulation must.
    public init(
        runtime: any Runtime, connector: any EtcdConnector, archives: LogArchives,
        authorities: any CertificateAuthorities = NoAuthorities(), clock: any WallClock, disk: any Disk,
        buckets: (any BackupStores)? = nil,
        freeBytes: @escaping @Sendable (_ path: String) -> Int64? = freeBytes(at:), metrics: (any MetricsReader)? = nil,
        boundsStoreWaits: Bool = true
    ) {
        let stores = SnapshotStores(buckets: buckets, disk: disk, freeBytes: freeBytes)
        self.init(
            runtime: runtime, connector: connector, store: { stores.open($0) },
            archives: archives, authorities: authorities, clock: clock, disk: disk, metrics: metrics,
            boundsStoreWaits: boundsStoreWaits)
        self.buckets = buckets
    }
}
