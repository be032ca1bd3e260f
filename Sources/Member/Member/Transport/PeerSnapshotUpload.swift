internal import EtcdWire
internal import MemberCore
internal import NIOCore
internal import NIOHTTP1
internal import Platform
internal import Synchronization

/// A database that a peer is sending to this member: the message first, then the file, which is written to disk as it arrives.
/// The connection is read no faster than the disk writes. Lives on its connection's event loop.
///
/// A failure is logged and sent to the peer at once, without waiting for the rest of the request.
final class PeerSnapshotUpload {
    private let transport: PeerTransport
    private let channel: any Channel
    private let gate: EventLoopGate
    private let contentLength: Int64?
    private let reportsProgress: Bool
    /// Nil once the peer has been sent a response.
    private var respond: (@Sendable (PeerReply) -> Void)?
    private var sender: UInt64
    private var decoder = SnapshotBodyDecoder()
    private var receiver: SnapshotReceiver?
    private var receivedBytes: Int64 = 0
    /// Bytes that were received and are not written yet.
    private var backlog = 0
    private var isPaused = false
    private var isBodyComplete = false
    private var stalls: StallDetector
    private var checks: RepeatedTask?

    /// Reading pauses at the first backlog, and resumes below the second. A small gap keeps the pauses short.
    private static let (pauseBytes, resumeBytes) = (8 << 20, 7 << 20)
    /// How long the rest of a refused request is discarded. Closing with unread data resets the connection, which can destroy
    /// the response before the peer has read it.
    private static let lingerTime = TimeAmount.seconds(5)

    init(
        _ transport: PeerTransport, _ channel: any Channel, _ headers: HTTPHeaders,
        respond: @escaping @Sendable (PeerReply) -> Void
    ) {
        self.transport = transport
        self.channel = channel
        self.gate = EventLoopGate(channel.eventLoop)
        self.contentLength = headers.first(name: "Content-Length").flatMap { Int64($0) }
        self.reportsProgress = headers[ProgressReports.header.name].contains(ProgressReports.header.value)
        self.respond = respond
        self.sender = headers.first(name: PeerHeaders.serverFromName).flatMap { PeerHeaders.id($0) } ?? 0
        self.stalls = StallDetector(transport.snapshotTimeouts)
        let (upload, interval) = (NIOLoopBound(self, eventLoop: channel.eventLoop), transport.snapshotTimeouts.checkInterval)
        self.checks = channel.eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { _ in
            upload.value.checkProgress()
        }
    }

    // MARK: The connection

    func receive(_ bytes: ByteBufferView) {
        guard self.respond != nil else { return }
        self.stalls.recordProgress()
        do throws(PeerStreamError) {
            for part in try self.decoder.receive(bytes) where self.respond != nil {
                switch part {
                case .message(let message): self.begin(message)
                case .database(let bytes): self.store(bytes)
                }
            }
        } catch {
            self.refuse(.undecodedSnapshot(error))
        }
    }

    /// The whole body has arrived. The message goes to the member once the database is durable.
    func finish() {
        guard self.respond != nil else { return }
        do throws(PeerStreamError) { try self.decoder.finish() } catch { return self.refuse(.undecodedSnapshot(error)) }
        guard let receiver = self.receiver else { return self.refuse(.wrongKind) }
        self.isBodyComplete = true
        self.stalls.recordEnd(ofBytes: self.receivedBytes)
        receiver.finish()
    }

    /// A database that has arrived completely is still stored and delivered.
    func connectionClosed() {
        guard self.respond != nil else { return }
        if !self.isBodyComplete { self.log("the connection was closed after \(self.receivedBytes) bytes") }
        self.end()
    }

    // MARK: The disk

