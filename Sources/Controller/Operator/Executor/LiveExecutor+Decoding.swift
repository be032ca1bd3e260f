internal import Backups
internal import ClusterState
internal import Codecs
internal import Platform
internal import Recovery
internal import Resources
internal import Runtimes
internal import Synchronization

extension LiveExecutor {
    /// The disk on which one job reads a cluster's backups, with that cluster's identities and no other's. A cluster with its
    /// own credentials reads all of its bucket with them, never with the controller's.
    /// - Parameter sharesDownloads: False to read every file from the bucket, even if another job has downloaded it.
    func backupDisk(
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
    func observeIdentityIDs(_ places: ClusterPaths) async -> Set<String>? {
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
    func streaming(ofSnapshot name: String, _ places: ClusterPaths) -> SnapshotStreaming? {
        guard places.backups.isInBucket || !places.encoding.isPlain else { return nil }
        let scanner = StreamingInspector(name: name, scratch: places.cluster.dataDirectory, disk: self.disk)
        return SnapshotStreaming(encoding: places.encoding, scanner: scanner)
    }
}

extension ClusterPaths {
    /// Whether identities are known, and would open no new backup.
    func matchesNoRecipient(_ identityIDs: Set<String>?) -> Bool {
        !self.encoding.recipients.isEmpty && identityIDs?.isDisjoint(with: self.recipientIDs) == true
    }
}

extension IdentitySource {
    /// Nil if no identity can be read: it may be kept offline.
    func recipientIDs(_ disk: any Disk, _ stores: (any BackupStores)?) async -> Set<String>? {
        let identities = try? await blocking { self.readIfAvailable(disk, stores) }
        return identities.flatMap { $0.isEmpty ? nil : Set($0.map(\.recipient.id)) }
    }

    /// Empty if no identity can be read. Blocks.
    func readIfAvailable(_ disk: any Disk, _ stores: (any BackupStores)?) -> [AgeIdentity] {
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
final class IdentityChecks: Sendable {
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

    func forget(_ uid: String) { self.entries.withLock { $0[uid] = nil } }
}
