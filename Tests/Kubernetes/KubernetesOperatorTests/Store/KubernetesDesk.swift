import Backups
import Controller
import ControllerTestSupport
import EtcdWire
import FakeKubernetes
import KubernetesClient
import Platform
import Resources
import Runtimes
import StateStore
import Synchronization
import TestSupport
import Testing

@testable import APIServer
@testable import KubernetesOperator

/// A controller's store before a Kubernetes in memory. What happens in Kubernetes comes into the store when a test says so.
final class KubernetesDesk {
    static let cluster = KubernetesKind("quorate.dev", "v1alpha1", "EtcdCluster", "etcdclusters")
    static let snapshot = KubernetesKind("quorate.dev", "v1alpha1", "EtcdSnapshot", "etcdsnapshots")
    static let restore = KubernetesKind("quorate.dev", "v1alpha1", "EtcdRestore", "etcdrestores")

    /// Pauses end at once, except that of ``KubernetesBackedStore/follow()``: tests decide when it tries again.
    let clock = TestClock { $0 != KubernetesBackedStore.pause }
    let log = LogLines()
    let server: FakeKubernetes
    private(set) var store: EmbeddedStore
    private(set) var client: FaultyStore
    private(set) var pushed: KubernetesBackedStore

    var objects: ObjectStore { ObjectStore(self.pushed) }

    /// Applies from the next restart on.
    var policy: LocationPolicy?
    /// Has the backup stores. A bucket is a directory in its root.
    let stores = SimulatedDisk(seed: 3)

    init(policy: LocationPolicy? = nil) async throws {
        self.policy = policy
        self.server = FakeKubernetes(clock: self.clock)
        self.server.install(Manifests.definitions())
        self.store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1), configuration: .small)
        self.client = FaultyStore(self.store)
        self.pushed = Self.push(self.client, to: self.server, self.policy, self.stores, self.clock, self.log)
        try await self.pushed.load()
    }

    private static func push(
        _ store: FaultyStore, to server: FakeKubernetes, _ policy: LocationPolicy?, _ stores: SimulatedDisk, _ clock: TestClock,
        _ log: LogLines, selected: Set<String> = [], mounts: Mounts? = nil
    ) -> KubernetesBackedStore {
        KubernetesBackedStore(
            store, to: KubernetesClient(server, clock: clock), namespace: "quorate-system", selected: selected, policy: policy,
            openStore: { DirectoryFiles(path: $0.path.replacing("s3:/", with: ""), disk: stores) }, mounts: mounts,
            clock: clock, log: log.logger)
    }

    /// The pod is lost with its store, and another one begins.
    func restart(selected: Set<String> = [], reconnects: Bool = true, mounts: Mounts? = nil) async throws {
        if reconnects { self.server.reconnect() }
        self.store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 2), configuration: .small)
        self.client = FaultyStore(self.store)
        self.pushed = Self.push(
            self.client, to: self.server, self.policy, self.stores, self.clock, self.log, selected: selected, mounts: mounts)
        try await self.pushed.load()
    }

    // MARK: What people do in Kubernetes

    /// - Parameter spec: In YAML's flow style.
    func apply(_ spec: String, name: String = "orders", metadata: String = "", namespace: String = "default") async throws {
        let text = "metadata: {name: \(name), namespace: \(namespace)\(metadata)}\nspec: {\(spec)}"
        self.server.create(Self.cluster, try #require(Node.read(yaml: Array(text.utf8)).first?.root))
        await self.hear(name, namespace)
    }

    /// `kubectl edit`, which the controller has not heard of yet.
    func edit(_ patch: String, name: String = "orders") throws {
        let patch = try #require(Node.read(yaml: Array(patch.utf8)).first?.root)
        self.server.merge(Self.cluster, "default", name, patch)
    }

    /// The watch tells what became of a cluster.
    func hear(_ name: String = "orders", _ namespace: String = "default", was before: Node? = nil) async {
        if let document = self.server.object(Self.cluster, namespace, name) {
            await self.pushed.receive(.changed(document), of: EtcdCluster.self)
        } else if let before {
            await self.pushed.receive(.deleted(before), of: EtcdCluster.self)
        }
    }

    func delete(_ name: String = "orders") async throws {
        let before = try #require(self.server.object(Self.cluster, "default", name))
        self.server.delete(Self.cluster, "default", name)
        await self.hear(name, was: before)
    }

    // MARK: What there is

    func cluster(_ name: String = "orders", _ namespace: String = "default") async throws -> EtcdCluster? {
        try await self.objects.get(
            EtcdCluster.self, key: ObjectKey.key(plural: EtcdCluster.plural, namespace: namespace, name: name))
    }

    func known(_ name: String = "orders") -> Node? { self.server.object(Self.cluster, "default", name) }

    func finalizers(_ name: String = "orders") -> [String] { self.known(name)?.finalizers ?? [] }

    /// How many requests came that change something.
    var writes: Int { self.server.requests.count { $0.method != "GET" } }

    func change(_ body: (inout EtcdCluster) -> Void) async throws {
        var cluster = try #require(try await self.cluster())
        body(&cluster)
        _ = try await self.objects.update(cluster)
    }
}

/// A record as others write them.
struct TestRecord: StoredObject {
    static let keyPrefix = ObjectKey.prefix(plural: "authorities")
    var storeKey: String
    var modRevision: Int64 = 0
    var bytes: [UInt8]

    init(_ name: String, _ bytes: [UInt8]) { (self.storeKey, self.bytes) = (Self.keyPrefix + name, bytes) }
    init(stored value: [UInt8], modRevision: Int64) { (self.storeKey, self.bytes, self.modRevision) = ("", value, modRevision) }
    func storedBytes() -> [UInt8] { self.bytes }
}
