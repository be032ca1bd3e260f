internal import Bolt
internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import Synchronization

/// etcd's services for elections and locks. The member keeps them as a client would, with calls to itself that are made as who
/// called, so nothing of them is in the core.
struct ConcurrencyServices: Sendable {
    private let calls: OwnCalls
    private let leader: Sign
    private let tasks = CallTasks()

    /// - Parameter leader: Whether the member knows who leads.
    init(_ calls: OwnCalls, leader: Sign) {
        self.calls = calls
        self.leader = leader
    }

    /// The methods of these services beside the others.
    func added(to table: MethodTable) -> MethodTable {
        var table = table
        let (elections, locks) = (Elections(calls: self.calls), Locks(calls: self.calls))
        self.add("/v3electionpb.Election/Campaign", to: &table, elections.campaign)
        self.add("/v3electionpb.Election/Proclaim", to: &table, elections.proclaim)
        self.add("/v3electionpb.Election/Leader", to: &table, elections.leader)
        self.add("/v3electionpb.Election/Resign", to: &table, elections.resign)
        self.add("/v3lockpb.Lock/Lock", to: &table, locks.lock)
        self.add("/v3lockpb.Lock/Unlock", to: &table, locks.unlock)
        let (calls, leader, tasks) = (self.calls, self.leader, self.tasks)
        table.serverStream("/v3electionpb.Election/Observe") { call in
            LeaderObserver(call, calls, isRefused: !leader.isUp && call.context.metadata.requiresLeader)
        }
        let others = table.unaryCancelled
        table.unaryCancelled = { id in if !tasks.cancel(id) { others?(id) } }
        return table
    }

    private func add<Request: WireMessage, Response: WireMessage>(
        _ path: String, to table: inout MethodTable,
        _ method: @escaping @Sendable (Request, Credentials?) async throws(GRPCStatus) -> Response
    ) {
        let (calls, leader, tasks) = (self.calls, self.leader, self.tasks)
        table.unary(path) { bytes, call in
            if !leader.isUp, call.metadata.requiresLeader { return .failure(GRPCStatus(.noLeader)) }
            let request: Request
            do throws(WireError) { request = try Request(decoding: [UInt8](copying: bytes)) } catch {
                return .failure(.unmarshalling(error))
            }
            let (id, who) = (call.id, Credentials(call))
            tasks.start(id) {
                var batch = ReplyBatch()
                do throws(GRPCStatus) { batch.reply(id, try await method(request, who).encoded()) } catch {
                    batch.finish(id, error.ofClient)
                }
                calls.send(batch)
            }
            return .deferred
        }
    }
}

extension GRPCStatus {
    /// The same as etcd's services for elections and locks say it: what their own client was told has lost its code.
    fileprivate var ofClient: GRPCStatus {
        guard self.message.hasPrefix("etcdserver: "), self.message != "etcdserver: rpc not supported for learner" else {
            return self
        }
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

/// One who follows the leaders of an election.
private final class LeaderObserver: StreamHandler {
    private struct State {
        var task: Task<Void, Never>?
        var isClosed = false
        /// Whether the client reads again since it was last too slow.
        var isWritable = false
        var writer: CheckedContinuation<Void, Never>?
    }

    private let call: StreamCall
    private let calls: OwnCalls
    private let isRefused: Bool
    private let state = Mutex(State())

    init(_ call: StreamCall, _ calls: OwnCalls, isRefused: Bool) {
        self.call = call
        self.calls = calls
        self.isRefused = isRefused
    }

    func received(_ message: RawSpan) -> StreamDemand {
        let bytes = [UInt8](copying: message)
        self.state.withLock { state in
            guard !state.isClosed, state.task == nil else { return }
            state.task = Task { await self.run(bytes) }
        }
        return .more
    }

    private func run(_ bytes: [UInt8]) async {
        var status = GRPCStatus.ok
        if self.isRefused {
            status = GRPCStatus(.noLeader)
        } else {
            do throws(WireError) {
                let request = try LeaderRequest(decoding: bytes)
                // As with etcd the stream ends without an error where the leaders can no longer be followed.
                try? await Elections(calls: self.calls).observe(request, as: Credentials(self.call.context)) { leader in
                    await self.send(leader)
                }
            } catch {
                status = .unmarshalling(error)
            }
        }
        var batch = ReplyBatch()
        batch.finish(self.call.id, status)
        self.calls.send(batch)
    }

    /// Returns when the client takes more; false when it is gone.
    private func send(_ leader: LeaderResponse) async -> Bool {
        let isClosed = self.state.withLock { state in
            state.isWritable = false
            return state.isClosed
        }
        if isClosed { return false }
        var batch = ReplyBatch()
        batch.message(self.call, leader.encoded())
        self.calls.send(batch)
        if self.call.canWrite { return true }
        await withCheckedContinuation { (writer: CheckedContinuation<Void, Never>) in
            let isReady = self.state.withLock { state in
                let isReady = state.isWritable || state.isClosed
                if !isReady { state.writer = writer }
                return isReady
            }
            if isReady { writer.resume() }
        }
        return self.state.withLock { !$0.isClosed }
    }

    func receivedEnd() {}

    func becameWritable() { self.wake { $0.isWritable = true } }

    func closed(_ end: StreamEnd) {
        self.wake { $0.isClosed = true }
        self.state.withLock(\.task)?.cancel()
    }

    private func wake(_ change: (inout State) -> Void) {
        let writer = self.state.withLock { state in
            change(&state)
            defer { state.writer = nil }
            return state.writer
        }
        writer?.resume()
    }
}
