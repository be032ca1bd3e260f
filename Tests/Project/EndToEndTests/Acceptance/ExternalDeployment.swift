internal import EtcdWire
internal import Resources
internal import TestSupport

/// Three etcd members with mutual TLS that the story runs itself, as their owner, and a controller beside them.
final class ExternalDeployment: Deployment {
    private let workspace: Workspace
    private let local: ProcessDeployment
    let members: [HandmadeMember]
    /// Further fields of `spec.external`, each as `name: value`.
    var extraFields: [String] = []

    init(_ workspace: Workspace) throws {
        let ports = try Loopback.freePorts(6)
        self.workspace = workspace
        self.local = ProcessDeployment(workspace)
        self.members = (0..<3).map { index in
            HandmadeMember(
                "cp-\(index)", of: "\(workspace.site)/etcd", workspace.etcd, ports: ports[(2 * index)...(2 * index + 1)],
                scheme: "https", flags: ["", "peer-"].flatMap { HandmadeCluster.flags($0, in: workspace.path) })
        }
    }

    var cli: [String] { self.local.cli }
    var runtimeSpec: String { self.local.runtimeSpec }

    /// The value of `spec.external`. It names only one member.
    var spec: String {
        "{endpoints: ['\(self.members[0].clientURL)'], caFile: ../files/ca.crt, certFile: ../files/client.crt, "
            + "keyFile: ../files/client.key\(self.extraFields.map { ", \($0)" }.joined())}"
    }

    var etcdctlVariables: [String] {
        [
            "ETCDCTL_ENDPOINTS=\(self.members.map(\.clientURL).joined(separator: ","))",
            "ETCDCTL_CACERT=\(self.file("ca.crt"))",
            "ETCDCTL_CERT=\(self.file("client.crt"))", "ETCDCTL_KEY=\(self.file("client.key"))",
        ]
    }

    var credentials: ClientCredentials {
        ClientCredentials(
            certificate: Files.read(self.file("client.crt")), key: Files.read(self.file("client.key")),
            authorities: Files.read(self.file("ca.crt")))
    }

    private var initialCluster: [String] { self.members.map { "\($0.name)=\($0.peerURL)" } }
    private func file(_ name: String) -> String { "\(self.workspace.path)/files/\(name)" }

    func start() async throws {
        if !Files.exists(self.file("ca.crt")) { try await HandmadeCluster.issueCertificates(in: self.workspace.path) }
        try self.startMembers()
        try self.startController()
    }

    func startMembers() throws {
        for member in self.members where !member.isRunning { try member.start(among: self.initialCluster) }
    }

    /// Restarts the members so that their client URLs serve only gRPC, and no metrics, as those of K3s do.
    func restartWithoutMetrics() throws {
        for member in self.members { member.kill() }
        for (member, port) in zip(self.members, try Loopback.freePorts(self.members.count)) {
            try member.start(among: self.initialCluster, extraFlags: ["--listen-client-http-urls=http://127.0.0.1:\(port)"])
        }
    }

    /// Stops the members, and replaces their data. The same URLs and token keep the cluster ID.
    func restore(from snapshot: String) async throws {
        for member in self.members { member.kill() }
        for member in self.members {
            if Files.exists(member.dataDirectory) { try Files.remove(member.dataDirectory) }
            try await self.workspace.run([
                "etcdutl", "snapshot", "restore", snapshot, "--data-dir=\(member.dataDirectory)", "--name=\(member.name)",
                "--initial-advertise-peer-urls=\(member.peerURL)", "--initial-cluster-token=by-hand",
                "--initial-cluster=\(self.initialCluster.joined(separator: ","))",
            ])
        }
    }

    func startController() throws { try self.local.startController() }
    func killController() { self.local.killController() }

    func destroy(_ lost: [MemberStatus]) throws {
        for member in self.members where lost.contains(where: { $0.name == member.name }) {
            member.kill()
            try Files.remove(member.dataDirectory)
        }
    }

    func stop() async throws {
        for member in self.members { member.kill() }
        try await self.local.stop()
    }

    func makeBucket() async throws -> StoryBucket { try await self.local.makeBucket() }

    func makeResolver() -> @Sendable () async throws -> [String] {
        { [members = self.members] in members.filter(\.isRunning).map(\.clientURL) }
    }
}
