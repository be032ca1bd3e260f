internal import NIOCore
internal import Platform

/// What waits on a stream for a window or for the socket, oldest first: bytes, and sources of bytes that are not made yet.
struct SendQueue {
    /// One of the two, or neither once it is sent. No enum: its value could not be changed in place.
    private struct Piece {
        var bytes: ByteBuffer?
        var source: (any ByteSource)?
    }

    /// Bodies up to this size are put together; a larger one is kept as it came.
    private static let copyLimit = 16 << 10

    private var pieces: [Piece] = []
    private var first = 0
    /// The last piece is a buffer that is shared with nobody and may be added to.
    private var isTailOurs = false
    /// Bytes to be sent.
    private(set) var count = 0
    /// Bytes of memory that those take meanwhile.
    private(set) var held = 0

    /// Small bodies share a buffer, so that a long queue is made of few.
    mutating func append(_ lead: (UInt8, UInt32)?, _ body: ByteBuffer) {
        let isLarge = body.readableBytes > Self.copyLimit
        let copied = (lead == nil ? 0 : 5) + (isLarge ? 0 : body.readableBytes)
        if copied > 0 {
            if !self.isTailOurs || self.pieces.last?.bytes?.writerIndex ?? 0 >= 2 * Self.copyLimit {
                self.pieces.append(Piece(bytes: ByteBufferAllocator().buffer(capacity: copied)))
            }
            let last = self.pieces.count - 1
            if let lead { self.pieces[last].bytes?.writeMultipleIntegers(lead.0, lead.1) }
            if !isLarge { self.pieces[last].bytes?.writeImmutableBuffer(body) }
            self.isTailOurs = true
        }
        if isLarge {
            self.pieces.append(Piece(bytes: body))
            self.isTailOurs = false
        }
        let total = copied + (isLarge ? body.readableBytes : 0)
        self.count += total
        self.held += total
    }

    mutating func append(_ source: any ByteSource) {
        self.count += source.left
        self.held += source.heldBytes
        self.pieces.append(Piece(source: source))
        self.isTailOurs = false
    }

    /// Moves the next bytes to `output`.
    ///
    /// - Throws: What a source throws. Nothing more can be sent then.
    mutating func move(_ count: Int, to output: inout ByteBuffer) throws {
        let end = self.count - count
        while self.count > end {
            let has = self.pieces[self.first].bytes?.readableBytes ?? self.pieces[self.first].source?.left ?? 0
            let step = min(has, self.count - end)
            if let bytes = self.pieces[self.first].bytes?.readSlice(length: step) {
                output.writeImmutableBuffer(bytes)
                self.held -= step
            } else {
                try self.pieces[self.first].source?.move(step, to: &output)
            }
            self.count -= step
            if step == has { self.removeFirst() }
        }
    }

    private mutating func removeFirst() {
        self.held -= self.pieces[self.first].source?.heldBytes ?? 0
        self.pieces[self.first] = Piece()
        self.first += 1
        guard self.first * 2 >= self.pieces.count else { return }
        self.pieces.removeFirst(self.first)
        self.first = 0
        if self.pieces.isEmpty { self.isTailOurs = false }
    }
}

extension ByteSource {
    /// Appends the next bytes to a buffer.
    mutating func move(_ count: Int, to buffer: inout ByteBuffer) throws {
        unsafe try buffer.writeWithUnsafeMutableBytes(minimumWritableBytes: count) { memory in
            unsafe try self.fill(UnsafeMutableRawBufferPointer(rebasing: memory[..<count]))
            return count
        }
    }
}
