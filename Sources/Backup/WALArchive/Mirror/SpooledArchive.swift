internal import Backups
internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// Reads one archive of a spool. What is durable there stays as it is, so that it can be read while its archiver writes on.
struct SpooledArchive {
    let path: String
    let disk: any Disk

    /// Bytes of a file; fewer where it has no more, none where there is no such file.
    func read(_ name: String, _ range: Range<Int64>) throws -> [UInt8] {
        guard !range.isEmpty, try self.disk.stat("\(self.path)/\(name)") != nil else { return [] }
        let file = try self.disk.open("\(self.path)/\(name)", .read)
        defer { try? file.close() }
        return try file.read(at: range.lowerBound, count: Int(range.upperBound - range.lowerBound))
    }

    /// A whole file; nil where there is none.
    func read(_ name: String) throws -> [UInt8]? {
        guard let size = try self.disk.stat("\(self.path)/\(name)")?.size else { return nil }
        return try self.read(name, 0..<size)
    }

    /// The names of its segments, oldest first.
    func segments() throws -> [String] {
        guard try self.disk.stat(self.path) != nil else { return [] }
        return try self.disk.list(self.path).filter { SegmentName($0) != nil }
    }

    /// The first of them that is kept: an interrupted removal may have left older ones.
    func first() throws -> String? {
        let names = try self.segments()
        guard let start = try self.read(ArchivedSegment.startName) else { return names.first }
        let first = try ArchivedSegment.first(inStart: start, of: "\(self.path)/\(ArchivedSegment.startName)")
        return names.first { $0 >= first }
    }

    /// Where a piece ends that begins at a record: with the last record that ends within `limit` bytes, or with the first one.
    /// Nobody could continue a segment that ends within a record.
    /// - Parameter end: Where what is durable ends.
    func cut(_ segment: String, from start: Int64, limit: Int, end: Int64) throws -> Int64 {
        guard end - start > Int64(limit), let name = SegmentName(segment) else { return end }
        var cursor = LogReader.cursor(self.path, segments: [name], disk: self.disk)
        var last = start
        while last < end, let item = try cursor.next() {
            if item.end <= start { continue }
            if item.end - start > Int64(limit), last > start { break }
            last = item.end
        }
        return last > start ? last : end
    }

    /// What can be read of a segment that nobody writes any more.
    struct End {
        /// Where the last whole record ends, and the last whole line of its time marks.
        var log: Int64 = 0
        var times: Int64 = 0
        /// Nil if it has no entries.
        var lastEntry: LogPosition?
        /// Whether nothing but the rest of an interrupted write follows.
        var isWhole = true
    }

    func end(of segment: String) throws -> End {
        guard let name = SegmentName(segment) else { return End() }
        var end = End()
        var cursor = LogReader.cursor(self.path, segments: [name], disk: self.disk)
        do throws(WALError) {
            while let item = try cursor.next() {
                end.log = item.end
                if case .entry(let entry) = item.kind { end.lastEntry = LogPosition(index: entry.index, term: entry.term) }
            }
        } catch {
            guard error.code != .disk else { throw error }
            end.isWhole = false
        }
        let times = try self.read(ArchivedSegment.timesName(of: segment)) ?? []
        end.times = Int64((times.lastIndex(of: UInt8(ascii: "\n")) ?? -1) + 1)
        return end
    }
}
