internal import Backups
internal import Platform
internal import Synchronization

/// A read-only view of a versioned bucket as it was at a time: each file's newest version at or before it, unless that is a
/// delete marker. The pieces of closed WAL segments are left out, because no reader needs them.
///
/// It needs `s3:ListBucketVersions` on the bucket, and `s3:GetObjectVersion` on the files.
final class S3FilesAsOf: BackupFiles {
    private struct Folder {
        var files: [String: ObjectVersion]
        var folders: [String]
    }

    let uri: String
    private let bucket: S3Files
    private let time: Timestamp
    /// The past does not change, so each folder is listed once.
    private let folders = Mutex<[String: Folder]>([:])

    init(_ bucket: S3Files, asOf time: Timestamp) {
        var place = bucket.client.place
        place.asOf = time
        self.uri = place.uri
        self.bucket = bucket
        self.time = time
    }

    private func folder(_ name: String) throws(BackupError) -> Folder {
        if let known = self.folders.withLock({ $0[name] }) { return known }
        var chosen: [String: ObjectVersion] = [:]
        let folders = try self.bucket.versions(in: name) { version in
            // AWS has whole seconds. Of equal times, the one that is listed first is newer.
            let isNewer = chosen[version.file.name].map { $0.file.modified < version.file.modified } ?? true
            if isNewer, version.file.modified <= self.time { chosen[version.file.name] = version }
        }
        guard self.time <= self.bucket.client.now else {
            throw BackupError(.refused, at: self.uri, "that time is in the future")
        }
        let needed = folders.filter { folder in
            guard let segment = S3Files.segment(ofFolder: folder),
                let manifest = chosen[segment + SnapshotDirectory.manifestSuffix]
            else { return true }
            return !manifest.isDeleteMarker && chosen[segment]?.isDeleteMarker != false
        }
        let folder = Folder(files: chosen.filter { !$0.value.isDeleteMarker }, folders: needed)
        self.folders.withLock { $0[name] = folder }
        return folder
    }

    func list(_ prefix: String) throws(BackupError) -> [BackupFile] {
        var (files, pending) = ([BackupFile](), [FileName(prefix).folder])
        while !pending.isEmpty {
            let found = try ConcurrentReads.map(pending, in: self.uri) { name throws(BackupError) in try self.folder(name) }
            files += found.flatMap { $0.files.values.map(\.file) }.filter { $0.name.hasPrefix(prefix) }
            pending = found.flatMap(\.folders).filter { $0.hasPrefix(prefix) }
        }
        return files.sorted { $0.name.utf8.lexicographicallyPrecedes($1.name.utf8) }
    }

    func stat(_ name: String) throws(BackupError) -> BackupFile? {
        try self.folder(FileName(name).folder).files[name]?.file
    }

    func read(_ name: String, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        guard let version = try self.folder(FileName(name).folder).files[name] else {
            throw BackupError(.notFound, at: "\(self.uri)/\(name)", "there was no such file at that time")
        }
        return try self.bucket.read(name, version: version, at: offset, count: count)
    }

    func read(_ file: BackupFile, at offset: Int64, count: Int) throws(BackupError) -> [UInt8] {
        try self.read(file.name, at: offset, count: count)
    }

    func freeBytes() -> Int64? { nil }
    func upload(_ name: String) throws(BackupError) -> any BackupUpload { throw self.readOnly }
    func remove(_ names: [String]) throws(BackupError) { throw self.readOnly }
    func sweep() throws(BackupError) { throw self.readOnly }

    func put(_ name: String, _ bytes: [UInt8], if condition: PutCondition) throws(BackupError) -> BackupFile {
        throw self.readOnly
    }

    private var readOnly: BackupError { BackupError(.refused, at: self.uri, "an earlier state of a bucket is read-only") }
}
