import EtcdFiles
import EtcdWire
import KubernetesStorage
import Platform
import Recovery
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import ObjectRecovery

/// A store of Kubernetes objects, and a member's WAL with the writes that the test made. Paths are keys without `/registry/`.
/// An object's UID is its path, unless another is given.
final class ObjectCluster {
    static let source = "/member"

    let disk = SimulatedDisk(seed: 1)
    let store: EmbeddedStore
    private let log: WriteAheadLog
    private var index: UInt64 = 0
    private(set) var revision: Int64 = 1
    /// Whether the writes of recoveries reach the WAL too.
    var archivesRecoveries = false
    var encryption: ObjectEncryption?
    var records: RecoveryRecords { RecoveryRecords(in: "/cluster", self.disk) }

    private init() async throws {
        var configuration = EmbeddedStoreConfiguration()
        configuration.segmentBytes = WALConfiguration.small.segmentBytes
        self.store = try await EmbeddedStore.open(
            directory: "/store", disk: SimulatedDisk(seed: 1), configuration: configuration)
        try self.disk.makeDirectory("\(Self.source)/member")
        let metadata = WALMetadata(nodeID: 7, clusterID: 0xabc).encoded()
        self.log = try WriteAheadLog.create(
            "\(Self.source)/member/wal", metadata: metadata, disk: self.disk, configuration: .small)
    }

    static func run(_ body: (ObjectCluster) async throws -> Void) async throws {
        let cluster = try await ObjectCluster()
        try await body(cluster)
        try await cluster.store.close()
    }

    static func key(_ path: String) -> [UInt8] { Array("/registry/\(path)".utf8) }

    /// - Parameters:
    ///   - body: Further members of the object, as YAML in flow style. A `metadata` in it is added to the generated one.
    func put(
        _ path: String, owners: [String] = [], uid: String? = nil, terminating: Bool = false, version: String = "v1",
        _ body: String = ""
    ) async throws {
        func identity(_ path: String, uid: String) throws -> Mapping {
            let key = try #require(StorageKey(Self.key(path)))
            return ["kind": .string(key.resource.kind ?? "Zone"), "name": .string(key.name), "uid": .string(uid)]
        }
        var metadata = try identity(path, uid: uid ?? path)
        var object = try #require(Node.read(yaml: Array("{apiVersion: \(version), \(body)}".utf8)).first?.root?.mapping)
        object["kind"] = metadata["kind"].take()
        metadata["ownerReferences"] = .sequence(try owners.map { .mapping(try identity($0, uid: $0)) })
        for entry in object["metadata"]?.mapping?.entries ?? [] { metadata[entry.key] = entry.value }
        if terminating { metadata["deletionTimestamp"] = "2026-01-01T00:00:00Z" }
        object["metadata"] = .mapping(metadata)
        try await self.put(path, value: Node.mapping(object).json())
    }

    func putEncrypted(_ path: String, key: String = "one") async throws {
        try await self.put(path, value: Array("k8s:enc:aescbc:v1:\(key):\(self.revision)".utf8))
    }

    func delete(_ paths: String...) async throws {
        for path in paths {
            let request = DeleteRangeRequest(key: Self.key(path))
            self.revision = try await self.store.deleteRange(request).header.revision
            try self.append(.deleteRange(request))
        }
    }

    /// Only a replay of the WAL compacts.
    func compact() throws { try self.append(.compaction(CompactionRequest(revision: self.revision))) }

    /// The values by path.
    func contents() async throws -> [String: [UInt8]] {
        let all = try await self.store.range(RangeRequest(key: [0], rangeEnd: [0])).kvs
        return Dictionary(uniqueKeysWithValues: all.map { (String(decoding: $0.key.dropFirst(10), as: UTF8.self), $0.value) })
    }

    /// The objects without the bookkeeping that undoing an edit adds.
    static func fields(of contents: [String: [UInt8]]) throws -> [String: Node] {
        try contents.mapValues { try DecodedObject($0, revision: nil).withoutManagedFields().node }
    }

