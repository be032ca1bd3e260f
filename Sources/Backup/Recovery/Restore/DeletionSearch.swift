internal import Bolt
internal import Domain
internal import EtcdWire
internal import Platform
internal import WALArchive

/// Finds the revision that deleted a key last, also where the database has compacted it since: the log still tells.
struct DeletionSearch {
    let evidence: RestoreEvidence
    let plan: RestorePlan
    let writer: DataDirectoryWriter
    let disk: any Disk
    let progress: ProgressReport?

    /// What a database knows of a key.
    private struct Trace {
        /// The revision of the last tombstone.
        var deleted: Int64?
        var isLive = false
    }

    func revision(of key: [UInt8]) throws(RecoveryError) -> Int64 {
        // Entries that are missing may hold a later deletion.
        _ = try self.plan.checkPath(self.evidence)
        // Newest first: each database, after the log that leads from it to the next newer one.
        var end: UInt64 = .max
        for database in self.evidence.databases.sorted(by: { ($0.index, $0.revision) > ($1.index, $1.revision) }) {
            let trace = try self.scan(database.file, for: key)
            if try self.mayDelete(key, isLive: trace.isLive, after: database.index, before: end),
                let found = try self.lastDeletion(of: key, before: end)
            {
                return found
            }
            if let found = trace.deleted { return found }
            end = database.index
        }
        // Before the oldest database, or without any: the log from its first entry.
        if try self.mayDelete(key, isLive: false, after: 0, before: end),
            let found = try self.lastDeletion(of: key, before: end)
        {
            return found
        }
        throw RecoveryError(
            .unreachable, "",
            "the sources' history has no deletion of \(KeyText.printable(key)); a very recent one may not be archived yet")
    }

    /// Whether entries of a stretch of the log may delete the key.
    private func mayDelete(
        _ key: [UInt8], isLive: Bool, after index: UInt64, before end: UInt64
    ) throws(RecoveryError) -> Bool {
        guard let log = self.plan.log, let first = log.parts.first?.first, first <= index + 1, index < end else { return false }
        let range = KeyRange(key: key)
        var (isLive, hasRevoke) = (isLive, false)
        var stream = EntryStream(self.evidence, log.parts, after: index, disk: self.disk)
        var interval = ProgressInterval()
        while stream.next < end, let entry = try stream.nextEntry() {
            if interval.isDue(after: entry.data.count) {
                let last = min(end - 1, log.parts.last?.last ?? entry.index)
                let (done, total) = (Int64(clamping: entry.index - index), Int64(clamping: last - index))
                self.progress?(RecoveryProgress(.reading, stream.file, done: done, total: total, unit: .entries))
            }
            if self.evidence.hasRevisionRecords {
                let events = try? RevisionRecord(decoding: entry.data).events
                if events?.contains(where: { $0.type == .delete && $0.kv.key == key }) ?? true { return true }
                continue
            }
            guard case .request(let request)? = try? EntryContent(entry) else { continue }
            switch request.operation {
            case .put(let put) where range.contains(put.key): isLive = true
            case .deleteRange, .txn:
                if EntryContent.request(request).touches(range) { return true }
            // It takes keys with it that it does not name.
            case .leaseRevoke: hasRevoke = true
            default: continue
            }
            if isLive, hasRevoke { return true }
        }
        return false
    }

    /// Replays the entries before `end` onto a copy of the newest database before it. Compactions are applied, so the copy
    /// grows no larger than the cluster's database did.
    /// - Returns: The last revision among those entries that deleted the key.
    private func lastDeletion(of key: [UInt8], before end: UInt64) throws(RecoveryError) -> Int64? {
        var plan = self.plan
        try plan.choose(end == .max ? .latest : .index(end - 1), self.evidence)
        try self.writer.begin()
        var deleted: Int64?
        let copy = Materialize(evidence: self.evidence, plan: plan, disk: self.disk, progress: self.progress)
        _ = try copy.run(to: self.writer.database, watching: KeyRange(key: key)) { change in
            if change.events.contains(where: { $0.type == .delete }) { deleted = change.revision }
        }
        return deleted
    }

    private func scan(_ file: DatabaseFile, for key: [UInt8]) throws(RecoveryError) -> Trace {
        let opened = try RecoveryError.onDisk { () throws(DiskError) in try self.disk.open(file.path, .read) }
        defer { try? opened.close() }
        return try inDatabase { () throws(BoltError) in
            let database = try BoltFile(opened, size: file.imageSize)
            var trace = Trace()
            guard let bucket = try database.root.bucket("key") else { return trace }
            var cursor = bucket.cursor()
            while let entry = try cursor.next() {
                let row = try KeyRow(entry, of: file.path)
                guard !row.isBump, row.key.elementsEqual(key) else { continue }
                if row.revision.isTombstone { trace.deleted = row.revision.main }
                trace.isLive = !row.revision.isTombstone
            }
            return trace
        }
    }
}
