internal import Codecs
internal import Platform

extension FileSnapshotStore {
    /// How many bytes are read at a time.
    private static let copyChunkSize = 8 << 20

    /// Copies the stored bytes of a snapshot from another store, which needs no identity. It is listed here only if they match
    /// its manifest.
    ///
    /// The manifest is linked into this store's own chain. The other store may skip numbers, or begin again after it was lost.
    /// What an interrupted copy has left is replaced, and so is a file that is missing or has the wrong size.
    /// - Parameter mayContinue: Asked before each read, and after the last.
    /// - Returns: False if the snapshot is here already, or its manifest is damaged or lost, which only retention repairs.
    /// - Throws: ``BackupError/Code/damaged`` if the bytes do not match, and ``BackupError/Code/notFound`` if they are gone.
    package func copy(
        _ manifest: SnapshotManifest, from source: any BackupFiles, while mayContinue: @Sendable () -> Bool
    ) async throws(BackupError) -> Bool {
        try Self.checkName(manifest.name)
        let (directory, threads) = (self.directory, self.threads)
        let name = SnapshotDirectory.snapshot(manifest.name)
        guard try await threads.store.run({ () throws(BackupError) in try directory.lacksFile(of: manifest) }) else {
            return false
        }
        guard let file = try await threads.reader.run({ () throws(BackupError) in try source.stat(name) }) else {
            throw BackupError(.notFound, "\(manifest.uri): was removed before it could be copied")
        }
        try await self.requireSpace(for: manifest.storedBytes)
        try await self.writeCopy(manifest.name, isEncoded: manifest.stored != nil) { offset async throws(BackupError) in
            guard mayContinue() else { return nil }
            guard offset < file.size else { return .end(manifest) }
            let bytes = try await threads.reader.run { () throws(BackupError) in
                try source.read(file, at: offset, count: Self.copyChunkSize)
            }
            return bytes.isEmpty ? .end(manifest) : .bytes(bytes)
        }
        return true
    }

    /// Receives a snapshot that this store lacks while another store writes it, with the same checks as a copy.
    /// - Parameter isEncoded: Whether the bytes are compressed or encrypted.
    package func receive(
        _ name: String, isEncoded: Bool, from relay: SnapshotRelay, while mayContinue: @Sendable () -> Bool
    ) async throws(BackupError) {
        try Self.checkName(name)
        try await self.writeCopy(name, isEncoded: isEncoded) { _ async throws(BackupError) in
            let part = await relay.next()
            return mayContinue() ? part : nil
        }
    }

    /// - Parameter next: Returns the part at an offset, or nil to stop.
    private func writeCopy(
        _ name: String, isEncoded: Bool, next: (Int64) async throws(BackupError) -> SnapshotRelay.Part?
    ) async throws(BackupError) {
        let (directory, threads, inspect) = (self.directory, self.threads, self.inspect)
        let writer = try await threads.store.run { () throws(BackupError) in
            try FileSnapshotWriter(name, directory, threads, inspect, nil, isCopy: true)
        }
        do throws(BackupError) {
            var check = StoredBytesCheck(isEncoded: isEncoded)
            while let part = try await next(check.size) {
                switch part {
                case .bytes(let bytes):
                    let before = check
                    check = try await threads.writer.run { () throws(BackupError) in before.adding(bytes) }
                    try await writer.write(bytes)
                case .end(let manifest):
                    try check.finish(manifest)
                    return try await writer.commit(copyOf: manifest)
                }
            }
            throw BackupError(.unavailable, "\(directory.uri(name)): copying was stopped")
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
    let isEncoded: Bool
    private(set) var size: Int64 = 0
    private var plain = TrailingHash()
    private var encoded = SHA256()

    init(isEncoded: Bool) {
        self.isEncoded = isEncoded
    }

    func adding(_ bytes: [UInt8]) -> StoredBytesCheck {
        var check = self
        check.size += Int64(bytes.count)
        if self.isEncoded { check.encoded.update(bytes) } else { check.plain.update(bytes) }
        return check
    }

    func finish(_ manifest: SnapshotManifest) throws(BackupError) {
        let stored = manifest.stored
        let found = if stored == nil { try self.plain.check(manifest.uri) } else { hexadecimal(self.encoded.finalize()) }
        guard self.size == manifest.storedBytes, found == stored?.sha256 ?? manifest.sha256 else {
            throw BackupError(.damaged, "\(manifest.uri): does not match its manifest")
        }
    }
}
