internal import CLITestSupport
internal import EtcdWire
internal import Platform
internal import Resources
internal import Runtimes
internal import Testing

@testable import Commands

@Suite("The survey, the spec and the findings of an adoption")
struct AdoptionSurveyTests {
    private static func look(_ etcd: OldEtcd, _ survey: (inout AdoptionSurvey) -> Void = { _ in }) async throws -> OldCluster {
        var own = AdoptionSurvey(connector: etcd)
        survey(&own)
        return try await own.look(at: [etcd.members[0].clientURLs[0]])
    }

    private static func wish(_ change: (inout AdoptionRequest) -> Void = { _ in }) -> AdoptionRequest {
        var wish = AdoptionRequest(name: "orders")
        wish.place = .machines([])
        change(&wish)
        return wish
    }

    private static func process(_ etcd: OldEtcd, _ index: Int = 0) -> FoundProcess {
        let member = etcd.members[index]
        return FoundProcess(
            pid: 4711, program: "/opt/etcd/etcd", version: "3.5.1", name: member.name, dataDirectory: "/var/lib/etcd",
            clientURLs: member.clientURLs, peerURLs: member.peerURLs)
    }

    @Test("Each flag of the old members is carried over or named")
    func settings() {
        let etcd = OldEtcd(1)
        var member = OldMember(entry: etcd.members[0])
        member.process = Self.process(etcd)
        member.process?.settings = [
            "name": "a", "max-request-bytes": "8000000", "max-txn-ops": "512", "auto-compaction-retention": "2", "cors": "*",
            "experimental-watch-progress-notify-interval": "5s", "auth-token": "jwt,priv-key=/k", "enable-v2": "true",
        ]
        let old = OldCluster(clusterID: 1, members: [member])
        let spec = Self.wish().cluster(for: old, isApproved: false).spec
        #expect(spec.options.maxRequestBytes == 8_000_000 && spec.options.maxTxnOps == 512)
        #expect(spec.options.watchProgressNotifyInterval == .seconds(5) && spec.options.extraArgs == ["--cors=*"])
        #expect(spec.maintenance.compaction == .periodic(retention: .seconds(7200)))
        #expect(AdoptionFinding.all(of: old, for: Self.wish()).contains { $0.text.contains("--auth-token, --enable-v2") })
    }

    // MARK: Looking

    @Test("One endpoint is enough to find the others, and one that does not answer is named")
    func survey() async throws {
        var etcd = OldEtcd()
        etcd.down = [3]
        let old = try await Self.look(etcd) { $0.metrics = { _ in "x 1\netcd_server_quota_backend_bytes 8.589934592e+09\n" } }
        #expect(old.id == "cdf818194e3a8c32" && old.members.map(\.role) == ["Leader", "Follower", "-"])
        #expect(old.tolerance == 0 && old.quota == 8 << 30 && old.revision == 42)
        #expect(old.members[2].failure == "http://10.0.0.3:2379: connection refused")
    }

    @Test("A URL that leads to another member from here counts for none, and localhost is not followed from elsewhere")
    func misledURL() async throws {
        var etcd = OldEtcd()
        etcd.members[1].clientURLs = ["http://10.0.0.9:2379"]
        etcd.members[2].clientURLs = ["http://localhost:2379"]
        (etcd.listenAddresses["http://10.0.0.9:2379"], etcd.listenAddresses["http://localhost:2379"]) = (1, 3)
        let old = try await Self.look(etcd)
        #expect(old.members[1].status == nil && old.members[2].status == nil)
        #expect(old.members[1].failure == "another member responds at http://10.0.0.9:2379")
        #expect(old.members[2].failure?.contains("--endpoints") == true)
    }

    @Test("Where nobody answers, each endpoint is named with its reason")
    func silence() async throws {
        var etcd = OldEtcd(1)
        etcd.down = [1]
        let error = await #expect(throws: CommandError.self) { try await Self.look(etcd) }
        #expect(error?.message.contains("http://10.0.0.1:2379: connection refused") == true)
    }

