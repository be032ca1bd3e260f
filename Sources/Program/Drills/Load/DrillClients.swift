internal import EtcdWire
internal import Platform
internal import Resources
internal import Synchronization

/// Clients that write, read and watch under a prefix of their own, at a steady rate, and remember what they saw.
///
/// Each client has a few requests in flight at most, which begin one after the other: so the end of an outage shows within a
/// fraction of a second, though a request that hangs is given up only after a whole one.
final class DrillClients: Sendable {
    /// How long a request may take.
    static let timeout = Duration.seconds(1)
    /// How much of a delay of its own a client catches up with.
    private static let slack = Duration.milliseconds(20)
    static let watchers = 2
    /// How many writes, and how many reads, a client has in flight at most.
    private static let lanes = 3
    private static let sharedKeys: Int32 = 4
    /// One write in so many is to a shared key.
    private static let sharing = 10
    /// How many writes back a client reads what was written.
    private static let memory: Int32 = 20

    let connector: any EtcdConnector
    let clock: any WallClock
    private let load: DrillLoad
    private let start: Duration
    let state: Mutex<State>
    private let work = Mutex(Work())

    struct State {
        var history: LoadHistory
        var random: SeededRandom
        var endpoints: [String] = []
        var connections: [String: any EtcdConnection] = [:]
        /// For each client, and each watcher after them, which endpoint it is with: a number that rises with each failure.
        var turns: [Int]
        /// How much each client has written.
        var written: [Int32]
        var clusterID: UInt64?
        /// For each watcher the next revision it wants; nil when it has to list.
        var wanted: [Int64?]
    }

    private struct Work {
        var task: Task<Void, Never>?
        var isOver = false
    }

    /// - Parameters:
    ///   - prefix: Below it there is nothing yet, and nobody else writes.
    ///   - seed: Of the choice of keys.
    init(_ connector: any EtcdConnector, load: DrillLoad, prefix: String, clock: any WallClock, seed: UInt64) {
        self.connector = connector
        self.load = load
        self.clock = clock
        self.start = clock.uptime()
        self.state = Mutex(
            State(
                history: LoadHistory(prefix: LoadPrefix(prefix)), random: SeededRandom(seed: seed),
                turns: Array(0..<load.clients + Self.watchers), written: Array(repeating: 0, count: load.clients),
                wanted: Array(repeating: nil, count: Self.watchers)))
    }

    /// Time since the clients were made: the time base of the whole report.
    var elapsed: Duration { self.clock.uptime() - self.start }

    var now: Int { Int(self.elapsed.nanoseconds) }

    /// Where members are now; called often while members come and go.
    func use(_ endpoints: [String]) {
        guard !endpoints.isEmpty else { return }
        self.state.withLock { state in
            guard state.endpoints != endpoints else { return }
            state.endpoints = endpoints
            state.connections = state.connections.filter { endpoints.contains($0.key) }
        }
    }

    /// The cluster goes on from older data on purpose, such as after a restore: what follows is judged by itself, beginning
    /// with what is there.
    /// - Parameter moment: Writes acknowledged after it are not expected to be there; nil when all are.
    func beginEpoch(keepingWritesUntil moment: Duration?) {
        let epoch = LoadHistory.Epoch(start: self.now, kept: moment.map { Int($0.nanoseconds) } ?? .max)
        self.state.withLock { $0.history.epochs.append(epoch) }
    }

    /// Runs until the task is cancelled or ``stop()``.
    func run() async {
        let task = self.work.withLock { work in
            if work.task == nil, !work.isOver { work.task = Task { await self.runAll() } }
            return work.task
        }
        await withTaskCancellationHandler {
            await task?.value
        } onCancel: {
            task?.cancel()
        }
    }

    /// Ends the load. Requests in flight are given up.
    func stop() async {
        let task = self.work.withLock { work in
            work.isOver = true
            return work.task
        }
        task?.cancel()
        await task?.value
    }

    private func runAll() async {
        await withTaskGroup(of: Void.self) { group in
            for client in 0..<self.load.clients {
                group.addTask { await self.keepPace(self.load.writes, client) { await self.write(client) } }
                group.addTask { await self.keepPace(self.load.reads, client) { await self.read(client) } }
            }
            for watcher in 0..<Self.watchers { group.addTask { await self.watch(watcher) } }
        }
        self.state.withLock { $0.history.end = self.now }
    }

