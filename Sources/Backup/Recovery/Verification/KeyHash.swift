internal import Bolt
public import Platform

/// HashKV of a database file, as the members of any release compute it.
public enum KeyHash {
    /// Hashes the keys up to a revision. Blocks; memory stays bounded.
    /// - Parameters:
    ///   - path: A database such as `member/snap/db`, or a snapshot.
    ///   - revision: At most the last that it holds.
    ///   - compactRevision: What the store had compacted when it was asked; the file's own where nil. A restored file says that
    ///     more is compacted than is gone.
    /// - Returns: Nil where rows cannot be read.
    public static func compute(
        _ path: String, at revision: Int64, compactedTo compactRevision: Int64? = nil, disk: any Disk
    ) throws(RecoveryError) -> UInt32? {
        try self.totals(path, at: revision, compactedTo: compactRevision, disk: disk).hash
    }

    /// The same, with the number of keys that live at the revision.
    /// - Parameter keyLimit: See ``KeyTable``.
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
