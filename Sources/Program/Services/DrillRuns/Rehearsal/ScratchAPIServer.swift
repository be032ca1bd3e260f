internal import AsyncHTTPClient
internal import Backups
internal import Client
internal import KubernetesStorage
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import NIOSSL
internal import Network
internal import Platform
internal import Runtimes

/// A kube-apiserver on loopback that serves a rehearsal's scratch cluster, and can reach nothing else.
///
/// It gets none of the stored flags, CAs or service account keys, so it has no credentials that production accepts. Its
/// connections to webhooks and aggregated APIs are routed to a proxy socket that does not exist.
struct ScratchAPIServer: Sendable {
    let program: String
    let etcdURL: String
    let tls: ScratchTLS
    let directory: String
    let contents: RestoredObjects
    private let token = (0..<4).map { _ in String(UInt64.random(in: .min ... .max), radix: 16) }.joined()

    private static let startTimeout: Duration = .seconds(300)
    private static let maxResponseBytes = 32 << 20

    /// Starts the server, lists every resource that the restored data has objects of, and stops it.
    func check(_ report: inout RehearsalReport) async throws {
        let behindKMS = Set(self.contents.decryption.unchecked.keys.compactMap(\.resource))
        let required = self.contents.counts.keys.filter { $0.kind != nil && !["secrets", "configmaps"].contains($0.plural) }
        guard behindKMS.isDisjoint(with: required.map(\.description)) else {
            return report.skipped.append(
                "kube-apiserver: built-in resources besides Secrets and ConfigMaps need the KMS plugin")
        }
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton).bind(host: "127.0.0.1", port: 0)
            .get()
        let port = listener.localAddress?.port ?? 0
        try await listener.close()
        let process = ScopedProcess()
        defer { process.stop() }
        try process.start(self.program, try self.arguments(port: port, process), in: self.directory, log: self.log)

