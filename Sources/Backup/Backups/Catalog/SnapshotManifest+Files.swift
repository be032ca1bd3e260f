internal import Glibc
package import Platform

extension SnapshotManifest {
    /// False for the description of a file that has no manifest, or a damaged one.
    package var hasManifest: Bool { !self.sha256.isEmpty }

    /// Reads the manifest next to a snapshot file, which need not exist any more. Blocks.
    /// - Returns: Nil if there is none, or it is damaged.
    /// - Throws: If it cannot be read.
    package static func beside(_ snapshot: String, disk: any Disk) throws(BackupError) -> SnapshotManifest? {
        guard snapshot.hasSuffix(SnapshotDirectory.snapshotSuffix) else { return nil }
        let path = snapshot.dropLast(SnapshotDirectory.snapshotSuffix.count) + SnapshotDirectory.manifestSuffix
        do {
            let bytes = try disk.bytes(of: String(path), limit: SnapshotDirectory.maximumManifestSize)
            return try SnapshotManifest(decoding: bytes, of: String(path), uri: SnapshotLocation(path: snapshot).uri)
        } catch let error as DiskError where [ENOENT, ENOTDIR, EISDIR].contains(error.code) {
            return nil
        } catch {
            let error = BackupError(wrapping: error)
            guard error.provesDamage else { throw error }
            return nil
        }
    }

    /// The same for many snapshot files of one store, in their order. In a bucket, most come from its ``SnapshotIndex``.
    /// - Parameter names: Of the files, without the store's path.
    package static func beside(_ names: [String], in store: String, disk: any Disk) throws(BackupError) -> [SnapshotManifest?] {
        var indexed: [String: [UInt8]] = [:]
        if names.count >= SnapshotIndex.updateThreshold, let (files, entries) = disk.underlyingBackupDisk?.files(in: store) {
            let index = SnapshotIndex(among: entries, of: files)
            for file in entries { indexed[FileName(file.name).leaf] = index[file] }
        }
        return try ConcurrentReads.map(names, in: store) { [indexed] name throws(BackupError) in
            let (path, manifest) = (
                "\(store)/\(name)", SnapshotDirectory.manifest(String(name.dropLast(SnapshotDirectory.snapshotSuffix.count)))
            )
            guard let bytes = indexed[manifest] else { return try Self.beside(path, disk: disk) }
            return try? SnapshotManifest(decoding: bytes, of: manifest, uri: SnapshotLocation(path: path).uri)
        }
    }

    /// Describes each snapshot whose file has another size than its manifest records, by name. Reads no file, but blocks.
    package static func wrongSizes(of snapshots: [SnapshotManifest], in store: String, disk: any Disk) -> [String: String] {
        let listed = disk.underlyingBackupDisk?.files(in: store)?.files ?? []
        let sizes = Dictionary(listed.map { (FileName($0.name).leaf, $0.size) }) { $1 }
        var reasons: [String: String] = [:]
        for snapshot in snapshots where snapshot.hasManifest {
            let file = SnapshotDirectory.snapshot(snapshot.name)
            // A file that was decoded by hand has the size of the database.
            guard let size = sizes[file] ?? (try? disk.stored.stat("\(store)/\(file)"))?.size,
                size != snapshot.storedBytes, size != snapshot.sizeBytes
            else { continue }
            reasons[snapshot.name] = "it has \(size) bytes, not the \(snapshot.storedBytes) of its manifest"
        }
        return reasons
    }

    /// The snapshot files that the names in a store's directory stand for, also those of which only the manifest is left.
    package static func files(among names: [String]) -> [String] {
        let files =
            names.filter { !$0.hasPrefix(".") }.compactMap { name in
                if name.hasSuffix(SnapshotDirectory.snapshotSuffix) { return name }
                guard name.hasSuffix(SnapshotDirectory.manifestSuffix) else { return nil }
                return SnapshotDirectory.snapshot(String(name.dropLast(SnapshotDirectory.manifestSuffix.count)))
            } as [String]
        return Set(files).sorted()
    }
}
