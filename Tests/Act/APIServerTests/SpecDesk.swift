import ControllerTestSupport
import EtcdWire
import Logging
import Platform
import Resources
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import APIServer

/// Spec files on a simulated disk, the controller's part that follows them, and its store.
final class SpecDesk {
    let disk = SimulatedDisk(seed: 1)
    let store: EmbeddedStore
    let client: FaultyStore
    let objects: ObjectStore
    private(set) var files: SpecFiles
    let log = LogLines()
    let clock = TestClock()
    let writers = FakeWriters()

    init(_ sources: [String] = ["/specs"]) async throws {
        self.store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 2), configuration: .small)
        self.client = FaultyStore(self.store)
        self.objects = ObjectStore(self.client)
        try self.disk.makeDirectory("/specs")
        self.files = SpecFiles(
            sources, isRecursive: false, machine: "", writers: self.writers, disk: self.disk, clock: self.clock,
            log: self.log.logger)
    }

    /// Another controller with the same store: the same one after a restart, or one of another machine.
    func restart(as machine: String = "", sources: [String] = ["/specs"], isRecursive: Bool = false) async {
        self.files = SpecFiles(
            sources, isRecursive: isRecursive, machine: machine, writers: self.writers, disk: self.disk, clock: self.clock,
            log: self.log.logger)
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

/// Reports every file as closed, unless a test has set another state.
final class FakeWriters: FileWriters {
    private let states = Mutex<[String: WriterState]>([:])

    func set(_ state: WriterState, of path: String = "/specs/orders.yaml") { self.states.withLock { $0[path] = state } }
    func watch(_ directories: Set<String>) {}
    func state(of path: String) -> WriterState { self.states.withLock { $0[path] ?? .closed } }
}

/// A cluster's document of four lines, its name in the third, its fields in the fourth.
func spec(_ name: String, _ fields: String) -> String {
    "apiVersion: quorate.dev/v1alpha1\nkind: EtcdCluster\nmetadata: {name: \(name)}\nspec: {\(fields)}\n"
}

/// An order to restore `orders`, as long.
func order(_ name: String = "undo", _ fields: String = "approved: true") -> String {
    "apiVersion: quorate.dev/v1alpha1\nkind: EtcdRestore\nmetadata: {name: \(name)}\nspec: {clusterRef: orders, \(fields)}\n"
}