    func object(_ path: String) async throws -> Node {
        let value = try await self.contents()[path]
        return try DecodedObject(try #require(value), revision: nil).node
    }

    /// Plans a restore of all missing keys.
    /// - Returns: The reasons why keys are held back and the values of the others, by path.
    func restoreByPrefix(
        to revision: Int64, skipping skipped: [String] = []
    ) async throws -> (heldBack: [String: String], values: [String: [UInt8]]) {
        func path(_ key: [UInt8]) -> String { String(decoding: key.dropFirst(10), as: UTF8.self) }
        let now = try Restore.materialize(RestoreRequest(from: [Self.source], to: "/now"), disk: self.disk)
        let question = Undeletion.Question(KeyRange(prefix: []), at: .revision(revision))
        var checks = PrefixRestoreChecks()
        let candidates = try Undeletion.fromHistory(question, of: now.file.path, disk: self.disk, progress: nil) {
            found, earlier throws(RecoveryError) in
            try checks.add(found, earlier: earlier, checks: ObjectChecks(skipping: skipped))
        }
        var found = try #require(candidates)
        try await checks.check(against: self.store)
        let unchecked = found
        found.holdBack(checks.conflicts)
        #expect(unchecked.isPart(of: found.list) == found.heldBack.isEmpty, "an approval must not cover what was held back")
        let values = try zip(found.missing, found.values(of: found.missing)).map { key, value in
            (path(key.key), try checks.value(of: key.key, earlier: value))
        }
        let reasons = found.heldBack.map { (path($0.key.key), $0.reason) }
        return (Dictionary(uniqueKeysWithValues: reasons), Dictionary(uniqueKeysWithValues: values))
    }

    func reader(_ request: ObjectRequest) throws -> ObjectHistoryReader {
        var input = HistoryInput([Self.source])
        input.decryption = self.encryption?.history
        return ObjectHistoryReader(
            request, history: try HistoryReader(input, scratch: "/scratch", disk: self.disk))
    }

    func read(_ request: ObjectRequest) throws -> [ObjectEvent] {
        let reader = try self.reader(request)
        return try reader.read()
    }

    /// Runs an undelete or a revert.
    /// - Parameter react: Runs after each transaction that writes, as Kubernetes' controllers would. It gets their count.
    @discardableResult
    func recover(
        _ request: ObjectRequest, react: @escaping @Sendable (EmbeddedStore, Int) async throws -> Void = { _, _ in }
    ) async throws -> (plan: ObjectPlan, result: ObjectResult?) {
        let reader = try self.reader(request)
        let reports = Mutex<(plan: ObjectPlan?, result: ObjectResult?)>((nil, nil))
        let client = ReactingClient(store: self.store, react: react)
        let past = try request.record.map { try reader.pastObjects(undoing: self.records.read($0)) } ?? reader.pastObjects()
        defer {
            for write in client.writes.withLock({ $0 }) where self.archivesRecoveries {
                #expect(throws: Never.self) { try self.append(.txn(write)) }
            }
        }
        try await ObjectWriteBack(
            request, past, client: client, clock: TestClock.skippingSleeps(), records: self.records, encryption: self.encryption
        ) {
            event in
            if case .plan(let plan) = event { reports.withLock { $0.plan = plan } }
            if case .result(let result) = event { reports.withLock { $0.result = result } }
        } checkQuota: { _ in
        }.run()
        let (plan, result) = reports.withLock { $0 }
        return (try #require(plan), result)
    }

    func put(_ path: String, value: [UInt8]) async throws {
        let request = PutRequest(key: Self.key(path), value: value)
        self.revision = try await self.store.put(request).header.revision
        var transaction = TxnRequest()
        transaction.success = [.put(request)]
        try self.append(.txn(transaction))
    }

    private func append(_ operation: InternalRaftRequest.Operation) throws {
        self.index += 1
        let entry = RaftEntry(term: 1, index: self.index, data: InternalRaftRequest(operation: operation).encoded())
        try self.log.append([entry], HardState(term: 1, vote: 7, commit: self.index))
    }
}

private final class ReactingClient: KeyValueClient {
    private let store: EmbeddedStore
    private let react: @Sendable (EmbeddedStore, Int) async throws -> Void
    let writes = Mutex<[TxnRequest]>([])

    init(store: EmbeddedStore, react: @escaping @Sendable (EmbeddedStore, Int) async throws -> Void) {
        self.store = store
        self.react = react
    }

    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse {
        let response = try await self.store.txn(request)
        guard !request.compare.isEmpty, response.succeeded else { return response }
        self.writes.withLock { $0.append(request) }
        do {
            try await self.react(self.store, self.writes.withLock { $0.count })
        } catch {
            throw EtcdError(.aborted, "\(error)")
        }
        return response
    }

    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse { try await self.store.range(request) }
    func put(_: PutRequest) async throws(EtcdError) -> PutResponse { throw EtcdError(.internal, "an unguarded write") }
    func deleteRange(_: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        throw EtcdError(.internal, "a deletion")
    }
    func compact(_: CompactionRequest) async throws(EtcdError) -> CompactionResponse {
        throw EtcdError(.internal, "a compaction")
    }
}

extension ObjectRequest {
    /// An approved request for `TYPE/NAME` in the namespace `shop`.
    init(_ verb: Verb, _ object: String, _ change: (inout ObjectRequest) -> Void = { _ in }) {
        self.init(verb)
        self.resource = object.split(separator: "/").first.map(String.init)
        self.name = object.split(separator: "/").last.map(String.init)
        self.namespace = "shop"
        self.isApproved = true
        self.settleSeconds = 2
        change(&self)
    }
}

extension ObjectPlan {
    func names(_ action: Action) -> [String] { self.objects.filter { $0.action == action }.map(\.object.name) }
}
