package import EtcdWire
package import Logging
package import Platform
internal import Synchronization

/// Why the controller's store does not take what it is given.
package struct StoreProblem: Error, Hashable, CustomStringConvertible {
    package enum Reason: String, Sendable {
        case noSpace = "NoSpace"
        case unreachable = "Unreachable"
        case alarm = "Alarm"
    }

    package var reason: Reason
    /// What a person should know or do.
    package var message: String
    package var since: Timestamp

    package init(reason: Reason, message: String, since: Timestamp) {
        self.reason = reason
        self.message = message
        self.since = since
    }

    package var description: String { self.message }
}

/// The controller's state store, with compaction and defragmentation so that it does not fill up. All reads and writes pass
/// through it.
///
/// While the controller leads, ``tend()`` drops history that nobody needs any more. Where the store is out of space, it wins
/// some. Both are done only while the store holds nothing but the controller's own keys: the history of others is theirs.
package final class CompactingStore: Sendable {
    package struct Settings: Sendable {
        /// For how long history is kept. Who watches from before then lists again.
        package var age: Duration = .seconds(300)
        /// How many bytes of changes are kept at most, about.
        package var bytes = 4 << 20
        /// How often old history is dropped.
        package var interval: Duration = .seconds(30)
        /// How often the store's alarms are read.
        var lookInterval: Duration = .seconds(10)
        /// The delay after the first failed attempt to free space. It doubles up to ten minutes.
        var winPause: Duration = .seconds(30)
        /// A member's file is rewritten when it is so large, and half of it is free.
        var wastedBytes: Int64 = 64 << 20

        package init() {}
    }

    struct State {
        var history: StoreHistory
        /// Bytes written in all, and at the last mark.
        var written = 0
        var marked = 0
        var problem: StoreProblem?
        var winning: SpaceRecovery?
        var isShared = false
    }

    /// An attempt to make room: the one under way, or the last.
    struct SpaceRecovery {
        var task: Task<Bool, Never>
        /// What came of it, and when; nil while it is under way.
        var end: (isWon: Bool, uptime: Duration)?
        /// ``State/written`` when it began.
        var written: Int
        /// How many attempts in a row, including this one, followed each other without room for further writes.
        var attempts: Int
    }

    let client: any StoreClient
    /// The members of an etcd cluster, one connection each. Empty for a store that keeps its own files.
    let members: @Sendable () -> [any MaintenanceClient]
    /// Before all keys of the controller.
    let prefix: String
    let settings: Settings
    let clock: any WallClock
    let log: Logger
    let state: Mutex<State>
    /// Wakes ``tend()`` when much was written.
    let isFull = Wakeup()

    package init(
        _ client: any StoreClient, prefix: String, settings: Settings = Settings(), clock: any WallClock, log: Logger,
        members: @escaping @Sendable () -> [any MaintenanceClient] = { [] }
    ) {
        self.client = client
        self.prefix = prefix
        self.settings = settings
        self.clock = clock
        self.log = log
        self.members = members
        // Half of it is left when the next mark is due.
        self.state = Mutex(State(history: StoreHistory(age: settings.age, bytes: settings.bytes / 2)))
    }

    /// Why the store takes no changes now; nil while it does.
    package var problem: StoreProblem? { self.state.withLock { $0.problem } }

    /// Does a change, and notes what came of it.
    /// - Parameter bytes: What it adds to the store; 0 for what a full store does too.
    private func change<Response: Sendable>(
        _ bytes: Int, _ body: () async throws(EtcdError) -> Response
    ) async throws(EtcdError) -> Response {
        do throws(EtcdError) {
            let response = try await body()
            if bytes > 0 { self.noteWritten(bytes) }
            return response
        } catch {
            if error.isNoSpace {
                self.note(.noSpace, "\(error)")
                // Whoever tries again finds room.
                _ = await self.winSpace()
            }
            throw error
        }
    }

    private func noteWritten(_ bytes: Int) {
        let isMuch = self.state.withLock { state in
            state.problem = nil
            state.written += bytes
            guard state.written - state.marked >= self.settings.bytes / 4 else { return false }
            state.marked = state.written
            return true
        }
        if isMuch { self.isFull.signal() }
    }

    func note(_ reason: StoreProblem.Reason, _ message: String) {
        let now = self.clock.now()
        let isNew = self.state.withLock { state in
            let before = state.problem?.reason == reason ? state.problem : nil
            state.problem = StoreProblem(reason: reason, message: message, since: before?.since ?? now)
            return before == nil
        }
        if isNew { self.log.error("the controller's state store accepts no writes: \(message)") }
    }
}

extension CompactingStore: ForwardingStore {
    /// What a row costs beside its key and value, about.
    private static let rowBytes = 64

    /// Deletions add next to nothing, and a full store takes them.
    private static func bytes(_ operations: [RequestOp]) -> Int {
        operations.reduce(0) { sum, operation in
            switch operation {
            case .put(let put): sum + put.key.count + put.value.count + self.rowBytes
            default: sum
            }
        }
    }

    package func upstream() -> any StoreClient { self.client }

    package func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse {
        try await self.change(Self.bytes([.put(request)])) { () async throws(EtcdError) in try await self.client.put(request) }
    }

    package func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        try await self.change(0) { () async throws(EtcdError) in try await self.client.deleteRange(request) }
    }

    package func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse {
        try await self.change(Self.bytes(request.success)) { () async throws(EtcdError) in try await self.client.txn(request) }
    }

    package func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse {
        do throws(EtcdError) {
            return try await self.change(0) { () async throws(EtcdError) in try await self.client.leaseGrant(request) }
        } catch {
            // Without a lease no controller is elected. One that is granted twice ends by itself.
            guard error.isNoSpace, self.problem == nil else { throw error }
            return try await self.client.leaseGrant(request)
        }
    }
}

extension EtcdError {
    /// Whether the store has reached its quota. etcd says so too of the one write that reached it, though it made that one.
    var isNoSpace: Bool { self.kind == .noSpace }
}
