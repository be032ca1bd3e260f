internal import APIServer
internal import ArgumentParser
import ClusterState
import Controller
internal import EtcdWire
internal import Logging
internal import Network
internal import Resources
internal import StateStore
internal import TestSupport
internal import Testing

@testable import Client
@testable internal import Commands
@testable internal import Platform
@testable internal import Services

@Suite("A controller over TLS")
struct SecuredTests {
    /// Two authorities, whose files are there as long as the test.
    private let (own, other): (Papers, Papers)

    init() throws {
        (self.own, self.other) = (try Papers("own"), try Papers("other"))
    }

    @Test("Who shows a certificate by the right authority gets in; nobody else does, and each is told why")
    func whoGetsIn() async throws {
        try await Self.serve(self.own.server(hosts: ["127.0.0.1"])) { port in
            let address = "127.0.0.1:\(port)"
            #expect(try await Self.get(address, self.own.client("ann")).status == .done)
            #expect(try await Self.get("https://\(address)", self.own.client("ann")).status == .done)
            let unknown = try await Self.get(address, self.other.client("eve", trusting: self.own))
            #expect(unknown.status == .failed && unknown.notes.contains("certificate"), "\(unknown.notes)")
            let nobody = try await Self.get(address, TLSFiles(certificate: nil, key: nil, authorities: self.own.authorities))
            #expect(nobody.status == .failed && nobody.notes.contains("--cert"), "\(nobody.notes)")
            let doubting = try await Self.get(address, self.other.client("ann"))
            #expect(doubting.status == .failed && doubting.notes.contains("--cacert"), "\(doubting.notes)")
            let plain = try await Self.get("http://\(address)", nil)
            #expect(plain.status == .failed && plain.notes.contains("https://"), "\(plain.notes)")
        }
    }

    @Test("A controller whose certificate is for another host is not believed")
    func otherHost() async throws {
        try await Self.serve(self.own.server(hosts: ["ctl.example"])) { port in
            let response = try await Self.get("127.0.0.1:\(port)", self.own.client("ann"))
            #expect(response.status == .failed && response.notes.contains("other host names"), "\(response.notes)")
        }
    }

    @Test("A controller without TLS is told from one that is not there")
    func withoutTLS() async throws {
        try await FakeController.run { _ in
            .ok("{}")
        } _: { _, address in
            let response = try await Self.get(
                "https" + address.description.dropFirst("http".count),
                TLSFiles(certificate: nil, key: nil, authorities: self.own.authorities))
            #expect(response.status == .failed && response.notes.contains("does not use TLS"), "\(response.notes)")
        }
    }

    @Test("Files that change are used for new connections, by both sides")
    func reload() async throws {
        let (server, client) = (try self.own.server(hosts: ["127.0.0.1"]), try self.own.client("ann"))
        let identity = try ClientIdentity(client) { _ in }
        let before = identity.credentials
        try await Self.serve(server) { port in
            #expect(try await Self.get("127.0.0.1:\(port)", client).status == .done)
            try self.other.replace(server, by: self.other.server(hosts: ["127.0.0.1"]))
            try self.other.replace(client, by: self.other.client("ann"))
            try await poll("the new certificates are used") {
                try await Self.get("127.0.0.1:\(port)", client).status == .done ? () : nil
            }
            try await poll("and shown to the store") { identity.credentials != before ? () : nil }
        }
    }

    @Test(
        "The store is asked over TLS; a wrong authority and a missing certificate are told",
        .enabled(if: EtcdVersion.v35.isEnabled))
    func store() async throws {
        let (etcd, url) = try await self.etcd()
        defer { etcd.kill() }
        let connector = GRPCConnector()
        func refusal(_ files: TLSFiles) async throws -> String {
            let store = TLSEtcdStore(
                endpoints: [url], timeout: .seconds(30), identity: try ClientIdentity(files) { _ in }, connector: connector)
            do throws(EtcdError) {
                _ = try await store.put(PutRequest(key: [1], value: [2]))
                return try await store.range(RangeRequest(key: [1])).kvs.first?.value == [2] ? "" : "nothing was stored"
            } catch {
                return error.description
            }
        }
        #expect(try await refusal(self.own.client("ann")) == "")
        #expect(try await refusal(self.other.client("ann")).contains("not among the trusted CAs"))
        let unknown = try await refusal(self.other.client("eve", trusting: self.own))
        #expect(unknown.contains("certificate"), "\(unknown)")
        await connector.close()
    }

