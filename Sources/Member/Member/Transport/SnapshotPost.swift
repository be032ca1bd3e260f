internal import EtcdFiles
internal import EtcdWire
internal import MemberCore
internal import NIOCore
internal import NIOHTTP1
internal import Platform

/// Sends a database to a peer with `POST /raft/snapshot`, no faster than the peer reads it. Lives on one event loop; a thread
/// of its own reads the database, so that the transfer also fails in time if this member's disk stalls.
final class SnapshotPost {
    enum Outcome: Hashable {
        case accepted
        /// The peer says that this member was removed from the cluster.
        case removed
        case failed(reason: String)
    }

    /// The term of the leader that sends it.
    let term: UInt64
    /// Bytes of the database that were written to the connection.
    private(set) var sentBytes: Int64 = 0
    private let totalBytes: Int64
    private let context: PeerContext
    private let gate: EventLoopGate
    /// Offsets of the parts that the thread is to read next. Closing it ends the thread.
    private let reads = Mailbox<Int64>()
    private var channel: (any Channel)?
    private var stalls: StallDetector
    private var checks: RepeatedTask?
    private var isReading = false
    /// Nil once the transfer has ended.
    private var completion: ((Outcome) -> Void)?

    /// Each part that the connection accepts counts as progress.
    private static let partBytes = 256 << 10

    /// Starts the transfer, and closes its database when it has ended.
    /// - Parameter completion: Called once, on the event loop, and not before this returns.
    init(_ transfer: SnapshotTransfer, to url: String, _ context: PeerContext, completion: @escaping (Outcome) -> Void) {
        self.term = transfer.message.term
        self.totalBytes = transfer.database.imageBytes
        self.context = context
        self.gate = EventLoopGate(context.loop)
        self.stalls = StallDetector(context.snapshotTimeouts)
        self.completion = completion
        let post = NIOLoopBound(self, eventLoop: context.loop)
        startThread(named: "send-snapshot") { [reads, gate, database = transfer.database] in
            defer { database.close() }
            while let offsets = reads.receive() {
                for offset in offsets {
                    let part = Result { () throws(BoltError) in try database.image(at: offset, count: Self.partBytes) }
                    gate.execute { post.value.send(part) }
                }
            }
        }
        self.gate.execute { [message = transfer.message] in post.value.connect(to: url, message) }
    }

    /// Ends the transfer, unless it has ended already.
    func fail(_ reason: String) { self.end(.failed(reason: reason)) }

    private func connect(to url: String, _ message: RaftMessage) {
        guard self.completion != nil else { return }
        let post = NIOLoopBound(self, eventLoop: self.context.loop)
        self.context.dialer.connect(to: url, on: self.context.loop, timeout: .seconds(5)) { channel in
            try channel.pipeline.syncOperations.addHandler(ReadObserver { post.value.stalls.recordProgress() })
            try channel.pipeline.syncOperations.addHTTPClientHandlers()
            try channel.pipeline.syncOperations.addHandler(ResponseCollector(nil, limit: 4096))
        }.whenComplete { result in
            do { try post.value.begin(result.get(), url, message) } catch {
                post.value.fail("cannot connect to \(url): \(PeerFailure.reason(error))")
            }
        }
    }

    private func begin(_ channel: any Channel, _ url: String, _ message: RaftMessage) throws {
        guard self.completion != nil else { return channel.close(promise: nil) }
        self.channel = channel
        guard channel.isActive else { throw ChannelError.eof }
        let (loop, interval) = (self.context.loop, self.context.snapshotTimeouts.checkInterval)
        let post = NIOLoopBound(self, eventLoop: loop)
        let collector = try channel.pipeline.syncOperations.handler(type: ResponseCollector.self)
        // A peer that cannot store the database responds before the request has ended.
        let response = loop.makePromise(of: PeerClient.Response.self)
        collector.expect(response)
        response.futureResult.whenComplete { post.value.end(Self.outcome($0)) }
        self.checks = loop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in post.value.checkProgress() }

        let head = SnapshotBody.head(message)
        let fields =
            self.context.headers(to: nil) + [
                ("Content-Type", "application/octet-stream"), (ProgressReports.header.name, ProgressReports.header.value),
            ]
        let request = PeerClient.head(.POST, url, PeerPath.snapshot, fields, length: Int64(head.count) + self.totalBytes)
        channel.write(HTTPClientRequestPart.head(request), promise: nil)
        self.write(head, databaseBytes: 0)
    }

    private func send(_ part: Result<[UInt8], BoltError>) {
        self.isReading = false
        switch part {
        case .success(let bytes): self.write(bytes, databaseBytes: bytes.count)
        case .failure(let error): self.fail("cannot read the database: \(error)")
        }
    }

    /// A failed write closes the connection, which fails the response. The peer's own reason may still be read before that.
    private func write(_ bytes: [UInt8], databaseBytes: Int) {
        let post = NIOLoopBound(self, eventLoop: self.context.loop)
        self.channel?.writeAndFlush(HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: bytes)))).whenSuccess {
            post.value.wrote(databaseBytes)
        }
    }

    private func wrote(_ databaseBytes: Int) {
        self.sentBytes += Int64(databaseBytes)
        self.stalls.recordProgress()
        guard self.sentBytes >= self.totalBytes else {
            self.isReading = true
            self.reads.send(self.sentBytes)
            return
        }
        self.reads.close()
        self.stalls.recordEnd(ofBytes: self.totalBytes)
        self.channel?.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }

    private func checkProgress() {
        guard self.stalls.check() == .stalled else { return }
        let cause =
            self.isReading
            ? "this member's disk does not respond"
            : self.sentBytes < self.totalBytes ? "the peer accepts no more data" : "the peer does not confirm it"
        self.fail("the transfer stalled after \(self.sentBytes) of \(self.totalBytes) bytes: \(cause)")
    }

    private static func outcome(_ result: Result<PeerClient.Response, any Error>) -> Outcome {
        switch result {
        case .failure(let error): return .failed(reason: PeerFailure.reason(error))
        case .success(let response):
            let body = String(decoding: response.body, as: UTF8.self)
            switch PeerOutcome(postStatus: response.status, body: body) {
            case .accepted: return .accepted
            case .removed: return .removed
            default:
                return .failed(
                    reason: "the peer responded with \(response.status): \(body.prefix { !$0.isNewline }.prefix(500))")
            }
        }
    }

    private func end(_ outcome: Outcome) {
        guard let completion = self.completion.take() else { return }
        self.gate.close()
        self.reads.close()
        self.checks.take()?.cancel()
        self.channel.take()?.close(promise: nil)
        completion(outcome)
    }
}

/// Reports whenever a connection receives bytes. The HTTP decoder behind it drops interim responses.
private final class ReadObserver: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let onRead: () -> Void

    init(onRead: @escaping () -> Void) { self.onRead = onRead }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        self.onRead()
        context.fireChannelRead(data)
    }
}
