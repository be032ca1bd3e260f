public import Platform

/// Snapshots in a directory of this machine: a ``FileSnapshotStore`` on ``DirectoryFiles``.
public struct DirectorySnapshotStore: SnapshotStore {
    private let store: FileSnapshotStore

    /// - Parameters:
    ///   - path: Created with the first snapshot. A relative path starts at the current directory.
    ///   - known: What stores of this disk have read before. By default each store reads all manifests once.
    ///   - freeBytes: The free bytes at a path; nil where that is not known.
    ///   - inspect: The offline walk over a snapshot's pages.
    public init(
        path: String, disk: any Disk, known: KnownManifests = KnownManifests(),
        freeBytes: @escaping @Sendable (_ path: String) -> Int64? = freeBytes(at:),
        inspect: @escaping SnapshotInspection
    ) {
        let files = DirectoryFiles(path: path, disk: disk, freeBytes: freeBytes)
        self.store = FileSnapshotStore(files: files, path: files.path, disk: disk, known: known, inspect: inspect)
    }

    public func list() async throws(BackupError) -> SnapshotListing { try await self.store.list() }

    public func requireSpace(for sizeBytes: Int64) async throws(BackupError) {
        try await self.store.requireSpace(for: sizeBytes)
    }

    public func begin(_ name: String, streaming: SnapshotStreaming?) async throws(BackupError) -> any SnapshotWriter {
        try await self.store.begin(name, streaming: streaming)
    }

    public func verify(
        _ manifest: SnapshotManifest, progress: @escaping @Sendable (_ done: Int64, _ total: Int64) -> Void
    ) async throws(BackupError) {
        try await self.store.verify(manifest, progress: progress)
    }

    public func mark(_ manifest: SnapshotManifest, as owner: String) async throws(BackupError) {
        try await self.store.mark(manifest, as: owner)
    }

    public func remove(_ manifests: [SnapshotManifest]) async throws(BackupError) { try await self.store.remove(manifests) }

    public func conflict(
        of owner: SnapshotOwner, among snapshots: [SnapshotManifest], claiming: Bool
    ) async throws(BackupError) -> OwnershipConflict? {
        try await self.store.conflict(of: owner, among: snapshots, claiming: claiming)
    }

    public func fenced(for writer: StoreWriter) -> any SnapshotStore { self.store.fenced(for: writer) }

    public func keep(_ record: [UInt8], of writer: StoreWriter) async throws(BackupError) {
        try await self.store.keep(record, of: writer)
    }

    public func forget(_ uid: String) async throws(BackupError) { try await self.store.forget(uid) }
}
