internal import FakeKubernetes
internal import KubernetesClient
internal import Network
internal import Platform
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

extension EndToEnd {
    /// `quorate run --kubernetes` beside a Kubernetes in memory, whose pods are processes in network namespaces.
    @Suite("Kubernetes", .enabled(if: Machines.arePossible))
    struct KubernetesTests {
        @Test(
            "No pod that ends, and no controller that is killed, costs a write", .enabled(if: isLongRun),
            .timeLimit(.minutes(5)))
        func life() async throws {
            try await PodStage.play { stage in
                stage.create(replicas: 3)
                let cluster = try await stage.awaitsSettled(3)
                let writer = Writer(stage.connector, stage.endpoints(of: cluster))
                try await whilst([writer.run, { await stage.guide(writer) }]) {
                    try await poll("the load begins") { writer.acknowledged > Writer.rate / 2 ? () : nil }

                    stage.scale(to: 5)
                    _ = try await stage.awaits("a member is being added") { cluster in
                        cluster.status.operation?.type == .scaleUp && cluster.status.members.count > 3
                    }
                    // The next one has to wait for the lease. All that the first one knew is in Kubernetes: the disk is empty.
                    stage.killController()
                    try stage.startController()
                    let lost = try #require(cluster.status.leader)
                    let former = stage.pods.first { $0.name == lost }?.uid
                    stage.deletePods([lost])
                    try await stage.awaitsWrites(writer)
                    let grown = try await stage.awaitsSettled(5)
                    #expect(grown.status.clusterID == cluster.status.clusterID)
                    #expect(stage.pods.first { $0.name == lost }.map { $0.uid != former } == true, "\(lost) has a new pod")
                    let shown = try await stage.quorate("get", "ec")
                    #expect(shown.exitCode == 0 && shown.text.contains("orders"), "\(shown.text)")

                    stage.scale(to: 3)
                    let small = try await stage.awaitsSettled(3)
                    try await stage.replaces(small.status.members.map(\.name))
                    try await stage.awaitsWrites(writer)
                }
                let last = try await stage.awaitsSettled(3)
                #expect(last.status.clusterID == cluster.status.clusterID)
                #expect(try await writer.missing(at: stage.endpoints(of: last)) == [])
                let members = Set(last.status.members.map(\.name))
                try await poll("the members' pods are ready") {
                    Set(stage.pods.filter(\.isReady).map(\.name)).isSuperset(of: members) ? () : nil
                }
            }
        }
    }
}

/// An API server, a controller on a machine of its own, and machines for pods.
struct PodStage: Sendable {
    static let clusters = KubernetesKind("quorate.dev", "v1alpha1", "EtcdCluster", "etcdclusters")
    /// Five members, and some that end while others begin.
    private static let machineNames = (1...8).map { "p\($0)" }

    let machines: Machines
    let directory: TemporaryDirectory
    let host: ProcessPods
    let kubernetes: FakeKubernetes
    let server: KubernetesServer
    let connector = GRPCConnector()
    private let controllers = Controllers()

    /// The controllers that were started, the last of which runs.
    private final class Controllers: Sendable {
        let all = Mutex<[ChildProcess]>([])
    }

    /// - Parameter others: Machines that no pod of the controller gets, with the names by which pods find them.
    static func play(others: [String: String] = [:], _ body: (PodStage) async throws -> Void) async throws {
        let machines = try Machines(["c"] + Self.machineNames + others.keys.sorted())
        defer { machines.end() }
        let directory = try TemporaryDirectory()
        let names = others.map { ($0.value, machines.address(of: $0.key)) }
        let host = try ProcessPods(
            on: machines, Self.machineNames, in: directory.path, others: Dictionary(uniqueKeysWithValues: names))
        let kubernetes = FakeKubernetes(clock: SystemClock(), pods: host)
        host.serve(kubernetes)
        kubernetes.install(Manifests.definitions())
        let server = try await KubernetesServer(
            kubernetes, on: machines.ownAddress,
            services: ["quorate-system/quorate:7300": "http://\(machines.address(of: "c")):7300"])
        let stage = PodStage(machines: machines, directory: directory, host: host, kubernetes: kubernetes, server: server)
        var failure: (any Error)?
        do {
            try Files.write(server.kubeconfig, to: stage.kubeconfig)
            try stage.startController()
            try await body(stage)
        } catch {
            failure = TestSupportError("\(error)\n\(stage.logs)")
        }
        stage.killController()
        await host.end()
        await stage.connector.close()
        await server.end()
        if let failure { throw failure }
    }

    var path: String { self.directory.path }
    private var kubeconfig: String { "\(self.path)/kubeconfig" }

