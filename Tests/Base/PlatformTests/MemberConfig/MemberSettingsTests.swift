internal import Platform
internal import Testing

@Suite("A member's settings, as etcd takes them")
struct MemberSettingsTests {
    private func settings(
        _ arguments: String..., environment: [String: String] = [:], file: String = ""
    ) throws(MemberConfigurationError) -> MemberSettings {
        try MemberSettings(arguments: arguments, environment: environment) { (path) throws(DiskError) in
            guard path == "etcd.yaml" else {
                throw DiskError(operation: "open", path: path, code: 2, reason: "No such file or directory")
            }
            return Array(file.utf8)
        }
    }

    private func problems(_ body: () throws(MemberConfigurationError) -> MemberSettings) -> [String] {
        do throws(MemberConfigurationError) {
            _ = try body()
            return []
        } catch {
            return error.problems
        }
    }

    @Test("Without any, those of etcd")
    func defaults() throws {
        let it = try self.settings().configuration
        #expect(it.name == "default" && it.dataDirectory == "default.etcd")
        #expect(it.listenClientURLs == ["http://localhost:2379"] && it.listenPeerURLs == ["http://localhost:2380"])
        #expect(it.initialCluster == [.init(name: "default", peerURLs: ["http://localhost:2380"])])
        #expect(it.heartbeatInterval == .milliseconds(100) && it.electionTimeout == .seconds(1))
        #expect(it.autoCompaction == .off && it.maximumRequestBytes == 1_572_864)
    }

    @Test("Flags with one dash or two, with = or a space")
    func spellings() throws {
        let it = try self.settings(
            "--name=a", "-data-dir", "/tmp/a", "--heartbeat-interval", "50", "--pre-vote=false", "--strict-reconfig-check",
            "--initial-cluster", "a=http://127.0.0.1:1,b=http://127.0.0.1:2,a=http://127.0.0.1:3",
            "--experimental-watch-progress-notify-interval=5s"
        ).configuration
        #expect(it.name == "a" && it.dataDirectory == "/tmp/a" && it.heartbeatInterval == .milliseconds(50))
        #expect(!it.preVote && it.strictReconfigCheck && it.watchProgressInterval == .seconds(5))
        #expect(it.initialCluster.map(\.peerURLs) == [["http://127.0.0.1:1", "http://127.0.0.1:3"], ["http://127.0.0.1:2"]])
    }

    @Test("A flag wins over its variable; a file alone counts")
    func precedence() throws {
        let environment = ["ETCD_NAME": "env", "ETCD_SNAPSHOT_COUNT": "7"]
        let flags = try self.settings("--name", "flag", environment: environment).configuration
        #expect(flags.name == "flag" && flags.snapshotCount == 7)
        let file = try self.settings(
            "--config-file", "etcd.yaml", "--name", "flag", environment: environment,
            file: "name: file\nmax-txn-ops: 5\npre-vote: false\n"
        ).configuration
        #expect(file.name == "file" && file.snapshotCount == 100_000 && file.maximumTxnOps == 5 && !file.preVote)
    }

    @Test(
        "Compaction by itself",
        arguments: [
            ("1", "", MemberConfiguration.AutoCompaction.periodic(.seconds(3600))),
            ("30m", "periodic", .periodic(.seconds(1800))), ("1h30m", "periodic", .periodic(.seconds(5400))),
            ("1000", "revision", .revision(1000)), ("0", "periodic", .off),
        ])
    func compaction(retention: String, mode: String, expected: MemberConfiguration.AutoCompaction) throws {
        var arguments = ["--auto-compaction-retention", retention]
        if !mode.isEmpty { arguments += ["--auto-compaction-mode", mode] }
        let settings = try MemberSettings(arguments: arguments, environment: [:]) { (_) throws(DiskError) in [] }
        #expect(settings.configuration.autoCompaction == expected)
    }

    @Test("The file that comes with etcd: sections, and settings without a value")
    func ofEtcd() throws {
        let file = """
            name: 'default'
            data-dir:
            snapshot-count: 10000
            listen-client-urls: http://localhost:2379
            discovery:
            proxy: 'off'
            initial-cluster:
            client-transport-security:
              cert-file:
              client-cert-auth: false
              auto-tls: false
            peer-transport-security:
              trusted-ca-file:
              client-cert-auth: false
            log-outputs: [stderr]
            cipher-suites: [
              TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
            ]
            tls-min-version: 'TLS1.2'
            """
        let settings = try self.settings("--config-file", "etcd.yaml", file: file)
        #expect(settings.configuration.dataDirectory == "default.etcd" && settings.configuration.snapshotCount == 10_000)
        #expect(settings.configuration.cipherSuites == ["TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"])
    }

