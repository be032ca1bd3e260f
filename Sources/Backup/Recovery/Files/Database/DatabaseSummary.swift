package import Backups
internal import EtcdFiles
internal import Platform

/// The facts about a database that can be read without scanning its rows.
struct DatabaseSummary {
    var file: DatabaseFile
    /// The index of its source.
    var source: Int
    var index: UInt64
    /// 0 where it is not known, or not to be relied on.
    var term: UInt64
    var revision: Int64
    var compactRevision: Int64
    var members: [UInt64]
    /// Former members.
    var removedMembers: [UInt64]

    /// What a manifest would say of it, without the counts of keys and rows.
    var contents: SnapshotContents {
        SnapshotContents(
            revision: self.revision, compactRevision: self.compactRevision, raftIndex: self.index, raftTerm: self.term, keys: 0,
            rows: 0, members: self.members.map { String($0, radix: 16) })
    }

    /// The database of a snapshot or of a data directory.
    static func open(_ path: String, disk: any Disk) throws(RecoveryError) -> DatabaseSummary {
        guard let file = try RecoverySource.open(path, disk: disk).database,
            let summary = try DatabaseSummary(file, source: 0, disk: disk)
        else { throw RecoveryError(.damaged, path, "it holds no data") }
        return summary
    }

    /// Nil if nothing was ever committed to the database, as right after its member was started: the log has everything.
    init?(_ file: DatabaseFile, source: Int, disk: any Disk) throws(RecoveryError) {
        self.file = file
        self.source = source
        typealias Facts = (MetaBucket, String?, Int64, [UInt64], [UInt64])
        let found = try file.read(on: disk) { database throws(BoltError) -> Facts? in
            var buckets = database.root.cursor()
            guard try buckets.next() != nil else { return nil }
            let meta = try MetaBucket(database)
            let version = try database.root.bucket("cluster")?.entry("clusterVersion")
            return (
                meta, version.map { String(decoding: $0.value, as: UTF8.self) }, try Self.lastRevision(database),
                try Self.members(database, "members"), try Self.members(database, "members_removed")
            )
        }
        guard let (meta, version, revision, members, removed) = found else { return nil }
        self.index = meta.consistentIndex
        self.compactRevision = meta.compactRevision
        self.term = MetaBucket.keepsTerm(version) ? meta.term : 0
        self.revision = max(revision, meta.compactRevision, 1)
        self.members = members
        self.removedMembers = removed
    }

    /// The last row's, found by halving.
    private static func lastRevision(_ database: BoltFile) throws(BoltError) -> Int64 {
        guard let bucket = try database.root.bucket("key") else {
            throw BoltError(file: database.path, offset: 0, what: "there is no bucket \"key\": this is not an etcd database")
        }
        var cursor = bucket.cursor()
        guard try cursor.seek([]) != nil else { return 0 }
        var (low, high) = (0 as UInt64, UInt64(Int64.max))
        while low < high {
            let middle = high - (high - low) / 2
            if try cursor.seek(ClusterIdentity.bigEndian(middle)) != nil { low = middle } else { high = middle - 1 }
        }
        return Int64(low)
    }

    private static func members(_ database: BoltFile, _ name: String) throws(BoltError) -> [UInt64] {
        var ids: [UInt64?] = []
        try database.forEach(in: name) { ids.append(UInt64(String(decoding: $0.key, as: UTF8.self), radix: 16)) }
        return ids.compactMap(\.self)
    }
}

extension DatabaseSummary {
    /// What a manifest says of its snapshot, which is the first source.
    init(_ snapshot: SnapshotManifest) throws(RecoveryError) {
        self.file = DatabaseFile(
            path: try snapshot.path, imageSize: SavedSnapshot.imageSize(ofFile: snapshot.sizeBytes) ?? 0, hasHash: true,
            modified: snapshot.labels.takenAt)
        self.source = 0
        self.index = snapshot.contents.raftIndex
        self.term = 0
        self.revision = snapshot.contents.reached
        self.compactRevision = snapshot.contents.compactRevision
        self.members = snapshot.contents.members.compactMap { UInt64($0, radix: 16) }
        self.removedMembers = []
    }
}

extension SnapshotManifest {
    /// The snapshot's file, for a disk that reads backup stores.
    package var path: String {
        get throws(RecoveryError) {
            try RecoveryError.inStore { () throws(BackupError) in try SnapshotLocation.parse(self.uri).path }
        }
    }
}
