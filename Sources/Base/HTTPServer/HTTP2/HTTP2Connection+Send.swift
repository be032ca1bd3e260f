internal import NIOCore
internal import Platform

extension HTTP2Connection {
    /// What an answer pays for of the client's control frames: it acknowledges, measures and opens windows.
    private static let permitsPerAnswer: Int64 = 4

    /// Sends on a stream, at once or when the windows allow it. Ignored when the stream has ended.
    /// - Parameters:
    ///   - head: A header block to send before all else.
    ///   - lead: Bytes before the body: one, and then four.
    ///   - source: Bytes after the body, read when they can be sent.
    ///   - trailers: The header block that ends the stream; an empty one where nothing follows the body.
    mutating func send(
        _ key: StreamKey, head: [UInt8]? = nil, lead: (UInt8, UInt32)? = nil, body: ByteBuffer? = nil,
        source: (any ByteSource)? = nil, trailers: [UInt8]? = nil
    ) {
        guard self.failure == nil, let slot = self.streams.slot(key), !self.streams[slot].isEnding else { return }
        let id = self.streams[slot].id
        self.control.give(Self.permitsPerAnswer)
        self.pingPolicy.sent()
        if let head { self.output.writeHeaders(head, stream: id, endStream: false, maxFrameSize: self.peerMaxFrame) }
        if let body { self.write(slot, id, lead, body) }
        if let source, source.left > 0 { self.enqueue(slot) { $0.append(source) } }
        defer { self.pump() }
        guard let trailers else { return }
        self.streams[slot].isEnding = true
        if self.streams[slot].queue.count == 0 {
            self.finish(slot, trailers)
        } else {
            self.streams[slot].trailers = trailers
        }
    }

    /// Ends a stream with nothing but a header block.
    mutating func sendOnlyTrailers(_ key: StreamKey, _ block: [UInt8]) {
        self.send(key, trailers: block)
    }

    /// Ends a stream abruptly, by our own will.
    mutating func reset(_ key: StreamKey, _ code: HTTP2ErrorCode) {
        guard self.failure == nil, let slot = self.streams.slot(key) else { return }
        self.output.writeReset(self.streams[slot].id, code)
        self.close(slot, byUs: true)
    }

    /// Drops what waits on a stream.
    mutating func discardQueue(_ key: StreamKey) {
        guard let slot = self.streams.slot(key) else { return }
        self.held -= self.streams[slot].queue.held
        self.streams[slot].queue = SendQueue()
    }

    /// Bytes that wait on a stream.
    func queued(_ key: StreamKey) -> Int {
        self.streams.slot(key).map { self.streams[$0].queue.count } ?? 0
    }

    /// Bytes of memory that those take.
    func held(_ key: StreamKey) -> Int {
        self.streams.slot(key).map { self.streams[$0].queue.held } ?? 0
    }

    /// Reports from now on when less waits on a stream.
    mutating func reportDraining(_ key: StreamKey) {
        if let slot = self.streams.slot(key) { self.streams[slot].reportsDraining = true }
    }

    private mutating func write(_ slot: Int, _ id: UInt32, _ lead: (UInt8, UInt32)?, _ body: ByteBuffer) {
        let total = body.readableBytes + (lead == nil ? 0 : 5)
        guard total > 0 else { return }
        if self.streams[slot].queue.count == 0, total <= self.streams[slot].sendWindow, total <= self.sendWindow,
            total <= self.peerMaxFrame, self.output.readableBytes < self.outputMark
        {
            self.streams[slot].sendWindow -= total
            self.sendWindow -= total
            self.output.writeFrameHeader(.data, [], stream: id, length: total)
            if let lead { self.output.writeMultipleIntegers(lead.0, lead.1) }
            self.output.writeImmutableBuffer(body)
            return
        }
        self.enqueue(slot) { $0.append(lead, body) }
    }