    @Test("A wrong password is told at once")
    func password() async throws {
        var guarded = OldEtcd(scheme: "https")
        (guarded.hasUsers, guarded.password) = (true, "right")
        let etcd = guarded
        func look(_ password: String) async throws -> OldCluster {
            let login = UserLogin(name: "root", password: password)
            let credentials = ClientCredentials(certificate: nil, key: nil, authorities: nil, user: login)
            return try await AdoptionSurvey(connector: etcd, credentials: credentials).look(at: ["https://10.0.0.1:2379"])
        }
        #expect(try await look("right").hasUsers)
        let error = await #expect(throws: CommandError.self) { try await look("wrong") }
        #expect(error?.status == .usage && error?.message.contains("--password-file") == true)
    }

    @Test("The report names the addresses that are connected to members of this machine")
    func clients() async throws {
        let etcd = OldEtcd()
        var process = Self.process(etcd)
        process.clients = ["10.0.0.9:41002", "10.0.0.9:41001", "[fd00::2]:41001"]
        let old = try await Self.look(etcd) { $0.processes = [process] }
        #expect(old.members.map(\.clients) == [["10.0.0.9", "fd00::2"], [], []])
        let found = AdoptionFinding.all(of: old, for: Self.wish())
        #expect(found.contains { $0.text == "10.0.0.9, fd00::2 are connected to \(old.members[0].name)." }, "\(found)")
    }

    // MARK: The spec

    @Test("The spec has the cluster's size, release and quota")
    func spec() async throws {
        let old = try await Self.look(OldEtcd()) { $0.metrics = { _ in "etcd_server_quota_backend_bytes 8.589934592e+09" } }
        expectLines(
            AdoptionView.spec(Self.wish().cluster(for: old, isApproved: true)).split(separator: "\n").map(String.init),
            """
            apiVersion: quorate.dev/v1alpha1
            kind: EtcdCluster
            metadata:
              name: orders
            spec:
              replicas: 3
              engine:
                type: Etcd
              runtime:
                hosts: {}
              storage:
                quota: 8Gi
              tls:
                allowClearText: true
              bootstrap:
                adopt:
                  endpoints:
                  - http://10.0.0.1:2379
                  - http://10.0.0.2:2379
                  - http://10.0.0.3:2379
                  clusterID: cdf818194e3a8c32
            """)
    }

    @Test("Members of several hosts go to joined hosts, also if one of them runs here")
    func place() async throws {
        let etcd = OldEtcd()
        let process = Self.process(etcd)
        #expect(AdoptionRequest.place(beside: try await Self.look(etcd) { $0.processes = [process] }) == .machines([]))
        let single = try await Self.look(OldEtcd(1)) { $0.processes = [process] }
        #expect(AdoptionRequest.place(beside: single) == .address("10.0.0.1"))
    }

