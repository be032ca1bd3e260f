package import Backups
package import ClusterState
package import Codecs
package import Platform
internal import Recovery
package import Resources
package import Runtimes
package import StateStore
package import WALArchive

/// Returns when a backup store has responded to a small read, with an error or not.
package typealias StoreProbe = @Sendable () async -> Void

/// Decides whether a cluster may read a path or URI now, and returns nil if it may.
package typealias SourcePermission = @Sendable (_ source: String, SourceUse, EtcdCluster) async -> SourceRefusal?

/// What all clusters share to reach their backup stores.
package struct StoreEnvironment: Sendable {
    let store: @Sendable (BackupLocation) -> any SnapshotStore
    let buckets: (any BackupStores)?
    package let archives: LogArchives
    let disk: any Disk
    let limiter = StartupLimiter()
    /// Both are nil unless tenants share the controller.
    package var quota: DiskQuota?
    package var permission: SourcePermission?
    /// The volumes of the operator's pod; nil outside a pod.
    package var mounts: Mounts?

    package init(
        store: @escaping @Sendable (BackupLocation) -> any SnapshotStore, buckets: (any BackupStores)?, archives: LogArchives,
        disk: any Disk
    ) {
        self.store = store
        self.buckets = buckets
        self.archives = archives
        self.disk = disk
    }
}

