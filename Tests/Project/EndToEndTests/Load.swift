internal import EtcdWire
internal import Network
internal import Platform
internal import Synchronization
internal import TestSupport

/// Writes keys at a steady rate and remembers which were acknowledged.
final class Writer: Sendable {
    /// Keys a second, over all lanes, by default. In a debug build the client needs a quarter of a core for every hundred.
    static let rate = isLongRun ? 200 : 30
    private static let lanes = 4
    static let prefix = "load/"

    private struct State {
        var endpoints: [String]
        /// Numbers of keys, and when their writes had been acknowledged.
        var acknowledged: [Int: Timestamp] = [:]
        var failures = 0
        /// When a write was last acknowledged, and the longest that none was since ``beginSpell()``.
        var lastAt = ContinuousClock.now
        var longest = Duration.zero
    }
    private let state: Mutex<State>
    private let connector: GRPCConnector
    private let credentials: ClientCredentials?
    private let rate: Int

    init(
        _ connector: GRPCConnector, _ endpoints: [String], as credentials: ClientCredentials? = nil, rate: Int = Writer.rate
    ) {
        (self.connector, self.credentials, self.rate) = (connector, credentials, rate)
        self.state = Mutex(State(endpoints: endpoints))
    }

    var acknowledged: Int { self.state.withLock { $0.acknowledged.count } }
    var failures: Int { self.state.withLock { $0.failures } }

    /// Waits until more writes are acknowledged than were under way.
    func waitForProgress(_ situation: String) async throws {
        let goal = self.acknowledged + 10 * Self.lanes
        try await waitUntil("writes are acknowledged \(situation)") { self.acknowledged >= goal }
    }

    /// Measures from here on how long writes were not answered.
    func beginSpell() { self.state.withLock { ($0.longest, $0.lastAt) = (.zero, .now) } }
    var longestSpell: Duration { self.state.withLock { max($0.longest, .now - $0.lastAt) } }

    static func key(_ number: Int) -> String { self.prefix + String(number) }
    static func value(_ number: Int) -> String { "value \(number) of the load" }

    /// Members come and go: whoever writes must be told where they are.
    func use(_ endpoints: [String]) {
        guard !endpoints.isEmpty else { return }
        self.state.withLock { $0.endpoints = endpoints }
    }

    /// Writes until the task is cancelled.
    func run() async {
        await withTaskGroup(of: Void.self) { group in
            for lane in 0..<Self.lanes { group.addTask { await self.run(lane) } }
        }
    }

    private func run(_ lane: Int) async {
        let clock = ContinuousClock()
        var next = clock.now
        var number = lane
        while !Task.isCancelled {
            await self.put(number)
            number += Self.lanes
            // What a slow answer cost is not caught up with: the rate is a bound.
            next = max(next + .seconds(1) * Self.lanes / self.rate, clock.now)
            try? await clock.sleep(until: next)
        }
    }

