package import Backups
internal import EtcdFiles
package import Platform

/// Reads snapshots and database files without etcd: checks every page in use, and reads etcd's buckets. Every call blocks.
/// Memory stays small however large the file is.
package enum SnapshotInspector {
    /// Reads what a snapshot file, or a bare `member/snap/db`, holds. ``SavedSnapshot`` checks the trailing hash.
    package static func inspect(_ path: String, _ disk: any Disk) throws(BackupError) -> SnapshotContents {
        let file: any DiskFile
        do { file = try disk.open(path, .read) } catch { throw BackupError(error) }
        defer { try? file.close() }
        return try self.inspect(file)
    }

    static func inspect(_ file: any DiskFile) throws(BackupError) -> SnapshotContents {
        let path = file.path
        do {
            let bolt = try BoltFile(file, size: SavedSnapshot.imageSize(ofFile: try file.size()))
            if let problem = bolt.metaProblem { throw problem }
            return try self.contents(of: bolt)
        } catch let error as BoltError {
            throw error.cause.map { BackupError($0) } ?? BackupError(.damaged, error.description)
        } catch let error as DiskError {
            throw BackupError(error)
        } catch {
            throw BackupError(.damaged, "\(path): \(error)")
        }
    }

    private static func contents(of file: BoltFile) throws(BoltError) -> SnapshotContents {
        // Its rows count differently before and after the compacted revision, so that comes first.
        let meta = try MetaBucket(file)
        for name in ["key", "members"] where try file.root.bucket(name) == nil {
            throw BoltError(file: file.path, offset: 0, what: "there is no bucket \"\(name)\": this is not an etcd database")
        }
        var rows = KeyRows(file: file.path, meta: meta)
        var members: [String] = []
        let (key, member) = (Array("key".utf8), Array("members".utf8))
        try file.check { (buckets, entry) throws(BoltError) in
            guard buckets.count == 1, let bucket = buckets.first else { return }
            if bucket.elementsEqual(key) {
                try rows.add(entry)
            } else if bucket.elementsEqual(member) {
                members.append(try memberID(entry, of: file.path))
            }
        }
        let isAuthEnabled = try file.root.bucket("auth")?.entry("authEnabled")?.value.elementsEqual([1]) ?? false
        return SnapshotContents(
            revision: max(rows.highest, meta.compactRevision), compactRevision: meta.compactRevision,
            raftIndex: meta.consistentIndex, raftTerm: meta.term, keys: try rows.live(), rows: rows.count,
            members: members.sorted(), isAuthEnabled: isAuthEnabled)
    }
}

/// The id of a row of bucket `members`, in hexadecimal without padding: the row's key, and a number in its JSON.
private func memberID(_ entry: BoltEntry, of file: String) throws(BoltError) -> String {
    let name = String(decoding: entry.key, as: UTF8.self)
    guard let id = describedID(Array(entry.value)), String(id, radix: 16) == name else {
        throw BoltError(file: file, offset: entry.valueOffset, what: "member \(name) is not described by JSON with its ID")
    }
    return name
}

private func describedID(_ json: [UInt8]) -> UInt64? {
    guard let id = try? Node.read(json: json)["id"]?.int else { return nil }
    return UInt64(exactly: id)
}
