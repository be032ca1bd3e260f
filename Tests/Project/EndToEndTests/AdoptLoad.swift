internal import EtcdWire
internal import Network
internal import Synchronization
internal import TestSupport

/// Watches the keys of the load as a program would: where the watch breaks off, it goes on after the last event that came.
final class LoadWatcher: Sendable {
    private struct State {
        var endpoints: [String]
        /// Of the last event.
        var revision: Int64 = 0
        /// How many events came of each key.
        var events: [String: Int64] = [:]
        var breaks = 0
        var complaints: [String] = []
    }
    private let state: Mutex<State>
    private let connector: GRPCConnector
    private let credentials: ClientCredentials?

    init(_ connector: GRPCConnector, _ endpoints: [String], as credentials: ClientCredentials?) {
        (self.connector, self.credentials) = (connector, credentials)
        self.state = Mutex(State(endpoints: endpoints))
    }

    /// How often the watch had to be opened anew.
    var breaks: Int { self.state.withLock { $0.breaks } }

    func use(_ endpoints: [String]) {
        guard !endpoints.isEmpty else { return }
        self.state.withLock { $0.endpoints = endpoints }
    }

    /// Watches until the task is cancelled.
    func run() async {
        while !Task.isCancelled {
            let state = self.state.withLock(\.self)
            // Not always the first: it may be the one that is gone.
            let endpoint = state.endpoints[state.breaks % state.endpoints.count]
            let connection = self.connector.connect(to: [endpoint], timeout: .seconds(2), as: self.credentials)
            let request = WatchCreateRequest(
                key: Array(Writer.prefix.utf8), rangeEnd: Self.end, startRevision: state.revision + 1)
            do throws(EtcdError) { try await connection.watch(request) { self.note($0) } } catch {
                guard !Task.isCancelled else { return }
            }
            self.state.withLock { $0.breaks += 1 }
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// Behind all keys of the load.
    private static let end = Array(Writer.prefix.utf8.dropLast()) + [UInt8(ascii: "/") + 1]

    private func note(_ response: WatchResponse) {
        self.state.withLock { state in
            if response.compactRevision > 0 {
                state.complaints.append("after revision \(state.revision) all was compacted up to \(response.compactRevision)")
                state.revision = max(state.revision, response.compactRevision - 1)
            }
            for event in response.events {
                let key = String(decoding: event.kv.key, as: UTF8.self)
                if event.kv.modRevision <= state.revision {
                    state.complaints.append("\(key) at revision \(event.kv.modRevision), after \(state.revision)")
                }
                state.events[key, default: 0] += 1
                state.revision = max(state.revision, event.kv.modRevision)
            }
        }
    }

    /// What is not as a watcher must see it: each change, in order, and none twice. Waits until the last change is there.
    ///
    /// The load deletes nothing, so that a key's version says how often it was written. What was on its way when the writer
    /// ended may come later than that was asked.
    func faults(at endpoints: [String]) async throws -> [String] {
        let versions = try await self.versions(at: endpoints)
        _ =
            try? await poll("all events came") {
                self.state.withLock { state in versions.allSatisfy { state.events[$0.key, default: 0] >= $0.value } } ? () : nil
            } as Void
        let state = self.state.withLock(\.self)
        let wrong = versions.filter { state.events[$0.key, default: 0] < $0.value }
        return state.complaints
            + wrong.keys.sorted().map { key in
                "\(key) was written \(versions[key] ?? 0) times, and \(state.events[key] ?? 0) events came"
            }
    }

    private func versions(at endpoints: [String]) async throws -> [String: Int64] {
        let connection = self.connector.connect(to: endpoints, timeout: .seconds(10), as: self.credentials)
        var versions: [String: Int64] = [:]
        var start = Array(Writer.prefix.utf8)
        while true {
            let page = try await connection.range(RangeRequest(key: start, rangeEnd: Self.end, limit: 5_000))
            for row in page.kvs { versions[String(decoding: row.key, as: UTF8.self)] = row.version }
            guard page.more, let last = page.kvs.last else { return versions }
            start = last.key + [0]
        }
    }
}

/// Follows a cluster's member list, as clients do that renew their endpoints by it, and notes how it changed.
final class ListFollower: Sendable {
    private struct State {
        var endpoints: [String]
        var last: [Member] = []
        /// Each list that was seen, as `a b +c`: `+` is before a learner.
        var history: [String] = []
        var mostLearners = 0
        var voters: ClosedRange<Int>?
    }
    private let state: Mutex<State>
    private let connector: GRPCConnector
    private let credentials: ClientCredentials?
    private let onEndpoints: @Sendable ([String]) -> Void

    /// - Parameter onEndpoints: Gets the client URLs of all voters after each change, with the scheme of those given.
    init(
        _ connector: GRPCConnector, _ endpoints: [String], as credentials: ClientCredentials?,
        onEndpoints: @escaping @Sendable ([String]) -> Void = { _ in }
    ) {
        (self.connector, self.credentials, self.onEndpoints) = (connector, credentials, onEndpoints)
        self.state = Mutex(State(endpoints: endpoints))
    }

    /// The lists that were seen, the first one included.
    var history: [String] { self.state.withLock { $0.history } }
    /// How many learners there were at once.
    var mostLearners: Int { self.state.withLock { $0.mostLearners } }
    /// The fewest and the most voters that there were.
    var voters: ClosedRange<Int>? { self.state.withLock { $0.voters } }
    var members: [Member] { self.state.withLock { $0.last } }

    /// Looks until the task is cancelled.
    func run() async {
        while !Task.isCancelled {
            let endpoints = self.state.withLock { $0.endpoints }
            let connection = self.connector.connect(to: endpoints, timeout: .seconds(1), as: self.credentials)
            if let response = try? await connection.memberList(MemberListRequest(linearizable: true)) {
                self.note(response.members)
            }
            try? await Task.sleep(for: .milliseconds(AdoptRuns.areAll ? 15 : 60))
        }
    }

    private func note(_ members: [Member]) {
        let members = members.sorted { $0.id < $1.id }
        let endpoints = self.state.withLock { state -> [String]? in
            guard members != state.last else { return nil }
            state.last = members
            let voters = members.filter { !$0.isLearner }
            let line = members.map { ($0.isLearner ? "+" : "") + ($0.name.isEmpty ? "?" : $0.name) }.sorted()
            if state.history.last != line.joined(separator: " ") { state.history.append(line.joined(separator: " ")) }
            state.mostLearners = max(state.mostLearners, members.count - voters.count)
            let range = state.voters ?? voters.count...voters.count
            state.voters = min(range.lowerBound, voters.count)...max(range.upperBound, voters.count)
            // Members may offer TLS too: clients stay with what they know.
            let scheme = state.endpoints[0].prefix { $0 != "/" }
            let endpoints = voters.flatMap(\.clientURLs).filter { $0.hasPrefix(scheme) }
            guard !endpoints.isEmpty else { return nil }
            state.endpoints = endpoints
            return endpoints
        }
        if let endpoints { self.onEndpoints(endpoints) }
    }

    /// Waits until the list is as it should be.
    func awaits(_ what: String, within limit: Duration = hangTimeout, until isSo: ([Member]) -> Bool) async throws {
        try await poll(within: limit, every: .milliseconds(5), "\(what); the list went \(self.history)") {
            isSo(self.members) ? () : nil
        }
    }
}
