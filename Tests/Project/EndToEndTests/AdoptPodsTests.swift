internal import FakeKubernetes
internal import KubernetesClient
internal import Platform
internal import Resources
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("An etcd in a StatefulSet is adopted", .enabled(if: Machines.arePossible && EtcdVersion.v35.isEnabled))
    struct AdoptPodsTests {
        /// As a headless service gives it to the pod `etcd-0`.
        private static let name = "etcd-0.etcd.default.svc"
        private static let secrets = ["etcd-client", "etcd-ca", "etcd-root"]

        @Test("Its certificates and its password are in Secrets, which must permit it", .timeLimit(.minutes(5)))
        func life() async throws {
            try await PodStage.play(others: ["o": Self.name]) { stage in
                // A certificate for the name too.
                try await HandmadeCluster.issueCertificates(
                    in: stage.path, addresses: ["\(stage.machines.address(of: "o")),DNS:\(Self.name)"])
                let etcd = try Self.startEtcd(stage)
                defer { etcd.killAndWait() }
                try await Self.fill(stage)
                Self.create(stage)
                func adopting(_ what: String, _ words: String) async throws -> String {
                    let cluster = try await stage.awaits(what) { Self.condition($0)?.message.contains(words) == true }
                    return Self.condition(cluster)?.message ?? ""
                }
                _ = try await adopting("a Secret is missed", "there is no Secret default/etcd-client")
                for name in Self.secrets { try Self.createSecret(name, stage) }
                _ = try await adopting("a permission is missed", "the Secret default/etcd-client does not permit orders")
                for name in Self.secrets {
                    stage.kubernetes.merge(
                        .secret, "default", name,
                        .mapping(["metadata": .mapping(["annotations": .mapping(["quorate.dev/adopted-by": "orders"])])]))
                }
                let found = try await adopting("the old cluster is found", "the adoption has not been approved")
                let id = try #require(found.split(separator: "\"").dropFirst().first.map(String.init), "\(found)")
                let approval: Node = .mapping(["adopt": .mapping(["clusterID": .string(id)])])
                stage.kubernetes.merge(
                    PodStage.clusters, "default", "orders", .mapping(["spec": .mapping(["bootstrap": approval])]))
                let cluster = try await stage.awaits("the old member is replaced") { cluster in
                    cluster.isSettled(1) && cluster.status.adoption?.completedAt != nil
                }
                #expect(cluster.status.clusterID == id)
                // Clients go on with their certificates, at the new member.
                let member = try #require(cluster.status.members.first)
                let answer = try await Self.etcdctl(stage, at: member.endpoint, "get", "greeting", isRoot: true)
                #expect(answer.split(separator: "\n") == ["greeting", "hello"])
                _ = try await poll("the old process ends") { etcd.status }
            }
        }

        private static func condition(_ cluster: EtcdCluster) -> Condition? {
            cluster.status.conditions.first { $0.type == "Adopting" }
        }

        // MARK: The old cluster

        /// Runs a program where the names of pods resolve.
        private static func command(_ stage: PodStage, _ program: String, _ arguments: [String]) -> [String] {
            PodBox.command(
                on: stage.machines.command(on: "o"), names: stage.host.names, user: "0:0",
                mounts: ["/program": program, "/files": "\(stage.path)/files", "/old": "\(stage.path)/old"],
                ["ETCDCTL_API=3", "/program"] + arguments)
        }

        private static func startEtcd(_ stage: PodStage) throws -> ChildProcess {
            try Files.makeDirectory("\(stage.path)/old")
            let (address, peerURL) = (stage.machines.address(of: "o"), "https://\(Self.name):2380")
            let flags =
                [
                    "--name=etcd-0", "--data-dir=/old/data", "--listen-client-urls=https://\(address):2379",
                    "--advertise-client-urls=https://\(Self.name):2379", "--listen-peer-urls=https://\(address):2380",
                    "--initial-advertise-peer-urls=\(peerURL)", "--initial-cluster=etcd-0=\(peerURL)",
                ] + ["", "peer-"].flatMap { HandmadeCluster.flags($0, in: "") }
            return try ChildProcess(
                "/usr/sbin/ip", Self.command(stage, try EtcdBinary.find(.v35).etcd, flags), output: "\(stage.path)/old.log")
        }

        @discardableResult
        private static func etcdctl(
            _ stage: PodStage, at endpoint: String = "https://\(name):2379", _ arguments: String..., isRoot: Bool = false
        ) async throws -> String {
            let files = ["--cacert=/files/ca.crt", "--cert=/files/client.crt", "--key=/files/client.key"]
            let access = ["--endpoints=\(endpoint)"] + files
            let user = isRoot ? ["--user=root:hunter2"] : []
            let program = try EtcdBinary.find(.v35).etcdctl
            let output = try await Command.run("/usr/sbin/ip", Self.command(stage, program, access + user + arguments))
            guard output.status == 0 else { throw TestSupportError("etcdctl \(arguments): \(output.text)") }
            return output.text
        }

        /// Writes a key, and has etcd ask for users.
        private static func fill(_ stage: PodStage) async throws {
            _ = try await poll(every: Stage.slowPoll, "the old member serves") {
                try? await Self.etcdctl(stage, "put", "greeting", "hello")
            }
            try await Self.etcdctl(stage, "user", "add", "root:hunter2")
            try await Self.etcdctl(stage, "auth", "enable")
        }

        // MARK: What is in Kubernetes

        private static func createSecret(_ name: String, _ stage: PodStage) throws {
            func file(_ name: String) -> [UInt8] { Array(Files.read("\(stage.path)/files/\(name)").utf8) }
            let authority = file("ca.crt")
            let data: [(String, [UInt8])] =
                switch name {
                case "etcd-client":
                    [("tls.crt", file("client.crt")), ("tls.key", file("client.key")), ("ca.crt", authority)]
                case "etcd-ca": [("tls.crt", authority), ("tls.key", file("ca.key"))]
                default: [("password", Array("hunter2\n".utf8))]
                }
            stage.kubernetes.create(
                .secret,
                .mapping([
                    "metadata": .mapping(["name": .string(name), "namespace": "default"]),
                    "data": .mapping(Mapping(data.map { ($0.0, Node.string(Base64.encode($0.1))) })),
                ]))
        }

        private static func create(_ stage: PodStage) {
            func named(_ name: String) -> Node { .mapping(["name": .string(name)]) }
            let adopt: Node = .mapping([
                "endpoints": .sequence([.string("https://\(Self.name):2379")]), "clientSecret": named("etcd-client"),
                "authoritySecret": named("etcd-ca"), "passwordSecret": named("etcd-root"),
            ])
            stage.kubernetes.create(
                PodStage.clusters,
                .mapping([
                    "metadata": .mapping(["name": "orders", "namespace": "default"]),
                    "spec": .mapping([
                        "replicas": .int(1), "tls": .mapping([:]),
                        "auth": .mapping(["rootPasswordSecret": named("etcd-root")]),
                        "bootstrap": .mapping(["adopt": adopt]),
                        "runtime": .mapping(["kubernetes": .mapping(["image": "members"])]),
                    ]),
                ]))
        }
    }
}
