package import Platform
internal import Synchronization

/// The lease by which one operator leads.
///
/// It does not keep two from acting at one time, since one may have stopped between a look at its clock and a request. Those
/// who are told something refuse an older term than they have heard of.
package struct KubernetesLease: Sendable {
    private let client: KubernetesClient
    private let namespace: String
    private let name: String
    private let identity: String
    private let clock: any WallClock
    private let log: @Sendable (String) -> Void

    /// - Parameter identity: Unlike that of any other process that runs at the same time.
    package init(
        _ client: KubernetesClient, namespace: String, name: String, identity: String, clock: any WallClock,
        log: @escaping @Sendable (String) -> Void
    ) {
        self.client = client
        self.namespace = namespace
        self.name = name
        self.identity = identity
        self.clock = clock
        self.log = log
    }

    /// Stands for election until its task is cancelled.
    ///
    /// - Parameters:
    ///   - highest: The highest term that is known from elsewhere, by which terms go on after the lease was deleted.
    ///   - onOtherLeader: Called whenever another holder is seen to have renewed the lease.
    ///   - lead: Leads for one term, which is greater than all before. It is cancelled when the term is lost, and waited for
    ///     before the next; when it returns, the lease is given back. `isHeld` says whether it may still act.
    package func run(
        after highest: @escaping @Sendable () async -> Int64, onOtherLeader: @Sendable () async -> Void = {},
        _ lead: @escaping @Sendable (_ term: Int64, _ isHeld: @escaping @Sendable () -> Bool) async -> Void
    ) async {
        var record = LeaseRecord(namespace: self.namespace, name: self.name, identity: self.identity)
        var lastOutput = ""
        var lastVersion: String?
        while !Task.isCancelled {
            do throws(KubernetesError) {
                let found = try await self.client.get(.lease, self.namespace, self.name)
                let version = found?["metadata"]?["resourceVersion"]?.string
                defer { lastVersion = version }
                if let held = try await self.campaign(for: found, &record, highest) {
                    self.log("became the leader, term \(held.term)")
                    await self.serve(held, record, lead)
                    self.log("no longer the leader, term \(held.term)")
                } else if let lastVersion, lastVersion != version {
                    await onOtherLeader()
                }
                lastOutput = ""
            } catch {
                // That another was faster is no fault.
                let isFault = error.code != .conflict && error.code != .alreadyExists
                if isFault, error.message != lastOutput { self.log("lease \(self.name): \(error)") }
                if isFault { lastOutput = error.message }
            }
            if !Task.isCancelled { try? await self.clock.sleep(for: LeaseRecord.pause) }
        }
    }

    private func campaign(
        for found: Node?, _ record: inout LeaseRecord, _ highest: @Sendable () async -> Int64
    ) async throws(KubernetesError) -> HeldLease? {
        let known = await highest()
        let asked = self.clock.uptime()
        guard case .take(let lease, let term) = record.look(at: found, highest: known, now: self.clock.now(), uptime: asked)
        else { return nil }
        let taken = found == nil ? try await self.client.create(.lease, lease) : try await self.client.replace(.lease, lease)
        return HeldLease(taken, term: term, until: asked + LeaseRecord.limit)
    }

    private func serve(
        _ held: HeldLease, _ record: LeaseRecord,
        _ lead: @escaping @Sendable (_ term: Int64, _ isHeld: @escaping @Sendable () -> Bool) async -> Void
    ) async {
        let clock = self.clock
        await withTaskGroup { group in
            group.addTask { await lead(held.term) { clock.uptime() < held.deadline } }
            for awaitEnd in [self.renew, self.awaitDeadline] {
                group.addTask {
                    await awaitEnd(held, record)
                    // After a loss nothing more may be written. After a cancellation, running work may still end in order.
                    if !Task.isCancelled { held.end() }
                }
            }
            await group.next()
            group.cancelAll()
        }
        // Only what is surely still ours: else another has it by now.
        guard clock.uptime() < held.deadline else { return }
        held.end()
        // Cancelling this task must not keep the next leader waiting.
        await Task { await self.giveBack(held, record) }.value
    }

    private func giveBack(_ held: HeldLease, _ record: LeaseRecord) async {
        var lease = held.lease
        // A renewal that was on its way changed the version.
        for _ in 0..<2 {
            do throws(KubernetesError) {
                _ = try await self.client.replace(.lease, record.renewed(lease, isGivenUp: true, now: self.clock.now()))
                return
            } catch {
                guard error.code == .conflict, let found = try? await self.client.get(.lease, self.namespace, self.name),
                    record.isOurs(found, term: held.term)
                else { return }
                lease = found
            }
        }
    }

    /// Returns when the lease is another's.
    private func renew(_ held: HeldLease, _ record: LeaseRecord) async {
        while !Task.isCancelled {
            guard (try? await self.clock.sleep(for: LeaseRecord.pause)) != nil else { return }
            let asked = self.clock.uptime()
            do throws(KubernetesError) {
                let renewed = record.renewed(held.lease, isGivenUp: false, now: self.clock.now())
                held.renew(try await self.client.replace(.lease, renewed), until: asked + LeaseRecord.limit)
            } catch {
                guard error.code == .conflict || error.code == .notFound else { continue }
                // An own renewal whose answer was lost, or a change by hand, changes the version too.
                guard let found = try? await self.client.get(.lease, self.namespace, self.name) else { continue }
                guard record.isOurs(found, term: held.term) else { return }
                held.renew(found, until: .zero)
            }
        }
    }

    private func awaitDeadline(_ held: HeldLease, _: LeaseRecord) async {
        while !Task.isCancelled {
            let left = held.deadline - self.clock.uptime()
            if left <= .zero { return }
            try? await self.clock.sleep(for: left)
        }
    }
}

/// A lease while it is ours.
private final class HeldLease: Sendable {
    let term: Int64
    private let state: Mutex<(lease: Node, deadline: Duration)>

    init(_ lease: Node, term: Int64, until deadline: Duration) {
        self.term = term
        self.state = Mutex((lease, deadline))
    }

    var lease: Node { self.state.withLock { $0.lease } }
    /// Until when one may lead, as an uptime.
    var deadline: Duration { self.state.withLock { $0.deadline } }

    func renew(_ lease: Node, until deadline: Duration) {
        self.state.withLock { state in
            state.lease = lease
            // A term that is over stays over.
            if state.deadline > .zero { state.deadline = max(state.deadline, deadline) }
        }
    }

    func end() { self.state.withLock { $0.deadline = .zero } }
}
