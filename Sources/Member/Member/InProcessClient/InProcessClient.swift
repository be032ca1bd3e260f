internal import HTTPServer
internal import MemberCore
internal import Synchronization

/// Calls a member makes to itself as a client would: for the JSON gateway, elections and locks. They take the way of all calls,
/// but for the network. `who` is the one whose call it serves.
struct InProcessClient: Sendable {
    private let place = WeakServer()
    /// Whether the client would rather get an error than wait while there is no leader.
    var requiresLeader = false
    /// The value of `grpc-timeout` for each call.
    var timeout: String?

    /// With the metadata of a client's gRPC call. Its deadline needs no forwarding: the client cancels the call.
    func forwarding(_ metadata: Metadata) -> InProcessClient {
        var calls = self
        calls.requiresLeader = metadata.requiresLeader
        return calls
    }

    private func request(_ who: Credentials?) -> InnerRequest {
        let fields = [("token", who?.token), ("hasleader", self.requiresLeader ? "true" : nil), ("grpc-timeout", self.timeout)]
        return InnerRequest(
            metadata: fields.compactMap { name, value in value.map { (name, $0) } }, commonName: who?.commonName)
    }

    /// Serves the calls from now on: the server's methods may be made of these calls.
    func connect(to server: HTTPServer) { self.place.server.withLock { $0.server = server } }

    private func server() throws(GRPCStatus) -> HTTPServer {
        guard let server = self.place.server.withLock(\.server) else { throw GRPCStatus(.stopped) }
        return server
    }

    /// Makes a unary call, such as `/etcdserverpb.KV/Range`. The messages are protobuf. A cancelled task cancels the call.
    ///
    /// - Throws: The status of a call that failed.
    func call(_ path: String, _ message: [UInt8], as who: Credentials?) async throws(GRPCStatus) -> [UInt8] {
        try await self.server().call(path, message, self.request(who))
    }

    /// Begins a streaming call, such as `/etcdserverpb.Watch/Watch`.
    ///
    /// - Parameter onMessage: Is given the answers one by one: the next one when it has returned. False ends the call.
    /// - Throws: The status of a call that cannot begin.
    func stream(
        _ path: String, as who: Credentials?, onMessage: @escaping @Sendable ([UInt8]) async -> Bool
    ) throws(GRPCStatus) -> any OwnStream {
        try self.server().stream(path, self.request(who), onMessage: onMessage)
    }

    /// Answers calls of clients, from any thread: for services that answer later.
    func send(_ batch: ReplyBatch) { (try? self.server())?.send(batch) }
}

/// A weak reference to the server that handles the member's own calls.
private final class WeakServer: Sendable {
    struct Reference {
        weak var server: HTTPServer?
    }

    let server = Mutex(Reference())
}

/// A streaming call of a member to itself.
protocol OwnStream: Sendable {
    /// Sends a message. After the end of the call, or of this side of it, there is nobody to take it.
    func send(_ message: [UInt8])
    /// Says that no more messages come. A call of one request, such as a snapshot, begins to be answered without it.
    func end()
    func cancel()
    /// Waits for the end of the call, and says how it ended. A waiting task that is cancelled cancels the call.
    func status() async -> GRPCStatus
}

extension InnerStream: OwnStream {}

extension Credentials {
    /// Who asks, as the connection of a call says it; nil where it says nothing.
    convenience init?(_ call: CallContext) {
        let token = call.metadata["token"] ?? call.metadata["authorization"]
        guard token != nil || call.commonName != nil else { return nil }
        self.init(token: token, commonName: call.commonName)
    }
}
