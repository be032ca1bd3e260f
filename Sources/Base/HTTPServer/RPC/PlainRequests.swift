internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP1

/// A request over HTTP/2 that is not gRPC: from its header to the end of its answer.
struct PlainRequest {
    enum Phase {
        /// Its body is coming.
        case receiving
        /// It is with the handler.
        case asked
        /// A function writes the body of its answer.
        case answering
        /// All of the answer is written, and the client has not taken it yet.
        case written
    }

    let head: RequestHead
    var phase = Phase.receiving
    /// What has come of it; nil when it is too large.
    var body: [UInt8]? = []
    /// Takes the body of a request that is with the handler already, until it ends.
    var bodyStream: RequestBodyStream?
    /// When it came; later, when the client last took some of the answer.
    var since: NIODeadline
    /// Writes the body of the answer, where that is a stream.
    var writer: Task<Void, Never>?
    /// Of the client, once the handler has the request.
    var departure: ClientDisconnect?
    /// Told when the client has read enough to be sent more.
    var waiting: [HTTP1Writer.Continuation] = []

    init(_ head: RequestHead, at now: NIODeadline) {
        self.head = head
        self.since = now
    }
}

/// The requests of a connection that are not gRPC. They go to the handler that those over HTTP/1 go to.
struct PlainRequests {
    /// Gives the connection a turn on its event loop, from any thread and never at once; or, where it is gone, calls the other
    /// function.
    typealias Later =
        @Sendable (
            _ turn: @escaping @Sendable (inout RPCConnection) -> Void, _ gone: @escaping @Sendable () -> Void
        ) -> Void

    struct Service: Sendable {
        let handler: HTTP1Handler
        let later: Later
        /// See ``HTTPServerConfiguration/streamsBody``.
        var streamsBody: @Sendable (Substring) -> Bool = { _ in false }
    }

    /// Nil: such requests are refused as gRPC refuses them.
    let service: Service?
    var open: [StreamKey: PlainRequest] = [:]
    /// Bytes of bodies that are not whole.
    var held = 0
    var isDraining = false

    init(_ service: Service?) { self.service = service }
}

extension RPCConnection {
    // MARK: The request

    /// - Returns: False for a request that is gRPC, or means to be.
    mutating func plainRequest(_ key: StreamKey, _ head: RequestHead, _ isEnd: Bool) -> Bool {
        guard self.plain.service != nil, head.contentType?.hasPrefix("application/grpc") != true else { return false }
        self.plain.open[key] = PlainRequest(head, at: self.http2.now)
        self.http2.reportDraining(key)
        let isOpenEnded = !isEnd && !head.headers.contains(name: "content-length")
        let isStreamed = isOpenEnded && self.plain.service?.streamsBody(head.path.prefix { $0 != "?" }) == true
        if isStreamed { self.plain.open[key]?.bodyStream = RequestBodyStream() }
        if isEnd || isStreamed { self.askPlain(key) }
        return true
    }

    mutating func plainData(_ key: StreamKey, _ bytes: ByteBuffer, _ isEnd: Bool) {
        if let stream = self.plain.open[key]?.bodyStream {
            stream.yield(bytes.readableBytesView)
            if isEnd { stream.finish() }
        }
        guard self.plain.open[key]?.phase == .receiving else { return }
        if let count = self.plain.open[key]?.body?.count {
            // The rest of what is too large is read too: a client reads its answer when it has sent everything.
            if count + bytes.readableBytes <= self.limits.maxHTTP1Body {
                self.plain.open[key]?.body?.append(contentsOf: bytes.readableBytesView)
                self.plain.held += bytes.readableBytes
            } else {
                self.plain.open[key]?.body = nil
                self.plain.held -= count
            }
        }
        guard self.plain.held <= max(self.limits.requestBudget, self.limits.maxHTTP1Body) else {
            // Nothing of it was carried out: the client may send it again.
            self.http2.reset(key, .refusedStream)
            return self.endPlain(key)
        }
        if isEnd { self.askPlain(key) }
    }