    @Test("The file's sections of security")
    func security() throws {
        let file = """
            listen-client-urls: https://127.0.0.1:2379,http://127.0.0.1:2379
            client-transport-security:
              cert-file: c.pem
              key-file: c.key
              client-cert-auth: true
              trusted-ca-file: ca.pem
              allowed-hostname: [a.example, b.example]
            peer-transport-security:
              cert-file: p.pem
              key-file: p.key
              allowed-cn: peer
              skip-client-san-verification: true
            tls-max-version: 'TLS1.3'
            """
        let it = try self.settings("--config-file", "etcd.yaml", file: file).configuration
        #expect(it.clientSecurity.certificateFile == "c.pem" && it.clientSecurity.trustedAuthoritiesFile == "ca.pem")
        #expect(it.clientSecurity.requiresCertificate && it.clientSecurity.allowedHosts == ["a.example", "b.example"])
        #expect(it.peerSecurity.keyFile == "p.key" && it.peerSecurity.allowedNames == ["peer"])
        #expect(it.peerSecurity.skipsHostCheck && it.maximumTLSVersion == .tls13)
    }

    @Test("Security that does not fit together")
    func insecure() {
        let found = self.problems { () throws(MemberConfigurationError) in
            try self.settings(
                "--listen-client-urls=https://127.0.0.1:2379", "--advertise-client-urls=https://127.0.0.1:2379",
                "--peer-cert-file=a.pem", "--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2")
        }
        #expect(
            found == [
                "--peer-cert-file: should be given together with --peer-key-file",
                "--listen-client-urls: https://127.0.0.1:2379 needs a certificate: --cert-file and --key-file",
                "--tls-max-version: should not be below --tls-min-version",
            ])
    }

    @Test("Checks and lease checkpoints, by the names of 3.5, of 3.6, and as features")
    func checks() throws {
        for prefix in ["--", "--experimental-"] {
            let settings = try self.settings(
                prefix + "initial-corrupt-check", prefix + "corrupt-check-time=1h", prefix + "enable-lease-checkpoint")
            let it = settings.configuration
            #expect(it.initialCorruptCheck && it.corruptCheckTime == .seconds(3600) && it.leaseCheckpoint)
            #expect(settings.remarks.isEmpty)
        }
        let gates = "--feature-gates=InitialCorruptCheck=true,StopGRPCServiceOnDefrag=true,LeaseCheckpoint=1"
        let it = try self.settings(gates).configuration
        #expect(it.initialCorruptCheck && it.leaseCheckpoint && it.corruptCheckTime == .zero)
    }

    @Test("All that is wrong is told at once, with what it should be")
    func mistakes() {
        let found = self.problems { () throws(MemberConfigurationError) in
            try self.settings(
                "--heartbeat-interval", "soon", "--nmae", "x", "stray", "--enable-v2", "--max-request-bytes=52428801",
                "--name")
        }
        #expect(found.contains { $0.hasPrefix("--heartbeat-interval: 'soon' should be a whole number") })
        #expect(found.contains("--nmae: there is no such flag; did you mean --name?"))
        #expect(found.contains("--max-request-bytes: '52428801' should be a whole number, 1 to 52428800"))
        #expect(found.contains { $0.hasPrefix("'x' is not a flag") })
        #expect(found.contains("--enable-v2: 'true' is refused: the v2 API is not served"))
        #expect(found.contains("--name: needs a value"))
        let file = self.problems { () throws(MemberConfigurationError) in
            try self.settings("--config-file=etcd.yaml", file: "name: a\nelection-timeout: [1, {}]\npre-vot: true\n")
        }
        #expect(
            file == [
                "etcd.yaml:2:19: election-timeout: should be one value",
                "etcd.yaml:3:10: pre-vot: there is no such setting; did you mean pre-vote?",
            ])
    }

    @Test("What does not fit together")
    func together() {
        let slow = self.problems { () throws(MemberConfigurationError) in try self.settings("--election-timeout=300") }
        #expect(slow == ["--election-timeout: should be at least 5 times --heartbeat-interval"])
    }

    @Test("Tokens and passwords")
    func users() throws {
        let plain = try self.settings().configuration
        #expect(plain.authToken == "simple" && plain.authTokenLifetime == .seconds(300) && plain.passwordCost == 10)
        let token = "jwt,priv-key=a.pem,sign-method=RS256,ttl=10m"
        let settings = try self.settings("--auth-token", token, "--auth-token-ttl=60", "--bcrypt-cost=4")
        let it = settings.configuration
        #expect(it.authToken == token && it.authTokenLifetime == .seconds(60) && it.passwordCost == 4)
        #expect(settings.remarks.isEmpty)
        // As with etcd these are the defaults.
        let odd = try self.settings("--auth-token-ttl=0", "--bcrypt-cost=99").configuration
        #expect(odd.authTokenLifetime == .seconds(300) && odd.passwordCost == 10)
        for wrong in ["jwt,ttl", "paseto"] {
            let found = self.problems { () throws(MemberConfigurationError) in try self.settings("--auth-token=\(wrong)") }
            #expect(found.first?.hasPrefix("--auth-token: '\(wrong)' should be simple, or jwt with its options") == true)
        }
    }

    @Test("Settings without meaning here are said to be; every value that turns off what is missing is taken")
    func indifferent() throws {
        let settings = try self.settings("--logger=zap", "--cert-file=", "--enable-v2=false", "--auth-token=simple")
        #expect(settings.remarks == ["without effect here: --logger"])
    }
}
