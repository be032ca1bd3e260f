internal import EtcdFiles
internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import Store
internal import Synchronization

/// etcd's services for elections and locks. The member keeps them as a client would, with calls to itself that are made as who
/// called, so nothing of them is in the core.
struct ConcurrencyServices: Sendable {
    private let calls: InProcessClient
    private let leader: ServingState
    private let tasks = CallTasks()

    /// - Parameter leader: Whether the member knows who leads.
    init(_ calls: InProcessClient, leader: ServingState) {
        self.calls = calls
        self.leader = leader
    }

    /// The methods of these services beside the others.
    func added(to table: MethodTable) -> MethodTable {
        var table = table
        self.add("/v3electionpb.Election/Campaign", to: &table) { Elections(calls: $0).campaign }
        self.add("/v3electionpb.Election/Proclaim", to: &table) { Elections(calls: $0).proclaim }
        self.add("/v3electionpb.Election/Leader", to: &table) { Elections(calls: $0).leader }
        self.add("/v3electionpb.Election/Resign", to: &table) { Elections(calls: $0).resign }
        self.add("/v3lockpb.Lock/Lock", to: &table) { Locks(calls: $0).lock }
        self.add("/v3lockpb.Lock/Unlock", to: &table) { Locks(calls: $0).unlock }
        let (calls, leader, tasks) = (self.calls, self.leader, self.tasks)
        table.serverStream("/v3electionpb.Election/Observe") { call in
            TaskStream(call, calls) { (bytes, send) async throws(GRPCStatus) in
                let request = try LeaderRequest(request: bytes)
                let elections = Elections(calls: calls.forwarding(call.context.metadata))
                do throws(GRPCStatus) {
                    try await elections.observe(request, as: Credentials(call.context)) { await send($0.encoded()) }
                } catch {
                    if error.asksForAnotherMember { throw error }
                    // A read that began before the member noticed the loss of its leader fails with a timeout.
                    if !leader.isUp, call.context.metadata.requiresLeader { throw GRPCStatus(.noLeader) }
                    // As in etcd, other errors end the stream without a status.
                }
            }
        }
        let others = table.unaryCancelled
        table.unaryCancelled = { id in if !tasks.cancel(id) { others?(id) } }
        return table
    }

    private func add<Request: WireMessage, Response: WireMessage>(
        _ path: String, to table: inout MethodTable,
        _ method: @escaping @Sendable (InProcessClient) -> (Request, Credentials?) async throws(GRPCStatus) -> Response
    ) {
        let (calls, leader, tasks) = (self.calls, self.leader, self.tasks)
        table.unary(path) { bytes, call in
            if !leader.isUp, call.metadata.requiresLeader { return .failure(GRPCStatus(.noLeader)) }
            let request: Request
            do throws(WireError) { request = try Request(decoding: [UInt8](copying: bytes)) } catch {
                return .failure(.unmarshalling(error))
            }
            let (id, who, forwarded) = (call.id, Credentials(call), calls.forwarding(call.metadata))
            tasks.start(id) {
                var batch = ReplyBatch()
                do throws(GRPCStatus) { batch.reply(id, try await method(forwarded)(request, who).encoded()) } catch {
                    batch.finish(id, error.ofClient)
                }
                calls.send(batch)
            }
            return .deferred
        }
    }
}

extension GRPCStatus {
    /// Whether the client must see the code `Unavailable`, so that it retries on another member.
    fileprivate var asksForAnotherMember: Bool { self == GRPCStatus(.stopped) || self == GRPCStatus(.noLeader) }
    /// The same as etcd's services for elections and locks say it: what their own client was told has lost its code.
    fileprivate var ofClient: GRPCStatus {
        guard !self.asksForAnotherMember, EtcdError(.unknown, self.message).losesCodeInClient else { return self }
        return GRPCStatus(.unknown, self.message)
    }
}

/// Unary calls that tasks answer. Whose client goes away is cancelled.
private final class CallTasks: Sendable {
    private let tasks = Mutex<[CallID: Task<Void, Never>]>([:])

    func start(_ id: CallID, _ body: @escaping @Sendable () async -> Void) {
        // A task that is quick waits here until it is noted.
        self.tasks.withLock { tasks in
            tasks[id] = Task {
                await body()
                self.tasks.withLock { _ = $0.removeValue(forKey: id) }
            }
        }
    }

    /// - Returns: False where no task has the call.
    func cancel(_ id: CallID) -> Bool {
        guard let task = self.tasks.withLock({ $0.removeValue(forKey: id) }) else { return false }
        task.cancel()
        return true
    }
}