    /// Started, with TLS at the address that comes with it.
    private func etcd() async throws -> (EtcdProcess, url: String) {
        let (server, ports) = (try self.own.server(hosts: ["127.0.0.1"]), try Loopback.freePorts(3))
        let url = "https://127.0.0.1:\(ports[2])"
        let etcd = try EtcdProcess(
            try EtcdBinary.find(.v35), name: "m1", ports: Array(ports[..<2]),
            extra: [
                "--listen-client-urls=http://127.0.0.1:\(ports[0]),\(url)", "--client-cert-auth",
                "--cert-file=\(server.certificate ?? "")", "--key-file=\(server.key ?? "")",
                "--trusted-ca-file=\(self.own.authorities)",
            ])
        try etcd.start()
        try await etcd.waitUntilHealthy()
        return (etcd, url)
    }

    @Test("Members' metrics are read over TLS, users or not", .enabled(if: EtcdVersion.v35.isEnabled))
    func metrics() async throws {
        let (etcd, url) = try await self.etcd()
        defer { etcd.kill() }
        try await etcd.etcdctl("user", "add", "root:secret")
        try await etcd.etcdctl("auth", "enable")
        func figures(_ url: String, _ files: TLSFiles?) async throws -> MemberMetrics? {
            let shown = try files.map { try ClientIdentity($0) { _ in }.credentials }
            let text = await HTTPMetricsReader().metrics(at: url, as: shown)
            return text.map { MemberMetrics(metrics: $0, at: Timestamp(seconds: 1)) }
        }
        for found in [try await figures(url, self.own.client("ann")), try await figures(etcd.clientURL, nil)] {
            let figures = try #require(found)
            #expect(figures.quotaBytes == 2_147_483_648 && figures.databaseBytes ?? 0 > 0 && figures.leaderChanges == 1)
            #expect(figures.logSyncs?.count ?? 0 > 0 && figures.backendCommits?.quantile(0.99) ?? 0 > 0)
            let others = [
                figures.lateHeartbeats, figures.failedProposals, figures.pendingProposals, figures.slowApplies,
                figures.slowReads, figures.databaseBytesInUse, figures.cpuSeconds, figures.residentBytes,
            ]
            #expect(others.allSatisfy { $0 != nil }, "\(others)")
        }
        #expect(try await figures(url, self.other.client("ann")) == nil)
        #expect(try await figures(url, nil) == nil)
    }

    @Test("A file that cannot be used is named")
    func unusable() throws {
        let client = try self.own.client("ann")
        for (files, word) in [
            (TLSFiles(certificate: nil, key: nil, authorities: "/nowhere/ca.crt"), "/nowhere/ca.crt"),
            (TLSFiles(certificate: self.own.authorities, key: self.own.authorities, authorities: nil), "no private key"),
            (
                TLSFiles(certificate: client.certificate, key: try self.own.client("bob").key, authorities: nil),
                "is not the key"
            ),
        ] {
            let error = #expect(throws: CommandError.self) { try ClientIdentity(files) { _ in } }
            #expect(error?.message.contains(word) == true, "\(error?.message ?? "")")
        }
    }

    @Test(
        "Flags that would leave a door open, or have no use, are refused",
        arguments: [
            ("--listen 0.0.0.0:7300", "--client-ca-file"),
            ("--listen 0.0.0.0:7300 --tls-cert-file a --tls-private-key-file a", "given together"),
            ("--listen unix:/run/q.sock --tls-cert-file a --tls-private-key-file a --client-ca-file a", "HOST:PORT"),
            ("--store http://127.0.0.1:2379 --store-cert a", "https"),
            ("--store https://127.0.0.1:2379 --store-key a", "--store-cert"),
        ])
    func refusedFlags(line: String, word: String) throws {
        let error = #expect(throws: (any Error).self) {
            try Quorate.parseAsRoot(["run"] + line.split(separator: " ").map(String.init))
        }
        let ending = Entry.ending(of: try #require(error))
        #expect(ending.status == .usage && ending.text.contains(word), "\(ending.text)")
    }

