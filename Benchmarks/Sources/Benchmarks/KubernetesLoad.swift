internal import EtcdWire
internal import Foundation
internal import Platform
internal import Synchronization

/// The requests that kube-apiserver sends to etcd, against one cluster. Like kube-apiserver, it writes each resource type over
/// its own connection and has one watch for each.
final class KubernetesLoad: Sendable {
    static let resources = ["pods", "nodes", "configmaps", "events"]
    static let writersPerResource = 64
    static let keysPerResource = 24 * writersPerResource
    static let pageSize = 500
    /// A round ends early after this many transactions. The database holds the revisions of at most two rounds, at about 8 KB
    /// of pages each, so this keeps it below 2 GB.
    static let maxTransactionsPerRound = 100_000

    /// Values of 2 to 10 KB. A key always has the same one.
    private static let values = (0..<33).map { filler($0, 2048 + 256 * $0) }

    private let port: Int
    /// Time between two transactions of a resource; nil to write as fast as the cluster responds.
    private let interval: Duration?
    private let watchers = WatchReader()
    /// The lease that events are currently written with.
    private let lease = Atomic<Int64>(0)
    /// The `modRevision` of each key, by resource; 0 until the key is created.
    private let revisions = Mutex(resources.map { _ in [Int64](repeating: 0, count: keysPerResource) })

    /// Starts the watches, then creates and updates every key, so that the first round has revisions to compact.
    /// - Parameter rate: Transactions per second; nil for no limit.
    init(port: Int, rate: Int? = nil) throws {
        self.port = port
        self.interval = rate.map { .seconds(Self.resources.count) / $0 }
        let watches = Self.resources.indices.map {
            [WatchCreateRequest(key: Self.prefix($0), rangeEnd: Self.prefixEnd($0), prevKv: true)]
        }
        self.watchers.connect(port: port, streams: watches)
        try self.watchers.wait(for: watches.count)
        try self.grantLease(RawConnection(port: port, method: "Lease/LeaseGrant"))
        let writers = self.startWriters(until: .now + .seconds(300), transactionsEach: 2 * Self.keysPerResource)
        try self.waitForEvents(writers.flatMap { try $0.wait().latencies }.count)
    }

    /// Runs the load for `seconds`, then waits for the compaction and for every event.
    ///
    /// - Returns: The rate and the latencies of the transactions.
    func round(seconds: Double) throws -> Load {
        // The watchers have received everything up to here and lists start later, so compacting it cancels neither.
        let compaction = CompactionRequest(revision: self.revisions.withLock { $0.joined().max() ?? 0 }, physical: true)
        let start = ContinuousClock.now
        let writers = self.startWriters(
            until: start + .seconds(seconds), transactionsEach: Self.maxTransactionsPerRound / Self.resources.count)
        let lists = PacedClient(port: self.port, "KV/Range", interval: 1) { try self.list($0) }
        let leases = PacedClient(port: self.port, "Lease/LeaseGrant", interval: 0.25) { try self.grantLease($0) }
        let compactor = PacedClient(port: self.port, "KV/Compact", interval: nil) { try $0.call(compaction.encoded()) }
        let results = writers.map { writer in Result { try writer.wait() } }
        let others = [lists, leases, compactor]
        for client in others { client.stop() }
        let finished = try results.map { try $0.get() }
        for client in others { try client.wait() }
        let latencies = finished.flatMap(\.latencies)
        try self.waitForEvents(latencies.count)
        let elapsed = ((finished.map(\.end).max() ?? .now) - start).seconds
        return Load(rate: Double(latencies.count) / elapsed, latencies: latencies)
    }

    private func waitForEvents(_ count: Int) throws {
        try self.watchers.wait(for: count, timeout: 60)
    }

    private typealias WriterResult = (latencies: [Double], end: ContinuousClock.Instant)

    /// - Parameter limit: Maximum number of transactions for each resource, divided evenly among its writers.
    private func startWriters(until deadline: ContinuousClock.Instant, transactionsEach limit: Int) -> [Worker<WriterResult>] {
        Self.resources.indices.map { resource in
            Worker("writer") { (try self.write(resource, until: deadline, limit: limit), .now) }
        }
    }