    private var logs: String {
        Files.list(self.path).filter { $0.hasSuffix(".log") }
            .map { "\($0):\n\(Files.read("\(self.path)/\($0)").suffix(3000))" }.joined(separator: "\n")
    }

    // MARK: The controller

    /// Starts one with an empty disk, as its pod has it.
    func startController() throws {
        try self.controllers.all.withLock { all in
            let data = "\(self.path)/controller-\(all.count + 1)"
            try Files.makeDirectory(data)
            let command = PodBox.command(
                on: self.machines.command(on: "c"), names: self.host.names, user: "0:0",
                mounts: ["/data": data, "/kubeconfig": self.kubeconfig],
                ["HOME=/data", "TMPDIR=/data", "quorate", "run", "--kubernetes", "--kubeconfig", "/kubeconfig"]
                    + ["--data-dir", "/data/controller", "--listen", "0.0.0.0:7300", "--log-format", "text"])
            all.append(try ChildProcess("/usr/sbin/ip", command, output: "\(data).log"))
        }
    }

    /// `kill -9`.
    func killController() { self.controllers.all.withLock { $0.last }?.killAndWait() }

    /// Asks the controller by way of the API server.
    func quorate(_ arguments: String...) async throws -> Quorate.Answer {
        try await Quorate.run(["--kubernetes", "--kubeconfig", self.kubeconfig] + arguments, in: self.path)
    }

    // MARK: The cluster

    func create(replicas: Int) {
        self.kubernetes.create(
            Self.clusters,
            .mapping([
                "metadata": .mapping(["name": "orders", "namespace": "default"]),
                "spec": .mapping(["replicas": .int(replicas), "tls": .mapping(["allowClearText": true])]),
            ]))
    }

    func scale(to replicas: Int) {
        self.kubernetes.merge(
            Self.clusters, "default", "orders", .mapping(["spec": .mapping(["replicas": .int(replicas)])]))
    }

    func awaits(
        _ what: String, within limit: Duration = hangTimeout, until isSo: (EtcdCluster) -> Bool
    ) async throws -> EtcdCluster {
        var last = ""
        do {
            return try await poll(within: limit, every: .milliseconds(50), what) {
                let json = self.kubernetes.object(Self.clusters, "default", "orders")?.json() ?? []
                last = String(decoding: json, as: UTF8.self)
                let cluster = try EtcdCluster(json: json)
                return isSo(cluster) ? cluster : nil
            }
        } catch {
            throw TestSupportError("\(error); the cluster: \(last)")
        }
    }

    func awaitsSettled(_ replicas: Int) async throws -> EtcdCluster {
        try await self.awaits("\(replicas) members are ready") { $0.isSettled(replicas) }
    }

    // MARK: Pods

    struct ObservedPod {
        var name: String
        var uid: String
        var isReady: Bool
    }

    var pods: [ObservedPod] {
        self.kubernetes.objects(.pod, "default").map { pod in
            let conditions = pod["status"]?["conditions"]?.sequence ?? []
            return ObservedPod(
                name: pod["metadata"]?["name"]?.string ?? "", uid: pod["metadata"]?["uid"]?.string ?? "",
                isReady: conditions.contains { $0["type"] == "Ready" && $0["status"] == "True" })
        }
    }

    func deletePods(_ names: [String]) {
        for name in names { self.kubernetes.delete(.pod, "default", name) }
    }

    /// Deletes pods at once, and waits until there are others whose members run.
    func replaces(_ names: [String]) async throws {
        let old = Set(self.pods.map(\.uid))
        self.deletePods(names)
        _ = try await self.awaits("\(names) have new pods") { cluster in
            let new = Set(self.pods.filter { !old.contains($0.uid) }.map(\.name))
            return new == Set(names) && cluster.isSettled(3)
        }
    }

    /// Where members are: this machine does not know their names.
    func endpoints(of cluster: EtcdCluster) -> [String] {
        let addresses = self.host.addresses
        return cluster.status.members.compactMap { addresses["\($0.name).orders.default.svc"] }.map { "http://\($0):2379" }
    }

    /// Tells a writer where pods are, as their names do.
    func guide(_ writer: Writer) async {
        while !Task.isCancelled {
            writer.use(self.host.addresses.values.sorted().map { "http://\($0):2379" })
            try? await Task.sleep(for: .milliseconds(100))
        }
    }

    func awaitsWrites(_ writer: Writer) async throws {
        let before = writer.acknowledged
        try await poll("writes go on") { writer.acknowledged > before + Writer.rate / 2 ? () : nil }
    }
}
