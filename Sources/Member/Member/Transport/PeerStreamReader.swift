internal import EtcdWire
internal import MemberCore
internal import NIOCore
internal import NIOHTTP1
internal import Network
internal import Platform

/// Reads one of the streams that this member has dialed, and hands on what comes, a read at a time.
final class PeerStreamReader: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    private let context: PeerContext
    private let peer: UInt64
    /// Called once the peer has opened the stream.
    private let opened: () -> Void
    private var decoder: any PeerStreamDecoder
    private var status = 0
    /// Whether the peer has said anything, be it a refusal.
    var isAnswered: Bool { self.status != 0 }
    /// That the peer says it is of.
    private var clusterID: UInt64 = 0
    /// Of an answer that is no stream.
    private var refusal: [UInt8] = []
    private var messages: [RaftMessage] = []

    init(_ kind: PeerStreamKind, from peer: UInt64, _ context: PeerContext, opened: @escaping () -> Void) {
        self.peer = peer
        self.context = context
        self.opened = opened
        let local = context.endpoint.memberID
        self.decoder = kind == .append ? AppendStreamDecoder(local: local, remote: peer) : MessageStreamDecoder()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch self.unwrapInboundIn(data) {
        case .head(let head):
            self.status = Int(head.status.code)
            self.clusterID = head.headers.first(name: PeerHeaders.clusterIDName).flatMap { PeerHeaders.id($0) } ?? 0
            if self.status == 200 {
                self.context.mailbox.send(.noted(.peerHeard(self.peer)))
                self.context.meter.opened(self.peer)
                self.opened()
            }
        case .body(let part):
            guard self.status == 200 else {
                if self.refusal.count < 4096 { self.refusal += part.readableBytesView }
                return
            }
            self.context.meter.received(part.readableBytes, from: self.peer)
            self.decoder.receive(part.readableBytesView)
            do throws(PeerStreamError) {
                while let message = try self.decoder.next() {
                    if !message.isLinkHeartbeat { self.messages.append(message) }
                }
            } catch {
                context.close(promise: nil)
            }
        case .end:
            let outcome = PeerOutcome(streamStatus: self.status, body: String(decoding: self.refusal, as: UTF8.self))
            if outcome == .removed { self.context.mailbox.send(.removedByPeers) }
            if let event = PeerFailure.event(outcome, self.peer, self.clusterID, context.channel) {
                self.context.mailbox.send(.noted(event))
            }
            context.close(promise: nil)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        guard !self.messages.isEmpty else { return }
        let messages = self.messages
        self.messages = []
        self.context.scheduler.deliver(.peer(messages))
    }

    func channelInactive(context: ChannelHandlerContext) {
        if self.status == 200 { self.context.meter.closed(self.peer) }
        context.fireChannelInactive()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if !self.isAnswered, let reason = HandshakeFailure.reason(error) {
            self.context.dialer.refusals.write("the member \(String(self.peer, radix: 16)) refuses this one: \(reason)")
        }
        context.close(promise: nil)
    }
}
