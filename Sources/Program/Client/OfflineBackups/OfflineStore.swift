package import Backups
package import Codecs
package import Platform
internal import Recovery

/// Opens backup stores in buckets by their URI alone.
package protocol StoreOpener: BackupStores {
    func files(ofStore uri: String) throws(BackupError) -> any BackupFiles
}

/// What a backup store has for an external cluster besides its snapshots and WAL archives, read without a controller.
package struct OfflineStore: Sendable {
    package let path: String
    package let files: any BackupFiles

    /// - Parameter path: A directory, or an `s3://` URI.
    package init(_ path: String, _ opener: any StoreOpener) throws(CommandError) {
        self.path = path
        guard SnapshotLocation.isInBucket(path) else {
            self.files = DirectoryFiles(path: path, disk: OwnerPreservingDisk())
            return
        }
        self.files = try inStore { () throws(BackupError) in try opener.files(ofStore: path) }
    }

    /// The host files that belong to data which is restored to a time; nil if the store has none. Blocks.
    /// - Parameters:
    ///   - time: Nil for the newest.
    ///   - isComplete: A version for which this is false, as during a change of the host, gives way to the nearest other.
    package func hostFiles(
        of cluster: String, at time: Timestamp?, _ identities: [AgeIdentity], isComplete: (HostFiles) -> Bool = { _ in true }
    ) throws(CommandError) -> HostFiles? {
        let store = HostFileStore(of: cluster, in: self.files)
        return try inStore { () throws(BackupError) -> HostFiles? in
            let versions = try store.versions(for: time)
            guard let first = versions.first else { return nil }
            guard !identities.isEmpty else {
                throw BackupError(.needsIdentity, "the host files are encrypted: give an identity with --identity FILE")
            }
            let best = try store.read(first, with: identities)
            if isComplete(best) { return best }
            for version in versions.dropFirst() {
                if let other = try? store.read(version, with: identities), isComplete(other) { return other }
            }
            return best
        }
    }
}

extension BackupAccess {
    /// Those in the host files of a backup store; none for any other path. Blocks.
    /// - Parameter cluster: Nil for the store's only one.
    package func encryptionConfigurations(
        in path: String, of cluster: String?
    ) throws(CommandError) -> [EncryptionConfiguration] {
        guard !self.identities.isEmpty, let names = (try? BackupSource(store: path, disk: self.disk))?.clusterNames,
            let name = cluster ?? names.first
        else { return [] }
        let store = HostFileStore(of: name, in: try OfflineStore(path, self.opener).files)
        return try inStore { () throws(BackupError) in try store.encryptionConfigurations(with: self.identities) }
    }
}

/// Reports the errors of a backup store as the command's.
package func inStore<Value>(_ body: () throws(BackupError) -> Value) throws(CommandError) -> Value {
    do throws(BackupError) { return try body() } catch { throw CommandError(.failed, error.message) }
}
