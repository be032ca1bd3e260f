package import Backups
package import ClusterState
package import Codecs
internal import ExternalBackups
package import Platform
internal import Recovery
package import Resources
internal import Runtimes
internal import Synchronization
package import WALArchive

/// Returns when a backup store has responded to a small read, with an error or not.
package typealias StoreProbe = @Sendable () async -> Void

/// Opens the backup stores of all clusters, and caches what was read from them.
package struct StoreAccess: Sendable {
    package let store: @Sendable (BackupLocation) -> any SnapshotStore
    /// Also reads the Secrets with identities; nil where there are none.
    package let buckets: (any BackupStores)?
    package let archives: LogArchives
    package let disk: any Disk
    package let clock: any WallClock
    package let listings: RemoteListings
    package let archiveListings: ArchiveListings
    package let retentionRecorder: RetentionRecorder
    package let identityChecks = IdentityChecks()

    package init(
        store: @escaping @Sendable (BackupLocation) -> any SnapshotStore, buckets: (any BackupStores)?, archives: LogArchives,
        disk: any Disk, clock: any WallClock, boundsWaits: Bool
    ) {
        self.store = store
        self.buckets = buckets
        self.archives = archives
        self.disk = disk
        self.clock = clock
        self.listings = RemoteListings(clock, isBounded: boundsWaits)
        self.archiveListings = ArchiveListings(disk: disk, clock: clock)
        self.retentionRecorder = RetentionRecorder(clock: clock)
    }

    /// The files of a backup store. Blocks.
    package func files(of store: BackupLocation) throws(BackupError) -> any BackupFiles {
        // A copy may come from the stored policy, which admission does not see.
        if !store.isInBucket, let problem = HiddenPaths.current.problem(with: store.path) {
            throw BackupError(.refused, problem)
        }
        guard store.isInBucket else { return DirectoryFiles(path: store.path, disk: self.disk) }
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
            _ = try? await blocking {
                try self.files(of: ClusterPaths(cluster).reading(copy: target.copy).backups).read(target.file, at: 0, count: 1)
            }
        }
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
    /// - Parameter sharesDownloads: False to read every file from the bucket, even if another job has downloaded it.
    package func backupDisk(
        for places: ClusterPaths, reserve: FreeSpaceReserve = .standard, sharesDownloads: Bool = true,
        progress: DecodingDisk.Progress? = nil
    ) -> any Disk {
        var disk = self.disk
        if !sharesDownloads, places.backups.isInBucket, let buckets {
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
        let key = IdentityChecks.Key(uid: places.cluster.uid, source: source, recipients: places.encoding.recipients)
        if self.identityChecks.begin(key, now: self.clock.uptime()) {
            await self.listings.wait(atMost: .milliseconds(250)) {
                self.identityChecks.end(key, identityIDs: await self.identityIDs(places))
            }
        }
        return self.identityChecks.identityIDs(key)
    }

    private func identityIDs(_ places: ClusterPaths) async -> Set<String>? {
        await places.identity?.recipientIDs(self.disk, self.buckets)
    }

    /// Nil for a plain file in a directory, which is read back once it is written.
    package func streaming(ofSnapshot name: String, _ places: ClusterPaths) -> SnapshotStreaming? {
        guard places.backups.isInBucket || !places.encoding.isPlain else { return nil }
        let scanner = StreamingInspector(name: name, scratch: places.cluster.dataDirectory, disk: self.disk)
        return SnapshotStreaming(encoding: places.encoding, scanner: scanner)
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

/// The recipient IDs of each cluster's identities. They are read again every minute, and after a change.
package final class IdentityChecks: Sendable {
    struct Key: Hashable {
        var uid: String
        var source: IdentitySource
        var recipients: [AgeRecipient]
    }

    private struct Entry {
        var key: Key
        /// By the clock's uptime.
        var startedAt: Duration
        var isPending = true
        var identityIDs: Set<String>?
    }

    /// By the cluster's uid.
    private let entries = Mutex<[String: Entry]>([:])

    /// Whether a check is due. If so, the caller reports its result to ``end(_:identityIDs:)``.
    func begin(_ key: Key, now: Duration) -> Bool {
        self.entries.withLock { entries in
            let last = entries[key.uid].flatMap { $0.key == key ? $0 : nil }
            if let last, last.isPending || now - last.startedAt < .seconds(60) { return false }
            entries[key.uid] = Entry(key: key, startedAt: now, identityIDs: last?.identityIDs)
            return true
        }
    }

    func end(_ key: Key, identityIDs: Set<String>?) {
        self.entries.withLock { entries in
            guard entries[key.uid]?.key == key else { return }
            entries[key.uid]?.isPending = false
            entries[key.uid]?.identityIDs = identityIDs
        }
    }

    func identityIDs(_ key: Key) -> Set<String>? { self.entries.withLock { $0[key.uid]?.identityIDs } }

    package func forget(_ uid: String) { self.entries.withLock { $0[uid] = nil } }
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
