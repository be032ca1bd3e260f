internal import FoundationEssentials
internal import Resources
internal import Synchronization
internal import TestSupport

/// The operator on a real Kubernetes, which `scripts/trials/try-kubernetes` has prepared.
final class KubectlDeployment: Deployment {
    static let settingsPath = ProcessInfo.processInfo.environment["QUORATE_STORY_KUBERNETES"]

    private struct Settings: Decodable {
        /// The path of the manifests that install the operator.
        var manifests: String
        var images: [String]
        var pullPolicy: String
        /// The URLs of an S3 server for pods, and for this process.
        var bucketEndpoint: String
        var localBucketEndpoint: String
    }

    private let workspace: Workspace
    private var settings: Settings

    init(_ workspace: Workspace) throws {
        self.workspace = workspace
        self.settings = try JSONDecoder().decode(Settings.self, from: Data(Files.read(Self.settingsPath ?? "").utf8))
    }

    var cli: [String] { ["quorate", "--kubernetes"] }
    var applier: [String] { ["kubectl"] }
    var runtimeSpec: String {
        "{kubernetes: {image: '\(self.settings.images[0])', imagePullPolicy: \(self.settings.pullPolicy), storage: {size: 1Gi}}}"
    }

    @discardableResult
    private func kubectl(_ arguments: String, in namespace: String = Workspace.namespace) async throws -> String {
        try await self.workspace.run(["kubectl", "-n", namespace] + arguments.split(separator: " ").map(String.init))
    }

    func start() async throws {
        try await self.workspace.run(["kubectl", "apply", "-f", self.settings.manifests])
        try await self.kubectl("create namespace \(Workspace.namespace)")
        try Files.write(self.workspace.secret, to: "\(self.workspace.home)/secret.json")
        try await self.kubectl("apply -f secret.json")
        try await self.startController()
    }

    func startController() async throws {
        try await self.kubectl("scale deployment/quorate --replicas 1", in: "quorate-system")
        try await self.kubectl("rollout status deployment/quorate", in: "quorate-system")
    }

    func killController() async throws {
        let log = try? await self.kubectl("logs deployment/quorate --pod-running-timeout 1s", in: "quorate-system")
        try Files.write(log ?? "", to: "\(self.workspace.site)/controller.log")
        try await self.kubectl("scale deployment/quorate --replicas 0", in: "quorate-system")
        try await self.kubectl("delete pods --all --now", in: "quorate-system")
    }

    func destroy(_ members: [MemberStatus]) async throws {
        try await self.kubectl("delete pvc --wait=false \(members.map { "data-\($0.name)" }.joined(separator: " "))")
        try await self.kubectl("delete pod --now \(members.map(\.name).joined(separator: " "))")
    }

    func stop() async throws {
        try await self.killController()
        for object in try await self.kubectl("get ec,es,er,ed -o name").split(separator: "\n") {
            try await self.kubectl("patch \(object) --type merge -p {\"metadata\":{\"finalizers\":null}}")
        }
        try await self.kubectl("delete namespace \(Workspace.namespace) quorate-system")
    }

    func switchImage() -> Bool {
        self.settings.images.reverse()
        return Set(self.settings.images).count > 1
    }

    func makeBucket() -> StoryBucket {
        StoryBucket(self.workspace, endpoint: self.settings.bucketEndpoint, localEndpoint: self.settings.localBucketEndpoint)
    }

    func makeResolver() -> @Sendable () async throws -> [String] { PortForward(self.workspace).restart }
}

/// `kubectl port-forward` to the client Service. It is tied to one pod, so it is restarted whenever a request fails.
private final class PortForward: Sendable {
    private let workspace: Workspace
    private let process = Mutex<ChildProcess?>(nil)

    init(_ workspace: Workspace) {
        self.workspace = workspace
    }

    func restart() async throws -> [String] {
        let port = try Loopback.freePorts(1)[0]
        let process = try self.workspace.start(
            ["kubectl", "-n", Workspace.namespace, "port-forward", "service/\(Workspace.cluster)-client", "\(port):2379"],
            in: self.workspace.home, log: "../port-forward")
        self.process.withLock { previous in
            previous?.killAndWait()
            previous = process
        }
        try await poll("kubectl forwards the port") {
            process.status != nil || Files.read("\(self.workspace.path)/port-forward.log").contains(":\(port) ") ? () : nil
        }
        return ["http://localhost:\(port)"]
    }
}
