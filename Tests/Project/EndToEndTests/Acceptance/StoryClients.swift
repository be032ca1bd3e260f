internal import EtcdWire
internal import Network
internal import Platform
internal import Synchronization
internal import TestSupport

/// A writer that keeps a ledger, and a watcher that keeps a cache as a Kubernetes informer does: it resumes from its last
/// revision, and lists again only when that is compacted. Neither is told of restores.
final class StoryClients: Sendable {
    /// The keys that the clients' user may read and write.
    static let prefix = "/registry/"

    /// The keys under ``prefix`` at a revision.
    struct Listing {
        var revision: Int64 = 0
        var values: [String: [UInt8]] = [:]
    }

    private struct Route {
        var endpoints: [String] = []
        var credentials: ClientCredentials?
        var failures = 0
        /// Replaces the first site's resolver.
        var resolve: (@Sendable () async throws -> [String])?
    }

    let ledger = Mutex(WriteLedger())
    /// Nil until the watcher has listed the keys.
    let cache = Mutex<Listing?>(nil)
    private let route = Mutex(Route())
    private let attempts = Atomic(0)
    private let connector = GRPCConnector()
    private let resolve: @Sendable () async throws -> [String]

    init(resolve: @escaping @Sendable () async throws -> [String]) {
        self.resolve = resolve
    }

    func close() async { await self.connector.close() }

    func use(_ credentials: ClientCredentials) { self.route.withLock { $0.credentials = credentials } }

    /// Points the clients at another site.
    func move(to resolve: @escaping @Sendable () async throws -> [String]) async {
        self.route.withLock { $0.resolve = resolve }
        await self.refreshEndpoints()
    }

    func refreshEndpoints() async {
        let resolve = self.route.withLock { $0.resolve } ?? self.resolve
        guard let endpoints = try? await resolve(), !endpoints.isEmpty else { return }
        self.route.withLock { $0.endpoints = endpoints }
    }

    /// The URL that the writer uses now.
    var endpoint: String {
        self.route.withLock { route in
            let url = route.endpoints.isEmpty ? "" : route.endpoints[route.failures % route.endpoints.count]
            return route.credentials == nil ? url : url.replacing("http:", with: "https:")
        }
    }

    func connection(timeout: Duration = hangTimeout) -> any EtcdConnection {
        self.connector.connect(to: [self.endpoint], timeout: timeout, as: self.route.withLock { $0.credentials })
    }

    static func rangeEnd(of prefix: String) -> [UInt8] { Array(prefix.utf8.dropLast()) + [UInt8(ascii: "/") + 1] }

    /// - Parameter revision: 0 for the current one.
    func list(at revision: Int64 = 0) async throws -> Listing {
        let request = RangeRequest(key: Array(Self.prefix.utf8), rangeEnd: Self.rangeEnd(of: Self.prefix), revision: revision)
        let response = try await self.connection().range(request)
        let values = response.kvs.map { (String(decoding: $0.key, as: UTF8.self), $0.value) }
        return Listing(revision: response.header.revision, values: Dictionary(uniqueKeysWithValues: values))
    }

    /// Waits until a write that is sent after this call is acknowledged.
    @discardableResult
    func nextWrite() async throws -> WriteLedger.Write {
        let now = SystemClock().now()
        return try await poll("a write to \(self.endpoint) is acknowledged") {
            self.ledger.withLock { $0.writes.last }.flatMap { $0.sentAt > now ? $0 : nil }
        }
    }

    func write(timeout: Duration = hangTimeout) async throws {
        let key = "\(Self.prefix)pods/\(self.attempts.add(1, ordering: .relaxed).newValue)"
        let sentAt = SystemClock().now()
        let response = try await self.connection(timeout: timeout)
            .put(PutRequest(key: Array(key.utf8), value: WriteLedger.value(of: key)))
        let write = WriteLedger.Write(
            key: key, sentAt: sentAt, acknowledgedAt: SystemClock().now(), revision: response.header.revision)
        self.ledger.withLock { $0.writes.append(write) }
    }

    /// Runs until the task is cancelled.
    func runWriter() async {
        var nextRefresh = ContinuousClock.now
        while !Task.isCancelled {
            do {
                try await self.write(timeout: .seconds(3))
                try? await Task.sleep(for: .milliseconds(100))
            } catch {
                self.route.withLock { $0.failures += 1 }
                try? await Task.sleep(for: Story.interval)
                // Resolving may start a process, and an outage lasts for many attempts.
                guard ContinuousClock.now >= nextRefresh else { continue }
                await self.refreshEndpoints()
                nextRefresh = ContinuousClock.now + Duration.seconds(1)
            }
        }
    }

    /// Runs until the task is cancelled. The watch moves to another member when the writer does, which stands in for the
    /// keepalive with which a real client notices a dead connection.
    func runWatcher() async {
        while !Task.isCancelled {
            let failures = self.route.withLock { $0.failures }
            await withTaskGroup(of: Void.self) { group in
                group.addTask { try? await self.watch() }
                group.addTask {
                    while !Task.isCancelled, self.route.withLock({ $0.failures }) == failures {
                        try? await Task.sleep(for: Story.interval)
                    }
                }
                await group.next()
                group.cancelAll()
            }
            try? await Task.sleep(for: Story.interval)
        }
    }

    private func watch() async throws {
        guard let revision = self.cache.withLock({ $0?.revision }) else {
            let listing = try await self.list()
            return self.cache.withLock { $0 = listing }
        }
        let request = WatchCreateRequest(
            key: Array(Self.prefix.utf8), rangeEnd: Self.rangeEnd(of: Self.prefix), startRevision: revision + 1)
        try await self.connection().watch(request) { response in
            self.cache.withLock { cache in
                if response.compactRevision > 0 { cache = nil }
                for event in response.events {
                    cache?.values[String(decoding: event.kv.key, as: UTF8.self)] = event.type == .put ? event.kv.value : nil
                    cache?.revision = event.kv.modRevision
                }
            }
        }
    }
}
