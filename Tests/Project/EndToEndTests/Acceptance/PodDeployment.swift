internal import FakeKubernetes
internal import KubernetesClient
internal import Platform
internal import Resources
internal import TestSupport

/// The operator on the in-memory Kubernetes, whose pods are processes in network namespaces.
final class PodDeployment: Deployment {
    /// Enough for the cluster, a drill's copy, and pods that are terminating.
    private static let slots = (1...9).map { "p\($0)" }

    private let workspace: Workspace
    private let machines: Machines
    private var cluster: (pods: ProcessPods, api: FakeKubernetes, server: KubernetesServer)?
    private var controller: ChildProcess?

    init(_ workspace: Workspace) throws {
        self.workspace = workspace
        self.machines = try Machines(["c"] + Self.slots)
    }

    deinit { self.machines.end() }

    private var kubeconfig: String { "\(self.workspace.site)/kubeconfig" }
    var cli: [String] { ["quorate", "--kubernetes", "--kubeconfig", self.kubeconfig] }
    var runtimeSpec: String { "{kubernetes: {image: members}}" }
    /// This process cannot resolve the names of pods.
    var tlsSpec: String { "{ipAddresses: \(Self.slots.map(self.machines.address))}" }

    var controllerAPI: ControllerAPI? {
        guard let secret = self.cluster?.api.object(.secret, "quorate-system", "quorate-console"),
            let encoded = secret["data"]?["key"]?.string, let key = Base64.decode(encoded.utf8)
        else { return nil }
        return ControllerAPI(url: "http://\(self.machines.address(of: "c")):7300", key: String(decoding: key, as: UTF8.self))
    }

    func start() async throws {
        let pods = try ProcessPods(on: self.machines, Self.slots, in: self.workspace.site)
        let api = FakeKubernetes(
            clock: SystemClock(), seed: .random(in: 1...UInt64.max), namespaces: [Workspace.namespace, "quorate-system"],
            pods: pods)
        pods.serve(api)
        api.install(Manifests.definitions())
        api.create(.secret, try Node.read(json: Array(self.workspace.secret.utf8)))
        let server = try await KubernetesServer(
            api, on: self.machines.ownAddress,
            services: ["quorate-system/quorate:7300": "http://\(self.machines.address(of: "c")):7300"])
        self.cluster = (pods, api, server)
        try Files.write(server.kubeconfig, to: self.kubeconfig)
        try self.startController()
    }

    /// As in its pod, the operator starts with an empty disk, except for the backup volume.
    func startController() throws {
        let data = "\(self.workspace.site)/operator"
        try Files.remove(data)
        try Files.makeDirectory(data)
        let command = PodBox.command(
            on: self.machines.command(on: "c"), names: self.cluster?.pods.names ?? "", user: "0:0",
            mounts: ["/data": data, "/data/controller/backups": self.workspace.backups, "/kubeconfig": self.kubeconfig],
            ["HOME=/data", "TMPDIR=/data", "quorate", "run", "--kubernetes", "--kubeconfig", "/kubeconfig"]
                + ["--data-dir", "/data/controller", "--listen", "0.0.0.0:7300", "--log-format", "text"]
                + ["--workers", "1", "--kube-api-qps", "50"])
        self.controller = try ChildProcess("/usr/sbin/ip", command, output: "\(self.workspace.site)/controller.log")
    }

    func pod(_ name: String) -> Node? { self.cluster?.api.object(.pod, Workspace.namespace, name) }

    func killController() { self.controller?.killAndWait() }

    func destroy(_ members: [MemberStatus]) {
        for member in members { self.cluster?.api.delete(.claim, Workspace.namespace, "data-\(member.name)") }
        for member in members { self.cluster?.api.delete(.pod, Workspace.namespace, member.name) }
    }

    func stop() async {
        self.killController()
        await self.cluster?.pods.end()
        await self.cluster?.server.end()
        self.cluster = nil
    }

    func makeBucket() async throws -> StoryBucket {
        try await StoryBucket(self.workspace, reachableAt: self.machines.ownAddress)
    }

    func makeResolver() -> @Sendable () async throws -> [String] {
        { [path = "\(self.workspace.site)/hosts"] in
            Files.read(path).split(separator: "\n").filter { $0.hasSuffix(".\(Workspace.cluster).\(Workspace.namespace).svc") }
                .map { "http://\($0.prefix { $0 != " " }):2379" }
        }
    }
}
