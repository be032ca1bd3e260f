internal import Resources
internal import Testing

@testable import Commands
@testable import Platform

@Suite("The systemd unit of a released member")
struct MemberUnitTests {
    private static let unit = MemberUnit(
        cluster: "orders", member: "orders-1", program: "/opt/my etcd/etcd",
        arguments: [
            "--name", "orders-1", "--data-dir", "/srv/100%/orders-1/data", "--initial-cluster-state", "new",
            "--listen-client-urls=http://127.0.0.1:1", "--strict-reconfig-check=true", "--client-cert-auth", "--log-outputs",
            "stderr",
        ],
        environment: ["ETCD_NAME": "older", "ETCD_UNSUPPORTED_ARCH": "arm64"], user: 1000, group: 100,
        dataDirectory: "/srv/100%/orders-1/data")

    @Test("A member that reaches its files through its working directory changes its user after it has entered that")
    func otherUser() {
        var unit = Self.unit
        unit.dataDirectory = "/q/orders-1/data"
        unit.arguments = ["--data-dir", unit.dataDirectory, "--data-dir=/srv/etcd"]
        #expect(unit.unitText.contains("User=1000") && unit.unitText.contains("--data-dir /q/orders-1/data --name"))
        unit.arguments[2] = "--data-dir=/proc/self/cwd/data"
        #expect(unit.unitText.contains("User=0") && unit.unitText.contains("setpriv --reuid=1000 --regid=100 --clear-groups"))
    }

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
}
