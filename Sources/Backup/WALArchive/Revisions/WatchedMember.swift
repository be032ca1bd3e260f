internal import Backups
internal import EtcdWire
internal import Platform
internal import Synchronization

/// The requests of one read of a ``RevisionReader``, which all go to the same member.
struct WatchedMember {
    private static let otherCluster = EtcdError(.failedPrecondition, "it belongs to another cluster")
    /// How long a member that has accepted a watch may take to deliver it. It keeps working on a large revision after the client
    /// has left, so an early timeout would only put the same load on the next member. Keepalive pings detect a dead member.
    private static let deliveryTimeout: Duration = .seconds(120)
    /// The largest net deletion, in keys, that etcd is asked to send in fragments.
    private static let maxFragmentedDeletions: Int64 = 10_000

    let cluster: WatchedCluster
    let connection: any EtcdConnection
    /// For each request, and for the creation of a watch.
    let timeout: Duration
    let clock: any WallClock

    func restored(_ evidence: String) -> TimelineEnd {
        TimelineEnd(self.cluster.timelineID, "the cluster was restored or replaced: \(evidence)", isRollback: true)
    }

    private func compacted(after revision: Int64) -> TimelineEnd {
        TimelineEnd(
            self.cluster.timelineID,
            "the revisions after \(revision) were compacted before they could be archived, or the cluster was restored")
    }

    /// The header of a linearizable read.
    func currentHeader() async throws(EtcdError) -> ResponseHeader {
        let header = try await self.connection.range(RangeRequest(key: [0], keysOnly: true)).header
        guard header.clusterID == self.cluster.clusterID else { throw Self.otherCluster }
        return header
    }

    /// A key as it was at a revision; nil if that revision is compacted.
    private func read(_ key: [UInt8], at revision: Int64) async throws(EtcdError) -> [KeyValue]? {
        do throws(EtcdError) {
            let response = try await self.connection.range(RangeRequest(key: key, revision: revision, serializable: true))
            guard response.header.clusterID == self.cluster.clusterID else { throw Self.otherCluster }
            return response.kvs
        } catch {
            // etcd uses the same code for a future revision.
            guard error.kind == .compacted else { throw error }
            return nil
        }
    }

    /// Checks that the cluster's history has the last archived event.
    func requireHistory(through tail: RevisionTail) async throws {
        guard let found = try await self.read(tail.event?.kv.key ?? [0], at: tail.revision) else {
            throw self.compacted(after: tail.revision)
        }
        guard let event = tail.event else { return }
        var isSame = found == (event.type == .put ? [event.kv] : [])
        if isSame, event.type == .delete { isSame = try await self.read(event.kv.key, at: tail.revision - 1) != [] }
        guard isSame else { throw self.restored("its revision \(tail.revision) differs from the archived one") }
    }

    /// Checks all history up to the newest snapshot, if nothing was compacted since and the member can hash it without a pause.
    func requireSnapshotHash(compactedTo compacted: Int64) async throws(TimelineEnd) {
        guard let known = self.cluster.snapshotHash, known.compactRevision == compacted,
            let status = try? await self.connection.status(), HashScan.isHarmless(sizeInUse: status.dbSizeInUse),
            let response = try? await self.connection.hashKV(HashKVRequest(revision: known.revision)),
            max(0, response.compactRevision) == compacted, response.hash != known.hash
        else { return }
        throw self.restored("its HashKV at revision \(known.revision) differs from that of the last snapshot")
    }

    /// The revision of a compaction after a known one; nil if there was none.
    func compaction(after known: Int64, through revision: Int64) async throws(EtcdError) -> Int64? {
        try await HashScan.lastCompaction(after: known, through: revision) { revision throws(EtcdError) in
            try await self.read([0], at: revision) == nil
        }
    }