    @Test("What is printed is what is stored", arguments: ["http", "https"])
    func printed(scheme: String) async throws {
        var etcd = OldEtcd(scheme: scheme)
        etcd.hasUsers = scheme == "https"
        let old = try await Self.look(etcd)
        let request = Self.wish { request in
            request.authority = CertificateFiles(certFile: "/ca.crt", keyFile: "/ca.key", caFile: nil)
            request.passwordFile = "/password"
        }
        let cluster = request.cluster(for: old, isApproved: true)
        let reading = Manifest.read(Array(AdoptionView.spec(cluster).utf8), file: "printed")
        #expect(reading.errors.isEmpty, "\(reading.errors)")
        guard case .cluster(let read)? = reading.resources.first?.resource else {
            Issue.record("no cluster in \(AdoptionView.spec(cluster))")
            return
        }
        #expect(read.spec == cluster.spec)
        #expect(
            read.spec.tls?.allowClearText == (scheme == "http")
                && read.spec.auth?.rootPasswordFile == (etcd.hasUsers ? "/password" : nil))
    }

    @Test("A quota is never smaller than the database needs")
    func quota() async throws {
        var etcd = OldEtcd()
        etcd.size = 5 << 30
        let old = try await Self.look(etcd)
        #expect(AdoptionRequest.quota(for: old, least: 2 << 30) > 5 << 30)
        #expect(AdoptionSurvey.quota(in: "etcd_server_quota_backend_bytes NaN") == nil)
    }

    @Test("In place, the program and its options stay")
    func inPlace() async throws {
        let etcd = OldEtcd(1)
        var process = Self.process(etcd)
        process.settings = ["election-timeout": "5000", "heartbeat-interval": "250", "snapshot-count": "50000"]
        let found = process
        let old = try await Self.look(etcd) { $0.processes = [found] }
        let spec = Self.wish { ($0.isInPlace, $0.place) = (true, nil) }.cluster(for: old, isApproved: true).spec
        #expect(spec.engine.type == .etcd && spec.engine.version == "3.5" && spec.engine.binaryDirectory == nil)
        #expect(spec.options.electionTimeout == .seconds(5) && spec.options.heartbeatInterval == .milliseconds(250))
        #expect(spec.options.snapshotCount == 50_000 && spec.bootstrap?.adopt?.inPlace == true)
    }

    // MARK: What is in the way

    @Test("A healthy cluster has nothing in its way")
    func healthy() async throws {
        let findings = AdoptionFinding.all(of: try await Self.look(OldEtcd(scheme: "http")), for: Self.wish())
        #expect(findings.allSatisfy { !$0.isObstacle }, "\(findings)")
    }

    @Test("What endangers data or quorum is in the way")
    func obstacles() async throws {
        func obstacle(_ text: String, _ request: AdoptionRequest = Self.wish(), _ change: (inout OldEtcd) -> Void) async throws
        {
            var etcd = OldEtcd()
            change(&etcd)
            let found = AdoptionFinding.all(of: try await Self.look(etcd), for: request).filter(\.isObstacle).map(\.text)
            #expect(found.contains { $0.contains(text) }, "\(text) is not in \(found)")
        }
        try await obstacle("no quorum") { $0.down = [2, 3] }
        try await obstacle("no quorum") { $0.leader = 0 }
        try await obstacle("NOSPACE") { $0.alarms = [AlarmMember(memberID: 2, alarm: .noSpace)] }
        try await obstacle("CORRUPT") { $0.alarms = [AlarmMember(memberID: 2, alarm: .corrupt)] }
        try await obstacle("never started") { $0.members.append(Member(id: 9, peerURLs: ["http://10.0.0.9:2380"])) }
        try await obstacle("not support learners") { $0.version = "3.3.27" }
        try await obstacle("k3s") { $0.keys = ["/bootstrap/0123456789ab", "/registry/pods/default/a"] }
        try await obstacle("only root may change") { $0.hasUsers = true }
        try await obstacle("certificates") { $0 = OldEtcd(scheme: "https") }
        try await obstacle("does not say where", Self.wish { $0.place = nil }) { _ in }
        try await obstacle("could not reach", Self.wish { $0.place = .address("127.0.0.1") }) { _ in }
        try await obstacle("other hosts cannot reach") { $0.members[0].peerURLs = ["http://localhost:2380"] }
    }

    @Test("Clients that need no certificate yet are told of, and are in the way of members that stay")
    func clientCertificates() async throws {
        let old = try await Self.look(OldEtcd(scheme: "https"))
        let files = CertificateFiles(certFile: "/ca.crt", keyFile: "/ca.key", caFile: nil)
        func obstacles(_ change: (inout AdoptionRequest) -> Void) -> [Bool] {
            var request = Self.wish { $0.authority = files }
            change(&request)
            let found = AdoptionFinding.all(of: old, for: request)
            return found.filter { $0.text.contains("do not need a certificate") }.map(\.isObstacle)
        }
        #expect(obstacles { _ in } == [false])
        #expect(obstacles { $0.isInPlace = true } == [true])
        #expect(obstacles { $0.client = files } == [])
    }

    @Test("A learner, a member that is down and kubeadm are told, and are not in the way")
    func warnings() async throws {
        var etcd = OldEtcd(5)
        (etcd.down, etcd.members[4].isLearner) = ([2], true)
        etcd.keys = ["/registry/pods/kube-system/etcd-node1", "/registry/masterleases/10.0.0.1"]
        etcd.hasUsers = true
        let findings = AdoptionFinding.all(of: try await Self.look(etcd), for: Self.wish { $0.passwordFile = "/password" })
        #expect(findings.allSatisfy { !$0.isObstacle }, "\(findings)")
        for text in [
            "authentication but no TLS", "e is a learner", "b does not respond", "etcd-node1", "API servers at 10.0.0.1",
        ] {
            #expect(findings.contains { $0.text.contains(text) }, "\(text)")
        }
    }
}
