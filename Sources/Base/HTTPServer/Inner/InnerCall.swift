internal import NIOCore
internal import NIOHPACK
internal import Platform

/// One call that this process makes to its own server. It stands on an event loop where a client's connection would, and never
/// leaves it.
final class InnerCall: LoopConnection {
    private enum Phase {
        case new
        /// A unary call's request is with its handler.
        case answering
        case streaming
        case over
    }

    /// What the caller is told, on the event loop.
    struct Caller: Sendable {
        /// A message came. For how long it waits is to be told by ``InnerCall/taken(_:)``, on streams alone.
        var message: @Sendable ([UInt8]) -> Void
        /// A reply that the caller reads itself: the event loop has others to serve.
        var longReply: @Sendable (any ByteSource) -> Void = { _ in }
        /// The last of all.
        var end: @Sendable (GRPCStatus) -> Void
    }

    private let server: HTTPServer
    private let connections: LoopConnections
    private let route: Int
    private let request: InnerRequest
    private let caller: Caller
    private var phase = Phase.new
    /// Nil where calls are not timed.
    private var began: NIODeadline?
    private var timeout: Scheduled<Void>?
    private var place: RPCConnection.Place?
    private var stream: StreamCall?
    private var handler: (any StreamHandler)?
    /// Messages that the handler does not want yet, and whether there will be more.
    private var held: [[UInt8]] = []
    private var isHeld = false
    private var isEnded = false
    private var hasToldEnd = false
    /// Bytes that the caller has not taken.
    private var queued = 0

    /// - Parameter route: The method's number.
    init(_ server: HTTPServer, _ connections: LoopConnections, route: Int, _ request: InnerRequest, _ caller: Caller) {
        self.server = server
        self.connections = connections
        self.route = route
        self.request = request
        self.caller = caller
    }

    private var counter: CallCounter { self.connections.counter }
    private var limits: HTTPServerConfiguration.Limits { self.server.configuration.limits }
    private var farewell: GRPCStatus { self.server.configuration.farewell }
    private var lastsAtWill: Bool {
        if case .bidirectional = self.server.methods.handlers[self.route] { true } else { false }
    }

    private func context(_ place: RPCConnection.Place) -> CallContext {
        let id = CallID(
            loop: place.loop, connection: place.connection, connectionGeneration: place.generation, slot: 0, generation: 0)
        let client = ConnectedClient(peer: "@", commonName: self.request.commonName)
        return CallContext(id: id, deadline: nil, metadata: Metadata(HPACKHeaders(self.request.metadata)), client: client)
    }

    // MARK: What the caller does

    /// - Parameter message: The request of a unary call; nil for a stream.
    func begin(_ message: [UInt8]?, on loop: any EventLoop) {
        guard self.phase == .new else { return }
        let place = self.connections.add(self)
        self.place = place
        self.began = self.counter.starts(self.route)
        guard !self.server.hasEnded else { return self.finish(self.farewell) }
        let context = self.context(place)
        switch context.metadata["grpc-timeout"].map(RequestHead.timeout) {
        case .after(let time)?:
            self.timeout = loop.assumeIsolated().scheduleTask(in: time) {
                self.abort(GRPCStatus(.deadlineExceeded, "context deadline exceeded"), .cancelled)
            }
        case .malformed(let text)?: return self.finish(GRPCStatus(.invalidArgument, "invalid grpc-timeout: \(text)"))
        case .none?, nil: break
        }
        switch (self.server.methods.handlers[self.route], message) {
        case (.unary(let handler), let message?):
            self.phase = .answering
            self.counter.receives(self.route)
            switch handler(unsafe message.span.bytes, context) {
            case .deferred: break
            case .message(let bytes): self.complete(bytes)
            case .buffer(let bytes): self.complete(Array(bytes.readableBytesView))
            case .failure(let status): self.finish(status)
            }
        case (.serverStream(let factory), nil), (.bidirectional(let factory), nil):
            self.phase = .streaming
            let call = StreamCall(context: context, marks: self.limits)
            self.stream = call
            self.handler = factory(call)
        default: self.finish(GRPCStatus(.internal, "a unary call was made as a stream, or a stream as a unary call"))
        }
        self.server.methods.roundEnded?()
        // Where the server takes no more calls, this one hears of it now.
        self.connections.replace(place, self)
    }

