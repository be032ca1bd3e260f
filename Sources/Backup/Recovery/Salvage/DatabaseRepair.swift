internal import EtcdFiles
internal import Platform

/// Rebuilds one state of a damaged database exactly, or not at all: each hole is closed by a donor, or its rows are made again
/// from the WAL.
struct DatabaseRepair {
    let damaged: DamagedDatabase
    let state: DamagedDatabase.State
    let part: HistoryPart
    let tree: TreeSurvey
    /// Whether the WAL has made other rows than the intact ones.
    var differsFromLog = false

    /// Writes the state into a new database.
    /// - Returns: How it was repaired, as a clause; nil if it cannot be proven that nothing is lost.
    mutating func run(into scratch: DataDirectoryWriter) throws(RecoveryError) -> String? {
        guard self.state.damaged.isEmpty else { return nil }
        let donors = Set(self.tree.closed.map(\.donor.summary.file.path)).sorted().joined(separator: ", ")
        // Zeros may be what a client wrote, but in a file that is damaged only the WAL can prove that.
        if self.tree.open.isEmpty, self.state.wasCommitted, self.tree.firstWithZeros == .max {
            try self.write(upTo: .max, with: self.state.buckets, into: scratch)
            let entry = self.state.meta.consistentIndex
            return donors.isEmpty ? "its state after entry \(entry) is intact" : "the missing rows were taken from \(donors)"
        }
        guard let (anchor, buckets) = try self.start() else { return nil }
        try self.write(upTo: anchor.revision, with: buckets, into: scratch)
        _ = try Replay(database: scratch.database, part: self.part).run(to: .index(self.state.meta.consistentIndex))
        guard try self.matchesIntactRows(scratch.databaseFile(), after: anchor.revision) else { return nil }
        try SalvageWriter(scratch.database, disk: self.part.disk).finish(with: self.finalBuckets)
        return "its rows after revision \(anchor.revision) were made again from the WAL, and match those that are intact"
    }

    /// The point before the first open hole from which the WAL is replayed, and the small buckets there.
    private func start() throws(RecoveryError) -> (LogAlignment.Anchor, DamagedDatabase.SmallBuckets)? {
        let meta = self.state.meta
        guard self.part.entries?.contains(meta.consistentIndex) == true else { return nil }
        // The rows before a compacted revision are not the state at that time.
        let anchors = try self.tree.beforeFirstHole.anchors(in: self.part, upTo: meta.consistentIndex)
        if let anchor = anchors.first(where: { $0.revision >= meta.compactRevision }),
            anchor.revision < self.tree.firstWithZeros,
            var buckets = try self.state.buckets(after: anchor.index, in: self.part)
        {
            buckets.setPosition(index: anchor.index, term: self.part.term(at: anchor.index))
            return (anchor, buckets)
        }
        // Had the member begun on a copied database, the revisions of the intact rows would not match.
        guard self.part.entries?.lowerBound == 1, self.part.recordedEarlierData == nil else { return nil }
        return (LogAlignment.Anchor(revision: 0, index: 0), [:])
    }

    /// The replay finishes a compaction that the state had only begun.
    private var finalBuckets: DamagedDatabase.SmallBuckets {
        var buckets = self.state.buckets
        if !self.state.meta.isCompacted {
            buckets["meta"]?[[UInt8]("finishedCompactRev".utf8)] = NewClusterWriter.key(self.state.meta.compactRevision)
        }
        return buckets
    }

    private func write(
        upTo revision: Int64, with buckets: DamagedDatabase.SmallBuckets, into scratch: DataDirectoryWriter
    ) throws(RecoveryError) {
        try scratch.begin()
        let writer = try SalvageWriter(scratch.database, disk: self.part.disk)
        func append(_ row: IntactRow) throws(RecoveryError) { if row.revision <= revision { try writer.append(row) } }
        var closed = self.tree.closed[...]
        try self.damaged.forEachRow(of: self.state, row: append) { hole throws(RecoveryError) in
            guard closed.first?.hole == hole, let donor = closed.popFirst()?.donor else { return }
            try donor.forEachRow(in: hole, compacted: self.state.meta.compactRevision, append)
        }
        try writer.finish(with: buckets)
    }

    /// Whether the replay has made every intact row after a revision again, byte for byte, and there is such a row.
    private mutating func matchesIntactRows(_ made: DatabaseFile, after revision: Int64) throws(RecoveryError) -> Bool {
        let file = try RecoveryError.onDisk { () throws(DiskError) in try self.part.disk.open(made.path, .read) }
        defer { try? file.close() }
        var cursor = try inDatabase { () throws(BoltError) in try BoltFile(file).root.bucket("key")?.cursor() }
        var next = try inDatabase { () throws(BoltError) in try cursor?.seek(NewClusterWriter.key(revision + 1)) }
        var (matches, differs) = (0, false)
        try self.damaged.forEachRow(of: self.state) { row throws(RecoveryError) in
            guard row.revision > revision, !differs else { return }
            while let entry = next, entry.key.lexicographicallyPrecedes(row.entry.key) {
                next = try inDatabase { () throws(BoltError) in try cursor?.next() }
            }
            if next?.key == row.entry.key {
                matches += 1
                differs = next?.value != row.entry.value
            } else {
                differs = row.revision > self.state.meta.compactRevision
            }
        } hole: { _ in
        }
        self.differsFromLog = differs
        guard matches > 0, !differs else { return false }
        // A further row would be one that the member did not write.
        guard self.tree.endsIntact, self.state.wasCommitted else { return true }
        return try inDatabase { () throws(BoltError) in
            try cursor?.seek(NewClusterWriter.key(max(self.tree.last.main, self.state.meta.compactRevision) + 1)) == nil
        }
    }
}