/// Opens the backup stores of one cluster, and caches what was read from them.
package struct StoreAccess: Sendable {
    private struct IdentityInput: Equatable {
        var source: IdentitySource
        var recipients: [AgeRecipient]
    }

    package let store: @Sendable (BackupLocation) -> any SnapshotStore
    /// Also reads the Secrets with identities; nil where there are none.
    package let buckets: (any BackupStores)?
    package let archives: LogArchives
    package let disk: any Disk
    package let workers: WorkerGroup
    package let listings: RemoteListings
    package let archiveListings: ArchiveListings
    let retentionRecorder: RetentionRecorder
    package let orphans: OrphanFinder
    /// Has every cluster that uses a store list it again.
    package let noteChange: @Sendable (BackupLocation) -> Void
    package let quota: DiskQuota?
    private let permission: SourcePermission?
    private let mounts: Mounts?
    private let directories: ExpectedDirectories
    private let identityCheck: PeriodicTask<IdentityInput, Set<String>?>

    package init(
        _ environment: StoreEnvironment, workers: WorkerGroup, noteChange: @escaping @Sendable (BackupLocation) -> Void
    ) {
        let directories = ExpectedDirectories()
        self.store = { environment.store($0).requiring(directories[$0]) }
        self.directories = directories
        self.mounts = environment.mounts
        self.buckets = environment.buckets
        self.archives = environment.archives
        self.disk = environment.disk
        self.workers = workers
        self.listings = RemoteListings(workers)
        self.archiveListings = ArchiveListings(disk: environment.disk, workers: workers, limiter: environment.limiter)
        self.retentionRecorder = RetentionRecorder(clock: workers.clock)
        self.orphans = OrphanFinder(disk: environment.disk, workers: workers, permission: environment.permission)
        self.noteChange = noteChange
        self.quota = environment.quota
        self.permission = environment.permission
        self.identityCheck = PeriodicTask(in: workers)
    }

    package var clock: any WallClock { self.workers.clock }

    /// From this call on, the cluster's directory stores are neither created nor taken for empty while they are not there.
    func expectStores(of cluster: EtcdCluster, _ paths: ClusterPaths) {
        self.directories.set(paths.expectedDirectories(of: cluster, mounts: self.mounts))
    }

    /// Renews the cluster's claim on its first store if that is due, with its marks, pins and retention record.
    /// - Returns: The listing that this has read.
    package func claimStore(of cluster: EtcdCluster, _ paths: ClusterPaths) async -> RemoteListings.Listing {
        self.expectStores(of: cluster, paths)
        let (store, owner) = (self.store(paths.backups), paths.snapshotOwner)
        if cluster.status.operation?.type == .restore,
            let known = self.listings.listingBeforeRestore(of: paths.backups, for: owner)
        {
            return known
        }
        return await self.listings.listing(of: paths.backups, for: owner) { [retentionRecorder] () throws(BackupError) in
            await retentionRecorder.update(try await store.tend(owner), in: store, for: owner)
        }
    }

    /// Why a cluster may not read a path or URI now; nil if it may. A permission can end after the spec was admitted.
    package func refusal(toRead source: String, as use: SourceUse, for cluster: EtcdCluster) async -> SourceRefusal? {
        await self.permission?(source, use, cluster)
    }

    /// The limits for writes to a cluster's replica directory, which counts against the quota from this call on.
    func replicaReserve(for paths: ClusterPaths) -> FreeSpaceReserve {
        var reserve = FreeSpaceReserve.standard
        if let account = self.quota?.account(for: .replica, in: paths.replicaDirectory, of: paths.cluster.namespace) {
            reserve.quota = { account.shortage(writing: $0) }
        }
        return reserve
    }

    /// The files of a backup store. Blocks.
    package func files(of store: BackupLocation) throws(BackupError) -> any BackupFiles {
        // A copy may come from the stored policy, which admission does not see.
        if !store.isInBucket, let problem = HiddenPaths.current.problem(with: store.path) {
            throw BackupError(.refused, problem)
        }
        guard store.isInBucket else {
            var files = DirectoryFiles(path: store.path, disk: self.disk)
            files.expected = self.directories[store]
            return files
        }
        guard let buckets else { throw BackupError(.refused, "\(store.path): buckets are not supported here") }
        return try buckets.files(of: store)
    }

    /// Probes the backup store that a job will use; nil if the job needs no slot.
    package func storeProbe(for action: Action, on cluster: EtcdCluster) -> StoreProbe? {
        let target: (copy: String?, file: String)? =
            switch action {
            case .takeSnapshot(let name, let labels, _): (labels.destinationCopy, name)
            case .proveSnapshot(let manifest, _, let request): (request.copy, FileName(manifest.uri).leaf)
            default: nil
            }
        guard let target else { return nil }
        return {
            _ = try? await self.workers.run {
                let store = try ClusterPaths(cluster).reading(copy: target.copy).backups
                return try await blocking { try self.files(of: store).read(target.file, at: 0, count: 1) }
            }
        }
    }

    /// Why a store counts as unavailable for a restore; nil if it responds to a small read, even with an error.
    package func outage(of store: BackupLocation, timeout: Duration = StoreOutage.timeout) async -> String? {
        let cause = await StoreOutage.cause(timeout: timeout) { () throws(BackupError) in try self.files(of: store) }
        if cause != nil { self.listings.noteOutage(of: store) }
        return cause
    }

    /// Suspends retention in a cluster's backup store while `work` reads it.
    /// - Parameter source: The URI or path of a source that was named, which may be in another cluster's store.
    package func holdingBackups<Value>(
        of places: ClusterPaths, and source: String?, _ work: () async throws -> Value
    ) async rethrows -> Value {
        let named = source.flatMap { try? SnapshotLocation.parse($0).path }
        return try await self.archives.holds.holding([places.backups.path] + [named].compactMap(\.self), work)
    }

    /// The disk on which one job reads a cluster's backups, with that cluster's identities and no other's. A cluster with its
    /// own credentials reads all of its bucket with them, never with the controller's.
    /// - Parameter job: Nil for work that is neither bulk nor cancelled. A job in the background reads every file from the
    ///   bucket, even if another has downloaded it, so that its downloads are paced with it.
    package func backupDisk(
        for places: ClusterPaths, reserve: FreeSpaceReserve = .standard, job: IOJob? = nil,
        progress: DecodingDisk.Progress? = nil
    ) -> any Disk {
        var disk = job.map(self.disk.paced) ?? self.disk
        if job?.priority == .background, places.backups.isInBucket, let buckets {
            disk = BackupDisk(disk, stores: buckets, scratch: places.cluster.dataDirectory)
        }
        let stores = [places.standbySource].compactMap(\.self) + [places.backups] + places.copies.map(\.store)
        let named = stores.compactMap { store -> S3Location? in
            if case .s3(let place) = store { place } else { nil }
        }
        // A copy may be in a bucket of the same name elsewhere, so it is reached by its own settings.
        let own = named.filter { place in named.contains { $0.bucket == place.bucket && $0.credentialsSecret != nil } }
        for place in own { disk = (disk as? BackupDisk)?.reading(bucketOf: place) ?? disk }
        let field = "spec.backup.encryption.\(places.cluster.pods == nil ? "identityFile" : "identitySecret")"
        let remedy = "put its identity in \(field)\(places.external?.isKubeadm == true ? ", or use a host that has it" : "")"
        let keyring = Keyring(remedy: remedy) { [disk = self.disk, buckets = self.buckets] () throws(CodecError) in
            try places.identity?.read(disk, buckets) ?? []
        }
        var decoding = DecodingDisk(disk, keyring: keyring, scratch: places.cluster.dataDirectory, progress: progress)
        decoding.reserve = reserve
        return decoding
    }

    /// Refuses to remove snapshots while the spec's identity opens no new one: the old ones may be all that can be restored.
    func requireMatchingIdentity(_ places: ClusterPaths) async throws {
        guard !places.encoding.recipients.isEmpty, places.matchesNoRecipient(await self.identityIDs(places)) else { return }
        throw BackupError(
            .refused,
            "no identity in spec.backup.encryption matches a recipient, so new backups could not be decrypted, and old ones "
                + "are kept: add a recipient's identity, or add the identity's public key to recipients")
    }

    /// The recipient IDs of the spec's identities, as last read. Admission cannot see a Secret, or a file that changes later.
    /// Reading a Secret is a request to Kubernetes, so this waits only briefly.
    package func observeIdentityIDs(_ places: ClusterPaths) async -> Set<String>? {
        guard let source = places.identity else { return nil }
        let input = IdentityInput(source: source, recipients: places.encoding.recipients)
        self.identityCheck.reset(unlessFor: input)
        await self.identityCheck.startIfDue(for: input, waitingAtMost: .milliseconds(250)) { _ in
            (await self.identityIDs(places), .every(.seconds(60)))
        }
        return self.identityCheck.output(for: input) ?? nil
    }

    private func identityIDs(_ places: ClusterPaths) async -> Set<String>? {
        await places.identity?.recipientIDs(self.disk, self.buckets)
    }

    /// Nil for a plain file in a directory, which is read back once it is written.
    func streaming(ofSnapshot name: String, _ places: ClusterPaths) -> SnapshotStreaming? {
        guard places.backups.isInBucket || !places.encoding.isPlain else { return nil }
        let scanner = StreamingInspector(name: name, scratch: places.cluster.dataDirectory, disk: self.disk)
        return SnapshotStreaming(encoding: places.encoding, scanner: scanner)
    }
}

