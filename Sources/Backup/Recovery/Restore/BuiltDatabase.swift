internal import Backups
package import Platform

/// A database that ``Restore/materialize(_:context:disk:progress:check:)`` or a replica has built and checked, and that still has the old
/// cluster's identity. A restore continues from it without another check or copy:
///
/// ```swift
/// let (file, report) = try Restore.materialize(preview, disk: disk)
/// let kept = try BuiltDatabase(path: file.path, timeline: report.clusterOfBackups).keep(at: "/data/staged.db", disk: disk)
///
/// let request = RestoreRequest(from: [], to: "/data/member", cluster: cluster)
/// try Restore.run(request, context: ReadContext(base: kept), disk: disk)
/// ```
///
/// If the request also has sources, their later entries are applied. `materialize` does that alone, and returns a
/// database that can be kept again.
///
/// The restore renames the file, so nothing may have it open for writing. If reading the WAL fails, the file is put back, with
/// the entries that were applied until then. After any other failure or a crash, it is either unchanged or gone.
package struct BuiltDatabase: Sendable, Hashable {
    package var path: String
    /// The timeline that it was built from; see ``RestoreReport/clusterOfBackups``. Backups of another never continue it.
    package var timeline: String?
    /// Whether it is known to have every entry before the next revision. A restore to its revision then need not load its keys.
    var endsBeforeNextRevision = false
    /// Nil for a whole database. Otherwise the file is an outline of one with this size; see ``ReplicaUse/outline``.
    var outlinedBytes: Int64?
    /// Whether it is the replica's own file, or its outline at the last entry, so that the follower's index of keys fits it.
    var matchesFollower = false

    package init(path: String, timeline: String? = nil) {
        self.path = path
        self.timeline = timeline
    }

    /// Syncs the database, which a build does not, and renames it durably within its file system. Blocks.
    @discardableResult
    package func keep(at path: String, disk: any Disk) throws(RecoveryError) -> BuiltDatabase {
        try RecoveryError.onDisk { () throws(DiskError) in
            try disk.syncFile(at: self.path)
            try disk.rename(self.path, to: path)
            for name in [path, self.path] { try disk.syncDirectory(parentDirectory(of: name)) }
        }
        var kept = self
        kept.path = path
        return kept
    }
}

/// Where a replay ends, once a time or a deletion has been looked up.
enum ReplayGoal: Sendable, Hashable {
    case latest
    /// Before the entry that makes the next revision.
    case revision(Int64)
    /// After this entry. The entries of an external cluster are its revisions.
    case index(UInt64)
}

extension Disk {
    /// Makes the content of a file durable.
    func syncFile(at path: String) throws(DiskError) {
        let file = try self.open(path, .readWrite)
        try file.sync()
        try file.close()
    }
}
