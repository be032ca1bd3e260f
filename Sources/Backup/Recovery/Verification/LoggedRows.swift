internal import EtcdFiles
internal import EtcdWire
internal import Platform
internal import WALArchive

/// Compares the newest rows of a database with the log that they came from.
///
/// A database's pages have no checksum of their own, and a bit that flipped within a value shows in nothing else. The
/// log has checksums, so where the two differ it is the database that is damaged. Every revision whose rows came out of the
/// log's entries must be what one of those entries asks for, in their order. Entries that no row comes from are passed
/// over: a request may fail, or change nothing.
struct LoggedRows {
    let database: DatabaseFile
    let facts: DatabaseFacts
    /// The log's entries, from its first on.
    let entries: EntryStream
    let disk: any Disk

    /// The last entry that the database has applied, and its last revision.
    private var index: UInt64 { self.facts.consistentIndex }
    private var revision: Int64 { self.facts.revision }

    /// - Parameter holdsAll: Whether the log begins as that of a new cluster, so that it should explain every row.
    /// - Returns: The first row that none of the entries asks for.
    func disagreement(holdsAll: Bool) throws(RecoveryError) -> Finding? {
        if holdsAll {
            guard let finding = try self.disagreement(after: 1) else { return nil }
            // Rows from before the log are no damage.
            let own = (path: self.database.path, index: self.index, revision: self.revision)
            if try EarlierData.find(in: self.entries, databases: [own], judgesRequests: false) == nil { return finding }
        }
        return try self.disagreement(after: try self.lastBeforeLog())
    }

    private func disagreement(after: Int64) throws(RecoveryError) -> Finding? {
        guard after < self.revision else { return nil }
        let rows = try LoggedRevisions(self.database, after: after, disk: self.disk)
        var rest = self.entries
        while let made = try rows.next() {
            repeat {
                guard let entry = try rest.nextEntry(), entry.index <= self.index else {
                    let key = KeyText.printable(made.events[0].kv.key)
                    return Finding(
                        self.database.path, at: made.offset,
                        "the row of revision \(made.revision), of key \(key), is not what the WAL's entries up to "
                            + "\(self.index) wrote: the WAL's checksums are correct, so the database is damaged here")
                }
                if (try? EntryContent(entry))?.couldHaveMade(made.events) == true { break }
            } while true
        }
        return nil
    }

    /// The last revision that may have been there before the log's first entry: each put that cannot have failed made one
    /// after it.
    private func lastBeforeLog() throws(RecoveryError) -> Int64 {
        // While there is an alarm, puts fail.
        guard self.facts.alarms.isEmpty else { return self.revision }
        var entries = self.entries
        // The last entry's write may not have been in the transaction that noted its index.
        var puts: Int64 = -1
        while let entry = try entries.nextEntry(), entry.index <= self.index {
            guard case .request(let request)? = try? EntryContent(entry) else { continue }
            switch request.operation {
            case .put(let put) where put.cannotFail && (request.header?.username ?? "").isEmpty: puts += 1
            case .alarm: return self.revision
            default: continue
            }
        }
        return self.revision - max(0, puts)
    }
}

extension PutRequest {
    /// Whether it succeeds whatever the store holds, but for an alarm or a user that may not.
    fileprivate var cannotFail: Bool { self.lease == 0 && !self.ignoreValue && !self.ignoreLease }
}

/// The revisions of a database in order, each with all its rows as a watch would tell them.
final class LoggedRevisions {
    private let file: any DiskFile
    private var cursor: BoltCursor?
    private var entry: BoltEntry?

    init(_ source: DatabaseFile, after revision: Int64, disk: any Disk) throws(RecoveryError) {
        self.file = try RecoveryError.onDisk { () throws(DiskError) in try disk.open(source.path, .read) }
        try inDatabase { () throws(BoltError) in
            self.cursor = try BoltFile(self.file, size: source.imageSize).root.bucket("key")?.cursor()
            self.entry = try self.cursor?.seek(ClusterIdentity.bigEndian(UInt64(revision + 1)))
        }
    }

    deinit { try? self.file.close() }

    /// - Returns: The next revision, with the place of its first row in the file; nil after the last.
    func next() throws(RecoveryError) -> (revision: Int64, events: [WatchEvent], offset: Int64)? {
        var made: (revision: Int64, events: [WatchEvent], offset: Int64)?
        try inDatabase { () throws(BoltError) in
            while let entry = self.entry {
                let revision = try Revision(entry.key, at: entry.offset, of: self.file.path)
                if let made, made.revision != revision.main { return }
                // An empty row holds the revision that a restore began with.
                if !entry.value.isEmpty {
                    made = made ?? (revision.main, [], entry.valueOffset)
                    made?.events.append(try entry.event(revision, of: self.file.path))
                }
                self.entry = try self.cursor?.next()
            }
        }
        return made
    }
}
