internal import EtcdFiles
internal import EtcdWire
internal import Platform

/// The rows of a long range, where they lie.
struct RangeRows: Sendable {
    enum Place: Sendable {
        case stored(BoltValuePlace)
        /// By its place in `own`.
        case own(Int)
    }

    let snapshot: BoltReadTransaction
    var places: [Place]
    /// Rows that the snapshot does not have.
    var own: [[UInt8]]

    func count(at place: Place) -> Int {
        switch place {
        case .stored(let value): value.count
        case .own(let index): self.own[index].count
        }
    }

    /// With the row's tag and length in a response.
    func encodedCount(at place: Place) -> Int {
        let count = self.count(at: place)
        return 1 + ProtoWriter.size(ofVarint: UInt64(count)) + count
    }

    @inline(__always)
    func withBytes(at place: Place, _ body: (RawSpan) -> Void) {
        switch place {
        case .stored(let value): self.snapshot.withBytes(of: value, body)
        case .own(let index): unsafe self.own[index].withUnsafeBytes { unsafe body($0.bytes) }
        }
    }

    func checkUndisturbed() throws(StoreError) {
        do throws(BoltError) { try self.snapshot.checkUndisturbed() } catch { throw .fatal(error.description) }
    }
}

/// The encoded `RangeResponse` of a long range. The database may use the pages of its snapshot again once it has gone away.
package struct LongRangeReader: ByteSource {
    private let head: [UInt8]
    private let rows: RangeRows
    private let tail: [UInt8]
    /// Bytes that precede some of the rows, in order, and how many of those rows have gone out.
    private let separators: [(row: Int, bytes: [UInt8])]
    private var separator = 0
    package let heldBytes: Int
    package private(set) var left: Int
    /// The row that goes out next: -1 for the head, and the tail after the last. And how much of it has gone out.
    private var next = -1
    private var taken = 0

    /// Field 2, `kvs`, with a length.
    private static var rowTag: UInt8 { 0x12 }

    init(head: [UInt8], rows: RangeRows, tail: [UInt8], separators: [(row: Int, bytes: [UInt8])] = []) {
        self.separators = separators
        self.head = head
        self.rows = rows
        self.tail = tail
        self.heldBytes = rows.own.reduce(rows.places.count * MemoryLayout<RangeRows.Place>.stride) { $0 + $1.count }
        let fixed = separators.reduce(head.count + tail.count) { $0 + $1.bytes.count }
        self.left = rows.places.reduce(fixed) { $0 + rows.encodedCount(at: $1) }
    }

    private var isAtSeparator: Bool {
        self.separator < self.separators.count && self.separators[self.separator].row == self.next
    }

    package mutating func fill(_ part: inout OutputRawSpan) throws(StoreError) {
        self.left -= part.freeCapacity
        while true {
            let before = part.byteCount
            self.write(to: &part)
            self.taken += part.byteCount - before
            if part.freeCapacity == 0 { return try self.rows.checkUndisturbed() }
            if self.isAtSeparator { self.separator += 1 }
            self.next += 1
            self.taken = 0
        }
    }

    @inline(__always)
    private func write(to part: inout OutputRawSpan) {
        var skip = self.taken
        if self.next < 0 { return unsafe part.append(self.head.span.bytes, skipping: &skip) }
        if self.next == self.rows.places.count { return unsafe part.append(self.tail.span.bytes, skipping: &skip) }
        if self.isAtSeparator {
            let bytes = self.separators[self.separator].bytes
            unsafe part.append(bytes.span.bytes, skipping: &skip)
        }
        // Neighbours by key lie anywhere in the file.
        if self.next + 2 < self.rows.places.count, case .stored(let later) = self.rows.places[self.next + 2] {
            self.rows.snapshot.prefetch(later)
        }
        self.rows.withBytes(at: self.rows.places[self.next]) { row in
            part.append(Self.rowTag, skipping: &skip)
            part.append(varint: UInt64(row.byteCount), skipping: &skip)
            part.append(row, skipping: &skip)
        }
    }
}
