package import Backups
internal import EtcdWire
internal import Platform

/// An external cluster whose revisions are archived.
package struct WatchedCluster: Sendable, Hashable {
    package var clusterID: UInt64
    package var timelineID: UInt64
    /// What the cluster reported for the timeline's newest snapshot.
    package var snapshotHash: MemberHash?
    /// Whether the cluster is known to continue an archive whose last revision this host cannot read.
    package var continuesArchive = false
    /// The revision that a restore has started the cluster at. A new archive begins there, unless it is compacted.
    package var startRevision: Int64?

    package init(clusterID: UInt64, timelineID: UInt64, snapshotHash: MemberHash? = nil) {
        self.clusterID = clusterID
        self.timelineID = timelineID
        self.snapshotHash = snapshotHash
    }
}

/// The end of a timeline's archive.
struct RevisionTail: Sendable, Hashable {
    var revision: Int64
    /// The last archived event; nil while there is none.
    var event: WatchEvent?
}

/// The revisions that follow a ``RevisionTail``.
struct RevisionBatch: Sendable {
    var timelineID: UInt64
    /// Nil if the timeline had no archive.
    var tail: RevisionTail?
    /// The revision before the records, if they begin an archive. Otherwise a new archive begins at `commit`.
    var start: Int64?
    var records: [RevisionRecord] = []
    /// The revision of a linearizable read, and when that was sent.
    var commit: LogArchiver.Commit
    /// The same for a second read after the records, if they took so long that `commit` is out of date.
    var laterCommit: LogArchiver.Commit?
}

/// Reads new revisions through etcd's client API, and changes nothing there.
///
/// Each read starts with a linearizable request, so a member without a leader is an error and not an idle cluster. It then opens
/// a short watch. One that stayed open would cost the cluster a response for every write.
struct RevisionReader: Sendable {
    /// The TTL of a lease that had expired before it could be looked up, in seconds.
    static let unknownTTL: Int64 = 60
    private static let maxCachedLeases = 16_384
    private static let concurrentLookups = 32

    /// The reads that failed in a row. Each moves the next one to another member.
    private var failures = 0
    private var memberIndex = 0
    /// The watches since the last successful read. Unlike a request that fails at once, each makes etcd read the whole backlog.
    private var fruitlessWatches = 0
    /// Whether the cluster is known to have the archived history, and has responded ever since.
    private var isConfirmed = false
    private var ttls: [Int64: Int64] = [:]
    /// The compaction that was last found, and the cluster's revision just afterwards.
    private var compaction: (revision: Int64, seenAt: Int64) = (0, 0)
    /// Whether ``WatchedCluster/startRevision`` counts.
    var readsFromStart = true
    /// Nil until a member has responded.
    private(set) var sources: ArchiveSources?

    /// How long to wait before the next read. Zero unless watches keep failing.
    var retryDelay: Duration {
        guard self.fruitlessWatches > 1 else { return .zero }
        return Backoff(base: .seconds(1), cap: .seconds(60)).longestDelay(after: self.fruitlessWatches - 1)
    }

    /// - Throws: ``TimelineEnd`` if the cluster cannot continue the archive. Any other error may pass.
    mutating func read(
        _ cluster: WatchedCluster, after tail: RevisionTail?, at endpoints: [String], clock: any WallClock,
        connect: (_ endpoint: String, _ timeout: Duration) -> any EtcdConnection
    ) async throws -> RevisionBatch {
        guard !endpoints.isEmpty else { throw ArchiveError("no member of the cluster responds") }
        let endpoint = endpoints[self.memberIndex % endpoints.count]
        // A short timeout leaves a dead member soon, and a longer one suits a slow cluster.
        let timeout = Backoff(base: .seconds(2), cap: .seconds(60)).longestDelay(after: self.failures / endpoints.count + 1)
        func member(at endpoint: String) -> WatchedMember {
            WatchedMember(cluster: cluster, connection: connect(endpoint, timeout), timeout: timeout, clock: clock)
        }
        do {
            if tail == nil, let batch = try await self.readFromStart(of: member(at: endpoint)) { return self.accept(batch) }
            return self.accept(try await self.read(from: member(at: endpoint), after: tail))
        } catch let end as TimelineEnd where end.isRollback {
            // If another member has the archived history, the members differ, and only their comparison shows which is right.
            self.isConfirmed = false
            for (place, other) in endpoints.enumerated() where other != endpoint {
                guard let batch = try? await self.read(from: member(at: other), after: tail) else { continue }
                self.memberIndex = place
                return self.accept(batch)
            }
            throw end
        } catch let error as EtcdError {
            self.failures += 1
            self.memberIndex += 1
            self.isConfirmed = false
            let remedy =
                error.code == .permissionDenied
                ? ". The user in spec.external must be able to read all keys: grant it the root role" : ""
            throw ArchiveError("new revisions cannot be read from \(endpoint): \(error)\(remedy)")
        }
    }

