package import EtcdFiles
package import EtcdWire
internal import Platform

/// The response to a transaction whose long ranges any thread can read from a snapshot of the database; see ``LongRange``.
package struct LongTxn: Sendable {
    /// Has an empty response in place of each long range.
    let response: TxnResponse
    /// One for each range of the response, in depth-first order.
    let ranges: [LongRange?]

    /// Whether ``reader(of:pause:)`` takes less time than waking another thread for it.
    package var isQuickToFind: Bool {
        self.ranges.count <= 4 && self.ranges.allSatisfy { $0?.isQuickToFind ?? true }
    }

    /// Finds the rows of all ranges; see ``LongRange/reader(of:pause:)``.
    package func reader(of snapshot: BoltReadTransaction, pause: () -> Void = {}) throws(StoreError) -> LongTxnReader {
        var readers: [LongRangeReader?] = []
        for range in self.ranges { readers.append(try range?.reader(of: snapshot, pause: pause)) }
        var remaining = readers[...]
        return LongTxnReader(Self.pieces(of: self.response, &remaining))
    }

    /// The response as a client would decode it.
    package func response(from snapshot: BoltReadTransaction) throws -> TxnResponse {
        var reader = try self.reader(of: snapshot)
        return try TxnResponse(decoding: reader.take(reader.left))
    }

    /// Field numbers: `TxnResponse.responses`, `ResponseOp.response_range` and `ResponseOp.response_txn`.
    private static let (responsesField, rangeField, txnField): (UInt8, UInt8, UInt8) = (3, 1, 4)

    private static func pieces(
        of response: TxnResponse, _ readers: inout ArraySlice<LongRangeReader?>
    ) -> [any ByteSource] {
        var pieces: [any ByteSource] = [
            InMemoryBytes(TxnResponse(header: response.header, succeeded: response.succeeded).encoded())
        ]
        for operation in response.responses {
            var content: [any ByteSource]?
            if case .range = operation, let reader = readers.removeFirst() { content = Self.field(Self.rangeField, [reader]) }
            if case .txn(let nested) = operation { content = Self.field(Self.txnField, Self.pieces(of: nested, &readers)) }
            pieces += Self.field(Self.responsesField, content ?? [InMemoryBytes(operation.encoded())])
        }
        return pieces
    }

    /// A length-delimited protobuf field.
    private static func field(_ number: UInt8, _ content: [any ByteSource]) -> [any ByteSource] {
        var prefix = ProtoWriter()
        prefix.uint64(Int(number), UInt64(content.reduce(0) { $0 + $1.left }), always: true)
        // A length is encoded like a number. Only the wire type in the tag differs.
        return [InMemoryBytes([number << 3 | 2] + prefix.bytes.dropFirst())] + content
    }
}

/// The encoded `TxnResponse` of a ``LongTxn``.
package struct LongTxnReader: ByteSource {
    /// In reverse order, so that each is released when it has been read.
    private var pieces: [any ByteSource]
    package let heldBytes: Int
    package private(set) var left: Int

    init(_ pieces: [any ByteSource]) {
        self.pieces = pieces.filter { $0.left > 0 }.reversed()
        self.heldBytes = pieces.reduce(0) { $0 + $1.heldBytes }
        self.left = pieces.reduce(0) { $0 + $1.left }
    }

    package mutating func fill(_ part: inout OutputRawSpan) throws {
        self.left -= part.freeCapacity
        unsafe try part.withUnsafeMutableBytes { memory, filled in
            while filled < memory.count {
                var piece = self.pieces.removeLast()
                let end = min(memory.count, filled + piece.left)
                unsafe try piece.fill(UnsafeMutableRawBufferPointer(rebasing: memory[filled..<end]))
                filled = end
                if piece.left > 0 { self.pieces.append(piece) }
            }
        }
    }
}

/// A response, or a part of one, that is already encoded.
package struct InMemoryBytes: ByteSource {
    private let bytes: [UInt8]
    package private(set) var left: Int

    package init(_ bytes: [UInt8]) {
        self.bytes = bytes
        self.left = bytes.count
    }

    package var heldBytes: Int { self.bytes.count }

    package mutating func fill(_ part: inout OutputRawSpan) {
        var skip = self.bytes.count - self.left
        self.left -= part.freeCapacity
        unsafe part.append(self.bytes.span.bytes, skipping: &skip)
    }
}
