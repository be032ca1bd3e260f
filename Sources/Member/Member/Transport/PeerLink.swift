internal import EtcdWire
internal import MemberCore
internal import NIOCore
internal import NIOHTTP1
internal import Platform

/// All that goes between this member and one other: the two streams that the other has dialed, on which this one writes; the
/// two that this one dials, on which it reads; and single requests while a stream is not there. Lives on one event loop.
///
/// Source: etcd's `rafthttp`: appends go on their own stream, all else on the other, and what finds no stream is posted.
final class PeerLink {
    let id: UInt64
    private var urls: [String]
    private var picked = 0
    private let context: PeerContext
    private var append: (any Channel)?
    private var appendEncoder = AppendStreamEncoder()
    private var message: (any Channel)?
    private var readers: [PeerStreamKind: any Channel] = [:]
    /// The streams that the peer has opened to this member's call, and keeps alive.
    private var heard: Set<PeerStreamKind> = []
    private var posts = 0
    private let snapshots: PeerSnapshots
    private var isEnded = false

    /// Single requests that may be under way at once; what is beyond is dropped, and raft told.
    private static let maximumPosts = 64

    init(_ id: UInt64, urls: [String], _ context: PeerContext) {
        self.id = id
        self.urls = urls
        self.context = context
        self.snapshots = PeerSnapshots(to: id, context)
        context.meter.add(id)
        for kind in PeerStreamKind.allCases { self.dial(kind) }
    }

    private var url: String { self.urls[self.picked % self.urls.count] }

    /// Where the member is called from now on. Streams that stand go on, as etcd's do: a member that is about to change over
    /// to TLS says so before it does.
    func update(_ urls: [String]) {
        guard !urls.isEmpty, urls != self.urls else { return }
        self.urls = urls
        self.picked = 0
    }

    func end() {
        self.isEnded = true
        self.snapshots.cancel()
        self.context.meter.remove(self.id)
        for channel in [self.append, self.message].compactMap({ $0 }) + self.readers.values { channel.close(promise: nil) }
        self.append = nil
        self.message = nil
        self.readers = [:]
    }

    // MARK: Writing

    /// The peer has dialed a stream. One that it had before is over.
    func attach(_ kind: PeerStreamKind, _ channel: any Channel) {
        guard !self.isEnded else { return channel.close(promise: nil) }
        let before = kind == .append ? self.append : self.message
        before?.close(promise: nil)
        if kind == .append {
            self.append = channel
            self.appendEncoder = AppendStreamEncoder()
        } else {
            self.message = channel
        }
        self.context.meter.opened(self.id)
        let link = NIOLoopBound(self, eventLoop: self.context.loop)
        channel.closeFuture.hop(to: self.context.loop).whenComplete { _ in link.value.detach(kind, channel) }
    }

    private func detach(_ kind: PeerStreamKind, _ channel: any Channel) {
        self.context.meter.closed(self.id)
        if kind == .append, self.append === channel { self.append = nil }
        if kind == .message, self.message === channel { self.message = nil }
        if !self.isEnded { self.context.mailbox.send(.unreachable(self.id)) }
        self.recordDisconnection()
    }

    /// A process that ends takes all its connections with it; a network that fails leaves them standing.
    private func recordDisconnection() {
        guard !self.isEnded, self.append == nil, self.message == nil, self.readers.isEmpty else { return }
        self.context.mailbox.send(.disconnected(self.id))
    }

    /// A process that hangs leaves its connections standing too, but says nothing more on the streams that this member reads.
    private func listens(on kind: PeerStreamKind, _ isThere: Bool) {
        let was = !self.heard.isEmpty
        if isThere { self.heard.insert(kind) } else { self.heard.remove(kind) }
        let isHeard = !self.heard.isEmpty
        if isHeard != was { self.context.mailbox.send(.contact(self.id, isThere: isHeard)) }
    }

    func send(_ messages: [RaftMessage]) {
        var appends: [UInt8] = []
        var others: [UInt8] = []
        var lost = 0
        for message in messages {
            if message.kind == .append, let stream = self.append {
                if stream.isWritable { self.appendEncoder.encode(message, into: &appends) } else { lost += 1 }
            } else if let stream = self.message {
                if stream.isWritable { MessageStreamEncoder().encode(message, into: &others) } else { lost += 1 }
            } else {
                self.post(message)
            }
        }
        if !appends.isEmpty, let append = self.append { self.write(appends, append) }
        if !others.isEmpty, let message = self.message { self.write(others, message) }
        if lost > 0 { self.reportLost(lost) }
    }

    /// Says on each stream that it is alive.
    func heartbeat() {
        if let append = self.append {
            var bytes: [UInt8] = []
            self.appendEncoder.encode(.linkHeartbeat, into: &bytes)
            self.write(bytes, append)
        }
        if let message = self.message {
            var bytes: [UInt8] = []
            MessageStreamEncoder().encode(.linkHeartbeat, into: &bytes)
            self.write(bytes, message)
        }
    }