    private func begin(_ message: RaftMessage) {
        guard message.kind == .snapshot, let snapshot = message.snapshot else { return self.refuse(.wrongKind) }
        self.sender = message.from
        if let refusal = self.transport.refusal(of: message) { return self.refuse(refusal) }
        let (gate, mailbox, began) = (self.gate, self.transport.mailbox, ContinuousClock.now)
        let upload = NIOLoopBound(self, eventLoop: self.channel.eventLoop)
        let written = ByteCounter()
        self.receiver = self.transport.receiveDatabase(snapshot.metadata.index, bytes: self.contentLength) { count in
            written.add(count)
            gate.execute { upload.value.wrote(count) }
        } done: { error in
            if error == nil {
                mailbox.send(.noted(.snapshotReceived(from: message.from, bytes: written.total, took: .now - began)))
                mailbox.send(.peer([message]))
            }
            gate.execute { upload.value.stored(error) }
        }
        if self.receiver == nil {
            self.fail(MemberError(.disk, "\(PeerTransport.maximumUploads) earlier snapshots are still being written to disk"))
        }
    }

    private func store(_ bytes: [UInt8]) {
        self.receivedBytes += Int64(bytes.count)
        self.backlog += bytes.count
        self.transport.meter.received(bytes.count, from: self.sender)
        self.receiver?.receive(bytes)
        if self.backlog >= Self.pauseBytes { self.setPaused(true) }
    }

    private func wrote(_ count: Int) {
        self.backlog -= count
        self.stalls.recordProgress()
        if self.backlog < Self.resumeBytes { self.setPaused(false) }
    }

    private func stored(_ error: MemberError?) {
        if let error { return self.fail(error) }
        self.end()?(.noContent)
    }

    private func setPaused(_ isPaused: Bool) {
        guard isPaused != self.isPaused else { return }
        self.isPaused = isPaused
        self.channel.setOption(.autoRead, value: !isPaused).whenFailure { _ in }
    }

    // MARK: Stalls and failures

    private func checkProgress() {
        // A check that was already due still runs after it is cancelled. Nothing may follow the response.
        guard self.respond != nil else { return }
        switch self.stalls.check() {
        case .progressed where self.reportsProgress:
            let head = HTTPResponseHead(version: .http1_1, status: .processing)
            self.channel.writeAndFlush(HTTPServerResponsePart.head(head), promise: nil)
        case .progressed, .idle: break
        case .stalled:
            let isDisk = self.backlog > 0 || self.isBodyComplete
            let cause = isDisk ? "the receiver's disk does not respond" : "the sender sends no more data"
            self.fail(
                MemberError(isDisk ? .disk : .network, "the transfer stalled after \(self.receivedBytes) bytes: \(cause)"))
        }
    }

    private func fail(_ error: MemberError) { self.refuse(.unsavedSnapshot(error), reason: error.message) }

    /// Sends an error response, discards the rest of the request, and closes the connection.
    func refuse(_ refusal: PeerRefusal, reason: String? = nil) {
        guard let respond = self.end() else { return }
        self.log(reason ?? String(refusal.body.prefix { !$0.isNewline }))
        var reply = PeerReply.refusal(refusal)
        reply.fields.append(("Connection", "close"))
        respond(reply)
        self.setPaused(false)
        let channel = self.channel
        let closing = channel.eventLoop.scheduleTask(in: Self.lingerTime) { channel.close(promise: nil) }
        channel.closeFuture.whenComplete { _ in closing.cancel() }
    }

    private func log(_ reason: String) {
        self.transport.mailbox.send(.noted(.snapshotReceiveFailed(from: self.sender, reason: reason)))
    }

    /// - Returns: How to respond; nil if the upload has ended before.
    @discardableResult
    private func end() -> (@Sendable (PeerReply) -> Void)? {
        self.gate.close()
        self.checks.take()?.cancel()
        self.receiver.take()?.cancel()
        return self.respond.take()
    }
}

private final class ByteCounter: Sendable {
    private let bytes = Atomic<Int64>(0)

    var total: Int64 { self.bytes.load(ordering: .relaxed) }

    func add(_ count: Int) { self.bytes.add(Int64(count), ordering: .relaxed) }
}
