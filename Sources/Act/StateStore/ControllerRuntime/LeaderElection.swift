package import EtcdWire
package import Logging
package import Platform
internal import Synchronization

/// One term of leadership.
package final class Leadership: Sendable {
    /// Every write of this term carries it.
    package let fence: Fence
    /// How long the holder may act if no further keep-alive succeeds, as an uptime; zero once the term is over.
    private let deadline: Mutex<Duration>
    private let isHeld: @Sendable () -> Bool

    init(fence: Fence, deadline: Duration, isHeld: @escaping @Sendable () -> Bool = { true }) {
        self.fence = fence
        self.deadline = Mutex(deadline)
        self.isHeld = isHeld
    }

    /// Whether the holder may still act: no one else can have been elected yet, whatever the store says by now.
    ///
    /// - Parameter now: An uptime of the clock the election was given.
    package func isHeld(now: Duration) -> Bool { now < self.currentDeadline && self.isHeld() }

    var currentDeadline: Duration { self.deadline.withLock { $0 } }

    /// A term that is over stays over.
    func extend(to deadline: Duration, now: Duration) {
        self.deadline.withLock { current in if now < current { current = max(current, deadline) } }
    }

    func end() { self.deadline.withLock { $0 = .zero } }
}

/// Elects, among all controllers that share a store, the one that acts.
///
/// The leader is whoever made the election key, which hangs on the leader's lease. The leader keeps the lease alive at a
/// third of its time to live, and counts from before each keep-alive was sent: by its own clock it stops before the
/// store can give the key to another. Its writes carry a ``Fence`` besides, for what may still be on its way then.
///
/// A controller that has its store to itself has no rival and takes no lease, so it cannot lose one under load.
package final class LeaderElection: Sendable {
    private let client: any StoreClient
    private let key: String
    private let identity: String
    private let ttl: Duration
    private let isAlone: Bool
    private let clock: any WallClock
    private let backoff: Backoff
    private let random: Mutex<SeededRandom>
    private let isHeld: @Sendable () -> Bool
    private let logger: Logger

    /// - Parameters:
    ///   - key: The election key, the same for all contenders.
    ///   - identity: The contender's name, unlike any other's; kept as the key's value.
    ///   - ttl: How long the store waits for a leader that is silent, in whole seconds.
    ///   - isAlone: Whether no one else can have the store open. A leader found there is then one that died, and is
    ///     not waited for.
    ///   - seed: For the jitter of waits.
    ///   - isHeld: Whether the candidate still has what it was chosen by elsewhere, such as a lease in Kubernetes.
    package init(
        client: any StoreClient, key: String, identity: String, ttl: Duration = .seconds(15), isAlone: Bool = false,
        clock: any WallClock, seed: UInt64, isHeld: @escaping @Sendable () -> Bool = { true }, logger: Logger
    ) {
        precondition(ttl >= .seconds(1), "a lease lasts a second or more")
        self.client = client
        self.key = key
        self.identity = identity
        self.ttl = ttl
        self.isAlone = isAlone
        self.clock = clock
        self.backoff = Backoff(base: .milliseconds(100), cap: min(ttl / 3, .seconds(2)))
        self.random = Mutex(SeededRandom(seed: seed))
        self.isHeld = isHeld
        self.logger = logger
    }

    /// Stands for election until the task is cancelled.
    ///
    /// - Parameter lead: Acts for one term. Cancelled when the term is lost, or when the calling task is cancelled; it is
    ///   waited for before the next campaign, or before the lease is given back. Returning gives the term up.
    package func run(_ lead: @escaping @Sendable (Leadership) async -> Void) async {
        var failures = 0
        while !Task.isCancelled {
            do throws(EtcdError) {
                if let term = try await self.campaign() {
                    failures = 0
                    await self.serve(term, lead)
                    continue
                }
                failures = 0
            } catch {
                failures += 1
                if Task.isCancelled { break }
                self.logger.warning("election: \(error)", metadata: ["failures": "\(failures)"])
                let delay = self.random.withLock { self.backoff.delay(after: failures, using: &$0) }
                try? await self.clock.sleep(for: delay)
            }
        }
    }

    private struct Term: Sendable {
        /// Nil for a controller that is alone.
        var lease: Int64?
        var leadership: Leadership
    }

    /// Until when a lease that was requested at `asked` surely lasts. A tenth is left out, since clocks run at different
    /// speeds.
    private func deadline(asked: Duration, ttl: Int64) -> Duration { asked + .seconds(ttl) * 9 / 10 }

    /// - Returns: The term that was won; nil when another leads or led until now.
    private func campaign() async throws(EtcdError) -> Term? {
        let key = Array(self.key.utf8)
        let current = try await self.client.range(RangeRequest(key: key))
        if let leader = current.kvs.first {
            guard self.isAlone else {
                await self.awaitChange(after: current.header.revision)
                return nil
            }
            try await self.removeDead(leader)
        }
        if self.isAlone {
            guard let fence = try await self.claim(key, lease: 0) else { return nil }
            return Term(lease: nil, leadership: Leadership(fence: fence, deadline: .seconds(Int64.max), isHeld: self.isHeld))
        }
        let asked = self.clock.uptime()
        let granted = try await self.client.leaseGrant(LeaseGrantRequest(ttl: self.ttl.components.seconds))
        do {
            guard let fence = try await self.claim(key, lease: granted.id) else {
                await self.revoke(granted.id)
                return nil
            }
            let deadline = self.deadline(asked: asked, ttl: granted.ttl)
            return Term(lease: granted.id, leadership: Leadership(fence: fence, deadline: deadline, isHeld: self.isHeld))
        } catch {
            // The claim may still arrive. Without its lease it is refused.
            await self.revoke(granted.id)
            throw error
        }
    }

    /// - Returns: Nil when another was faster.
    private func claim(_ key: [UInt8], lease: Int64) async throws(EtcdError) -> Fence? {
        let claim = TxnRequest(
            compare: [.version(of: key, .equal, 0)],
            success: [.put(PutRequest(key: key, value: Array(self.identity.utf8), lease: lease))])
        do {
            let response = try await self.client.txn(claim)
            return response.succeeded ? Fence(key: self.key, createRevision: response.header.revision) : nil
        } catch {
            guard error.mayHaveHappened else { throw error }
            let found = try await self.client.range(RangeRequest(key: key)).kvs.first
            guard let found, found.lease == lease else { throw error }
            return Fence(key: self.key, createRevision: found.createRevision)
        }
    }

    private func removeDead(_ leader: KeyValue) async throws(EtcdError) {
        if leader.lease != 0 {
            do {
                _ = try await self.client.leaseRevoke(LeaseRevokeRequest(id: leader.lease))
                return
            } catch { guard error.code == .notFound else { throw error } }
        }
        let isSame = Compare.createRevision(of: leader.key, .equal, leader.createRevision)
        _ = try await self.client.txn(
            TxnRequest(compare: [isSame], success: [.deleteRange(DeleteRangeRequest(key: leader.key))]))
    }

    /// Leads until the term is lost or given up, then gives the lease back.
    private func serve(_ term: Term, _ lead: @escaping @Sendable (Leadership) async -> Void) async {
        let metadata: Logger.Metadata = ["term": "\(term.leadership.fence.createRevision)"]
        self.logger.info("leads", metadata: metadata)
        await withTaskGroup { group in
            group.addTask { await lead(term.leadership) }
            for awaitEnd in term.lease == nil ? [self.awaitLoss] : [self.keepAlive, self.awaitDeadline, self.awaitLoss] {
                group.addTask {
                    await awaitEnd(term)
                    // After a loss nothing more may be written. After a cancellation, running work may still end in order.
                    if !Task.isCancelled { term.leadership.end() }
                }
            }
            await group.next()
            group.cancelAll()
        }
        term.leadership.end()
        self.logger.info("no longer the leader", metadata: metadata)
        guard let lease = term.lease else { return await self.removeKey(of: term.leadership.fence) }
        await self.revoke(lease)
    }

    /// Ends a term that has no lease, so that its late writes fail. If this fails, the next campaign removes the key.
    private func removeKey(of fence: Fence) async {
        let removal = TxnRequest(
            compare: [fence.compare], success: [.deleteRange(DeleteRangeRequest(key: Array(fence.key.utf8)))])
        await uncancelled {
            await race({ _ = try? await self.client.txn(removal) }, { try? await self.clock.sleep(for: self.ttl) })
        }
    }

    /// Returns when the lease is gone.
    private func keepAlive(_ term: Term) async {
        guard let lease = term.lease else { return }
        var failures = 0
        var wait = self.ttl / 3
        while !Task.isCancelled {
            guard (try? await self.clock.sleep(for: wait)) != nil else { return }
            let asked = self.clock.uptime()
            do throws(EtcdError) {
                let kept = try await self.client.leaseKeepAlive(LeaseKeepAliveRequest(id: lease))
                guard kept.ttl > 0 else { return }
                term.leadership.extend(to: self.deadline(asked: asked, ttl: kept.ttl), now: self.clock.uptime())
                failures = 0
                wait = self.ttl / 3
            } catch {
                guard error.code != .notFound else { return }
                failures += 1
                wait = self.random.withLock { self.backoff.delay(after: failures, using: &$0) }
            }
        }
    }

    private func awaitDeadline(_ term: Term) async {
        while !Task.isCancelled {
            let left = term.leadership.currentDeadline - self.clock.uptime()
            if left <= .zero { return }
            try? await self.clock.sleep(for: left)
        }
    }

    /// Returns when the key is gone or another's.
    private func awaitLoss(_ term: Term) async {
        let key = Array(self.key.utf8)
        var revision = term.leadership.fence.createRevision
        while !Task.isCancelled {
            await self.awaitChange(after: revision)
            do throws(EtcdError) {
                let found = try await self.client.range(RangeRequest(key: key))
                guard found.kvs.first?.createRevision == term.leadership.fence.createRevision else { return }
                revision = found.header.revision
            } catch {
                // This does not show whether the term is lost. The deadline will.
                let delay = self.random.withLock { self.backoff.delay(after: 1, using: &$0) }
                try? await self.clock.sleep(for: delay)
            }
        }
    }

    /// Returns when the key has changed, or should be read again.
    private func awaitChange(after revision: Int64) async {
        let request = WatchCreateRequest(key: Array(self.key.utf8), startRevision: revision + 1)
        let changed = Wakeup()
        let watch: @Sendable () async -> Void = {
            _ = try? await self.client.watch(request) { if !$0.events.isEmpty { changed.signal() } }
            // Read the key again, but not at once, since the next watch may end as fast.
            let delay = self.random.withLock { self.backoff.delay(after: 4, using: &$0) }
            try? await self.clock.sleep(for: delay)
        }
        await race(watch, { await changed.wait(atMost: self.ttl, self.clock) })
    }

    private func revoke(_ lease: Int64) async {
        await uncancelled {
            await race(
                { _ = try? await self.client.leaseRevoke(LeaseRevokeRequest(id: lease)) },
                { try? await self.clock.sleep(for: self.ttl) })
        }
    }
}

/// Runs work to its end even if the caller is cancelled.
private func uncancelled(_ work: @escaping @Sendable () async -> Void) async { await Task { await work() }.value }
