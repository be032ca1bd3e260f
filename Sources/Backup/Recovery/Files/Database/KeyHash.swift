package import Platform
internal import Bolt

/// HashKV of a database file, as the members of any release compute it.
package enum KeyHash {

    /// Hashes and counts the keys up to a revision. Blocks; memory stays bounded.
    /// - Parameters:
    ///   - compactRevision: What the member had compacted when it was asked; nil for what the file says.
    ///   - keyLimit: See ``KeyTable``.
    package static func totals(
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
