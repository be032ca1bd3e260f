@testable import KubernetesClient
import Platform
import Testing

@Suite("Where the API server is, and who we are there")
struct AccessTests {
    private let disk = SimulatedDisk(seed: 1)
    private let now = Timestamp(seconds: 1_800_000_000)

    private func write(_ path: String, _ text: String) throws {
        try self.disk.makeDirectory(String(path[..<(path.lastIndex(of: "/") ?? path.endIndex)]))
        let file = try self.disk.open(path, .create)
        try file.truncate(to: 0)
        try file.write(Array(text.utf8), at: 0)
        try file.close()
    }

    private func access(
        _ text: String, context: String? = nil, run: @escaping @Sendable (KubernetesAccess.Program) -> String = { _ in "" }
    ) throws -> KubernetesAccess {
        try self.write("/home/me/.kube/config", text)
        return try .kubeconfig(environment: ["HOME": "/home/me"], context: context, disk: self.disk) { Array(run($0).utf8) }
    }

    private static let pod = ["KUBERNETES_SERVICE_HOST": "10.96.0.1", "KUBERNETES_SERVICE_PORT": "443"]

    /// One cluster and one user, whose fields a test adds.
    private func config(user: String, cluster: String = "") -> String {
        """
        current-context: main
        contexts:
        - {name: main, context: {cluster: c, user: u, namespace: shop}}
        clusters:
        - {name: c, cluster: {server: "https://example.org:6443/"\(cluster)}}
        users:
        - {name: u, user: {\(user)}}
        """
    }

    @Test("In a pod the service account counts, and its token is read anew each minute")
    func pod() throws {
        let directory = "/var/run/secrets/kubernetes.io/serviceaccount"
        for (name, text) in [("namespace", "quorate-system"), ("ca.crt", "CA"), ("token", "one\n")] {
            try self.write("\(directory)/\(name)", text)
        }
        let access = try #require(try KubernetesAccess.inPod(environment: Self.pod, disk: self.disk))
        #expect(access.server == "https://10.96.0.1:443" && access.namespace == "quorate-system")
        #expect(access.authorities == "CA" && access.clientCertificate == nil)
        #expect(try access.token(now: self.now) == "one")
        try self.write("\(directory)/token", "two")
        #expect(try access.token(now: self.now + .seconds(59)) == "one")
        #expect(try access.token(now: self.now + .seconds(60)) == "two")
        try self.write("\(directory)/token", "three")
        access.refuseToken()
        #expect(try access.token(now: self.now + .seconds(61)) == "three")
        try self.disk.remove("\(directory)/token")
        try self.disk.remove("\(directory)/ca.crt")
        #expect(try access.token(now: self.now + .seconds(600)) == "three", "The last one counts while there is none")
        #expect(access.authorities == "CA")
    }

    @Test("IPv6 addresses have brackets; outside of pods there is no service account")
    func otherPods() throws {
        #expect(try KubernetesAccess.inPod(environment: [:], disk: self.disk) == nil)
        #expect(throws: KubernetesError.self, "There are no files") {
            try KubernetesAccess.inPod(environment: Self.pod, disk: self.disk)
        }
        for name in ["namespace", "ca.crt", "token"] {
            try self.write("/var/run/secrets/kubernetes.io/serviceaccount/\(name)", "x")
        }
        let environment = ["KUBERNETES_SERVICE_HOST": "fd00::1", "KUBERNETES_SERVICE_PORT": "443"]
        #expect(try KubernetesAccess.inPod(environment: environment, disk: self.disk)?.server == "https://[fd00::1]:443")
    }

    @Test("A port that is out of range fails the request")
    func portOutOfRange() async throws {
        for name in ["namespace", "ca.crt", "token"] {
            try self.write("/var/run/secrets/kubernetes.io/serviceaccount/\(name)", "x")
        }
        let environment = ["KUBERNETES_SERVICE_HOST": "127.0.0.1", "KUBERNETES_SERVICE_PORT": "99999"]
        let access = try #require(try KubernetesAccess.inPod(environment: environment, disk: self.disk))
        let error = await #expect(throws: KubernetesError.self) {
            _ = try await HTTPKubernetesConnection(access).send(KubernetesRequest("GET", "/version"))
        }
        #expect(error?.message == "the API server at https://127.0.0.1:99999: the URL's port must be a number from 1 to 65535")
    }

    @Test("A kubeconfig's certificates come from its data or from files beside it")
    func certificates() throws {
        try self.write("/home/me/.kube/me.key", "KEY")
        let text = self.config(
            user: "client-certificate-data: \(Base64.encode(Array("CERT".utf8))), client-key: me.key, token: t",
            cluster: ", certificate-authority-data: \(Base64.encode(Array("CA".utf8))), tls-server-name: kubernetes")
        let access = try self.access(text)
        #expect(access.server == "https://example.org:6443" && access.namespace == "shop")
        #expect(access.authorities == "CA" && access.serverName == "kubernetes" && !access.isUnverified)
        #expect(access.clientCertificate?.certificate == "CERT" && access.clientCertificate?.key == "KEY")
        #expect(try access.token(now: self.now) == "t")
    }

    @Test("A program's token counts until it ends, and is asked for anew after a refusal")
    func program() throws {
        let exec = "exec: {command: ./login, args: [a], env: [{name: X, value: z}], provideClusterInfo: true, apiVersion: v}"
        let access = try self.access(self.config(user: exec)) { program in
            #expect(program.command == ["/home/me/.kube/./login", "a"] && program.environment["X"] == "z")
            let info = try? Node.read(json: Array((program.environment["KUBERNETES_EXEC_INFO"] ?? "").utf8))
            #expect(info?["apiVersion"]?.string == "v" && info?["kind"]?.string == "ExecCredential")
            #expect(info?["spec"]?["cluster"]?["server"]?.string == "https://example.org:6443/")
            return #"{"status":{"token":"t","expirationTimestamp":"2027-01-15T08:10:00Z"}}"#
        }
        #expect(try access.token(now: self.now) == "t")
    }

    @Test("Of several files the first that says something counts; others may be missing")
    func severalFiles() throws {
        try self.write("/a/config", "current-context: two\nusers: [{name: u, user: {tokenFile: secret}}]")
        try self.write("/a/secret", "from a")
        try self.write("/b/config", self.config(user: "token: from b") + "\n")
        let environment = ["KUBECONFIG": "/a/config:/none:/b/config"]
        let access = try KubernetesAccess.kubeconfig(environment: environment, context: "main", disk: self.disk) { _ in [] }
        #expect(try access.token(now: self.now) == "from a")
        let error = #expect(throws: KubernetesError.self) {
            try KubernetesAccess.kubeconfig(environment: environment, context: nil, disk: self.disk) { _ in [] }
        }
        #expect(error?.message == #"/a/config:/none:/b/config: contexts has no "two"; there is main"#)
    }

    @Test(
        "What is not supported is refused, and not left out",
        arguments: ["auth-provider: {name: gcp}", "username: a, password: b", "token: t, as: somebody", "client-key: none.key"])
    func refused(user: String) {
        #expect(throws: KubernetesError.self) { try self.access(self.config(user: user)) }
    }

    @Test("Without a file one is told how to name one")
    func noFile() {
        let error = #expect(throws: KubernetesError.self) {
            try KubernetesAccess.kubeconfig(environment: ["HOME": "/home/you"], context: nil, disk: self.disk) { _ in [] }
        }
        #expect(error?.message.hasPrefix("/home/you/.kube/config: there is no such file") == true)
    }
}
