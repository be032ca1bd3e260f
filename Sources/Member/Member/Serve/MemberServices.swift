internal import EtcdFiles
internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import Platform
internal import Synchronization

/// etcd's gRPC services in front of a member's thread: what comes is decoded on the event loop and handed over.
struct MemberServices: Sendable {
    let scheduler: MemberScheduler
    let peers: PeerMeter
    let readiness: Readiness
    /// Whether the member knows who leads.
    let leader = ServingState()
    /// Whether requests need a user. Who asks is looked for only then.
    let users = ServingState()
    private let streams = StreamNumbers()

    init(scheduler: MemberScheduler, peers: PeerMeter, readiness: Readiness) {
        self.readiness = readiness
        self.scheduler = scheduler
        self.peers = peers
    }

    var methods: MethodTable {
        let (mailbox, streams, leader, users) = (self.scheduler.mailbox, self.streams, self.leader, self.users)
        var table = MethodTable()
        for (path, decode) in ClientRequest.methods.sorted(by: { $0.key < $1.key }) {
            table.unary(path) { request, call in
                if !leader.isUp, call.metadata.requiresLeader { return .failure(GRPCStatus(.noLeader)) }
                do throws(WireError) {
                    let message = try decode([UInt8](copying: request)[...])
                    let isTaken = mailbox.send(.call(call.id, message, users.isUp ? Credentials(call) : nil), wakes: false)
                    return isTaken ? .deferred : .failure(GRPCStatus(.stopped))
                } catch {
                    return .failure(.unmarshalling(error))
                }
            }
        }
        table.bidirectional("/etcdserverpb.Watch/Watch") { call in
            let id = streams.next()
            mailbox.send(.watchOpened(id, call))
            return RequestStream(mailbox, id) { (bytes) throws(WireError) in .watch(id, try WatchRequest(decoding: bytes)) }
        }
        table.bidirectional("/etcdserverpb.Lease/LeaseKeepAlive") { call in
            let id = streams.next()
            mailbox.send(.keepAliveOpened(id, call))
            return RequestStream(mailbox, id) { (bytes) throws(WireError) in
                .keepAlive(id, try LeaseKeepAliveRequest(decoding: bytes))
            }
        }
        table.serverStream("/etcdserverpb.Maintenance/Snapshot") { call in
            SnapshotSender(call, mailbox)
        }
        table.unary("/grpc.health.v1.Health/Check") { _, _ in
            // HealthCheckResponse{status: SERVING}
            .message([0x08, 0x01])
        }
        // A turn may run within this call. It does not reenter the connection, because the server always queues replies.
        table.roundEnded = { [scheduler] in scheduler.deliver() }
        return table
    }
}

/// Numbers the streams of a member.
private final class StreamNumbers: Sendable {
    private let last = Atomic<UInt64>(0)

    func next() -> StreamID { StreamID(raw: self.last.add(1, ordering: .relaxed).newValue) }
}

/// A stream whose messages are handed on one by one.
private final class RequestStream: StreamHandler {
    private let mailbox: Mailbox<MemberMessage>
    private let id: StreamID
    private let decode: @Sendable (ArraySlice<UInt8>) throws(WireError) -> MemberMessage

    init(
        _ mailbox: Mailbox<MemberMessage>, _ id: StreamID,
        _ decode: @escaping @Sendable (ArraySlice<UInt8>) throws(WireError) -> MemberMessage
    ) {
        self.mailbox = mailbox
        self.id = id
        self.decode = decode
    }

    func received(_ message: RawSpan) -> StreamDemand {
        do throws(WireError) {
            self.mailbox.send(try self.decode([UInt8](copying: message)[...]))
        } catch {
            self.mailbox.send(.streamEnded(self.id, .unmarshalling(error)))
        }
        return .more
    }

    func receivedEnd() { self.mailbox.send(.halfClosed(self.id)) }
    func becameWritable() { self.mailbox.send(.writable(self.id)) }
    func closed(_ end: StreamEnd) { self.mailbox.send(.streamEnded(self.id, nil)) }
}

extension WireMessage {
    /// Decodes the request message of a call.
    init(request bytes: [UInt8]) throws(GRPCStatus) {
        do throws(WireError) { self = try Self(decoding: bytes) } catch { throw .unmarshalling(error) }
    }
}

extension GRPCStatus {
    static func unmarshalling(_ error: WireError) -> GRPCStatus {
        GRPCStatus(.internal, "grpc: error unmarshalling request: \(error)")
    }
}