    /// Writer `w` of `n` owns the keys `w`, `w + n`, `w + 2n` and so on, and updates them in turn.
    private func write(_ resource: Int, until deadline: ContinuousClock.Instant, limit: Int) throws -> [Double] {
        let keys = (0..<Self.keysPerResource).map { Self.key(resource, $0) }
        let (writers, hasLease) = (Self.writersPerResource, Self.resources[resource] == "events")
        var revisions = self.revisions.withLock { $0[resource] }
        var sent = [Int](repeating: 0, count: writers)
        var latencies: [Double] = []
        func current(_ writer: Int) -> Int { (writer + sent[writer] * writers) % keys.count }
        try RawConnection(port: self.port, method: "KV/Txn").pipeline(clients: writers, interval: self.interval) { writer in
            guard sent[writer] < limit / writers, ContinuousClock.now < deadline else { return nil }
            let (index, lease) = (current(writer), hasLease ? self.lease.load(ordering: .relaxed) : 0)
            return TxnRequest(
                compare: [Compare(target: .mod, key: keys[index], operand: .modRevision(revisions[index]))],
                success: [.put(PutRequest(key: keys[index], value: Self.value(index), lease: lease))],
                failure: [.range(RangeRequest(key: keys[index]))]
            ).encoded()
        } completed: { writer, response, seconds in
            guard let revision = response.revision else { throw Failure("a transaction was refused") }
            guard response.succeeded else { throw Failure("the guard of a transaction failed") }
            revisions[current(writer)] = revision
            sent[writer] += 1
            latencies.append(seconds)
        }
        self.revisions.withLock { $0[resource] = revisions }
        return latencies
    }

    /// Lists the first resource page by page. The keys are known, so a page need not be decoded to continue after it.
    private func list(_ connection: RawConnection) throws {
        var request = RangeRequest(key: Self.prefix(0), rangeEnd: Self.prefixEnd(0), limit: Int64(Self.pageSize))
        for first in stride(from: 0, to: Self.keysPerResource, by: Self.pageSize) {
            let page = first..<min(first + Self.pageSize, Self.keysPerResource)
            let response = try connection.call(request.encoded(), least: page.reduce(0) { $0 + Self.value($1).count })
            guard let revision = response.revision else { throw Failure("a page of a list has no revision") }
            if first == 0 { request.revision = revision }
            request.key = Self.key(0, page.upperBound - 1) + [0]
        }
    }

    private func grantLease(_ connection: RawConnection) throws {
        let id = Int64.random(in: 1 ... .max)
        try connection.call(LeaseGrantRequest(ttl: 3600, id: id).encoded())
        self.lease.store(id, ordering: .relaxed)
    }

    private static func prefix(_ resource: Int) -> [UInt8] { Array("/registry/\(self.resources[resource])/".utf8) }
    private static func prefixEnd(_ resource: Int) -> [UInt8] { Array("/registry/\(self.resources[resource])0".utf8) }
    private static func key(_ resource: Int, _ index: Int) -> [UInt8] {
        self.prefix(resource) + "default/\(100_000 + index)".utf8
    }
    private static func value(_ index: Int) -> [UInt8] { self.values[index % self.values.count] }
}

/// Blocking work on its own thread.
private struct Worker<Value: Sendable> {
    private let result = Mailbox<Result<Value, any Error>>()

    init(_ name: String, _ body: @escaping @Sendable () throws -> Value) {
        startThread(named: name) { [result] in result.send(Result(catching: body)) }
    }

    /// Blocks until the work is done. May be called once.
    func wait() throws -> Value {
        guard let result = self.result.receive()?.first else { throw Failure("a worker thread returned no result") }
        return try result.get()
    }
}

/// A client with its own thread and connection that acts immediately and then at a fixed pace.
private struct PacedClient {
    private let stopped = DispatchSemaphore(value: 0)
    private let worker: Worker<Void>

    /// - Parameter interval: Seconds from the start of one action to the start of the next; nil to act only once.
    init(port: Int, _ method: String, interval: Double?, action: @escaping @Sendable (RawConnection) throws -> Void) {
        self.worker = Worker(method) { [stopped] in
            let connection = try RawConnection(port: port, method: method)
            while true {
                let start = DispatchTime.now()
                try action(connection)
                guard let interval, stopped.wait(timeout: start + interval) == .timedOut else { return }
            }
        }
    }

    func stop() { self.stopped.signal() }

    /// Waits for the action in progress, and throws if any action failed.
    func wait() throws { try self.worker.wait() }
}
