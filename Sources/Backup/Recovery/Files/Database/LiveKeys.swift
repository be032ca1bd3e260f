internal import EtcdFiles
internal import EtcdWire
package import Platform

/// Reads the current value of every key in a database, without the earlier versions and the deleted keys that it still has.
package enum LiveKeys {
    /// Calls `body` once for each key, in no particular order. It holds one value at a time, and a table of at most about 130 MB:
    /// a database with more keys is read in several rounds. Blocks.
    /// - Parameters:
    ///   - path: A snapshot, a database file, or a data directory, whose WAL is not read.
    ///   - keyLimit: The maximum number of keys in one round.
    package static func forEach(
        in path: String, disk: any Disk, cancellation: Cancellation? = nil, keyLimit: Int? = nil,
        _ body: (_ key: [UInt8], _ value: [UInt8]) -> Void
    ) throws(RecoveryError) {
        try self.forEachRow(in: path, disk, cancellation, keyLimit) { row, entry, file throws(BoltError) in
            body(Array(row.key), try Self.value(of: entry, in: file))
        }
    }

    /// The ``RestoredPoint/digest`` of an external cluster: the number of keys, and the sum of their rows' checksums. A row has
    /// the key, value, revisions, version and lease. Compactions and a revision bump do not change the result. Blocks.
    package static func digest(
        of path: String, disk: any Disk, cancellation: Cancellation? = nil
    ) throws(RecoveryError) -> String {
        try self.digest(of: path, disk, cancellation) { _, _, _ in }
    }

    /// Also calls `body` once for each key, in the same pass. Blocks.
    package static func digest(
        of path: String, disk: any Disk, visiting body: (_ key: [UInt8], _ value: [UInt8]) -> Void
    ) throws(RecoveryError) -> String {
        try self.digest(of: path, disk, nil) { row, entry, file throws(BoltError) in
            body(Array(row.key), try Self.value(of: entry, in: file))
        }
    }

    private static func digest(
        of path: String, _ disk: any Disk, _ cancellation: Cancellation?,
        _ body: (KeyRow, BoltEntry, _ file: String) throws(BoltError) -> Void
    ) throws(RecoveryError) -> String {
        var (count, sum): (Int, UInt64) = (0, 0)
        try self.forEachRow(in: path, disk, cancellation, nil) { row, entry, file throws(BoltError) in
            try body(row, entry, file)
            count += 1
            sum &+= UInt64(CRC32C.checksum(Array(entry.value)))
        }
        return "\(count)-\(hexadecimal(sum))"
    }

    private static func forEachRow(
        in path: String, _ disk: any Disk, _ cancellation: Cancellation?, _ keyLimit: Int?,
        _ body: (KeyRow, BoltEntry, _ file: String) throws(BoltError) -> Void
    ) throws(RecoveryError) {
        let file = try DatabaseSummary.open(path, disk: disk).file
        func scan(_ visit: (KeyRow, UInt64, BoltEntry) throws(BoltError) -> Void) throws(RecoveryError) {
            try file.read(on: disk) { database throws(BoltError) in
                var cursor = try database.root.bucket("key")?.cursor()
                while let entry = try cursor?.next() {
                    if let cancellation, (try? cancellation.check()) == nil { return }
                    let row = try KeyRow(entry, of: file.path)
                    if !row.isBump { try visit(row, KeyTable.hash(row.key), entry) }
                }
            }
            try cancellation?.check()
        }
        var rounds: [(part: UInt64, bits: Int)] = [(0, 0)]
        while let (part, bits) = rounds.popLast() {
            var table = KeyTable(limit: keyLimit ?? KeyTable.standardLimit, part: part, partBits: bits)
            try scan { row, hash, _ in
                if table.covers(hash) { _ = table.update(hash, row.latest) }
            }
            for bit in bits..<table.partBits { rounds.append((part | 1 << UInt64(bit), bit + 1)) }
            try scan { row, hash, entry throws(BoltError) in
                guard !row.revision.isTombstone, table.latest(hash) == row.latest else { return }
                try body(row, entry, file.path)
            }
        }
    }

    private static func value(of entry: BoltEntry, in file: String) throws(BoltError) -> [UInt8] {
        do throws(WireError) {
            var reader = try ProtoReader(entry.value)
            while let field = try reader.nextField() {
                if field == 5 { return try reader.bytes() }
                try reader.skip()
            }
            return []
        } catch {
            throw BoltError(file: file, offset: entry.valueOffset, what: "this row is not a key and value: \(error)")
        }
    }
}