    /// Makes one client's share of so many requests a second, in lanes that each wait for their answer: an outage must not
    /// pile up requests, which would go on after it.
    private func keepPace(_ rate: Int, _ client: Int, _ request: @escaping @Sendable () async -> Void) async {
        let interval = Duration.seconds(1) * self.load.clients / rate
        let begin = self.elapsed + interval * client / self.load.clients
        await withTaskGroup(of: Void.self) { group in
            for lane in 0..<Self.lanes {
                group.addTask {
                    var next = begin + interval * lane
                    while true {
                        let wait = next - self.elapsed
                        if wait > .zero { try? await self.clock.sleep(for: wait) }
                        guard !Task.isCancelled else { return }
                        await request()
                        next = max(next + interval * Self.lanes, self.elapsed - Self.slack)
                    }
                }
            }
        }
    }

    private func write(_ client: Int) async {
        let (key, value, prefix) = self.state.withLock { state in
            state.written[client] += 1
            let write = WriteID(client: Int32(client), number: state.written[client])
            let isShared = Int.random(in: 0..<Self.sharing, using: &state.random) == 0
            let key = isShared ? .shared(Int32.random(in: 0..<Self.sharedKeys, using: &state.random)) : LoadKey.own(write)
            return (key, write, state.history.prefix)
        }
        // Of a key that is written once it is known what was there before: nothing.
        let isShared = if case .shared = key { true } else { false }
        let request = PutRequest(key: prefix.bytes(key), value: Array("\(value)".utf8), prevKv: isShared)
        await self.ask(client, .put(key, value)) { connection throws(EtcdError) in
            let response = try await connection.put(request)
            return (response.header, response.prevKv)
        }
    }

    private func read(_ client: Int) async {
        let (key, prefix) = self.state.withLock { state in
            (Self.keyToRead(&state), state.history.prefix)
        }
        await self.ask(client, .get(key)) { connection throws(EtcdError) in
            let response = try await connection.range(RangeRequest(key: prefix.bytes(key)))
            return (response.header, response.kvs.first)
        }
    }

    /// A shared key, or one that any client wrote a moment ago.
    private static func keyToRead(_ state: inout State) -> LoadKey {
        let client = Int.random(in: 0..<state.written.count, using: &state.random)
        let written = state.written[client]
        guard written > 0, state.random.chance(0.5) else {
            return .shared(Int32.random(in: 0..<Self.sharedKeys, using: &state.random))
        }
        let number = Int32.random(in: max(1, written - Self.memory)...written, using: &state.random)
        return .own(WriteID(client: Int32(client), number: number))
    }

    /// Makes one request, and notes what came of it.
    private func ask(
        _ client: Int, _ input: LoadModel.Input,
        _ call: (any EtcdConnection) async throws(EtcdError) -> (ResponseHeader, KeyValue?)
    ) async {
        guard let (connection, turn) = self.connection(of: client) else { return }
        let invoked = self.now
        do {
            let (header, row) = try await call(connection)
            let returned = self.now
            self.state.withLock { state in
                if state.clusterID != nil, state.clusterID != header.clusterID { state.history.newClusters.append(returned) }
                state.clusterID = header.clusterID
                let output = LoadModel.Output(
                    found: row.flatMap { state.history.prefix.read($0)?.row }, revision: header.revision)
                state.history.operations.append(
                    LoadHistory.Operation(
                        client: client, input: input, invoked: invoked, outcome: .returned(output, at: returned)))
            }
        } catch {
            self.state.withLock { state in
                if case .put = input, error.mayHaveHappened {
                    state.history.operations.append(LoadHistory.Operation(client: client, input: input, invoked: invoked))
                }
                // What was given up at the end is no failure of the cluster.
                if !Task.isCancelled { state.history.failures.append(self.now) }
            }
            self.leave(turn, of: client)
        }
    }

    /// The member that a client, or a watcher, is with; nil as long as no endpoint is known.
    func connection(of client: Int) -> (any EtcdConnection, turn: Int)? {
        self.state.withLock { state in
            guard !state.endpoints.isEmpty else { return nil }
            let turn = state.turns[client]
            let endpoint = state.endpoints[turn % state.endpoints.count]
            if let connection = state.connections[endpoint] { return (connection, turn) }
            let connection = self.connector.connect(to: [endpoint], timeout: Self.timeout)
            state.connections[endpoint] = connection
            return (connection, turn)
        }
    }

    /// After a failure the next endpoint is asked. Of several requests that failed with one member, the first moves on.
    func leave(_ turn: Int, of client: Int) {
        self.state.withLock { if $0.turns[client] == turn { $0.turns[client] += 1 } }
    }
}