    /// Returns at least one revision. It may end before `goal`, or after it.
    func records(after revision: Int64, through goal: Int64) async throws -> [RevisionRecord] {
        var (collector, error) = await self.watch(after: revision, through: goal, inFragments: false)
        if collector.isCreated, collector.records.isEmpty, error?.mayBeOversizedResponse == true {
            try await self.requireFewDeletions(after: revision, through: goal)
            (collector, error) = await self.watch(after: revision, through: goal, inFragments: true)
        }
        guard collector.records.isEmpty else { return collector.records }
        switch collector.failure {
        case .compacted, .skipped: throw self.compacted(after: revision)
        case .canceled(let reason): throw EtcdError(watchCancelReason: reason)
        case .tooLarge:
            throw TimelineEnd(
                self.cluster.timelineID,
                "revision \(revision + 1) has more than \(RevisionCollector.maxRevisionBytes >> 20) MiB of events")
        case .otherCluster: throw Self.otherCluster
        case nil: throw error ?? EtcdError(.deadlineExceeded, "the watch did not deliver revision \(revision + 1) in time")
        }
    }

    /// Ends the timeline if the revisions of etcd's next response remove many keys. The snapshot that follows costs etcd far less
    /// than their fragments would.
    private func requireFewDeletions(after revision: Int64, through goal: Int64) async throws {
        // One response has at most 1,000 revisions.
        let last = revision + min(goal - revision, 1_000)
        let deleted = try await self.keyCount(at: revision) &- self.keyCount(at: last)
        guard deleted > Self.maxFragmentedDeletions else { return }
        throw TimelineEnd(
            self.cluster.timelineID,
            "revisions \(revision + 1) to \(last) delete \(deleted) keys, and their events do not fit into one response")
    }

    private func keyCount(at revision: Int64) async throws -> Int64 {
        guard try await self.read([0], at: revision) != nil else { throw self.compacted(after: revision) }
        let request = RangeRequest(key: [0], rangeEnd: [0], revision: revision, serializable: true, countOnly: true)
        return try await self.connection.range(request).count
    }

    /// Watches until the collector is done, the stream fails or a timeout has passed.
    /// - Parameter inFragments: Only for a response that is too large to be received whole. etcd measures a fragment again for
    ///   each event that it adds, so the fragments of 50,000 deletions cost it over a hundred times as much as one response.
    private func watch(
        after revision: Int64, through goal: Int64, inFragments: Bool
    ) async -> (collector: RevisionCollector, error: EtcdError?) {
        let request = WatchCreateRequest(key: [0], rangeEnd: [0], startRevision: revision + 1, fragment: inFragments)
        // etcd reads the whole backlog for each watch, so a watch takes as much of it as one response could have held.
        let state = WatchState(
            RevisionCollector(
                after: revision, through: goal, of: self.cluster.clusterID, maxBytes: inFragments ? 64 << 20 : 8 << 20))
        let timeout: @Sendable () async -> Void = {
            try? await self.clock.sleep(for: self.timeout)
            if state.collector.withLock({ $0.isCreated }) { try? await self.clock.sleep(for: Self.deliveryTimeout) }
        }
        let error = await self.connection.watch(request, timeout: timeout) { state.receive($0) }
        return (state.collector.withLock { $0 }, error)
    }
}

extension WatchClient {
    /// Watches until `isDone` returns true for a response, the stream ends, or `timeout` returns.
    /// - Returns: The error of a stream that failed before that.
    func watch(
        _ request: WatchCreateRequest, timeout: (@Sendable () async -> Void)?,
        until isDone: @escaping @Sendable (WatchResponse) async -> Bool
    ) async -> EtcdError? {
        let (ends, end) = AsyncStream.makeStream(of: EtcdError?.self)
        return await withTaskGroup(of: Void.self) { group -> EtcdError? in
            group.addTask {
                do throws(EtcdError) {
                    try await self.watch(request) { if await isDone($0) { end.finish() } }
                } catch { end.yield(error) }
                end.finish()
            }
            if let timeout {
                group.addTask {
                    await timeout()
                    end.finish()
                }
            }
            defer { group.cancelAll() }
            return await ends.first { _ in true } ?? nil
        }
    }
}

extension EtcdError {
    /// Whether a stream may have failed at a response above the size limit of the client, or of a proxy.
    var mayBeOversizedResponse: Bool { self.isStreamReset || self.code == .internal || self.code == .resourceExhausted }
}

private final class WatchState: Sendable {
    let collector: Mutex<RevisionCollector>

    init(_ collector: RevisionCollector) {
        self.collector = Mutex(collector)
    }

    /// - Returns: Whether the watch can end.
    func receive(_ response: WatchResponse) -> Bool {
        self.collector.withLock { collector in
            collector.receive(response)
            return collector.isDone
        }
    }
}