    /// One key, again and again until it is acknowledged.
    private func put(_ number: Int) async {
        let request = PutRequest(key: Array(Self.key(number).utf8), value: Array(Self.value(number).utf8))
        var attempt = number
        while !Task.isCancelled {
            let endpoints = self.state.withLock { $0.endpoints }
            let connection = self.connector.connect(
                to: [endpoints[attempt % endpoints.count]], timeout: .seconds(2), as: self.credentials)
            if (try? await connection.put(request)) != nil {
                let time = SystemClock().now()
                self.state.withLock { state in
                    state.acknowledged[number] = time
                    state.longest = max(state.longest, .now - state.lastAt)
                    state.lastAt = .now
                }
                return
            }
            attempt += 1
            self.state.withLock { $0.failures += 1 }
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// The numbers of the keys that were acknowledged by then.
    func acknowledged(by time: Timestamp) -> Set<Int> {
        Set(self.state.withLock { $0.acknowledged }.filter { $0.value <= time }.keys)
    }

    /// The acknowledged keys that a cluster does not hold as they were written.
    /// - Parameter time: Only those are looked for that were acknowledged by then; all, if nil.
    func missing(at endpoints: [String], by time: Timestamp? = nil) async throws -> [String] {
        // First: the writer may still be running, and a key that is acknowledged after the read is not missing.
        let acknowledged = time.map { self.acknowledged(by: $0) } ?? Set(self.state.withLock { $0.acknowledged }.keys)
        let kept = try await Self.stored(self.connector, endpoints, as: self.credentials)
        return acknowledged.sorted()
            .filter { kept[Self.key($0)] != Self.value($0) }.map(Self.key)
    }

    /// All keys of a load that a cluster holds.
    static func stored(
        _ connector: GRPCConnector, _ endpoints: [String], as credentials: ClientCredentials? = nil
    ) async throws -> [String: String] {
        let connection = connector.connect(to: endpoints, timeout: .seconds(10), as: credentials)
        var kept: [String: String] = [:]
        let end = Array(self.prefix.utf8.dropLast()) + [UInt8(ascii: "/") + 1]
        var start = Array(self.prefix.utf8)
        while true {
            let page = try await connection.range(RangeRequest(key: start, rangeEnd: end, limit: 5_000))
            for row in page.kvs { kept[String(decoding: row.key, as: UTF8.self)] = String(decoding: row.value, as: UTF8.self) }
            guard page.more, let last = page.kvs.last else { return kept }
            start = last.key + [0]
        }
    }

    /// Writes so many keys and returns when all are acknowledged.
    func write(_ numbers: Range<Int>) async {
        await withTaskGroup(of: Void.self) { group in
            for lane in 0..<8 {
                group.addTask {
                    for number in stride(from: numbers.lowerBound + lane, to: numbers.upperBound, by: 8) {
                        await self.put(number)
                    }
                }
            }
        }
    }
}

/// Looks at the live member list all the time, and notes what must never be seen.
final class Sampler: Sendable {
    private struct Sample {
        var time: ContinuousClock.Instant
        var voters: Set<UInt64>
        var learners: Set<UInt64>
    }
    private struct State {
        var last: Sample?
        var changes = 0
        var complaints: [String] = []
    }
    private let state = Mutex(State())
    private let stage: Stage
    private let writer: Writer

    /// One change takes longer than this: a member is stopped, or started and caught up with, before the next.
    private static let closeness: Duration = .milliseconds(200)

    init(_ stage: Stage, telling writer: Writer) {
        self.stage = stage
        self.writer = writer
    }

    var complaints: [String] { self.state.withLock { $0.complaints } }
    var changes: Int { self.state.withLock { $0.changes } }

    /// Looks until the task is cancelled.
    func run(_ endpoints: [String]) async {
        var endpoints = endpoints
        while !Task.isCancelled {
            let connection = self.stage.connector.connect(to: endpoints, timeout: .seconds(1))
            if let list = try? await connection.memberList(MemberListRequest(linearizable: true)) {
                self.note(list.members)
                let learners = Set(list.members.filter(\.isLearner).map(\.id))
                let voters = list.members.filter { !learners.contains($0.id) }.flatMap(\.clientURLs)
                if !voters.isEmpty { endpoints = voters }
                self.writer.use(endpoints)
            } else if let cluster = try? await self.stage.cluster() {
                endpoints = cluster.endpoints.isEmpty ? endpoints : cluster.endpoints
            }
            try? await Task.sleep(for: .milliseconds(40))
        }
    }

    private func note(_ members: [Member]) {
        let learners = Set(members.filter(\.isLearner).map(\.id))
        let sample = Sample(time: .now, voters: Set(members.map(\.id)).subtracting(learners), learners: learners)
        self.state.withLock { state in
            if learners.count > 1 { state.complaints.append("\(learners.count) learners at once") }
            if let last = state.last {
                let changed = last.voters.symmetricDifference(sample.voters)
                state.changes += changed.count
                if changed.count > 1, sample.time - last.time <= Self.closeness {
                    state.complaints.append("\(changed.count) voters changed at once")
                }
            }
            state.last = sample
        }
    }
}

/// Does something while other things go on beside it, which end with it.
func whilst<Value>(_ beside: [@Sendable () async -> Void], _ body: () async throws -> Value) async throws -> Value {
    try await withThrowingTaskGroup(of: Void.self) { group in
        for job in beside { group.addTask { await job() } }
        defer { group.cancelAll() }
        return try await body()
    }
}