    private mutating func askPlain(_ key: StreamKey) {
        guard let service = self.plain.service, let request = self.plain.open[key] else { return }
        self.plain.held -= request.body?.count ?? 0
        self.plain.open[key]?.phase = .asked
        self.plain.open[key]?.body = nil
        let later = service.later
        var asked = HTTP1Request(request.head, body: request.body, peer: self.client.peer)
        asked.isSecure = self.client.isSecure
        asked.commonName = self.client.commonName
        asked.bodyStream = request.bodyStream
        self.plain.open[key]?.departure = asked.departure
        service.handler(asked) { response in
            later({ $0.answerPlain(key, response) }, {})
        }
    }

    // MARK: The answer

    private mutating func answerPlain(_ key: StreamKey, _ response: HTTP1Response) {
        guard let request = self.plain.open[key], request.phase == .asked else { return }
        let isHead = request.head.method == "HEAD"
        self.plain.open[key]?.since = self.http2.now
        switch response.body {
        case .whole(let bytes):
            let head = ResponseBlocks.plain(response, length: bytes.count)
            if isHead || bytes.isEmpty {
                self.http2.send(key, trailers: head)
            } else {
                self.http2.send(key, head: head, body: ByteBuffer(bytes: bytes), trailers: [])
            }
            self.plainWritten(key)
        case .stream where isHead:
            self.http2.send(key, trailers: ResponseBlocks.plain(response, length: nil))
            self.plainWritten(key)
        case .stream(let body):
            self.http2.send(key, head: ResponseBlocks.plain(response, length: nil))
            self.plain.open[key]?.phase = .answering
            self.runPlain(key, body)
        }
        if self.http2.hasPending { self.work() }
    }

    /// Nothing more will be written. What the client has taken already is done with.
    private mutating func plainWritten(_ key: StreamKey) {
        self.plain.open[key]?.phase = .written
        if self.http2.streams.slot(key) == nil { self.endPlain(key) }
    }

    private mutating func runPlain(_ key: StreamKey, _ body: @escaping @Sendable (HTTP1Writer) async throws -> Void) {
        guard let service = self.plain.service else { return }
        let later = service.later
        let writer = HTTP1Writer { bytes, hasRoom in
            later({ $0.writePlain(key, bytes, hasRoom) }, { hasRoom.resume(throwing: CancellationError()) })
        }
        let task = Task {
            do {
                try await body(writer)
                later({ $0.finishPlain(key) }, {})
            } catch {
                // The client sees by it that something is missing.
                later({ $0.cutPlain(key) }, {})
            }
        }
        if self.plain.isDraining { task.cancel() }
        self.plain.open[key]?.writer = task
    }

    /// Sends a part of a stream.
    /// - Parameter hasRoom: Resumed when the client has read enough to be sent more, or with an error if it never will.
    private mutating func writePlain(_ key: StreamKey, _ bytes: [UInt8], _ hasRoom: HTTP1Writer.Continuation) {
        guard self.plain.open[key]?.phase == .answering else { return hasRoom.resume(throwing: CancellationError()) }
        if self.http2.queued(key) == 0 { self.plain.open[key]?.since = self.http2.now }
        self.http2.send(key, body: ByteBuffer(bytes: bytes))
        if self.http2.queued(key) < self.limits.streamHighMark {
            hasRoom.resume()
        } else if self.plain.isDraining {
            hasRoom.resume(throwing: CancellationError())
        } else {
            self.plain.open[key]?.waiting.append(hasRoom)
        }
        if self.http2.hasPending { self.work() }
    }

    private mutating func finishPlain(_ key: StreamKey) {
        guard self.plain.open[key]?.phase == .answering else { return }
        self.http2.send(key, trailers: [])
        self.plainWritten(key)
    }

    private mutating func cutPlain(_ key: StreamKey) {
        guard self.plain.open[key] != nil else { return }
        self.http2.reset(key, .internalError)
        self.endPlain(key)
    }

