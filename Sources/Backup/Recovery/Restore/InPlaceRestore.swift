internal import Backups
internal import EtcdFiles
package import Platform

/// Turns a ``BuiltDatabase`` into the data directory of a cluster with one member, without reading its keys. Every call blocks.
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

    /// The data directory. It is complete once ``become(_:startingAt:release:)`` has returned; the caller syncs and renames it.
    package var directory: String { "\(self.path).part" }
    private var database: String { "\(self.directory)/member/snap/db" }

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
    package func become(
        _ cluster: NewCluster, startingAt revision: Int64?, release: EtcdLevel?, rootPassword: String? = nil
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
        let writer = NewClusterWriter(
            identity: identity, bumpedRevision: revision, marksCompacted: true, release: release, rootPassword: rootPassword)
        _ = try writer.run(self.database, disk: self.disk, options: BoltDatabase.Options())
        try DataDirectoryWriter(self.path, disk: self.disk).writeLog(identity)
    }
}