    private mutating func enqueue(_ slot: Int, _ append: (inout SendQueue) -> Void) {
        self.held -= self.streams[slot].queue.held
        append(&self.streams[slot].queue)
        self.held += self.streams[slot].queue.held
        self.makeReady(slot)
    }

    mutating func makeReady(_ slot: Int) {
        guard self.streams[slot].queue.count > 0, self.streams[slot].sendWindow > 0, !self.streams[slot].isInReadyQueue else {
            return
        }
        self.streams[slot].isInReadyQueue = true
        self.ready.append(self.streams.key(slot))
        // Those that ended while they waited are forgotten before they pile up.
        if self.ready.count - self.readyHead > 2 * self.streams.slots.count + 64 {
            self.ready = self.ready[self.readyHead...].filter { self.streams.slot($0) != nil }
            self.readyHead = 0
        }
    }

    /// Whether something may wait for nothing but room in the output.
    var canPump: Bool { self.failure == nil && self.readyHead < self.ready.count && self.sendWindow > 0 }

    /// Sends what waits, a frame from each stream in turn, as far as the windows and the output's mark allow.
    mutating func pump() {
        guard self.canPump else { return }
        while self.canPump, self.output.readableBytes < self.outputMark {
            let key = self.ready[self.readyHead]
            self.readyHead += 1
            guard let slot = self.streams.slot(key) else { continue }
            self.streams[slot].isInReadyQueue = false
            guard self.writeFrame(slot) else {
                self.discardQueue(key)
                // Trailers that wait would say that all was sent.
                if self.streams[slot].isEnding { self.reset(key, .internalError) }
                // First: who hears that nothing waits any more takes the body for complete.
                self.pending.insert(.sourceFailed(key), at: 0)
                continue
            }
            if self.streams[slot].reportsDraining { self.pending.append(.drained(key)) }
            if self.streams[slot].queue.count == 0, let trailers = self.streams[slot].trailers {
                self.finish(slot, trailers)
            } else {
                self.makeReady(slot)
            }
        }
        if self.readyHead == self.ready.count {
            self.ready.removeAll(keepingCapacity: true)
            self.readyHead = 0
        } else if self.readyHead > 1024 {
            self.ready.removeFirst(self.readyHead)
            self.readyHead = 0
        }
    }

    /// - Returns: False where a source has failed; nothing is written then.
    private mutating func writeFrame(_ slot: Int) -> Bool {
        let allowed = min(self.streams[slot].queue.count, self.streams[slot].sendWindow, self.sendWindow, self.outputMark)
        let count = min(allowed, self.peerMaxFrame)
        guard count > 0 else { return true }
        // Once, for the frames to come: a buffer that doubles copies what it has each time.
        self.output.reserveCapacity(allowed + count + Frame.headerSize)
        let start = self.output.writerIndex
        self.output.writeFrameHeader(.data, [], stream: self.streams[slot].id, length: count)
        self.held -= self.streams[slot].queue.held
        defer { self.held += self.streams[slot].queue.held }
        do { try self.streams[slot].queue.move(count, to: &self.output) } catch {
            self.output.moveWriterIndex(to: start)
            return false
        }
        self.streams[slot].sendWindow -= count
        self.sendWindow -= count
        // A frame of some size is work worth a window update or two; many tiny ones are the client's doing.
        if count >= 1024 { self.control.give(Self.permitsPerAnswer) }
        return true
    }

    /// The header block that ends the stream; a client that has not ended its side is told that it need not go on.
    private mutating func finish(_ slot: Int, _ trailers: [UInt8]) {
        let id = self.streams[slot].id
        if trailers.isEmpty {
            self.output.writeFrameHeader(.data, .endStream, stream: id, length: 0)
        } else {
            self.output.writeHeaders(trailers, stream: id, endStream: true, maxFrameSize: self.peerMaxFrame)
        }
        let isRemoteClosed = self.streams[slot].isRemoteClosed
        if !isRemoteClosed { self.output.writeReset(id, .noError) }
        self.close(slot, byUs: !isRemoteClosed)
    }
}