    func send(_ message: [UInt8]) {
        guard self.phase == .streaming, !self.isEnded else { return }
        self.held.append(message)
        self.deliver()
    }

    func end() {
        guard self.phase == .streaming, !self.isEnded else { return }
        self.isEnded = true
        self.deliver()
    }

    func cancel() {
        self.abort(GRPCStatus(.cancelled, "context canceled"), .cancelled)
    }

    /// The caller has taken so many bytes of the messages.
    func taken(_ count: Int) {
        self.queued -= count
        self.progressed()
    }

    private func deliver() {
        while self.phase == .streaming, !self.isHeld, !self.held.isEmpty {
            let message = self.held.removeFirst()
            self.counter.receives(self.route)
            if unsafe self.handler?.received(message.span.bytes) == .hold { self.isHeld = true }
        }
        if self.phase == .streaming, !self.isHeld, self.isEnded, !self.hasToldEnd {
            self.hasToldEnd = true
            self.handler?.receivedEnd()
        }
        self.server.methods.roundEnded?()
    }

    // MARK: What the handler does

    func answer(_ entry: ReplyBatch.Entry, _ arena: ByteBuffer) {
        entry.arrive()
        self.take(entry, arena)
        self.progressed()
    }

    private func take(_ entry: ReplyBatch.Entry, _ arena: ByteBuffer) {
        let bytes = { arena.getBytes(at: entry.start, length: entry.count) ?? [] }
        switch (entry.kind, self.phase) {
        case (.reply, .answering): self.complete(bytes())
        case (.longReply(let source), .answering):
            self.counter.sends(self.route)
            self.caller.longReply(source)
            self.finish(.ok)
        case (.message, .streaming): self.tell(bytes())
        case (.messages(_, _, var source), .streaming): self.tell(&source)
        case (.lastMessages(_, var source), .streaming):
            self.tell(&source)
            if self.phase == .streaming { self.finish(.ok) }
        case (.finish(let status), .answering), (.finish(let status), .streaming): self.finish(status)
        case (.resume, .streaming) where self.isHeld:
            self.isHeld = false
            self.deliver()
        default: break
        }
    }

    private func tell(_ source: inout any ByteSource) {
        guard self.queued + source.left <= self.limits.streamLimit else { return self.overrun() }
        do {
            var rest = ByteBuffer(bytes: try source.take(source.left))
            while let message = try MessageReader.next(&rest, limit: .max) { self.tell(Array(message.readableBytesView)) }
        } catch {
            self.finish(.unreadable)
        }
    }

    private func tell(_ message: [UInt8]) {
        self.counter.sends(self.route)
        self.queued += message.count
        self.caller.message(message)
        if self.queued > self.limits.streamLimit { self.overrun() }
    }

    private func overrun() {
        self.abort(GRPCStatus(.resourceExhausted, "the answers were not taken"), .overrun)
    }

    private func progressed() {
        if self.stream?.waiting(self.queued) == true { self.handler?.becameWritable() }
    }

    private func complete(_ reply: [UInt8]) {
        self.counter.sends(self.route)
        self.caller.message(reply)
        self.finish(.ok)
    }

    // MARK: The end

    /// The call ends without its handler.
    private func abort(_ status: GRPCStatus, _ end: StreamEnd) {
        if self.phase == .answering, let place { self.server.methods.unaryCancelled?(self.context(place).id) }
        self.finish(status, end)
    }

    private func finish(_ status: GRPCStatus, _ end: StreamEnd = .finished) {
        guard self.phase != .over else { return }
        self.phase = .over
        self.timeout.take()?.cancel()
        let handler = self.handler
        self.handler = nil
        self.stream = nil
        self.held = []
        if let place = self.place {
            self.counter.ends(self.route, status.code, since: self.began)
            self.connections.remove(place)
        }
        handler?.closed(end)
        self.caller.end(status)
    }

    // MARK: What the loop asks for

    func drain() {
        if self.lastsAtWill { self.abort(self.farewell, .finished) }
    }

    func endCalls() { self.abort(self.farewell, .finished) }

    func close() { self.abort(self.farewell, .disconnected) }

    func tick(_ now: NIODeadline) {}
}
