import Backups
import Codecs
import EtcdFiles
import EtcdWire
import Platform
import Resources
import Runtimes
import Store
import Synchronization
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

/// The cluster that is backed up: one member with a real database and WAL, on a disk that never fails. It serves the part of
/// etcd's API that the observer, snapshots and the archive of an external cluster use.
// Unchecked: writes and calls take `lock`, and the test does all else while none is running.
final class SourceCluster: EtcdConnector, @unchecked Sendable {
    /// The object of a managed cluster that has just become ready.
    let object: EtcdCluster
    private(set) var process: MemberProcess
    let disk = SimulatedDisk(seed: 1)

    /// The requests that would have changed the cluster.
    let refusedChanges = Mutex<[String]>([])

    /// How often it was asked for `HashKV`.
    let scans = Atomic(0)

    let refusesSnapshots = Atomic(false)

    private let isLarge: Bool
    private let lock = Mutex(())
    private var membership: ObservedMembership
    private var initialStatus: StatusResponse
    private var backend: BoltBackend
    private var log: WriteAheadLog
    private var store: Store
    private var index: UInt64 = 0
    /// One for each revision.
    private var events: [WatchEvent] = []
    /// What a replay does in place of the next write.
    private var plantedBranch: [RequestOp]?

    /// - Parameter isLarge: Whether it runs etcd, and reports a database that is too large to scan.
    init(isLarge: Bool) throws {
        self.isLarge = isLarge
        var play = Play(replicas: 1) { if isLarge { $0.engine.type = .etcd } }
        let isSettled = play.run { $0.isSettled }
        try #require(isSettled)
        let observed = play.input.observed
        let status = try #require(observed.probes.first?.status)
        let process = try #require(observed.processes.first)
        let directory = "\(process.place.dataDirectory)/member"
        let (clusterID, memberID) = (status.header.clusterID, status.header.memberID)
        try self.disk.makeDirectory("\(directory)/snap")
        let backend = try BoltBackend(BoltDatabase.open("\(directory)/snap/db", disk: self.disk))
        self.object = play.cluster
        self.process = process
        self.membership = try #require(observed.membership)
        self.initialStatus = status
        self.backend = backend
        self.log = try WriteAheadLog.create(
            "\(directory)/wal", metadata: WALMetadata(nodeID: memberID, clusterID: clusterID).encoded(), disk: self.disk,
            configuration: WALConfiguration(preallocates: false))
        self.store = try Store(backend: backend, options: Store.Options(clusterID: clusterID, memberID: memberID))
        let member = #"{"id":\#(memberID),"peerURLs":["\#(process.place.peerURL)"],"name":"\#(process.place.name)"}"#
        try self.commit(.confChange, ConfChange(kind: .addNode, nodeID: memberID, context: Array(member.utf8)).encoded())
        try self.commit(.normal, [])
    }

    var revision: Int64 { self.store.revision }

    /// Continues as the first member of a restored cluster.
    /// - Parameter directory: Its data directory on ``disk``, which replaces the old one.
    func restart(on directory: String, _ data: RestoredData, clusterID: UInt64, memberID: UInt64) throws {
        let own = self.process.place.dataDirectory
        try self.log.close()
        try self.backend.close()
        try self.disk.removeTree("\(own)/member")
        try self.disk.rename("\(directory)/member", to: "\(own)/member")
        self.backend = try BoltBackend(BoltDatabase.open("\(own)/member/snap/db", disk: self.disk))
        self.log = try WriteAheadLog.open(
            "\(own)/member/wal", after: WALSnapshot(index: 1, term: 1), disk: self.disk,
            configuration: WALConfiguration(preallocates: false)
        ).0
        self.store = try Store(backend: self.backend, options: Store.Options(clusterID: clusterID, memberID: memberID))
        self.process.origin = data
        self.initialStatus.header.clusterID = clusterID
        self.initialStatus.header.memberID = memberID
        self.initialStatus.leader = memberID
        self.membership.members[0].id = memberID
        self.index = 1
        self.events = []
        try self.commit(.normal, [])
    }

    /// Puts a key, or deletes one that exists if `value` is nil.
    func write(_ key: [UInt8], _ value: [UInt8]?) throws { try self.locked { try self.apply(key, value) } }

