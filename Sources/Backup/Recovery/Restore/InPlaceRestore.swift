package import Backups
internal import EtcdFiles
package import Platform
internal import Store

/// Turns a ``BuiltDatabase`` into the data directory of a cluster with one member, usually without reading its keys. Every
/// call blocks.
///
/// Unlike ``Restore/run(_:disk:progress:)``, it never loses the database. After a failure or a crash it can be repeated, also
/// for another member. The controller needs that, because the old members are gone by then, and the backups may be too.
package struct InPlaceRestore {
    private let path: String
    private let disk: any Disk

    /// - Parameter path: The built database.
    package init(_ path: String, disk: any Disk) {
        self.path = path
        self.disk = disk
    }

    /// The data directory. It is complete once `become` has returned; the caller syncs and renames it.
    package var directory: String { "\(self.path).part" }
    private var database: String { "\(self.directory)/member/snap/db" }

    /// Where the builds of a directory save their key index. It need not follow a database's renames: it is used only
    /// if it has the stamp of the database.
    package static func indexCache(in directory: String) -> String { "\(directory)/\(IndexImage.fileName)" }

    /// Whether the database is at its path, or already in the data directory.
    package func exists() throws(DiskError) -> Bool {
        if try self.disk.stat(self.path) != nil { return true }
        return try self.disk.stat(self.database) != nil
    }

    /// Whether the result of a later build has everything that this database has. A build that could not continue it starts
    /// from its other sources, which may be the WAL of a deposed leader.
    package func isSuperseded(by report: RestoreReport) throws(RecoveryError) -> Bool {
        if report.usesBuiltDatabase { return true }
        let own = try DatabaseSummary.open(self.path, disk: self.disk)
        return (report.term, report.index) >= (own.term, own.index) && report.revision >= own.revision
    }

    /// The revision of the database, and the one at which a new cluster must start. Store them before the database is changed.
    /// - Parameters:
    ///   - lastSeen: The highest revision that its sources or anything else imply.
    ///   - hasMajority: See ``RevisionBump/Evidence/hasMajority``.
    package func revisions(lastSeen: Int64, hasMajority: Bool) throws(RecoveryError) -> RestoredData {
        let revision = try DatabaseSummary.open(self.path, disk: self.disk).revision
        let bump = RevisionBump.amount(
            .fromEvidence, .init(restored: revision, highestSeen: lastSeen, entriesAfter: 0, hasMajority: hasMajority))
        guard revision < Int64.max / 2 - bump else {
            throw RecoveryError(.refused, self.path, "revision \(revision) leaves no room for further revisions")
        }
        return RestoredData(revision: revision, startRevision: revision + bump, sources: [])
    }

    /// What identifies the database. Store it before the database is changed.
    /// - Parameter replayed: What its build has reported. Later entries of the same timeline may have been applied since.
    /// - Returns: Nil if root gets another password, whose hash no backup has.
    package func point(of replayed: ReplayedTimeline, rootPassword: String?) throws(RecoveryError) -> RestoredPoint? {
        if let rootPassword {
            let row = try DatabaseSummary.open(self.path, disk: self.disk).file.read(on: self.disk) { file throws(BoltError) in
                try file.root.bucket("authUsers")?.entry("root").map { Array($0.value) }
            }
            guard NewClusterWriter.root(row, lacking: rootPassword) == nil else { return nil }
        }
        var point = try RestoredPoint(of: self.path, timelineID: replayed.id, hashKV: nil, disk: self.disk)
        if point.entry == replayed.entry { point.hashKV = replayed.hashKV }
        return point
    }

    /// - Parameters:
    ///   - revision: Must be the same in every attempt. Earlier revisions are marked as compacted. Nil for no bump.
    ///   - rootPassword: Nil to keep the one in the data.
    ///   - dropsHistory: Whether a database of so many bytes is worth the time to write it again without its history.
    package func become(
        _ cluster: NewCluster, startingAt revision: Int64?, release: EtcdLevel?, rootPassword: String? = nil,
        progress: ProgressReport? = nil, dropsHistory: (Int64) -> Bool = { _ in false }
    ) throws(RecoveryError) {
        precondition(cluster.members.count == 1, "the ID of a larger cluster depends on the restored keys")
        let (member, parent) = ("\(self.directory)/member", parentDirectory(of: self.path))
        try RecoveryError.onDisk { () throws(DiskError) in
            if try self.disk.stat(self.path) != nil {
                try self.disk.makeDirectory("\(member)/snap")
                for directory in [member, self.directory, parent] { try self.disk.syncDirectory(directory) }
                try self.disk.rename(self.path, to: self.database)
                for directory in ["\(member)/snap", parent] { try self.disk.syncDirectory(directory) }
            }
            for (directory, kept) in [(member, "snap"), ("\(member)/snap", "db")] {
                for name in try self.disk.list(directory) where name != kept {
                    try self.disk.deleteTree("\(directory)/\(name)")
                }
            }
        }
        let identity = ClusterIdentity(cluster)
        let directory = try DataDirectoryWriter(self.path, disk: self.disk)
        let file = try directory.databaseFile()
        let writer = NewClusterWriter(
            identity: identity, bumpedRevision: revision, marksCompacted: true, release: release, rootPassword: rootPassword)
        let copy = revision != nil && dropsHistory(file.imageSize) ? self.denseCopy(of: file, writer, progress) : nil
        if let copy {
            try RecoveryError.onDisk { () throws(DiskError) in
                try self.disk.rename(copy, to: self.database)
                try self.disk.syncDirectory("\(member)/snap")
            }
        } else {
            _ = try writer.run(self.database, disk: self.disk, options: BoltDatabase.Options())
        }
        try directory.writeLog(identity)
        if copy == nil { try? self.disk.rename(Self.indexCache(in: parent), to: Self.indexCache(in: member)) }
    }

    /// Writes a copy that can take the database's place: it is durable, and has the new cluster's identity.
    /// - Returns: Its path. Nil after any error too, because the database may be all that is left, and can be served as it is.
    private func denseCopy(of file: DatabaseFile, _ writer: NewClusterWriter, _ progress: ProgressReport?) -> String? {
        guard let facts = try? DatabaseSurvey.run(file, disk: self.disk, needsTotals: false, progress: progress),
            let path = try? DenseCopy(file, facts)?.writeBesideSource(disk: self.disk, progress: progress)
        else { return nil }
        var writer = writer
        writer.isDense = true
        if (try? writer.run(path, disk: self.disk, options: BoltDatabase.Options())) != nil { return path }
        try? self.disk.remove(path)
        return nil
    }
}
