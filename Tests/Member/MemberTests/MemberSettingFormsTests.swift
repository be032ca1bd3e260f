import Member
import MemberCore
import Platform
import TestSupport
import Testing

@Suite("The forms in which a member's settings are taken")
struct MemberSettingFormsTests {
    private func settings(
        _ arguments: [String] = [], environment: [String: String] = [:], file: String = ""
    ) throws(MemberConfigurationError) -> MemberSettings {
        let flags = file.isEmpty ? arguments : arguments + ["--config-file=etcd.yaml"]
        return try MemberSettings(arguments: flags, environment: environment) { (_) throws(DiskError) in Array(file.utf8) }
    }

    private func problems(
        _ arguments: [String] = [], environment: [String: String] = [:], file: String = ""
    ) -> [String] {
        do throws(MemberConfigurationError) {
            _ = try self.settings(arguments, environment: environment, file: file)
            return []
        } catch {
            return error.problems
        }
    }

    /// Flags of etcd 3.4 to 3.6 with a value that each of them takes, most of them its default.
    private static let flags = """
        advertise-client-urls=http://localhost:2379 auth-token=simple auth-token-ttl=300 auto-compaction-mode=periodic
        auto-compaction-retention=0 backend-batch-interval=100ms backend-batch-limit=0 backend-bbolt-freelist-type=map
        bcrypt-cost=10 bootstrap-defrag-threshold-megabytes=0 cert-file= cipher-suites= client-cert-allowed-hostname=
        client-cert-file= client-crl-file= client-key-file= compact-hash-check-time=1m compaction-batch-limit=1000
        compaction-sleep-interval=10ms corrupt-check-time=0s cors=* data-dir= discovery= discovery-cacert= discovery-cert=
        discovery-dial-timeout=2s discovery-endpoints= discovery-fallback=exit discovery-keepalive-time=2s
        discovery-keepalive-timeout=6s discovery-key= discovery-password= discovery-proxy= discovery-request-timeout=5s
        discovery-srv= discovery-srv-name= discovery-token= discovery-user= distributed-tracing-address=localhost:4317
        distributed-tracing-instance-id= distributed-tracing-sampling-rate=0 distributed-tracing-service-name=etcd
        election-timeout=1000 experimental-backend-bbolt-freelist-type=map
        experimental-bootstrap-defrag-threshold-megabytes=0 experimental-compact-hash-check-time=1m
        experimental-compaction-batch-limit=1000 experimental-compaction-sleep-interval=10ms
        experimental-corrupt-check-time=0s experimental-distributed-tracing-address=localhost:4317
        experimental-distributed-tracing-instance-id= experimental-distributed-tracing-sampling-rate=0
        experimental-distributed-tracing-service-name=etcd experimental-downgrade-check-time=5s experimental-enable-v2v3=
        experimental-snapshot-catchup-entries=5000 experimental-warning-apply-duration=100ms
        experimental-warning-unary-request-duration=300ms experimental-watch-progress-notify-interval=10m feature-gates=
        grpc-keepalive-interval=2h grpc-keepalive-min-time=5s grpc-keepalive-timeout=20s heartbeat-interval=100
        host-whitelist=* initial-advertise-peer-urls=http://localhost:2380 initial-cluster=default=http://localhost:2380
        initial-cluster-state=new initial-cluster-token=etcd-cluster key-file= listen-client-http-urls= listen-metrics-urls=
        listen-peer-urls=http://localhost:2380 log-format=json log-level=info log-output=default log-outputs=default
        log-package-levels= log-rotation-config-json={} logger=zap max-concurrent-streams=4294967295 max-learners=1
        max-request-bytes=1572864 max-snapshots=5 max-txn-ops=128 max-wals=5 metrics=basic name=default peer-cert-allowed-cn=
        peer-cert-allowed-hostname= peer-cert-file= peer-client-cert-file= peer-client-key-file= peer-crl-file= peer-key-file=
        peer-trusted-ca-file= proxy=off proxy-dial-timeout=1000 proxy-failure-wait=5000 proxy-read-timeout=0
        proxy-refresh-interval=30000 proxy-write-timeout=5000 quota-backend-bytes=0 raft-read-timeout=5s raft-write-timeout=5s
        self-signed-cert-validity=1 snapshot-catchup-entries=5000 snapshot-count=100000 tls-max-version= tls-min-version=TLS1.2
        trusted-ca-file= v2-deprecation=not-yet wal-dir= warning-apply-duration=100ms warning-unary-request-duration=300ms
        watch-progress-notify-interval=10m downgrade-check-time=5s
        """.split { $0.isWhitespace }.map(String.init)