    private func apply(_ key: [UInt8], _ value: [UInt8]?) throws {
        let operation: InternalRaftRequest.Operation =
            value.map { .put(PutRequest(key: key, value: $0)) } ?? .deleteRange(DeleteRangeRequest(key: key))
        let header = RequestHeader(id: self.initialStatus.header.memberID << 48 | 1)
        let planted = self.plantedBranch.take().map { branch in
            var transaction = TxnRequest()
            transaction.success = branch
            transaction.failure = [
                value.map { .put(PutRequest(key: key, value: $0)) } ?? .deleteRange(DeleteRangeRequest(key: key))
            ]
            return InternalRaftRequest(operation: .txn(transaction), header: header).encoded()
        }
        try self.commit(.normal, InternalRaftRequest(operation: operation, header: header).encoded(), logging: planted)
        let stored = try self.store.range(RangeRequest(key: key)).kvs.first
        self.events.append(
            WatchEvent(type: stored == nil ? .delete : .put, kv: stored ?? KeyValue(key: key, modRevision: self.revision)))
    }

    /// Commits a request that makes no revision, such as a transaction whose comparison fails.
    func commitWithoutRevision(_ operation: InternalRaftRequest.Operation) throws {
        let (revision, header) = (self.revision, RequestHeader(id: self.initialStatus.header.memberID << 48 | 1))
        try self.commit(.normal, InternalRaftRequest(operation: operation, header: header).encoded())
        while self.store.isCompacting { try self.store.compactionStep(limit: 100) }
        try #require(self.revision == revision)
    }

    /// Compacts to the latest revision but one.
    /// - Returns: The hash that etcd would store for that compaction.
    func compact() throws -> MemberHash {
        let revision = self.revision - 1
        let response = try self.store.hashKV(HashKVRequest(revision: revision))
        try self.commitWithoutRevision(.compaction(CompactionRequest(revision: revision)))
        return MemberHash(revision: revision, compactRevision: max(0, response.compactRevision), hash: response.hash)
    }

    /// Logs the next write as a transaction whose replay takes another branch than the member did. No file is damaged.
    func plantReplayFault(makesRevision: Bool) {
        self.plantedBranch = makesRevision ? [.put(PutRequest(key: [1], value: [1]))] : []
    }

    /// Records a Raft snapshot in the WAL, as etcd does after each `--snapshot-count` entries.
    func recordRaftSnapshot() throws {
        try self.log.append(WALSnapshot(index: self.index, term: self.initialStatus.raftTerm))
    }

    private func commit(_ kind: RaftEntry.Kind, _ data: [UInt8], logging planted: [UInt8]? = nil) throws {
        self.index += 1
        let entry = RaftEntry(kind: kind, term: self.initialStatus.raftTerm, index: self.index, data: data)
        let logged = RaftEntry(kind: kind, term: entry.term, index: entry.index, data: planted ?? data)
        try self.log.append([logged], HardState(term: entry.term, vote: self.initialStatus.header.memberID, commit: self.index))
        _ = self.store.apply(entry, uptime: .zero)
    }

    // MARK: etcd's API

    func connect(to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?) -> any EtcdConnection {
        var answers = FakeConnector()
        answers.status = { _ in self.locked { self.status } }
        answers.onChange = { method in self.refusedChanges.withLock { $0.append(method) } }
        answers.authStatus = { _ in false }
        answers.memberList = { _ in
            var list = MemberListResponse()
            list.header = self.locked { self.store.header }
            list.members = self.membership.members
            return list
        }
        answers.range = { request throws(EtcdError) in
            do { return try self.locked { try self.store.range(request) } } catch { throw EtcdError(.outOfRange, "\(error)") }
        }
        answers.hashKV = { request throws(EtcdError) in
            self.scans.add(1, ordering: .relaxed)
            do { return try self.locked { try self.store.hashKV(request) } } catch { throw EtcdError(.outOfRange, "\(error)") }
        }
        answers.tell = { request in self.locked { self.watchResponses(from: request.startRevision) } }
        if !self.refusesSnapshots.load(ordering: .relaxed) { answers.makeImage = { try self.locked { try self.image() } } }
        return FakeConnection(answers: answers)
    }

    func watchResponses(from revision: Int64) -> [WatchResponse] {
        let events = self.events.filter { $0.kv.modRevision >= revision }
        return [
            WatchResponse(header: self.store.header, created: true), WatchResponse(header: self.store.header, events: events),
        ]
    }

    func close() async {}

    private func locked<Value: Sendable>(_ body: () throws -> Value) rethrows -> Value {
        try self.lock.withLock { _ in try body() }
    }

    private var status: StatusResponse {
        var status = self.initialStatus
        status.header.revision = self.revision
        status.raftIndex = self.index
        status.raftAppliedIndex = self.index
        if self.isLarge { status.dbSizeInUse = HashScan.maxBytes + 1 }
        return status
    }

    private func image() throws -> [UInt8] {
        try self.store.prepareCommit()
        try self.backend.commit()
        let file = try self.disk.contents(of: "\(self.process.place.dataDirectory)/member/snap/db")
        let image = Array(file.prefix(Int(self.backend.sizeBytes)))
        return image + SHA256.hash(image)
    }
}
