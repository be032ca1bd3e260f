internal import NIOCore
internal import Platform

extension RPCConnection {
    /// Carries out what a thread put into a batch.
    mutating func answer(_ entry: ReplyBatch.Entry, _ arena: ByteBuffer) {
        let key = StreamKey(slot: entry.call.slot, generation: entry.call.generation)
        guard let slot = self.slot(key) else { return entry.discard() }
        entry.arrive()
        switch entry.kind {
        case .reply:
            guard self.calls[slot].phase == .answering else { return }
            self.reply(slot, key, Self.body(entry, arena))
        case .longReply(let source):
            guard self.calls[slot].phase == .answering else { return }
            self.reply(slot, key, from: source)
        case .message: self.message(slot, key, Self.body(entry, arena))
        case .messages(_, let count, let source): self.messages(slot, key, count: count, from: source)
        case .lastMessages(let count, let source):
            guard self.calls[slot].phase == .streaming else { return }
            self.beginReplying(slot, key, messages: count)
            self.http2.send(key, head: self.takeHead(slot), source: source)
        case .finish(let status): self.finish(slot, key, status)
        case .resume:
            guard self.calls[slot].isHeld else { return }
            self.calls[slot].isHeld = false
            self.resumeMessages(slot, key)
        }
        if self.http2.hasPending { self.work() }
    }

    /// An answer's bytes. One that may wait for its reader does not keep the whole batch with it.
    private static func body(_ entry: ReplyBatch.Entry, _ arena: ByteBuffer) -> ByteBuffer {
        let body = arena.getSlice(at: entry.start, length: entry.count) ?? ByteBuffer()
        let isSmallPart = entry.count > Frame.defaultMaxSize && entry.count < arena.capacity / 2
        return isSmallPart ? ByteBuffer(bytes: body.readableBytesView) : body
    }

    /// A unary call's reply, and its end.
    mutating func reply(_ slot: Int, _ key: StreamKey, _ body: ByteBuffer) {
        guard let length = UInt32(exactly: body.readableBytes) else {
            return self.finish(slot, key, Self.tooLarge(body.readableBytes))
        }
        self.counter.sends(self.calls[slot].route)
        self.counter.ends(self.calls[slot].route, .ok, since: self.calls[slot].began)
        self.forget(slot, key)
        self.http2.send(key, head: ResponseBlocks.head, lead: (0, length), body: body, trailers: ResponseBlocks.ok)
    }

    /// A unary call's reply in parts. The call ends when the last has gone out.
    private mutating func reply(_ slot: Int, _ key: StreamKey, from source: any ByteSource) {
        guard source.left > 0 else { return self.reply(slot, key, ByteBuffer()) }
        guard let length = UInt32(exactly: source.left) else { return self.finish(slot, key, Self.tooLarge(source.left)) }
        self.beginReplying(slot, key, messages: 1)
        self.http2.send(key, head: self.takeHead(slot), lead: (0, length), body: ByteBuffer(), source: source)
    }

    /// From now on the call ends when its queue is empty.
    private mutating func beginReplying(_ slot: Int, _ key: StreamKey, messages: Int) {
        self.calls[slot].phase = .replying
        self.calls[slot].takenAt = self.http2.now
        self.replyCount += 1
        self.counter.sends(self.calls[slot].route, count: messages)
        self.http2.reportDraining(key)
    }

    /// Ends the replies in parts whose clients have long taken nothing: what their writers hold is needed.
    mutating func endStalledReplies(at now: NIODeadline) {
        guard self.replyCount > 0 else { return }
        for slot in self.calls.indices where self.calls[slot].phase == .replying {
            let key = StreamKey(slot: UInt32(slot), generation: self.calls[slot].generation)
            guard self.http2.queued(key) > 0, now - self.calls[slot].takenAt >= self.limits.idleTimeout else { continue }
            self.http2.reset(key, .enhanceYourCalm)
            self.ended(key, .stalled)
        }
    }

    /// A message on a stream.
    private mutating func message(_ slot: Int, _ key: StreamKey, _ body: ByteBuffer) {
        guard self.calls[slot].phase == .streaming else { return }
        guard let length = UInt32(exactly: body.readableBytes) else {
            return self.finish(slot, key, Self.tooLarge(body.readableBytes))
        }
        self.http2.send(key, head: self.takeHead(slot), lead: (0, length), body: body)
        self.sent(slot, key, messages: 1)
    }

