package import Backups
internal import EtcdFiles
package import Platform

/// HashKV of a database file, as the members of any release compute it.
package enum KeyHash {
    /// Hashes the keys that a snapshot had at a revision, as if all before it were compacted. So the result does not depend on
    /// when the snapshot was taken. Blocks.
    /// - Returns: Nil if the file does not have that revision, or not all of its rows can be read.
    package static func ofLiveKeys(_ path: String, at revision: Int64, disk: any Disk) throws(RecoveryError) -> MemberHash? {
        let summary = try DatabaseSummary.open(path, disk: disk)
        guard summary.compactRevision <= revision, revision <= summary.revision else { return nil }
        let compacted = max(revision - 1, summary.compactRevision)
        return try self.totals(path, at: revision, compactedTo: compacted, disk: disk).hash.map {
            MemberHash(revision: revision, compactRevision: compacted, hash: $0)
        }
    }

    /// The same for the last revision in the data directory of a stopped member.
    package static func ofLiveKeys(inMember directory: String, disk: any Disk) throws(RecoveryError) -> MemberHash? {
        let path = "\(directory)/member/snap/db"
        return try self.ofLiveKeys(path, at: try DatabaseSummary.open(path, disk: disk).revision, disk: disk)
    }

    /// Hashes and counts the keys up to a revision. Blocks; memory stays bounded.
    /// - Parameters:
    ///   - compactRevision: What the member had compacted when it was asked; nil for what the file says.
    ///   - keyLimit: See ``KeyTable``.
    static func totals(
        _ path: String, at revision: Int64, compactedTo compactRevision: Int64?, disk: any Disk,
        keyLimit: Int = KeyTable.standardLimit
    ) throws(RecoveryError) -> RowLedger.Totals {
        guard let source = try RecoverySource.open(path, disk: disk).database else {
            throw RecoveryError(.notFound, path, "there is no database here")
        }
        return try source.read(on: disk) { database throws(BoltError) in
            if let problem = database.metaProblem { throw problem }
            var meta = try MetaBucket(database)
            if let compactRevision {
                meta.finishedCompaction = compactRevision
                meta.scheduledCompaction = compactRevision
            }
            let table = KeyTable(limit: keyLimit)
            var ledger = RowLedger(file: source.path, meta: meta, leases: nil, table: table, last: revision)
            // Other work looks for contradictions between rows.
            var findings = FindingLog()
            try ledger.addRows(of: database, &findings)
            return try ledger.totals(database, &findings) { _ in }
        }
    }
}