    @Test("Flags that make an address safe")
    func takenFlags() throws {
        let line = "run --listen 0.0.0.0:7300 --tls-cert-file a --tls-private-key-file b --client-ca-file c"
        #expect(try Quorate.parseAsRoot(line.split(separator: " ").map(String.init)) is Run)
    }

    // MARK: Both sides

    private static func serve(_ files: TLSFiles, _ body: (_ port: Int) async throws -> Void) async throws {
        let store = try await EmbeddedStore.open(directory: "/store", disk: SimulatedDisk(seed: 1))
        let (addresses, source) = AsyncStream.makeStream(of: ListenAddress.self)
        let security = try ServerSecurity(.init(files: files, requiresCertificate: true), disk: RealDisk()) { _ in }
        let console = APIService(
            store: store, metrics: MetricsRegistry(), planner: NoPlans(), readiness: { [] },
            listen: try ListenAddress("127.0.0.1:0"), security: security,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        ) { source.yield($0) }
        let running = Task { try await console.run() }
        guard case .tcp(_, let port)? = await addresses.first(where: { _ in true }) else { return }
        var failure: (any Error)?
        do { try await body(port) } catch { failure = error }
        running.cancel()
        _ = await running.result
        try await store.close()
        if let failure { throw failure }
    }

    /// What `quorate get ec` says.
    private static func get(_ server: String, _ files: TLSFiles?) async throws -> (status: CommandStatus, notes: String) {
        let recorder = Recorder()
        let status = await recorder.run(["get", "ec"], at: try ServerAddress(server, as: files))
        return (status, recorder.notes)
    }
}

private struct NoPlans: PlanProvider {
    func plan(for cluster: EtcdCluster, proposed: EtcdClusterSpec?) async throws -> Plan {
        Plan(steps: [], blocked: [], summary: "")
    }
}

/// An authority, and files with what it issues.
private struct Papers {
    private let directory: TemporaryDirectory
    private let authority: Authority
    private static let disk = RealDisk()

    init(_ name: String) throws {
        let now = SystemClock().now()
        self.directory = try TemporaryDirectory()
        self.authority = try Authority(name: name, now: now, ends: now + .seconds(3600))
        try Self.write(self.authority.certificate, to: self.authorities)
    }

    var authorities: String { "\(self.directory.path)/ca.crt" }

    func server(hosts: [String]) throws -> TLSFiles {
        try self.files("server", hosts: hosts, trusting: self)
    }

    func client(_ name: String, trusting server: Papers? = nil) throws -> TLSFiles {
        try self.files(name, hosts: [], trusting: server ?? self)
    }

    /// Puts the files of another authority in place.
    func replace(_ old: TLSFiles, by new: TLSFiles) throws {
        for (old, new) in [(old.certificate, new.certificate), (old.authorities, new.authorities)] {
            try Self.write(TemporaryDirectory.readText(try #require(new)), to: try #require(old))
        }
    }

    private func files(_ name: String, hosts: [String], trusting other: Papers) throws -> TLSFiles {
        let now = SystemClock().now()
        let path = "\(self.directory.path)/\(name).pem"
        try Self.write(
            self.authority.issue(
                .init(name: name, hosts: hosts, isServer: !hosts.isEmpty, ends: now + .seconds(3600)), now: now), to: path)
        return TLSFiles(certificate: path, key: path, authorities: other.authorities)
    }

    private static func write(_ text: String, to path: String) throws {
        let file = try self.disk.open("\(path).new", .create)
        try file.truncate(to: 0)
        try file.write(Array(text.utf8), at: 0)
        try file.close()
        try self.disk.rename("\(path).new", to: path)
    }
}
