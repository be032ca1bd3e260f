package import Platform

extension BoltFile {
    /// Writes all buckets, and some of their keys, into a new file whose pages are full. It is not synced, and is the caller's to
    /// remove after an error. The caller's thread reads, and another one writes.
    ///
    /// - Parameters:
    ///   - path: Must not exist.
    ///   - isKept: Is called with every key in order, and the names of the buckets that it is in, outermost first.
    ///   - didWrite: Is called on the other thread, every few megabytes, with the size of the new file.
    package func copy(
        to path: String, disk: any Disk, keeping isKept: (_ buckets: [[UInt8]], _ entry: BoltEntry) -> Bool,
        didWrite: @escaping @Sendable (Int64) -> Void
    ) throws(BoltError) {
        let writer = Writer(named: "copy") { [pageSize = self.meta.pageSize] next in
            Result { () throws(BoltError) in try Self.write(next, to: path, pageSize: pageSize, disk, didWrite) }
        }
        let read = Result { () throws(BoltError) in try self.send(self.root, in: [], to: writer, isKept) }
        try writer.finish().get()
        try read.get()
    }

    /// Consecutive keys of one bucket.
    private struct Batch {
        /// Bytes of the keys that were read for one, kept or not. An entry holds its whole page in memory.
        static let size = 1 << 20

        let buckets: [[UInt8]]
        let sequence: UInt64
        var entries: [BoltEntry] = []
    }

    private typealias Writer = Pipeline<Batch, Result<Void, BoltError>>

    private func send(
        _ bucket: BoltBucket, in buckets: [[UInt8]], to writer: Writer, _ isKept: ([[UInt8]], BoltEntry) -> Bool
    ) throws(BoltError) {
        guard buckets.count <= Self.maximumNesting else { throw self.error(at: 0, "buckets are nested too deep to be copied") }
        var (batch, size) = (Batch(buckets: buckets, sequence: bucket.sequence), 0)
        var cursor = bucket.cursor()
        while let entry = try cursor.next() {
            if entry.isBucket {
                try self.send(try cursor.bucket(entry), in: buckets + [Array(entry.key)], to: writer, isKept)
            } else if isKept(buckets, entry) {
                batch.entries.append(entry)
            }
            size += entry.key.count + entry.value.count
            guard size >= Batch.size else { continue }
            guard writer.send(batch) else { return }
            (batch.entries, size) = ([], 0)
        }
        writer.send(batch)
    }

    private static func write(
        _ next: () -> Batch?, to path: String, pageSize: Int, _ disk: any Disk, _ didWrite: @escaping (Int64) -> Void
    ) throws(BoltError) {
        var options = BoltDatabase.Options(pageSize: pageSize, fillPercent: 1)
        options.syncsCommits = false
        let database = try BoltDatabase.open(path, disk: disk, options: options)
        defer { try? database.close() }
        let filler = BoltFiller(database, transactionKeys: 20_000) { didWrite(database.sizeBytes) }
        try filler.run { () throws(BoltError) in
            while let batch = next() {
                try filler.createBucket(batch.buckets, sequence: batch.sequence)
                for entry in batch.entries {
                    let (key, value) = (entry.key, entry.value)
                    unsafe try filler.put(key.span.bytes, value.span.bytes, in: batch.buckets)
                }
            }
        }
        let last = try database.begin()
        last.savesFreelist = true
        try last.commit()
        try database.trim()
        try database.close()
    }
}
