internal import ArgumentParser
internal import CLITestSupport
internal import NIOHTTP1
internal import Resources
internal import TestSupport
internal import Testing

@testable import Client
@testable internal import Commands
@testable import KubernetesClient
@testable import KubernetesOperator
@testable internal import Platform

/// Commands that ask an operator by way of an API server.
@Suite("Commands with --kubernetes")
struct ServiceProxyClientTests {
    private static let secret = "/api/v1/namespaces/quorate-system/secrets/quorate-console"
    private static let proxy = "/api/v1/namespaces/quorate-system/services/quorate:7300/proxy"

    /// An API server with an operator that has one cluster in `shop`.
    private static func answer(_ request: FakeRequest) -> FakeAnswer {
        switch request.path {
        case self.secret: return .ok(#"{"kind":"Secret","data":{"key":"\#(Base64.encode(Array("k1".utf8)))"}}"#)
        case "\(self.proxy)/apis/quorate.dev/v1alpha1/namespaces/shop/etcdclusters":
            var cluster = Samples.cluster()
            cluster.metadata.namespace = "shop"
            return .ok(#"{"kind":"List","metadata":{},"items":[\#(String(decoding: cluster.json(), as: UTF8.self))]}"#)
        default: return .status(404, "NotFound", "there is no \(request.path)")
        }
    }

    private static func kubeconfig(_ server: String, user: String) throws -> TemporaryFile {
        try TemporaryFile(
            """
            apiVersion: v1
            kind: Config
            current-context: test
            contexts: [{name: test, context: {cluster: here, user: ann, namespace: shop}}]
            clusters: [{name: here, cluster: {server: "\(server)"}}]
            users: [{name: ann, user: \(user)}]
            """)
    }

    private static func run(
        user: String, _ arguments: [String], _ response: @escaping FakeController.Answer = Self.answer
    ) async throws -> (status: CommandStatus, out: String, notes: String, requests: [FakeRequest]) {
        let recorder = Recorder()
        var (status, requests) = (CommandStatus.failed, [FakeRequest]())
        try await FakeController.run(response) { server, address in
            let file = try Self.kubeconfig(address.description, user: user)
            defer { file.remove() }
            let place = try ServerOptions.parse(["--kubernetes", "--kubeconfig", file.path])
            status = await recorder.run(arguments, at: try place.address())
            requests = server.requests
        }
        return (status, recorder.out, recorder.notes, requests)
    }

    @Test(
        "Without an operator, they say that statuses are stale, and since when",
        arguments: [
            "no endpoints available for service quorate", "error trying to reach service: timeout", "the store is full",
        ])
    func withoutOperator(message: String) async throws {
        let end = try await Self.run(user: "{token: t1}", ["get", "ec"]) { request in
            if request.path.hasSuffix("/leases/quorate") {
                return .ok(#"{"spec":{"renewTime":"2026-01-02T03:04:05.000006Z"}}"#)
            }
            return request.path.hasPrefix(Self.proxy) ? .status(503, "ServiceUnavailable", message) : Self.answer(request)
        }
        #expect(end.status == .failed && end.notes.contains(message))
        let isExplained = end.notes.contains("every status is stale") && end.notes.contains("2026-01-02T03:04:05Z")
        #expect(isExplained == (message != "the store is full"), "\(end.notes)")
    }

    @Test("They go through the service proxy, as the kubeconfig's user, in its namespace, with the console's key")
    func proxied() async throws {
        let end = try await Self.run(user: "{token: t1}", ["get", "ec", "-o", "name"])
        #expect(end.status == .done && end.out == "etcdcluster/orders\n", "\(end.notes)")
        #expect(
            end.requests.map(\.path) == [
                Self.secret, "/api/v1/namespaces/quorate-system/services?labelSelector=app.kubernetes.io%2Fname%3Dquorate",
                "\(Self.proxy)/apis/quorate.dev/v1alpha1/namespaces/shop/etcdclusters",
            ])
        #expect(end.requests.allSatisfy { $0.headers["authorization"] == ["Bearer t1"] })
        #expect(end.requests.last?.headers["x-quorate-key"] == ["k1"])
        let other = try await Self.run(user: "{token: t1}", ["get", "ec", "-n", "other"])
        #expect(other.requests.last?.path == "\(Self.proxy)/apis/quorate.dev/v1alpha1/namespaces/other/etcdclusters")
    }

    @Test("A program gives credentials, and no shell reads its arguments", arguments: ["v1", "v1beta1"])
    func program(version: String) async throws {
        let credentials =
            #"{"apiVersion":"client.authentication.k8s.io/\#(version)","kind":"ExecCredential","status":{"token":"%s"}}"#
        let user = """
            {exec: {apiVersion: client.authentication.k8s.io/\(version), command: printf, \
            args: ['\(credentials)', '$(id)'], interactiveMode: Never}}
            """
        let end = try await Self.run(user: user, ["get", "ec", "-o", "name"])
        #expect(end.status == .done, "\(end.notes)")
        #expect(end.requests.allSatisfy { $0.headers["authorization"] == ["Bearer $(id)"] })
    }

    @Test(
        "A program that is missing or fails is named",
        arguments: [("quorate-no-such-program", "PATH"), ("false", "code 1")])
    func failingProgram(command: String, word: String) async throws {
        let user = "{exec: {apiVersion: client.authentication.k8s.io/v1, command: '\(command)', interactiveMode: Never}}"
        let end = try await Self.run(user: user, ["get", "ec"])
        #expect(end.status != .done && end.notes.contains(command) && end.notes.contains(word), "\(end.notes)")
        #expect(end.requests.isEmpty)
    }

    @Test("Without an operator, and without the right, it is said what to do")
    func refusals() async throws {
        let absent = try await Self.run(user: "{token: t1}", ["get", "ec"]) { _ in .status(404, "NotFound", "not found") }
        #expect(absent.status == .failed && absent.notes.contains("kubectl apply -f manifests/install.yaml"), "\(absent.notes)")
        let forbidden = try await Self.run(user: "{token: t1}", ["get", "ec"]) { _ in .status(403, "Forbidden", "ann may not") }
        #expect(forbidden.status == .unsafe && forbidden.notes.contains("services/proxy"), "\(forbidden.notes)")
    }

    @Test("Only a request with a body asks the API server to close the connection")
    func connectionReuse() async throws {
        let post = try await Self.run(user: "{token: t1}", ["objects", "usage", "--cluster", "orders"]).requests.last
        #expect(post?.method == .POST && post?.headers["connection"] == ["close"])
        let list = try await Self.run(user: "{token: t1}", ["get", "ec"]).requests.last
        #expect(list?.headers["connection"] == [])
    }

    @Test(
        "A truncated response is reported as a lost connection, with its possible effect",
        arguments: [
            ("get ec", "it closed the connection"),
            ("objects undelete ns/store --cluster orders", "was lost\n"),
            ("objects undelete ns/store --cluster orders --approve", "was lost, possibly after some writes"),
            ("restore orders --prefix /a --to-revision 5", "was lost; nothing was written"),
            ("restore orders --prefix /a --to-revision 5 --approve", "was lost; run the same command"),
        ])
    func truncatedResponse(command: String, message: String) async throws {
        let end = try await Self.run(user: "{token: t1}", command.split(separator: " ").map(String.init)) {
            $0.path.hasPrefix(Self.proxy) ? FakeAnswer(isTruncated: true) : Self.answer($0)
        }
        #expect(end.status == .failed && end.notes.contains(message), "\(end.notes)")
    }

    @Test("A watch lists again after a proxy closes its connection")
    func truncatedWatch() async throws {
        let end = try await Self.run(user: "{token: t1}", ["get", "ec", "--watch"]) {
            $0.path.contains("watch=true") ? FakeAnswer(isTruncated: true) : Self.answer($0)
        }
        #expect(end.requests.count { $0.path.hasSuffix("/etcdclusters") } > 1, "\(end.notes)")
    }

    // MARK: The command line

    @Test("Options may stand before the command")
    func order() {
        func ordered(_ line: String) -> String {
            KubectlAliases.ordered(line.split(separator: " ").map(String.init)).joined(separator: " ")
        }
        #expect(ordered("--kubernetes -n shop get ec") == "get ec --kubernetes -n shop")
        #expect(ordered("--context=prod delete -- ec/a") == "delete --context=prod -- ec/a")
        #expect(ordered("--version") == "--version")
        #expect(ordered("-n shop") == "-n shop")
        #expect(ordered("get ec -n shop") == "get ec -n shop")
    }

    @Test("Commands that are printed can be typed as they stand")
    func caller() throws {
        #expect(Caller.isPlugin("/usr/local/bin/kubectl-quorate") && !Caller.isPlugin("quorate"))
        let options = try ServerOptions.parse(["--kubernetes", "--context", "prod", "-n", "shop"])
        let text = "do:  quorate restore orders --approve x\n`quorate get es`, quorate version, /etc/quorate get"
        #expect(
            options.caller(isPlugin: false).adapt(text) == """
                do:  quorate --kubernetes --context prod -n shop restore orders --approve x
                `quorate --kubernetes --context prod -n shop get es`, quorate version, /etc/quorate get
                """)
        #expect(try ServerOptions.parse([]).caller(isPlugin: true).adapt("quorate get ec") == "kubectl quorate get ec")
        #expect(try ServerOptions.parse([]).caller(isPlugin: false).adapt(text) == text)
        let inNamespace = try ServerOptions.parse(["-n", "shop"]).caller(isPlugin: false)
        #expect(inNamespace.adapt("quorate restore orders") == "quorate -n shop restore orders")
        let elsewhere = try ServerOptions.parse(["--server", "unix:/a b.sock"]).caller(isPlugin: false, isSudo: false)
        #expect(elsewhere.adapt("quorate restore orders") == "quorate --server 'unix:/a b.sock' restore orders")
        #expect(Caller.isProgram(of: "/usr/bin/quorate get ec") && !Caller.isProgram(of: "/bin/bash -c /usr/bin/quorate"))
        #expect(
            try ServerOptions.parse([]).caller(isPlugin: false, isSudo: true).adapt("quorate get ec; sudo quorate get es")
                == "sudo quorate get ec; sudo quorate get es")
        #expect(try ServerOptions.parse([]).address(isPlugin: true).place?.namespace == "quorate-system")
        #expect(try ServerOptions.parse(["--server", "127.0.0.1:7300"]).address(isPlugin: true).place == nil)
    }