    private mutating func messages(_ slot: Int, _ key: StreamKey, count: Int, from source: any ByteSource) {
        guard self.calls[slot].phase == .streaming else { return }
        // Few bytes are read at once: they take less memory than their source, should they have to wait.
        if source.left <= 1024 {
            var source = source
            var bytes = ByteBuffer()
            do { try source.move(source.left, to: &bytes) } catch { return self.finish(slot, key, .unreadable) }
            self.http2.send(key, head: self.takeHead(slot), body: bytes)
        } else {
            self.http2.send(key, head: self.takeHead(slot), source: source)
        }
        self.sent(slot, key, messages: count)
    }

    /// The header block that goes before a call's first message; nil after that.
    private mutating func takeHead(_ slot: Int) -> [UInt8]? {
        defer { self.calls[slot].hasSentHead = true }
        return self.calls[slot].hasSentHead ? nil : ResponseBlocks.head
    }

    private mutating func sent(_ slot: Int, _ key: StreamKey, messages: Int) {
        self.counter.sends(self.calls[slot].route, count: messages)
        guard self.http2.held(key) <= self.limits.streamLimit else {
            self.http2.reset(key, .enhanceYourCalm)
            return self.ended(key, .overrun)
        }
        self.progressed(key)
    }

    private static func tooLarge(_ length: Int) -> GRPCStatus {
        let message = "grpc: trying to send message larger than max (\(length) vs. \(UInt32.max))"
        return GRPCStatus(.resourceExhausted, message)
    }

    /// Ends a call with a status.
    mutating func finish(_ slot: Int, _ key: StreamKey, _ status: GRPCStatus, _ end: StreamEnd = .finished) {
        let block = self.calls[slot].hasSentHead ? ResponseBlocks.trailers(status) : ResponseBlocks.only(status)
        let handler = self.calls[slot].handler
        self.counter.ends(self.calls[slot].route, status.code, since: self.calls[slot].began)
        self.forget(slot, key)
        self.http2.send(key, trailers: block)
        handler?.closed(end)
    }

    /// Less waits on a stream than before.
    mutating func progressed(_ key: StreamKey) {
        guard let slot = self.slot(key) else { return }
        self.calls[slot].takenAt = self.http2.now
        let queued = self.http2.queued(key)
        if self.calls[slot].phase == .replying, queued == 0 { return self.finish(slot, key, .ok) }
        if self.calls[slot].stream?.waiting(queued) == true { self.calls[slot].handler?.becameWritable() }
    }

    /// A call has ended without its handler.
    mutating func ended(_ key: StreamKey, _ end: StreamEnd) {
        guard let slot = self.slot(key) else { return }
        let (phase, handler) = (self.calls[slot].phase, self.calls[slot].handler)
        let code: GRPCStatus.Code = end == .disconnected ? .unavailable : .cancelled
        self.counter.ends(self.calls[slot].route, code, since: self.calls[slot].began)
        self.forget(slot, key)
        handler?.closed(end)
        if phase == .answering { self.methods.unaryCancelled?(self.id(key)) }
    }

    private mutating func forget(_ slot: Int, _ key: StreamKey) {
        self.budget.forget(key)
        self.releaseBudget(slot)
        if self.calls[slot].phase == .replying {
            self.replyCount -= 1
            self.http2.discardQueue(key)
        }
        self.calls[slot] = RPCCall()
        self.calls[slot].generation = key.generation
    }

    /// A large request is done with: others may have its share.
    mutating func releaseBudget(_ slot: Int) {
        let size = self.calls[slot].reserved
        guard size > 0 else { return }
        self.calls[slot].reserved = 0
        for key in self.budget.release(size) {
            guard let waiting = self.slot(key), !self.calls[waiting].isHeld else { continue }
            self.resumeMessages(waiting, key)
        }
    }
}

extension GRPCStatus {
    /// Of a call whose source failed. Clients try such a call again, elsewhere.
    static let unreadable = GRPCStatus(.unavailable, "the server cannot read the rest of its answer")
}
