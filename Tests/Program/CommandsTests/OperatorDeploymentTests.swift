internal import APIServer
internal import EtcdWire
internal import FakeKubernetes
internal import KubernetesClient
internal import Logging
internal import NIOHTTP1
internal import Platform
internal import Resources
internal import Runtimes
internal import StateStore
internal import Synchronization
internal import Testing

@testable import Agents
@testable import Client
@testable internal import Commands
@testable import KubernetesOperator

/// What an operator keeps in Kubernetes, since its pod's disk is gone with the pod.
@Suite("An operator's home in Kubernetes")
struct OperatorDeploymentTests {
    private let client = KubernetesClient(FakeKubernetes(clock: SystemClock()), clock: SystemClock())
    private var secret: OperatorSecret { OperatorSecret(client: self.client, namespace: "quorate-system") }

    @Test("Each operator has the key file of the first")
    func keyFile() async throws {
        let (first, second) = (SimulatedDisk(seed: 1), SimulatedDisk(seed: 2))
        for disk in [first, second] {
            try disk.makeDirectory("/data")
            try await self.secret.placeKey(at: "/data/secrets.key", on: disk)
            try await self.secret.placeKey(at: "/data/secrets.key", on: disk)
        }
        let key = try first.contents(of: "/data/secrets.key")
        #expect(key.count == 32)
        #expect(try second.contents(of: "/data/secrets.key") == key)
    }

    @Test("The highest term is known after the lease is gone, and keeps the key as it is")
    func term() async throws {
        #expect(try await self.secret.highestTerm() == 0)
        try await self.secret.keep(term: 7)
        #expect(try await self.secret.highestTerm() == 7)
        let disk = SimulatedDisk(seed: 1)
        try disk.makeDirectory("/data")
        try await self.secret.placeKey(at: "/data/secrets.key", on: disk)
        try await self.secret.keep(term: 8)
        #expect(try await self.secret.highestTerm() == 8)
        let found = try await self.client.get(.secret, "quorate-system", OperatorSecret.name)
        #expect(try found?.secretData("secrets.key") == disk.contents(of: "/data/secrets.key"))
    }

    @Test("An API server that is still preparing new CRDs is no error, unless that lasts")
    func startupDelay() {
        let busy = KubernetesError(.tooMany, "storage is (re)initializing")
        #expect(OperatorDeployment.isStartupDelay(busy, after: .seconds(2)))
        #expect(!OperatorDeployment.isStartupDelay(busy, after: .seconds(31)))
        #expect(!OperatorDeployment.isStartupDelay(KubernetesError(.forbidden, ""), after: .zero))
    }

    @Test("The console's key is made once")
    func consoleKey() async throws {
        let first = try await OperatorAPIKey.ensure(self.client, namespace: "quorate-system")
        #expect(first.text.count == 64)
        #expect(try await OperatorAPIKey.ensure(self.client, namespace: "quorate-system") == first)
    }

    @Test("A Secret is read with its annotations, and no other path of the API by its name")
    func namedSecret() async throws {
        _ = try await self.client.create(.secret, .ownSecret("etcd-root", "default", ["password": Array("a".utf8)]))
        _ = try await self.client.merge(
            .secret, "default", "etcd-root",
            .mapping(["metadata": .mapping(["annotations": .mapping([NamedSecret.permission: "orders"])])]))
        let secret = try #require(try await NamedSecret.read("default", "etcd-root", from: self.client))
        #expect(secret.data == ["password": Array("a".utf8)] && secret.annotations[NamedSecret.permission] == "orders")
        for name in ["", "other", "../secrets/etcd-root", "etcd-root?x=1", "etcd-root/"] {
            let none = try await NamedSecret.read("default", name, from: self.client)
            #expect(none == nil, "\(name)")
        }
    }

    @Test("The store is open only while the lease is held")
    func heldStore() async throws {
        let local = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let held = LeaseGatedStore(local)
        let isHeld = Mutex(true)
        func put() async -> EtcdError.Code? {
            do throws(EtcdError) { _ = try await held.put(PutRequest(key: [1], value: [2])) } catch { return error.code }
            return nil
        }
        #expect(await put() == .unavailable && !held.isOpen)
        held.open { isHeld.withLock { $0 } }
        #expect(await put() == nil && held.isOpen)
        isHeld.withLock { $0 = false }
        #expect(await put() == .unavailable)
        try await local.close()
    }

    @Test("Who reaches the console without its key learns how it is, and nothing else")
    func withoutKey() async throws {
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let (addresses, source) = AsyncStream.makeStream(of: ListenAddress.self)
        let console = APIService(
            store: store, metrics: MetricsRegistry(), planner: NoPlan(), readiness: { [] },
            listen: try ListenAddress("127.0.0.1:0"), key: "k1",
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        ) { source.yield($0) }
        let running = Task { try await console.run() }
        let address = try #require(await addresses.first { _ in true })
        try await ControllerClient.with(ServerAddress("http://\(address)")) { client in
            for path in ["/healthz", "/livez", "/readyz", "/metrics", "/version"] { _ = try await client.send(.GET, path) }
            for path in ["/apis", "/apis/quorate.dev/v1alpha1/etcdclusters", "/healthz/../apis"] {
                let error = await #expect(throws: RefusedRequest.self) { _ = try await client.send(.GET, path) }
                #expect(error?.code == 403, "\(path)")
            }
            let error = await #expect(throws: RefusedRequest.self) { _ = try await client.send(.POST, "/join") }
            #expect(error?.code == 403)
        }
        running.cancel()
        _ = await running.result
        try await store.close()
    }
}

private struct NoPlan: PlanProvider {
    func plan(for cluster: EtcdCluster, proposed: EtcdClusterSpec?) async throws -> Plan {
        Plan(steps: [], blocked: [], summary: "")
    }
}