    @Test(
        "What does not go together is refused, and the way that works is named",
        arguments: [
            ("get ec --kubernetes --server 127.0.0.1:7300", "--server"), ("get ec --context prod", "--kubernetes"),
            ("run --kubernetes specs/orders.yaml", "kubectl apply -f specs/orders.yaml"),
            ("run --kubernetes --store http://127.0.0.1:2379", "--store"), ("run --namespace shop", "--kubernetes"),
            ("run --workers 0", "--workers"), ("run --kube-api-qps 50", "--kubernetes"),
            ("run --kubernetes --kube-api-qps 0", "--kube-api-qps"),
            ("run --kubernetes --disk-quota lots", "--disk-quota"), ("run --disk-quota 1Gi", "--kubernetes"),
            ("run --kubernetes --disk-quota-percent 101", "--disk-quota-percent"),
            ("restore orders --kubernetes --from backups/a.snapshot", "URI"),
        ])
    func refused(line: String, word: String) throws {
        let error = #expect(throws: (any Error).self) {
            try Quorate.parseAsRoot(line.split(separator: " ").map(String.init))
        }
        let ending = Entry.ending(of: try #require(error))
        #expect(ending.status == .usage && ending.text.contains(word), "\(ending.text)")
    }

    @Test(
        "What does is taken",
        arguments: [
            "run --kubernetes --listen 0.0.0.0:7300", "run --kubernetes --kubeconfig a --context b --namespace c",
            "snapshot orders --kubernetes -n shop", "restore orders --kubernetes --from s3://b/a.snapshot",
            "certificates client orders -n shop --kubernetes --operator-namespace etcd",
        ])
    func taken(line: String) throws {
        _ = try Quorate.parseAsRoot(line.split(separator: " ").map(String.init))
    }

    @Test("In a pod the console listens where its service finds it")
    func listening() throws {
        let options = try KubernetesRunOptions.parse(["--kubernetes"])
        #expect(options.listenAddress(apiServer: "10.96.0.1") == "0.0.0.0:7300")
        #expect(options.listenAddress(apiServer: "fd00::1") == "[::]:7300")
        #expect(options.listenAddress(apiServer: nil) == nil)
        #expect(try KubernetesRunOptions.parse([]).listenAddress(apiServer: "10.96.0.1") == nil)
    }
}
