import ClusterAPI
import EmbeddedStore
import EtcdAPI
import EtcdWire
import Logging
import Operator
import Platform
import Reconcile
import Synchronization
import TestSupport
import Testing

@testable import Console

/// Spec files on a simulated disk, the controller's part that follows them, and its store.
final class SpecDesk {
    let disk = SimulatedDisk(seed: 1)
    let store: EmbeddedStore
    let client: FaultyStore
    let objects: ObjectStore
    private(set) var files: SpecFiles
    let log = LogLines()
    let clock = TestClock()

    init(_ sources: [String] = ["/specs"]) async throws {
        self.store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 2))
        self.client = FaultyStore(self.store)
        self.objects = ObjectStore(self.client)
        try self.disk.makeDirectory("/specs")
        self.files = SpecFiles(sources, disk: self.disk, clock: self.clock, log: self.log.logger)
    }

    /// Another controller with the same store: the same one after a restart, or one of another machine.
    func restart(as machine: String = "", sources: [String] = ["/specs"]) async {
        self.files = SpecFiles(sources, machine: machine, disk: self.disk, clock: self.clock, log: self.log.logger)
        await self.look()
    }

    /// A file that is gone counts from the second look on.
    func look() async {
        await self.files.readChanges(self.objects)
        await self.files.readChanges(self.objects)
    }

    func put(_ bytes: [UInt8], to name: String) throws {
        let file = try self.disk.open(name, .create)
        try file.truncate(to: 0)
        try file.write(bytes, at: 0)
        try file.close()
    }

    func write(_ text: String, to name: String = "/specs/orders.yaml") async throws {
        try self.put(Array(text.utf8), to: name)
        await self.look()
    }

    func cluster(_ name: String = "orders") async throws -> EtcdCluster? {
        try await self.objects.get(
            EtcdCluster.self, key: ObjectKey.key(plural: EtcdCluster.plural, namespace: "default", name: name))
    }

    func restores() async throws -> [EtcdRestore] { try await self.objects.list(EtcdRestore.self).items }

    /// What `quorate apply` and `quorate pause` do.
    func change(_ name: String = "orders", _ body: (inout EtcdClusterSpec) -> Void) async throws {
        var cluster = try #require(try await self.cluster(name))
        body(&cluster.spec)
        _ = try await self.objects.update(cluster)
    }

    func delete(_ name: String = "orders") async throws {
        try await self.objects.delete(try #require(try await self.cluster(name)))
    }

    func note(_ name: String = "orders") async throws -> SpecFileNote? {
        SpecFileNote(try await self.cluster(name)?.metadata.annotations[SpecFileNote.annotation])
    }

    /// What was told about an object.
    func events(_ reference: String, _ reason: String = "SpecRejected") async throws -> [Event] {
        try await self.objects.list(StoredEvent.self).items.map(\.event)
            .filter { $0.regarding == reference && $0.reason == reason }
    }
}

/// A cluster's document of four lines, its name in the third, its fields in the fourth.
func spec(_ name: String, _ fields: String) -> String {
    "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: \(name)}\nspec: {\(fields)}\n"
}

/// An order to restore `orders`, as long.
func order(_ name: String = "undo", _ fields: String = "approved: true") -> String {
    "apiVersion: quorate.dev/v1alpha1\nkind: EtcdRestore\nmetadata: {name: \(name)}\nspec: {clusterRef: orders, \(fields)}\n"
}

/// What was logged.
final class LogLines: Sendable {
    private let lines = Mutex<[String]>([])

    var all: [String] { self.lines.withLock { $0 } }

    var logger: Logger {
        Logger(label: "test") { _ in Handler(lines: self) }
    }

    private struct Handler: LogHandler {
        let lines: LogLines
        var metadata: Logger.Metadata = [:]
        var logLevel = Logger.Level.info

        subscript(metadataKey key: String) -> Logger.Metadata.Value? {
            get { self.metadata[key] }
            set { self.metadata[key] = newValue }
        }

        func log(event: LogEvent) {
            self.lines.lines.withLock { $0.append("\(event.message)") }
        }
    }
}

/// A store whose transactions can be lost, before or after they happened.
final class FaultyStore: KeyValueClient, WatchClient, LeaseClient {
    enum Fault { case request, reply }

    private let store: EmbeddedStore
    private let fault = Mutex<Fault?>(nil)

    init(_ store: EmbeddedStore) { self.store = store }

    func failNext(_ fault: Fault) { self.fault.withLock { $0 = fault } }

    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse {
        let fault = self.fault.withLock { fault -> Fault? in
            // A question is not what was meant.
            guard !request.success.isEmpty else { return nil }
            defer { fault = nil }
            return fault
        }
        let lost = EtcdError(.unavailable, "connection lost")
        if fault == .request { throw lost }
        let response = try await self.store.txn(request)
        if fault == .reply { throw lost }
        return response
    }

    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse { try await self.store.range(request) }
    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse { try await self.store.put(request) }
    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        try await self.store.deleteRange(request)
    }
    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse {
        try await self.store.compact(request)
    }
    func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) {
        try await self.store.watch(request, onResponse: onResponse)
    }
    func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse {
        try await self.store.leaseGrant(request)
    }
    func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse {
        try await self.store.leaseRevoke(request)
    }
    func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        try await self.store.leaseKeepAlive(request)
    }
    func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        try await self.store.leaseTimeToLive(request)
    }
}
