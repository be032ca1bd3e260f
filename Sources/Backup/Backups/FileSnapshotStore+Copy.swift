internal import Digests
internal import Platform

extension FileSnapshotStore {
    /// How many bytes are read at a time.
    private static let copyChunkSize = 8 << 20

    /// Copies the stored bytes of a snapshot from another store, which needs no identity. It is listed here only if they match
    /// its manifest.
    ///
    /// The manifest is linked into this store's own chain. The other store may skip numbers, or begin again after it was lost.
    /// What an interrupted copy has left is replaced, and so is a file that is missing or has the wrong size.
    /// - Parameter mayContinue: Asked before each read.
    /// - Returns: False if the snapshot is here already, or its manifest is damaged or lost, which only retention repairs.
    /// - Throws: ``BackupError/Code/damaged`` if the bytes do not match, and ``BackupError/Code/notFound`` if they are gone.
    package func copy(
        _ manifest: SnapshotManifest, from source: any BackupFiles, while mayContinue: @Sendable () -> Bool
    ) async throws(BackupError) -> Bool {
        try Self.checkName(manifest.name)
        let (directory, threads, inspect) = (self.directory, self.threads, self.inspect)
        let name = SnapshotDirectory.snapshot(manifest.name)
        guard try await threads.store.run({ () throws(BackupError) in try directory.lacksFile(of: manifest) }) else {
            return false
        }
        guard let file = try await threads.reader.run({ () throws(BackupError) in try source.stat(name) }) else {
            throw BackupError(.notFound, "\(manifest.uri): was removed before it could be copied")
        }
        try await self.requireSpace(for: manifest.storedBytes)
        let writer = try await threads.store.run { () throws(BackupError) in
            try FileSnapshotWriter(manifest.name, directory, threads, inspect, nil, isCopy: true)
        }
        do throws(BackupError) {
            var check = StoredBytesCheck(manifest: manifest)
            while check.size < file.size {
                guard mayContinue() else { throw BackupError(.unavailable, "\(manifest.uri): copying was stopped") }
                let before = check
                let (bytes, after) = try await threads.reader.run { () throws(BackupError) in
                    let bytes = try source.read(file, at: before.size, count: Self.copyChunkSize)
                    return (bytes, before.adding(bytes))
                }
                guard !bytes.isEmpty else { break }
                check = after
                try await writer.write(bytes)
            }
            try check.finish()
            try await writer.commit(copyOf: manifest)
            return true
        } catch {
            await writer.abandon()
            throw error
        }
    }
}

extension SnapshotDirectory {
    /// Whether this store would have an intact snapshot if it were given the file that a manifest describes.
    fileprivate func lacksFile(of manifest: SnapshotManifest) throws(BackupError) -> Bool {
        let catalog = try self.catalog()
        guard let own = catalog.links[manifest.name]?.manifest else {
            return catalog.damaged[Self.manifest(manifest.name)] == nil
        }
        guard own.sha256 == manifest.sha256, own.stored == manifest.stored else { return false }
        return try self.files.stat(Self.snapshot(manifest.name))?.size != manifest.storedBytes
    }
}

/// Compares the bytes of a snapshot's file with its manifest.
private struct StoredBytesCheck: Sendable {
    let manifest: SnapshotManifest
    private(set) var size: Int64 = 0
    private var plain = TrailingHash()
    private var encoded = SHA256()

    init(manifest: SnapshotManifest) {
        self.manifest = manifest
    }

    func adding(_ bytes: [UInt8]) -> StoredBytesCheck {
        var check = self
        check.size += Int64(bytes.count)
        if self.manifest.stored == nil { check.plain.update(bytes) } else { check.encoded.update(bytes) }
        return check
    }

    func finish() throws(BackupError) {
        let stored = self.manifest.stored
        let found = if stored == nil { try self.plain.check(self.manifest.uri) } else { hexadecimal(self.encoded.finalize()) }
        guard self.size == self.manifest.storedBytes, found == stored?.sha256 ?? self.manifest.sha256 else {
            throw BackupError(.damaged, "\(self.manifest.uri): does not match its manifest")
        }
    }
}
