internal import Backups
internal import ClusterState
internal import Codecs
internal import Platform
internal import Recovery
internal import Runtimes

extension LiveExecutor {
    /// The disk on which one job reads a cluster's backups, with that cluster's identities and no other's. A cluster with its
    /// own credentials reads all of its bucket with them, never with the controller's.
    func backupDisk(for places: ClusterPaths, progress: DecodingDisk.Progress? = nil) -> any Disk {
        var disk = self.disk
        if case .s3(let place) = places.backups, place.credentialsSecret != nil, let stores = disk as? BackupDisk {
            disk = stores.reading(bucketOf: place)
        }
        let remedy =
            "put its identity in spec.backup.encryption.\(places.cluster.pods == nil ? "identityFile" : "identitySecret")"
        let keyring = Keyring(remedy: remedy) { [disk = self.disk, buckets = self.buckets] () throws(CodecError) in
            try places.identity?.read(disk, buckets) ?? []
        }
        return DecodingDisk(disk, keyring: keyring, scratch: places.cluster.dataDirectory, progress: progress)
    }

    /// Refuses to remove snapshots while the spec's identity opens no new one: the old ones may be all that can be restored.
    /// Admission cannot see a Secret, or a file that changes later. An identity that cannot be read may be kept offline.
    func requireMatchingIdentity(_ places: ClusterPaths) async throws {
        let recipients = places.encoding.recipients
        guard let source = places.identity, !recipients.isEmpty else { return }
        let identities = try await blocking { [disk = self.disk, buckets = self.buckets] in
            (try? source.read(disk, buckets)) ?? []
        }
        guard !identities.isEmpty, !identities.contains(where: { recipients.contains($0.recipient) }) else { return }
        throw BackupError(
            .refused,
            "no identity in spec.backup.encryption matches a recipient, so new backups could not be decrypted, and old ones "
                + "are kept: add a recipient's identity, or add the identity's public key to recipients")
    }

    /// Nil for a plain file in a directory, which is read back once it is written.
    func streaming(ofSnapshot name: String, _ places: ClusterPaths) -> SnapshotStreaming? {
        guard places.isMirrored else { return nil }
        let scanner = StreamingInspector(name: name, scratch: places.cluster.dataDirectory, disk: self.disk)
        return SnapshotStreaming(encoding: places.encoding, scanner: scanner)
    }
}

extension IdentitySource {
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
