internal import Platform

/// The file of kine's table, and those that SQLite keeps beside it.
struct KineFile: Sendable, Hashable {
    let path: String

    init(_ path: String) {
        self.path = path
    }

    /// What stands in a log beside the file comes before what is in it.
    private var log: String { self.path + "-wal" }
    /// What a transaction that was cut off has to give back.
    private var journal: String { self.path + "-journal" }
    /// An index of the log for those who have the file open. It goes when the last of them closes it.
    private var index: String { self.path + "-shm" }

    /// Whether a file begins as SQLite's do. A directory does not, and neither does what is not there.
    ///
    /// Format: SQLite, "Database File Format", 1.3.
    static func isSQLite(_ path: String, disk: any Disk) throws(DiskError) -> Bool {
        guard let info = try disk.stat(path), !info.isDirectory else { return false }
        return try Self.beginning(of: path, 16, disk) == Array("SQLite format 3\0".utf8)
    }

    /// Whether a file is SQLite's log, which stands beside its database.
    static func isLog(_ path: String, disk: any Disk) throws(DiskError) -> Bool {
        guard let info = try disk.stat(path), !info.isDirectory else { return false }
        let start = try Self.beginning(of: path, 4, disk)
        return start == [0x37, 0x7F, 0x06, 0x82] || start == [0x37, 0x7F, 0x06, 0x83]
    }

    private static func beginning(of path: String, _ count: Int, _ disk: any Disk) throws(DiskError) -> [UInt8] {
        let file = try disk.open(path, .read)
        defer { try? file.close() }
        return try file.read(at: 0, count: count)
    }

    /// Copies the file and what belongs to it, so that SQLite changes neither: it would bring the log into the file.
    /// - Parameter progress: Called with the bytes that were copied, and all there are.
    /// - Returns: What is worth knowing: a sentence each.
    /// - Throws: Also where the file was written to meanwhile, or where its log is known to be missing.
    func copy(
        to target: String, disk: any Disk, progress: (Int64, Int64) -> Void = { _, _ in }
    ) throws(KineTableError) -> [String] {
        let before = try self.look(disk)
        let hasIndex = try KineTableError.onDisk { () throws(DiskError) in try disk.stat(self.index) != nil }
        if before[1] == nil, hasIndex {
            throw KineTableError(
                .damaged, self.path,
                "\(self.log) is missing, and holds the latest writes: \(self.index) shows that it existed; put it "
                    + "next to the file"
            )
        }
        let total = before.reduce(0) { $0 + ($1?.size ?? 0) }
        var done: Int64 = 0
        for (info, suffix) in zip(before, ["", "-wal", "-journal"]) {
            guard let info else { continue }
            try KineTableError.onDisk { () throws(DiskError) in
                try Self.copy(self.path + suffix, info.size, to: target + suffix, disk) { count in
                    done += count
                    progress(done, total)
                }
            }
        }
        guard try self.look(disk) == before else {
            throw KineTableError(
                .inUse, self.path, "it was written to while it was read; stop K3s, or whatever writes to it, and try again")
        }
        // After a crash, a WAL or journal can hold the rest of a page that was partly written.
        if before.dropFirst().allSatisfy({ ($0?.size ?? 0) == 0 }) {
            try self.requireWholePages(size: before[0]?.size ?? 0, disk)
        }
        // Format: SQLite, "Database File Format", 1.3.3: the version of those who read it, 2 with a log.
        let version = try KineTableError.onDisk { () throws(DiskError) in try Self.beginning(of: self.path, 20, disk).last }
        guard before[1] == nil, version == 2 else { return [] }
        return ["there is no \(self.log): that is fine if K3s closed the file; otherwise the latest writes are missing"]
    }

    /// SQLite detects missing pages, but pads a partial last page with zeros, which silently changes the value stored there.
    private func requireWholePages(size: Int64, _ disk: any Disk) throws(KineTableError) {
        let header = try KineTableError.onDisk { () throws(DiskError) in try Self.beginning(of: self.path, 18, disk) }
        // Format: SQLite, "Database File Format", 1.3.2. SQLite itself rejects a header without a valid page size.
        guard header.count == 18 else { return }
        let field = Int64(header[16]) << 8 | Int64(header[17])
        let pageSize = field == 1 ? 65536 : field
        guard pageSize > 0, size % pageSize != 0 else { return }
        throw KineTableError(
            .damaged, self.path, "the file is truncated: it ends within a page of \(pageSize) bytes; copy or export it again")
    }

    private func look(_ disk: any Disk) throws(KineTableError) -> [FileInfo?] {
        try KineTableError.onDisk { () throws(DiskError) in
            [try disk.stat(self.path), try disk.stat(self.log), try disk.stat(self.journal)]
        }
    }

    private static func copy(
        _ path: String, _ size: Int64, to target: String, _ disk: any Disk, progress: (Int64) -> Void
    ) throws(DiskError) {
        let from = try disk.open(path, .read)
        defer { try? from.close() }
        let to = try disk.open(target, .createNew)
        defer { try? to.close() }
        var offset: Int64 = 0
        while offset < size {
            let bytes = try from.read(at: offset, count: Int(min(1 << 20, size - offset)))
            // Whoever cut it short shows in the look that follows.
            if bytes.isEmpty { return }
            try to.write(bytes, at: offset)
            offset += Int64(bytes.count)
            progress(Int64(bytes.count))
        }
    }
}
