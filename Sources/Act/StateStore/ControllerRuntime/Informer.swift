package import EtcdWire
package import Logging
package import Platform
internal import Synchronization

/// Keeps a copy of all objects of one type and reports which keys changed.
///
/// It lists, then watches from the revision after the list. When the watch ends, for whatever reason (its history was
/// compacted, the connection was lost, or a resync is due), it lists again and reports the differences. So it misses no
/// change. After each failure in a row it waits longer.
///
/// Objects can be grouped, such as by the cluster that they are for. Then the objects of one group are found without a look at
/// any other, and a change is reported by the groups that the object was and is in.
package final class Informer<Object: StoredObject>: Sendable {
    /// The name of an object's group; nil for one that concerns nobody. The same object is always in the same group.
    package typealias Grouping = @Sendable (Object) -> String?

    private struct State {
        var cache: InformerCache<Object>
        /// Counts the watches, so that late responses of an ended one are ignored.
        var watch = 0
        var random: SeededRandom
        var filledWaiters: [CheckedContinuation<Void, Never>] = []
        /// The uptime at which the last watch ended, until there is a new list.
        var lostAt: Duration?
    }

    private let client: any StoreClient
    private let prefix: String
    private let clock: any WallClock
    private let backoff: Backoff
    private let resync: Duration
    private let logger: Logger
    private let onChange: @Sendable (String) -> Void
    private let state: Mutex<State>

    /// - Parameters:
    ///   - prefix: The keys to keep.
    ///   - resync: How long a watch lasts before the next list, even if nothing seems wrong.
    ///   - seed: For the jitter of waits.
    ///   - group: Finds the group of an object; nil where objects are not grouped.
    ///   - onChange: Receives the key of each object that was added, changed, deleted, or cannot be read; where objects are
    ///     grouped, their groups instead. Called in the order of changes, once the snapshot has the change; perhaps more than
    ///     once for one change.
    package init(
        _ type: Object.Type = Object.self, client: any StoreClient, prefix: String = Object.keyPrefix, clock: any WallClock,
        seed: UInt64, backoff: Backoff = Backoff(cap: .seconds(30)), resync: Duration = .seconds(600), logger: Logger,
        groupedBy group: Grouping? = nil, onChange: @escaping @Sendable (String) -> Void
    ) {
        self.client = client
        self.prefix = prefix
        self.clock = clock
        self.backoff = backoff
        self.resync = resync
        self.logger = logger
        self.onChange = onChange
        self.state = Mutex(State(cache: InformerCache(groupedBy: group), random: SeededRandom(seed: seed)))
    }

    /// The objects as they are known now.
    package var snapshot: InformerSnapshot<Object> { self.state.withLock { $0.cache.snapshot } }

    /// The objects of a group as they are known now, in the order of keys.
    package func objects(in group: String) -> [Object] { self.state.withLock { $0.cache.objects(in: group) } }

    /// Whether there is an object under a key.
    package func has(_ key: String) -> Bool { self.state.withLock { $0.cache.snapshot.objects[key] != nil } }

    package var isFilled: Bool { self.state.withLock { $0.cache.snapshot.isFilled } }

    /// For how long it has not heard of changes; nil while it does.
    package var lag: Duration? { self.state.withLock { $0.lostAt }.map { max(.zero, self.clock.uptime() - $0) } }

    /// Returns when the first list is in, or when ``run()`` has ended.
    package func waitUntilFilled() async {
        await withCheckedContinuation { continuation in
            let isFilled = self.state.withLock { state -> Bool in
                if state.cache.snapshot.isFilled || state.watch < 0 { return true }
                state.filledWaiters.append(continuation)
                return false
            }
            if isFilled { continuation.resume() }
        }
    }

    /// Runs until the task is cancelled.
    package func run() async {
        var failures = 0
        while !Task.isCancelled {
            do {
                try await self.list()
                failures = await self.watch(after: failures)
                let now = self.clock.uptime()
                self.state.withLock { $0.lostAt = now }
            } catch {
                failures += 1
                self.logger.warning("cannot list \(self.prefix): \(error)", metadata: ["failures": "\(failures)"])
            }
            if failures == 0 || Task.isCancelled { continue }
            let delay = self.state.withLock { self.backoff.delay(after: failures, using: &$0.random) }
            try? await self.clock.sleep(for: delay)
        }
        self.wakeFilledWaiters { $0.watch = -1 }
    }

    private func list() async throws(ObjectStoreError) {
        let list = try await ObjectStore(self.client).list(Object.self, prefix: self.prefix)
        for (key, reason) in list.unreadable.sorted(by: { $0.key < $1.key }) {
            self.logger.error("skipped an object that cannot be read", metadata: ["key": "\(key)", "reason": "\(reason)"])
        }
        let changed = self.state.withLock { state -> [String] in
            let before = state.cache.snapshot.revision
            if list.revision < before { self.logger.warning("the store went back from revision \(before) to \(list.revision)") }
            state.watch += 1
            state.lostAt = nil
            return state.cache.replace(with: list)
        }
        self.wakeFilledWaiters { _ in }
        changed.forEach(self.onChange)
    }

    /// Watches until the watch ends or a resync is due.
    ///
    /// - Returns: The number of failures in a row: 0 when a resync was due.
    private func watch(after failures: Int) async -> Int {
        let (watch, revision) = self.state.withLock { ($0.watch, $0.cache.snapshot.revision) }
        let range = PrefixRange(prefix: self.prefix)
        let request = WatchCreateRequest(
            key: range.start, rangeEnd: range.end, startRevision: revision + 1, progressNotify: true)
        let timeIsUp = Atomic(false)
        await race(
            {
                do throws(EtcdError) { try await self.client.watch(request) { self.receive($0, of: watch) } } catch {
                    if error.code != .canceled { self.logger.warning("watch of \(self.prefix) ended: \(error)") }
                }
            },
            {
                guard (try? await self.clock.sleep(for: self.resync)) != nil else { return }
                timeIsUp.store(true, ordering: .relaxed)
            })
        if timeIsUp.load(ordering: .relaxed) { return 0 }
        return self.snapshot.revision > revision ? 1 : failures + 1
    }

    private func wakeFilledWaiters(_ change: (inout State) -> Void) {
        let waiters = self.state.withLock { state -> [CheckedContinuation<Void, Never>] in
            change(&state)
            defer { state.filledWaiters = [] }
            return state.filledWaiters
        }
        for waiter in waiters { waiter.resume() }
    }

    private func receive(_ response: WatchResponse, of watch: Int) {
        if response.canceled {
            self.logger.info("watch of \(self.prefix) canceled", metadata: ["reason": "\(response.cancelReason)"])
        }
        let changed = self.state.withLock { state -> [String] in
            guard state.watch == watch else { return [] }
            return state.cache.apply(response)
        }
        changed.forEach(self.onChange)
    }
}
