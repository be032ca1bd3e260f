internal import NIOHTTP1
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

@testable import Adoption
@testable internal import Commands
@testable import Domain

@Suite("release")
struct ReleaseCommandTests {
    private static let unit = MemberUnit(
        cluster: "orders", member: "orders-1", program: "/opt/my etcd/etcd",
        arguments: [
            "--name", "orders-1", "--data-dir", "/srv/100%/orders-1/data", "--initial-cluster-state", "new",
            "--listen-client-urls=http://127.0.0.1:1", "--strict-reconfig-check=true", "--client-cert-auth", "--log-outputs",
            "stderr",
        ],
        environment: ["ETCD_NAME": "older", "ETCD_UNSUPPORTED_ARCH": "arm64"], user: 1000, group: 100,
        dataDirectory: "/srv/100%/orders-1/data")

    @Test("Flags that a person wrote are read as etcd does, and a cluster is forced once at most")
    func takenOver() {
        var unit = Self.unit
        unit.arguments = [
            "-name", "a", "-force-new-cluster", "-enable-pprof", "-data-dir", "/d", "--quota-backend-bytes", "-1",
        ]
        unit.environment = [:]
        #expect(
            unit.settings == [
                "ETCD_ENABLE_PPROF": "true", "ETCD_QUOTA_BACKEND_BYTES": "-1", "ETCD_INITIAL_CLUSTER_STATE": "existing",
            ])
    }

    @Test("The environment has each flag of the process, and never begins a cluster")
    func environment() {
        #expect(
            Self.unit.environmentText == """
                ETCD_CLIENT_CERT_AUTH=true
                ETCD_INITIAL_CLUSTER_STATE=existing
                ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:1
                ETCD_LOG_OUTPUTS=stderr
                ETCD_STRICT_RECONFIG_CHECK=true
                ETCD_UNSUPPORTED_ARCH=arm64

                """)
    }

    @Test("The unit starts nothing without data, and is safe from systemd's own signs")
    func unitFile() {
        let lines = Self.unit.unitText.split(separator: "\n")
        #expect(lines.contains("AssertPathExists=/srv/100%%/orders-1/data/member/wal"))
        #expect(lines.contains(#"ExecStart="/opt/my etcd/etcd" --name orders-1 --data-dir /srv/100%%/orders-1/data"#))
        #expect(lines.contains("EnvironmentFile=/etc/etcd/etcd-orders-1.env") && lines.contains("User=1000"))
    }

    @Test("A native member keeps its subcommand and release")
    func native() {
        var unit = Self.unit
        unit.environment = [:]
        (unit.program, unit.arguments) = ("/usr/bin/quorate", ["member", "--etcd-version", "3.6", "--name", "orders-1"])
        #expect(unit.unitText.contains("ExecStart=/usr/bin/quorate member --etcd-version 3.6 --name orders-1\n"))
        #expect(unit.settings == ["ETCD_INITIAL_CLUSTER_STATE": "existing"])
    }

    /// Runs a command line against a controller that releases what it is told to, or does not know how.
    private static func run(
        _ words: [String], _ change: (inout EtcdCluster) -> Void = { _ in }, isOld: Bool = false
    ) async throws -> (status: CommandStatus, notes: String, out: String, patches: [String]) {
        var cluster = Samples.cluster()
        cluster.metadata.uid = "u1"
        change(&cluster)
        let stored = Mutex<EtcdCluster?>(cluster)
        let recorder = Recorder(waits: 1000)
        let directory = try TemporaryDirectory()
        var (status, patches) = (CommandStatus.failed, [String]())
        try await FakeController.run { request in
            stored.withLock { stored in
                guard let seen = stored else { return .status(404, "NotFound", "there is no etcdcluster orders") }
                if request.method == .PATCH, !isOld { stored = nil }
                return .ok(seen.json())
            }
        } _: { controller, address in
            status = await recorder.run(["release", "orders", "--directory", directory.path] + words, at: address)
            patches = controller.requests.filter { $0.method == .PATCH }.map(\.text)
        }
        return (status, recorder.notes, recorder.out, patches)
    }

    @Test("Without --approve it says what ends, and changes nothing")
    func proposal() async throws {
        let run = try await Self.run([])
        #expect(run.status == .unsafe && run.patches.isEmpty, "\(run.notes)")
        #expect(run.out.contains("orders-1") && run.out.contains("take snapshots"))
    }

    @Test("Members without a unit keep the cluster from being released")
    func elsewhere() async throws {
        let run = try await Self.run(["--approve"])
        #expect(run.status == .unsafe && run.patches.isEmpty && run.notes.contains("--elsewhere-done"), "\(run.notes)")
    }

    @Test("The controller is told which cluster is meant, by its uid")
    func order() async throws {
        let run = try await Self.run(["--approve", "--elsewhere-done"])
        #expect(run.status == .done && run.out.contains("etcdcluster/orders released"), "\(run.notes)")
        #expect(run.patches == [#"{"metadata":{"annotations":{"requests.quorate.dev/release":"u1"}}}"#])
        #expect(run.notes.contains("/orders.yaml"))
    }

    @Test("From a controller that does not know the order it is taken back")
    func earlierController() async throws {
        let run = try await Self.run(["--approve", "--elsewhere-done"], isOld: true)
        #expect(run.status == .failed && run.notes.contains("older than this command"), "\(run.notes)")
        #expect(run.patches.last == #"{"metadata":{"annotations":{"requests.quorate.dev/release":null}}}"#)
    }

    @Test("A cluster that is not whole is not released")
    func refused() async throws {
        #expect(try await Self.run([]) { $0.status.members[1].state = .unhealthy }.notes.contains("orders-2 is not ready"))
        #expect(try await Self.run([]) { $0.status.members = [] }.notes.contains("it has no members"))
        #expect(try await Self.run([]) { $0.metadata.deletionTimestamp = Samples.now }.notes.contains("being deleted"))
    }
}