    /// Those that may stand alone.
    private static let switches = """
        auto-tls client-cert-auth debug discovery-insecure-skip-tls-verify discovery-insecure-transport
        enable-distributed-tracing enable-grpc-gateway enable-log-rotation enable-pprof
        experimental-compact-hash-check-enabled experimental-enable-distributed-tracing experimental-enable-lease-checkpoint
        experimental-initial-corrupt-check experimental-memory-mlock experimental-peer-skip-client-san-verification
        experimental-stop-grpc-service-on-defrag experimental-txn-mode-write-with-shared-buffer initial-election-tick-advance
        memory-mlock next-cluster-version-compatible peer-auto-tls peer-client-cert-auth peer-skip-client-san-verification
        pre-vote socket-reuse-address socket-reuse-port strict-reconfig-check unsafe-no-fsync
        """.split { $0.isWhitespace }.map(String.init)

    @Test("Every flag of etcd is taken, and the one behind it too")
    func all() {
        for flag in Self.flags { #expect(self.problems(["--" + flag]) == [], "\(flag)") }
        for flag in Self.switches {
            for form in [flag, flag + "=true", flag + "=0", flag + "=F"] {
                let found = try? self.settings(["--" + form, "--name", "next"])
                #expect(found?.configuration.name == "next", "\(form)")
            }
        }
        for flag in ["enable-v2", "force-new-cluster", "experimental-enable-lease-checkpoint-persist"] {
            #expect(self.problems(["--\(flag)=false"]) == [] && self.problems(["--\(flag)"]).count == 1, "\(flag)")
        }
    }

    @Test("Values as Go reads them")
    func values() throws {
        let it = try self.settings([
            "--snapshot-count=0x10", "--max-txn-ops", "1_000", "--quota-backend-bytes=-1", "--heartbeat-interval=+50",
            "--grpc-keepalive-interval=1h.5m", "--grpc-keepalive-min-time=-5s", "--corrupt-check-time=1500µs",
            "--max-concurrent-streams=0", "--log-level=WARN", "--name=a", "--name=b",
        ]).configuration
        #expect(it.snapshotCount == 16 && it.maximumTxnOps == 1000 && it.quotaBytes == -1)
        #expect(it.heartbeatInterval == .milliseconds(50) && it.keepalive.interval == .seconds(3630))
        #expect(it.keepalive.minimumInterval == .zero && it.corruptCheckTime == .microseconds(1500))
        #expect(it.maximumConcurrentStreams == 100_000 && it.logLevel == "warn" && it.name == "b")
        for wrong in ["08", "--1", "1.5", "", "0x", "9223372036854775808", "-"] {
            #expect(self.problems(["--snapshot-count=" + wrong]).count == 1, "\(wrong)")
        }
        for wrong in ["5", "s", "1.2.3s", "5 s", ".s", "", "99999999h"] {
            #expect(self.problems(["--corrupt-check-time=" + wrong]).count == 1, "\(wrong)")
        }
    }

    @Test("Lists with blanks, with one URL twice, and empty")
    func lists() throws {
        let urls = "http://127.0.0.1:1, http://127.0.0.1:2 ,http://127.0.0.1:1"
        let it = try self.settings([
            "--listen-client-urls", urls, "--advertise-client-urls", urls, "--listen-metrics-urls=",
            "--initial-cluster=default=http://localhost:2380, b=http://127.0.0.1:3", "--peer-cert-allowed-cn=a b, c",
        ]).configuration
        #expect(it.listenClientURLs == ["http://127.0.0.1:1", "http://127.0.0.1:2"])
        #expect(it.advertiseClientURLs == it.listenClientURLs && it.listenMetricsURLs == [])
        #expect(it.initialCluster.map(\.name) == ["default", "b"] && it.peerSecurity.allowedNames == ["a b", "c"])
        #expect(try self.settings(["--listen-peer-urls="]).configuration.listenPeerURLs == ["http://localhost:2380"])
    }

    @Test("Empty variables are as if they were not there")
    func empty() throws {
        var environment: [String: String] = [:]
        for name in MemberSettings.variables { environment[name] = "" }
        #expect(environment["ETCD_CONFIG_FILE"] == "" && environment.count > 100)
        #expect(try self.settings(environment: environment) == self.settings())
        let wrong = self.problems(environment: ["ETCD_PRE_VOTE": "maybe"])
        #expect(wrong == ["ETCD_PRE_VOTE: 'maybe' should be true or false"])
    }

    @Test("The file of a distribution: lists, sections, and durations in nanoseconds")
    func distribution() throws {
        let settings = try self.settings(
            file: """
                name: server-1
                listen-client-urls: http://127.0.0.1:2379, http://10.1.0.1:2379
                advertise-client-urls: http://10.1.0.1:2379
                listen-client-http-urls: http://127.0.0.1:2382
                experimental-watch-progress-notify-interval: 5000000000
                grpc-keepalive-min-time: 3s
                wal-dir:
                log-outputs:
                - stderr
                cipher-suites: [TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384]
                socket-options:
                  reuse-port: true
                debug: false
                client-transport-security:
                  allowed-cn: [ann, bob]
                setting-of-a-later-release: 5
                """)
        let it = settings.configuration
        #expect(it.watchProgressInterval == .seconds(5) && it.keepalive.minimumInterval == .seconds(3))
        #expect(it.listenClientHTTPURLs == ["http://127.0.0.1:2382"] && it.listenClientURLs.count == 2)
        #expect(it.cipherSuites.count == 2 && it.clientSecurity.allowedNames == ["ann", "bob"] && it.walDirectory == "")
        #expect(
            settings.remarks == [
                "without effect here: log-outputs, socket-options",
                "not settings of etcd, and ignored: setting-of-a-later-release",
            ])
    }

