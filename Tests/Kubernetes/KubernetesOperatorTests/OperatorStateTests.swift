import Backups
import ClusterState
import FakeKubernetes
import KubernetesClient
import Resources
import Runtimes
import StateStore
import TestSupport
import Testing

@testable import Agents
@testable import KubernetesOperator
@testable import Platform

/// What an operator keeps outside its own pod and namespace.
@Suite struct OperatorStateTests {
    private let clock = TestClock.skippingSleeps(uptime: .seconds(1000))
    private let server: FakeKubernetes
    private let cluster = EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: EtcdClusterSpec())

    init() { self.server = FakeKubernetes(clock: self.clock) }

    /// A freshly installed operator: an empty store and a key file of its own.
    private func install(keepsCopy: Bool = true, disk: SimulatedDisk, store: EmbeddedStore) -> ClusterAuthorities {
        let secret = KeysSecret(client: KubernetesClient(self.server, clock: self.clock))
        return ClusterAuthorities(
            store: store, keyFile: "/key", disk: disk, clock: self.clock, keysSecret: keepsCopy ? secret : nil)
    }

    @Test(
        "A reinstalled operator goes on with the cluster's CA and passwords, also those of an earlier version",
        arguments: [true, false])
    func reinstalled(wasEarlierVersion: Bool) async throws {
        let (one, two) = (SimulatedDisk(seed: 1), SimulatedDisk(seed: 2))
        let stores = [
            try await EmbeddedStore.open(directory: "/s", disk: one), try await EmbeddedStore.open(directory: "/s", disk: two),
        ]
        let (first, ends) = (
            self.install(keepsCopy: !wasEarlierVersion, disk: one, store: stores[0]), self.clock.now() + .seconds(9000)
        )
        try await first.make(for: self.cluster, ends: ends, signs: true)
        try await first.keep(["secret"], of: self.cluster)
        if wasEarlierVersion { try await self.install(disk: one, store: stores[0]).synchronize(self.cluster) }

        let second = self.install(disk: two, store: stores[1])
        self.server.disturb { _, _ in .refused(status: 403, reason: "Forbidden") }
        await #expect(throws: ActionError.self) { try await second.synchronize(self.cluster) }
        await #expect(throws: ActionError.self) { try await second.make(for: self.cluster, ends: ends, signs: true) }
        self.server.disturb(nil)
        try await second.synchronize(self.cluster)
        let issued = try await second.issue(to: "orders-1", hosts: [], of: self.cluster, ends: ends)
        #expect(try await first.list(of: self.cluster).map(\.id) == [issued.mark.authority])
        #expect(try await second.keptPasswords(of: self.cluster) == ["secret"])
        try await second.removeAll(of: self.cluster)
        #expect(self.server.objects(.secret, "default").isEmpty)
        for store in stores { try await store.close() }
    }

    @Test("With the installation's volumes, the default backup directory outlives the pod and nothing else does")
    func volumes() throws {
        let deployment = try #require(Manifests.documents(of: "install.yaml").first { $0["kind"] == "Deployment" })
        let mounts = OperatorPod(try #require(deployment["spec"]?["template"])).mounts
        #expect(mounts.isDurable(ClusterPaths(self.cluster, base: "/data/controller").backups.path))
        #expect(!["/data/controller/backups-old", "/data/orders", "/tmp"].contains(where: mounts.isDurable))
    }

    private static let helm = Repository.tool("helm")

    @Test("With its defaults the chart renders the manifests", .enabled(if: Self.helm != nil, "helm is not installed"))
    func chart() async throws {
        let output = try await Command.run(
            try #require(Self.helm), ["template", "quorate", "\(Manifests.directory)/chart", "--namespace", "quorate-system"])
        func objects(_ text: String) -> Set<String> {
            let plain = text.replacing("    helm.sh/resource-policy: keep\n", with: "")
            let documents = Node.read(yaml: Array(plain.utf8)).compactMap(\.root).filter {
                $0["kind"] != nil && $0["kind"] != "Namespace"
            }
            return Set(documents.map { String(decoding: $0.json(), as: UTF8.self) })
        }
        let files = Installation.files(version: Version.number).filter {
            ["setup/setup.yaml", "install.yaml"].contains($0.name)
        }
        let installed = objects(files.map(\.text).joined(separator: "---\n"))
        #expect(objects(output.text).symmetricDifference(installed).map { $0.prefix(200) } == [])
    }
}