    /// Nil unless the cluster was restored, and the revisions since can be read.
    private mutating func readFromStart(of member: WatchedMember) async throws -> RevisionBatch? {
        guard self.readsFromStart, let start = member.cluster.startRevision else { return nil }
        do {
            var batch = try await self.read(from: member, after: RevisionTail(revision: start))
            batch.tail = nil
            batch.start = start
            return batch
        } catch is TimelineEnd {
            return nil
        }
    }

    private mutating func accept(_ batch: RevisionBatch) -> RevisionBatch {
        self.failures = 0
        self.fruitlessWatches = 0
        self.isConfirmed = true
        return batch
    }

    private mutating func read(from member: WatchedMember, after tail: RevisionTail?) async throws -> RevisionBatch {
        let sentAt = member.clock.now()
        let header = try await member.currentHeader()
        let revision = header.revision
        self.sources = self.sources ?? ArchiveSources(knownSince: tail == nil ? nil : sentAt)
        self.sources?.lastReads[header.memberID] = sentAt
        var batch = RevisionBatch(
            timelineID: member.cluster.timelineID, tail: tail, commit: .init(index: UInt64(clamping: revision), at: sentAt))
        guard let tail, revision != tail.revision || !self.isConfirmed else { return batch }
        guard revision >= tail.revision else {
            throw member.restored("its revision went back from \(tail.revision) to \(revision)")
        }
        if revision > tail.revision {
            self.fruitlessWatches += 1
            batch.records = try await member.records(after: tail.revision, through: revision)
        }
        // Checked afterwards: some etcd versions silently omit the deletions of a revision that was just compacted.
        try await member.requireHistory(through: tail)
        try await self.addLeases(to: &batch.records, from: member.connection)
        // A replay must never have compacted more than the cluster had at the same revision, or no hash could be compared.
        for place in batch.records.indices where batch.records[place].revision > self.compaction.seenAt {
            batch.records[place].compactRevision = self.compaction.revision
        }
        if let found = try await member.compaction(after: self.compaction.revision, through: revision) {
            self.compaction = (found, try await member.currentHeader().revision)
        }
        if !self.isConfirmed { try await member.requireSnapshotHash(compactedTo: self.compaction.revision) }
        let readAt = member.clock.now()
        if !batch.records.isEmpty, readAt - sentAt > CommitReportWait.maxReportAge / 2,
            let later = try? await member.currentHeader()
        {
            batch.laterCommit = .init(index: UInt64(clamping: later.revision), at: readAt)
        }
        return batch
    }

    private mutating func addLeases(to records: inout [RevisionRecord], from connection: any EtcdConnection) async throws {
        if self.ttls.count > Self.maxCachedLeases { self.ttls = [:] }
        let ids = records.map { Set($0.events.lazy.map(\.kv.lease).filter { $0 != 0 }).sorted() }
        var unknown = Array(Set(ids.joined()).filter { self.ttls[$0] == nil })[...]
        while !unknown.isEmpty {
            try await withThrowingTaskGroup(of: (Int64, Int64).self) { group in
                for id in unknown.prefix(Self.concurrentLookups) {
                    group.addTask { (id, try await connection.leaseTimeToLive(LeaseTimeToLiveRequest(id: id)).grantedTTL) }
                }
                for try await (id, ttl) in group { self.ttls[id] = ttl > 0 ? ttl : Self.unknownTTL }
            }
            unknown = unknown.dropFirst(Self.concurrentLookups)
        }
        for place in records.indices {
            records[place].leases = ids[place].map { LeaseRecord(id: $0, ttl: self.ttls[$0] ?? Self.unknownTTL) }
        }
    }
}