    @Test("A slip in the file is refused, and under security all that is unknown")
    func slips() {
        let file = "client-transport-security:\n  client-cert-aut: true\n  ca-file: a.pem\n  other: 1\nlisten-client-url: x\n"
        #expect(
            self.problems(file: file) == [
                "etcd.yaml:2:20: client-cert-aut: there is no such setting; did you mean client-cert-auth?",
                "etcd.yaml:3:12: ca-file: there is no such setting; did you mean trusted-ca-file?",
                "etcd.yaml:4:10: other: there is no such setting",
                "etcd.yaml:5:20: listen-client-url: there is no such setting; did you mean listen-client-urls?",
            ])
        #expect(self.problems(["--pre-vote", "false"]) == ["--pre-vote false: should be --pre-vote=false"])
    }

    @Test("Clients are never sent where nobody listens")
    func advertised() throws {
        let listening = "http://10.0.0.1:12379"
        for found in [
            self.problems(["--listen-client-urls", listening]),
            self.problems(environment: ["ETCD_LISTEN_CLIENT_URLS": listening, "ETCD_ADVERTISE_CLIENT_URLS": ""]),
        ] {
            #expect(found.count == 1 && found[0].hasPrefix("--advertise-client-urls: is needed"), "\(found)")
        }
        let one = try self.settings(file: "listen-client-urls: \(listening)\n")
        #expect(one.configuration.advertiseClientURLs == [listening] && one.remarks.isEmpty)
        let all = try self.settings(file: "listen-client-urls: http://0.0.0.0:12379\nlisten-peer-urls: http://[::]:12380\n")
        #expect(all.configuration.advertiseClientURLs == ["http://localhost:12379"] && all.remarks.count == 1)
        #expect(all.configuration.initialAdvertisePeerURLs == ["http://localhost:12380"])
        let shared = self.problems([
            "--listen-client-urls", listening, "--advertise-client-urls", listening, "--listen-client-http-urls", listening,
        ])
        #expect(shared.count == 1 && shared[0].hasPrefix("--listen-client-http-urls: \(listening) is in"), "\(shared)")
    }

    @Test("A cluster begins with one URL for one member, and with this one")
    func beginning() throws {
        let twice = try self.settings(["--name=a", "--initial-cluster=a=http://10.0.0.1:1,b=http://10.0.0.1:1"]).configuration
        let error = #expect(throws: MemberError.self) { try twice.checkInitialCluster() }
        #expect(error?.message.contains("has http://10.0.0.1:1 for both a and b") == true)
        // A member that has data may have a new name.
        let renamed = try self.settings(["--name=orders-2", "--initial-cluster=orders-1=http://10.0.0.1:1"]).configuration
        let stranger = #expect(throws: MemberError.self) { try renamed.checkInitialCluster() }
        #expect(stranger?.message.contains("did you mean --name orders-1?") == true)
        try self.settings(["--name=a"]).configuration.checkInitialCluster()
    }

    @Test("HTTP on URLs of its own is no longer on those for gRPC")
    func apart() async throws {
        let (ports, directory) = (try Loopback.freePorts(3), try TemporaryDirectory())
        let urls = ports.map { "http://127.0.0.1:\($0)" }
        let settings = try self.settings([
            "--data-dir=\(directory.path)/m", "--listen-client-urls=\(urls[0])", "--advertise-client-urls=\(urls[0])",
            "--listen-peer-urls=\(urls[1])", "--listen-client-http-urls=\(urls[2])",
        ])
        let member = try await MemberServer.start(settings.configuration) { Issue.record("the member ended: \($0)") }
        // Clients are let in once there is a leader.
        try await poll("HTTP is served") { Loopback.get("/version", port: ports[2]) == 200 ? () : nil }
        for path in ["/version", "/metrics"] {
            #expect(Loopback.get(path, port: ports[2]) == 200 && Loopback.get(path, port: ports[0]) == 404, "\(path)")
        }
        try await member.stop()
    }
}