extension StoreOutage {
    /// Why a store counts as unavailable; nil if it responds to a small read, even with an error.
    package static func cause(
        timeout: Duration = Self.timeout, in files: @escaping @Sendable () throws(BackupError) -> any BackupFiles
    ) async -> String? {
        let result = await self.probe(timeout: timeout) { () throws(BackupError) in
            try files().read(".probe", at: 0, count: 1)
        }
        guard case .failure(let error) = result, error.code == .unavailable, !Task.isCancelled else { return nil }
        return error.message
    }
}

extension ClusterPaths {
    /// Whether identities are known, and would open no new backup.
    package func matchesNoRecipient(_ identityIDs: Set<String>?) -> Bool {
        !self.encoding.recipients.isEmpty && identityIDs?.isDisjoint(with: self.recipientIDs) == true
    }
}

extension IdentitySource {
    /// Nil if no identity can be read: it may be kept offline.
    package func recipientIDs(_ disk: any Disk, _ stores: (any BackupStores)?) async -> Set<String>? {
        let identities = try? await blocking { self.readIfAvailable(disk, stores) }
        return identities.flatMap { $0.isEmpty ? nil : Set($0.map(\.recipient.id)) }
    }

    /// Empty if no identity can be read. Blocks.
    package func readIfAvailable(_ disk: any Disk, _ stores: (any BackupStores)?) -> [AgeIdentity] {
        // A named pipe has no size, and opening it would wait for a writer.
        if case .file(let path) = self, (try? disk.stat(path))?.size ?? 0 == 0 { return [] }
        return (try? self.read(disk, stores)) ?? []
    }

    /// Blocks.
    fileprivate func read(_ disk: any Disk, _ stores: (any BackupStores)?) throws(CodecError) -> [AgeIdentity] {
        switch self {
        case .file(let path): return try AgeIdentity.all(inFile: path, on: disk)
        case .secret(let name, let key):
            let secret: [String: String]
            do { secret = try stores?.secret(name) ?? [:] } catch { throw CodecError(.invalidKey, error.message) }
            guard let text = secret[key] else { throw CodecError(.invalidKey, "\(name) has no key \(key)") }
            return try AgeIdentity.all(in: Array(text.utf8), from: "the key \(key) of \(name)")
        }
    }
}

/// Whether something failed because a backup store does not answer, whoever read there.
package func isStoreAway(_ error: any Error) -> Bool {
    switch error {
    case let error as BackupError: error.code == .unavailable
    case let error as RecoveryError: error.isStoreAway
    case let error as DiskError: error.isStoreAway
    default: false
    }
}
