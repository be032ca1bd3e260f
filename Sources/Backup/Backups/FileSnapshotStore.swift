internal import EtcdWire
package import Platform

/// Checks the pages of a snapshot file and reads its contents. Blocks.
package typealias SnapshotInspection = @Sendable (_ path: String, _ disk: any Disk) throws(BackupError) -> SnapshotContents

/// Snapshots in any kind of ``BackupFiles``. One `NAME.snapshot` each, that etcd's own tools can read, and one
/// `NAME.manifest.json`, written last. What blocks runs on threads of its own.
///
/// Several stores, of several processes too, may use the same files, as long as they give their snapshots different names.
package struct FileSnapshotStore: SnapshotStore {
    /// How many snapshots are removed before others may use the thread that lists.
    private static let removalsAtOnce = 20
    /// The same for marking them. In a bucket, these are marked concurrently.
    private static let marksAtOnce = 16

    let directory: SnapshotDirectory
    let threads: BackupThreads
    let inspect: SnapshotInspection

    /// - Parameters:
    ///   - path: What the paths of the files begin with, for `disk`: `/srv/backups`, `s3://bucket/prefix`.
    ///   - disk: Reads what is in the store by path: a `BackupDisk`, or for a directory the disk itself.
    ///   - known: What stores of this program have read before.
    ///   - inspect: The offline walk over a snapshot's pages.
    package init(
        files: any BackupFiles, path: String, disk: any Disk, known: KnownManifests, inspect: @escaping SnapshotInspection
    ) {
        self.directory = SnapshotDirectory(files: files, path: path, disk: disk, known: known)
        self.threads = BackupThreads.of(files.uri)
        self.inspect = inspect
    }

    package func list() async throws(BackupError) -> SnapshotListing {
        let directory = self.directory
        var listing = try await self.threads.store.run { () throws(BackupError) in try directory.catalog().listing }
        listing.limitation = directory.files.limitation
        return listing
    }

    package func conflict(
        of owner: SnapshotOwner, among snapshots: [SnapshotManifest], claiming: Bool
    ) async throws(BackupError) -> OwnershipConflict? {
        try await self.ownership(of: owner, among: snapshots, claiming: claiming).conflict
    }

    func ownership(
        of owner: SnapshotOwner, among snapshots: [SnapshotManifest], claiming: Bool
    ) async throws(BackupError) -> StoreOwners.Ownership {
        let directory = self.directory
        return try await self.threads.store.run { () throws(BackupError) in
            let found = try StoreOwners.ownership(of: owner, in: directory.files, among: snapshots, claiming: claiming)
            // The index is kept by whoever owns the store. Without it, listings are only slower.
            if claiming, found.conflict == nil, SnapshotLocation.isInBucket(directory.path),
                directory.known.takeIndexUpdate(at: directory.path)
            {
                try? SnapshotIndex.update(in: directory.files)
            }
            return found
        }
    }

    package func fenced(for writer: StoreWriter) -> any SnapshotStore { self.fenced(for: writer, isClaimRequired: false) }

    func fenced(for writer: StoreWriter, isClaimRequired: Bool) -> any SnapshotStore {
        let directory = self.directory
        return FileSnapshotStore(
            files: FencedFiles(files: directory.files, writer: writer, isClaimRequired: isClaimRequired), path: directory.path,
            disk: directory.disk,
            known: directory.known, inspect: self.inspect)
    }

    package func keep(_ record: [UInt8], of writer: StoreWriter) async throws(BackupError) {
        let files = FencedFiles(files: self.directory.files, writer: writer, isClaimRequired: writer.requiredStoreID != nil)
        try await self.threads.store.run { () throws(BackupError) in try RecordFile.write(record, of: writer, to: files) }
    }

    package func forget(_ uid: String) async throws(BackupError) {
        let files = self.directory.files
        try await self.threads.store.run { () throws(BackupError) in
            try RecordFile.remove(of: uid, from: files)
            try StoreOwners.remove(uid, from: files)
            try files.remove([SignOfLife.fileName(of: uid)])
        }
    }

    package func requireSpace(for sizeBytes: Int64) async throws(BackupError) {
        let (path, files) = (self.directory.path, self.directory.files)
        try await self.threads.store.run { () throws(BackupError) in
            try FreeSpaceReserve.store { _ in files.freeBytes() }.requireSpace(for: sizeBytes, inStore: path)
        }
    }

    package func begin(_ name: String, streaming: SnapshotStreaming?) async throws(BackupError) -> any SnapshotWriter {
        try Self.checkName(name)
        let (directory, threads, inspect) = (self.directory, self.threads, self.inspect)
        return try await threads.store.run { () throws(BackupError) in
            try FileSnapshotWriter(name, directory, threads, inspect, streaming)
        }
    }

    package func verify(
        _ manifest: SnapshotManifest, progress: @escaping @Sendable (_ done: Int64, _ total: Int64) -> Void
    ) async throws(BackupError) {
        let (directory, inspect) = (self.directory, self.inspect)
        let catalog = try await self.threads.store.run { () throws(BackupError) in try directory.catalog(readsAll: true) }
        guard let link = catalog.links[manifest.name] else { throw Self.absent(manifest, catalog) }
        guard link.manifest == manifest.ignoringColdStorage else {
            let path = directory.path(SnapshotDirectory.manifest(manifest.name))
            throw BackupError(.damaged, "\(path): is a different manifest from the one being verified")
        }
        guard catalog.whole.contains(manifest.name) else { throw Self.absent(manifest, catalog) }
        try await self.threads.reader.run { () throws(BackupError) in
            let path = directory.path(SnapshotDirectory.snapshot(manifest.name))
            if let stored = manifest.stored { return try stored.verify(path, directory.disk) }
            let (size, hash) = try SavedSnapshot.verify(path, directory.disk, progress: progress)
            guard size == manifest.sizeBytes, hash == manifest.sha256 else {
                throw BackupError(
                    .damaged, "\(path): is an intact snapshot, but does not match its manifest: its hash is \(hash)")
            }
            let contents = try inspect(path, directory.disk)
            guard contents == manifest.contents else {
                throw BackupError(.damaged, "\(path): holds \(contents), not what its manifest says, \(manifest.contents)")
            }
        }
    }

    package func mark(_ manifests: [SnapshotManifest], as owner: String) async throws(BackupError) {
        let (files, path) = (self.directory.files, self.directory.path)
        for start in stride(from: 0, to: manifests.count, by: Self.marksAtOnce) {
            let names = manifests[start...].prefix(Self.marksAtOnce).map(\.name)
            try await self.threads.store.run { () throws(BackupError) in
                _ = try ConcurrentReads.map(names, in: path) { name throws(BackupError) in
                    let mark = SnapshotDirectory.owner(name)
                    try files.put(mark, Array(owner.utf8), if: .always)
                    // It was removed meanwhile, and its mark before it.
                    if try files.stat(SnapshotDirectory.manifest(name)) == nil { try files.remove([mark]) }
                }
            }
        }
    }

    /// Writes or removes the pin of a snapshot.
    func setPinned(_ isPinned: Bool, _ name: String) async throws(BackupError) {
        let (files, pin) = (self.directory.files, SnapshotDirectory.pin(name))
        try await self.threads.store.run { () throws(BackupError) in
            guard isPinned else { return try files.remove([pin]) }
            try files.put(pin, Array("\(name) is pinned: retention does not remove it.\n".utf8), if: .always)
        }
    }

    func earlierBackups() async throws(BackupError) -> EarlierBackups? {
        guard let history = self.directory.files as? any VersionHistory else { return nil }
        return try await self.threads.store.run { () throws(BackupError) in try history.earlierBackups(in: "") }
    }

    func versionListingFailure(of snapshot: SnapshotManifest) async throws(BackupError) -> String? {
        guard SnapshotLocation.isInBucket(self.directory.path), let history = self.directory.files as? any VersionHistory else {
            return nil
        }
        return try await self.threads.store.run { () throws(BackupError) in
            history.versionListingFailure(of: SnapshotDirectory.manifest(snapshot.name))
        }
    }

    package func remove(_ manifests: [SnapshotManifest]) async throws(BackupError) {
        let directory = self.directory
        for start in stride(from: 0, to: manifests.count, by: Self.removalsAtOnce) {
            let some = manifests[start...].prefix(Self.removalsAtOnce)
            try await self.threads.store.run { () throws(BackupError) in
                try Self.remove(some, after: start, from: directory)
            }
        }
    }

    /// - Parameter count: How many were removed before these, for the message of a failure.
    private static func remove(
        _ manifests: ArraySlice<SnapshotManifest>, after count: Int, from directory: SnapshotDirectory
    ) throws(BackupError) {
        var removed = count
        let links = try Self.announce(manifests, in: directory)
        do throws(BackupError) {
            for link in links {
                try directory.remove(link.manifest.name)
                removed += 1
            }
        } catch {
            var failure = error
            if removed > 0 { failure.message += "; \(removed) older ones were removed before" }
            throw failure
        }
    }

    /// Records which snapshots are about to be removed. Where another has changed the record meanwhile, it looks again: what
    /// that one removes no longer counts as good.
    private static func announce(
        _ manifests: ArraySlice<SnapshotManifest>, in directory: SnapshotDirectory
    ) throws(BackupError) -> [SnapshotDirectory.Link] {
        var attempt = 1
        while true {
            let catalog = try directory.catalog()
            var whole = Set(catalog.whole)
            for pruned in catalog.pruned where catalog.links[pruned.name]?.sha256 == pruned.sha256 {
                whole.remove(pruned.name)
            }
            var links: [SnapshotDirectory.Link] = []
            for manifest in manifests {
                guard let link = catalog.links[manifest.name] else {
                    // The other one was quicker.
                    if attempt > 1, !catalog.manifests.contains(manifest.name) { continue }
                    throw Self.absent(manifest, catalog)
                }
                guard !catalog.pinned.contains(manifest.name) || planted(.retentionIgnoresPins) else {
                    throw BackupError(.refused, "\(manifest.name): is pinned; unpin it first")
                }
                whole.remove(manifest.name)
                guard !whole.isEmpty else {
                    throw BackupError(.refused, "\(manifest.name): is the last intact snapshot; take another one first")
                }
                links.append(link)
            }
            guard !links.isEmpty else { return [] }
            do throws(BackupError) {
                try directory.announceRemoval(of: links, catalog)
                return links
            } catch {
                guard error.code == .conflict, attempt < SnapshotDirectory.attempts else { throw error }
                attempt += 1
            }
        }
    }

    private static func absent(_ manifest: SnapshotManifest, _ catalog: SnapshotDirectory.Catalog) -> BackupError {
        guard let damage = catalog.damaged[SnapshotDirectory.manifest(manifest.name)] else {
            return BackupError(.notFound, "\(manifest.name): no such snapshot")
        }
        return BackupError(.damaged, damage)
    }

    /// A name becomes part of file names, so it must be one path component that does not begin with a dot.
    static func checkName(_ name: String) throws(BackupError) {
        let isPlain = name.utf8.allSatisfy { byte in
            switch byte {
            case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
                UInt8(ascii: "0")...UInt8(ascii: "9"),
                UInt8(ascii: "-"), UInt8(ascii: "_"), UInt8(ascii: "."):
                true
            default: false
            }
        }
        guard isPlain, !name.isEmpty, !name.hasPrefix("."), name.utf8.count <= 200 else {
            throw BackupError(
                .refused,
                "\"\(name)\" is not a valid snapshot name: use at most 200 letters, digits, -, _ and ., and do not "
                    + "start with a dot")
        }
    }
}