        let trust = try TLSConfiguration.client(certificate: nil, key: nil, authorities: self.tls.authority)
        let http = HTTPClient.make(connectTimeout: .seconds(10), retriesConnection: false) {
            $0.tlsConfiguration = trust
        }
        let client = Client(http: http, url: "https://127.0.0.1:\(port)", token: self.token)
        do {
            try await self.awaitStart(of: process, client)
            try await self.count(except: behindKMS, client, &report)
        } catch {
            try? await http.shutdown()
            if error is CommandError { throw error }
            throw self.failure(process.exitDescription() ?? "did not respond (\(error))")
        }
        try? await http.shutdown()
    }

    private var log: String { "\(self.directory)/kube-apiserver.log" }

    private func arguments(port: Int, _ process: ScopedProcess) throws(RuntimeError) -> [String] {
        let connection = "{proxyProtocol: HTTPConnect, transport: {uds: {udsName: /dev/null/no-egress}}}"
        let egress = """
            apiVersion: apiserver.k8s.io/v1beta1
            kind: EgressSelectorConfiguration
            egressSelections:
            - {name: cluster, connection: \(connection)}
            - {name: controlplane, connection: \(connection)}
            """
        // kube-apiserver reads a public key from a certificate, but not from an ECDSA key in PKCS #8.
        let signingKey = self.tls.certificateFile
        let encryption = self.contents.decryption.configuration.withoutKMS
        var flags: [String: String] = [
            "etcd-servers": self.etcdURL, "etcd-cafile": self.tls.authorityFile, "etcd-certfile": self.tls.certificateFile,
            "etcd-keyfile": self.tls.certificateFile, "etcd-prefix": self.contents.prefix, "etcd-compaction-interval": "0",
            "bind-address": "127.0.0.1", "advertise-address": "127.0.0.1", "secure-port": "\(port)",
            "tls-cert-file": self.tls.certificateFile, "tls-private-key-file": self.tls.certificateFile,
            "anonymous-auth": "false", "authorization-mode": "RBAC", "profiling": "false",
            "service-account-issuer": "https://rehearsal.invalid", "service-account-key-file": signingKey,
            "service-account-signing-key-file": signingKey, "service-cluster-ip-range": "10.96.0.0/12",
            "endpoint-reconciler-type": "none", "enable-priority-and-fairness": "false",
            // An unreachable webhook would reject the server's own writes while it starts.
            "disable-admission-plugins": "MutatingAdmissionWebhook,ValidatingAdmissionWebhook",
            // Lists then read etcd page by page.
            "watch-cache": "false",
        ]
        flags["token-auth-file"] = try process.file("\(self.token),rehearsal,rehearsal,system:masters\n")
        flags["egress-selector-config-file"] = try process.file(egress)
        if !encryption.isEmpty { flags["encryption-provider-config"] = try process.file(encryption.yaml) }
        return flags.map { "--\($0.key)=\($0.value)" }.sorted()
    }

    /// Waits for `/livez`, which includes the startup hooks. `/readyz` never passes if Secrets need a KMS.
    private func awaitStart(of process: ScopedProcess, _ client: Client) async throws {
        let clock = SystemClock()
        let deadline = clock.uptime() + Self.startTimeout
        while (try? await client.get("/livez"))?.status != 200 {
            if let exit = process.exitDescription() { throw self.failure(exit) }
            guard clock.uptime() < deadline else { throw self.failure("did not start within \(Human.age(Self.startTimeout))") }
            try await clock.sleep(for: .milliseconds(200))
        }
    }

    private func failure(_ what: String) -> CommandError {
        let text = String(decoding: (try? RealDisk().bytes(of: self.log, limit: 16 << 20)) ?? [], as: UTF8.self)
        let lines = text.split(separator: "\n").suffix(5).map { "\n  \($0.prefix(400))" }.joined()
        return CommandError(
            .failed,
            "\(self.program) \(what). Use the kube-apiserver of the cluster's version."
                + (lines.isEmpty ? "" : " It logged:\(lines)"))
    }

    private func count(except behindKMS: Set<String>, _ client: Client, _ report: inout RehearsalReport) async throws {
        var served: [String: Int] = [:]
        for (resource, stored) in self.contents.counts.sorted(by: { $0.key.description < $1.key.description }) {
            let name = resource.description
            // Listing componentstatuses would probe the scheduler and the controller manager of this host.
            guard !behindKMS.contains(name), name != "componentstatuses" else { continue }
            let objects = "\(Human.count(stored, "object")) of \(name)"
            switch try await client.count(resource) {
            case .served(let count):
                // Other objects, such as events and leases, may expire while the server runs.
                guard name != "secrets" || count == stored else {
                    throw CommandError(.failed, "kube-apiserver serves \(count) of the \(stored) restored Secrets")
                }
                served[name] = count
            case .notServed: report.skipped.append("\(objects), which this kube-apiserver does not serve by default")
            case .failed(let message):
                let path = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/\(PercentEncoding.component(name))"
                guard try await client.get(path).body["spec"]?["conversion"]?["strategy"]?.string == "Webhook" else {
                    throw CommandError(.failed, "kube-apiserver cannot list the restored \(name): \(message)")
                }
                report.skipped.append("\(objects), which could not be listed without their conversion webhook")
            }
        }
        let version = try await client.get("/version").body["gitVersion"]?.string ?? "of an unknown version"
        let examples = ["namespaces", "nodes", "pods", "secrets"].compactMap { name in served[name].map { "\(name): \($0)" } }
        report.servedObjects = served
        report.checks.append(
            "kube-apiserver \(version) serves \(Human.count(served.values.reduce(0, +), "object")) of "
                + Human.count(served.count, "resource") + (examples.isEmpty ? "" : " (\(examples.joined(separator: ", ")))"))
    }

    private enum Listing {
        case served(Int)
        case notServed
        case failed(String)
    }

    private struct Client {
        let http: HTTPClient
        let url: String
        let token: String

        func get(_ path: String, accept: String = "application/json") async throws -> (status: UInt, body: Node) {
            var request = HTTPClientRequest(url: try HTTPClient.checked(self.url + path))
            request.headers = ["Authorization": "Bearer \(self.token)", "Accept": accept]
            let response = try await self.http.execute(request, timeout: .seconds(90))
            let bytes = Array(try await response.body.collect(upTo: ScratchAPIServer.maxResponseBytes).readableBytesView)
            var limits = Limits()
            limits.size = ScratchAPIServer.maxResponseBytes
            limits.depth = 128
            return (response.status.code, (try? Node.read(json: bytes, limits: limits)) ?? .null)
        }

        /// Tries each version of the group, because only the stored version of a custom resource needs no conversion.
        func count(_ resource: APIResource) async throws -> Listing {
            var bases = ["/api/v1"]
            if !resource.group.isEmpty {
                let group = "/apis/\(PercentEncoding.component(resource.group))"
                let versions = try await self.get(group).body["versions"]?.sequence ?? []
                bases = versions.compactMap { $0["version"]?.string }.map { "\(group)/\(PercentEncoding.component($0))" }
            }
            var result = Listing.notServed
            for base in bases {
                switch try await self.list("\(base)/\(PercentEncoding.component(resource.plural))") {
                case .served(let count): return .served(count)
                case .failed(let message): result = .failed(message)
                case .notServed: continue
                }
            }
            return result
        }

        /// Requests tables: the server decrypts and decodes every object, but sends none.
        private func list(_ path: String) async throws -> Listing {
            var (count, next) = (0, "")
            repeat {
                let (status, body) = try await self.get(
                    "\(path)?limit=500&includeObject=None&continue=\(PercentEncoding.component(next))",
                    accept: "application/json;as=Table;g=meta.k8s.io;v=v1")
                if status == 404 { return .notServed }
                guard status == 200, body["kind"]?.string == "Table" else {
                    return .failed(String((body["message"]?.string ?? "status \(status)").prefix(400)))
                }
                count += body["rows"]?.sequence?.count ?? 0
                next = body["metadata"]?["continue"]?.string ?? ""
            } while !next.isEmpty
            return .served(count)
        }
    }
}