    private func write(_ bytes: [UInt8], _ channel: any Channel) {
        self.context.meter.sent(bytes.count, to: self.id)
        channel.writeAndFlush(HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(bytes: bytes))), promise: nil)
    }

    private func reportLost(_ messages: Int = 1) {
        self.context.meter.failed(messages, to: self.id)
        self.context.mailbox.send(.unreachable(self.id))
    }

    /// Measures how long the peer takes to answer.
    func probe(_ kept: KeptConnections) {
        let client = PeerClient(dialer: self.context.dialer, group: self.context.loop, kept: kept)
        self.context.meter.probe(self.id, self.url, client, self.context.headers(to: nil))
    }

    // MARK: Single requests

    private func post(_ message: RaftMessage) {
        guard self.posts < Self.maximumPosts, !self.isEnded else { return self.reportLost() }
        self.posts += 1
        let headers = self.context.headers(to: nil) + [("Content-Type", "application/protobuf")]
        let body = message.encoded()
        let link = NIOLoopBound(self, eventLoop: self.context.loop)
        PeerClient(dialer: self.context.dialer, group: self.context.loop)
            .send(.POST, self.url, PeerPath.pipeline, headers: headers, body: body)
            .hop(to: self.context.loop)
            .whenComplete { link.value.posted($0, body.count) }
    }

    private func posted(_ result: Result<PeerClient.Response, any Error>, _ bytes: Int) {
        self.posts -= 1
        guard case .success(let response) = result else {
            self.picked += 1
            return self.reportLost()
        }
        switch PeerOutcome(postStatus: response.status, body: String(decoding: response.body, as: UTF8.self)) {
        case .accepted: self.context.meter.sent(bytes, to: self.id)
        case .removed: self.context.mailbox.send(.removedByPeers)
        default: self.reportLost()
        }
    }

    func send(_ transfer: SnapshotTransfer) {
        self.snapshots.send(transfer, to: self.url) { self.picked += 1 }
    }

    // MARK: Reading

    private func dial(_ kind: PeerStreamKind) {
        guard !self.isEnded else { return }
        let context = self.context
        let (id, url) = (self.id, self.url)
        let link = NIOLoopBound(self, eventLoop: context.loop)
        context.dialer.connect(to: url, on: context.loop, timeout: .seconds(1)) { channel in
            try channel.pipeline.syncOperations.addHTTPClientHandlers()
            try channel.pipeline.syncOperations.addHandlers(
                IdleStateHandler(readTimeout: PeerContext.readTimeout),
                PeerStreamReader(kind, from: id, context) { link.value.listens(on: kind, true) })
        }.whenComplete { result in
            link.value.dialed(kind, url, result)
        }
    }

    private func dialed(_ kind: PeerStreamKind, _ url: String, _ result: Result<any Channel, any Error>) {
        let channel: any Channel
        switch result {
        case .success(let connected): channel = connected
        case .failure(let error):
            self.picked += 1
            self.context.mailbox.send(.noted(.peerFailed(self.id, url: url, reason: PeerFailure.reason(error))))
            return self.dialAgain(kind)
        }
        guard !self.isEnded else { return channel.close(promise: nil) }
        self.readers[kind] = channel
        let link = NIOLoopBound(self, eventLoop: self.context.loop)
        let reader = NIOLoopBound(
            try? channel.pipeline.syncOperations.handler(type: PeerStreamReader.self), eventLoop: self.context.loop)
        channel.closeFuture.whenComplete { _ in
            link.value.readers[kind] = nil
            link.value.listens(on: kind, false)
            // A member may refuse a certificate only once it is called.
            if reader.value?.isAnswered != true { link.value.missAnswer(from: url) }
            link.value.recordDisconnection()
            link.value.dialAgain(kind)
        }
        let path = PeerPath.stream(kind, dialer: self.context.endpoint.memberID)
        let head = PeerClient.head(.GET, url, path, self.context.headers(to: self.id), length: nil)
        channel.write(HTTPClientRequestPart.head(head), promise: nil)
        channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
    }

    private func missAnswer(from url: String) {
        self.picked += 1
        guard !self.isEnded else { return }
        self.context.mailbox.send(.noted(.peerFailed(self.id, url: url, reason: PeerFailure.noAnswer)))
    }

    private func dialAgain(_ kind: PeerStreamKind) {
        guard !self.isEnded else { return }
        let link = NIOLoopBound(self, eventLoop: self.context.loop)
        self.context.loop.scheduleTask(in: PeerContext.redialInterval) { link.value.dial(kind) }
    }
}

/// What all links share.
struct PeerContext: Sendable {
    let endpoint: PeerEndpoint
    let advertised: [String]
    let scheduler: MemberScheduler
    let dialer: PeerDialer
    let loop: any EventLoop
    let meter: PeerMeter
    let snapshotTimeouts: SnapshotTimeouts

    var mailbox: Mailbox<MemberMessage> { self.scheduler.mailbox }

    /// A stream that is silent for so long is dead: the other side sends a heartbeat three times in it. etcd's.
    static let readTimeout = TimeAmount.seconds(5)
    static let redialInterval = TimeAmount.milliseconds(100)
    /// Within which who connects agrees on TLS, and asks for something.
    static let handshakeTimeout = TimeAmount.seconds(10)

    func headers(to id: UInt64?) -> [(String, String)] {
        PeerHeaders(
            clusterID: self.endpoint.clusterID, from: self.endpoint.memberID, to: id,
            serverVersion: self.endpoint.version.description, peerURLs: self.advertised
        ).fields.map { ($0.name, $0.value) }
    }
}
