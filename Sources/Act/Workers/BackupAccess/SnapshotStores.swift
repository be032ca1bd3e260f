package import Backups
package import Platform
internal import Recovery

/// Opens the snapshot stores of clusters, in directories and in buckets.
package struct SnapshotStores: Sendable {
    private let buckets: (any BackupStores)?
    private let disk: any Disk
    private let known = KnownManifests()
    private let freeBytes: @Sendable (String) -> Int64?

    /// - Parameters:
    ///   - buckets: Nil where there are none.
    ///   - disk: Reads by path what is in any of them.
    ///   - freeBytes: The room at a path of this machine, or nil where that is not known.
    package init(
        buckets: (any BackupStores)? = nil, disk: any Disk,
        freeBytes: @escaping @Sendable (_ path: String) -> Int64? = freeBytes(at:)
    ) {
        self.buckets = buckets
        self.disk = disk
        self.freeBytes = freeBytes
    }

    package func open(_ place: BackupLocation) -> any SnapshotStore {
        guard case .directory(let path) = place else { return self.openBucket(place) }
        return DirectorySnapshotStore(
            path: path, disk: self.disk, known: self.known, freeBytes: self.freeBytes, inspect: SnapshotInspector.inspect)
    }

    private func openBucket(_ place: BackupLocation) -> any SnapshotStore {
        do throws(BackupError) {
            guard let files = try self.buckets?.files(of: place) else {
                throw BackupError(.refused, "\(place.path): buckets are not supported here")
            }
            return FileSnapshotStore(
                files: files, path: place.path, disk: self.disk, known: self.known, inspect: SnapshotInspector.inspect)
        } catch {
            return UnavailableSnapshotStore(error: error)
        }
    }
}

/// Stands for a backup store that could not be opened. Every call throws the reason.
private struct UnavailableSnapshotStore: SnapshotStore {
    let error: BackupError

    func list() async throws(BackupError) -> SnapshotListing { throw self.error }
    func begin(_ name: String, streaming: SnapshotStreaming?) async throws(BackupError) -> any SnapshotWriter {
        throw self.error
    }
    func verify(
        _ manifest: SnapshotManifest, progress: @escaping @Sendable (_ done: Int64, _ total: Int64) -> Void
    ) async throws(BackupError) { throw self.error }
    func mark(_ manifests: [SnapshotManifest], as owner: String) async throws(BackupError) { throw self.error }
    func remove(_ manifests: [SnapshotManifest]) async throws(BackupError) { throw self.error }
    func conflict(
        of owner: SnapshotOwner, among snapshots: [SnapshotManifest], claiming: Bool
    ) async throws(BackupError) -> OwnershipConflict? { throw self.error }
    func fenced(for writer: StoreWriter) -> any SnapshotStore { self }
    func keep(_ record: [UInt8], of writer: StoreWriter) async throws(BackupError) { throw self.error }
    func forget(_ uid: String) async throws(BackupError) { throw self.error }
}