    // MARK: What happens meanwhile

    /// The client has taken some of an answer.
    mutating func plainProgressed(_ key: StreamKey) {
        guard !self.plain.open.isEmpty, self.plain.open[key] != nil else { return }
        self.plain.open[key]?.since = self.http2.now
        if self.http2.queued(key) <= self.limits.streamLowMark { self.releasePlain(key) { $0.resume() } }
        if self.http2.streams.slot(key) == nil { self.endPlain(key) }
    }

    private mutating func releasePlain(_ key: StreamKey, _ release: (HTTP1Writer.Continuation) -> Void) {
        guard let waiting = self.plain.open[key]?.waiting, !waiting.isEmpty else { return }
        self.plain.open[key]?.waiting = []
        for writer in waiting { release(writer) }
    }

    /// A request is over, however it went.
    mutating func endPlain(_ key: StreamKey) {
        guard !self.plain.open.isEmpty else { return }
        self.releasePlain(key) { $0.resume(throwing: CancellationError()) }
        guard let request = self.plain.open.removeValue(forKey: key) else { return }
        self.plain.held -= request.body?.count ?? 0
        request.writer?.cancel()
        // Who has taken everything leaves nothing behind.
        if request.phase != .written { request.departure?.happen() }
    }

    /// The connection is gone.
    mutating func endAllPlain() {
        for key in Array(self.plain.open.keys) { self.endPlain(key) }
    }

    /// Ends what takes its client too long, within the times that HTTP/1 gives it; and the streams of a server that is going.
    mutating func tickPlain(_ now: NIODeadline) {
        switch self.http2.draining {
        case .no: break
        case .announced, .final: self.plain.isDraining = true
        }
        for (key, request) in self.plain.open {
            let isLate: Bool
            switch request.phase {
            case .receiving: isLate = now - request.since >= self.limits.handshakeTimeout
            case .asked: isLate = false
            case .answering, .written:
                isLate = self.http2.queued(key) > 0 && now - request.since >= self.limits.idleTimeout
            }
            if isLate { self.http2.reset(key, request.phase == .receiving ? .cancel : .enhanceYourCalm) }
            if self.http2.streams.slot(key) == nil { self.endPlain(key) }
            guard self.plain.isDraining else { continue }
            request.writer?.cancel()
            self.releasePlain(key) { $0.resume(throwing: CancellationError()) }
        }
    }
}

extension HTTP1Request {
    /// As it would have come over HTTP/1.
    fileprivate init(_ head: RequestHead, body: [UInt8]?, peer: String) {
        var headers = HTTPHeaders()
        for (name, value, _) in head.headers where !name.hasPrefix(":") { headers.add(name: name, value: value) }
        // Who looks at the host finds the one that the client asked for, and none beside it.
        if let authority = head.headers.first(name: ":authority") { headers.replaceOrAdd(name: "host", value: authority) }
        self.init(method: HTTPMethod(rawValue: head.method), target: head.path, headers: headers, body: body, peer: peer)
    }
}

extension ResponseBlocks {
    /// Fields that are about an HTTP/1 connection (RFC 9113, 8.2.2).
    private static let ofConnections: Set<String> = [
        "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade",
    ]

    /// The header of an answer that is not gRPC's.
    /// - Parameter length: Of its body; nil when that is not known yet.
    static func plain(_ response: HTTP1Response, length: Int?) -> [UInt8] {
        var block = Self.status(Int(response.status.code))
        for (name, value) in response.headers {
            let name = name.lowercased()
            guard !Self.ofConnections.contains(name), length == nil || name != "content-length" else { continue }
            // A field that could not be sent over HTTP/1 either.
            guard value.utf8.allSatisfy({ $0 == 0x09 || $0 >= 0x20 && $0 != 0x7F }) else { continue }
            block += Self.field(name, Array(value.utf8))
        }
        if let length { block += Self.field("content-length", Array("\(length)".utf8)) }
        return block
    }
}
