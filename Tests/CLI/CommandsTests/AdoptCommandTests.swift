@testable import APIClient
internal import ArgumentParser
internal import Domain
internal import EtcdAPI
internal import EtcdWire
internal import NIOHTTP1
internal import Resources
internal import Runtimes
internal import Synchronization
internal import TestSupport
internal import Testing

@testable import Adoption
@testable internal import Commands
@testable import Rendering

@Suite("adopt")
struct AdoptCommandTests {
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
                type: Native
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

    // MARK: The command

    private struct Run {
        var status: CommandStatus
        var out: String
        var notes: String
        var requests: [FakeRequest]
    }

    /// Runs a command line on an etcd and a controller that has this cluster, or none.
    private static func run(
        _ words: [String], _ etcd: OldEtcd = OldEtcd(), present: EtcdCluster? = nil, blocked: String = ""
    ) async throws -> Run {
        let texts = Mutex((out: "", notes: ""))
        var run = Run(status: .done, out: "", notes: "", requests: [])
        let plan = #"{"steps":[],"blocked":[\#(blocked)],"summary":"6 steps; the highest risk is LeaderChange."}"#
        try await FakeController.run { request in
            if request.path.hasSuffix("/plan") { return .ok(plan) }
            if request.method == .POST { return .ok(request.body) }
            return present.map { .ok($0.json()) } ?? .status(404, "NotFound", "there is no etcdcluster orders")
        } _: { controller, address in
            do {
                let line = ["adopt", "orders", "--endpoints", "http://10.0.0.1:2379", "--machines", "all"] + words
                let command = try #require(try Quorate.parseAsRoot(line) as? Adopt)
                try await ControllerClient.with(address) { client in
                    try await command.run(
                        in: Context(
                            client: client, clock: Recorder().clock, terminal: .none,
                            write: { text in texts.withLock { $0.out += text } },
                            note: { text in texts.withLock { $0.notes += text } }),
                        AdoptionSurvey(connector: etcd))
                }
            } catch {
                let ending = Entry.ending(of: error)
                run.status = ending.status
                texts.withLock { $0.notes += ending.text }
            }
            run.requests = controller.requests
        }
        (run.out, run.notes) = texts.withLock { $0 }
        return run
    }

    @Test("Without --approve it shows all and stores nothing")
    func proposal() async throws {
        let run = try await Self.run([])
        #expect(run.status == .unsafe && run.notes.contains("--approve"), "\(run.notes)")
        for text in ["cdf818194e3a8c32", "etcd 3.5.1", "replicas: 3", "6 steps"] {
            #expect(run.out.contains(text), "\(run.out)")
        }
        #expect(run.requests.allSatisfy { $0.method == .GET || $0.path.hasSuffix("/plan") })
    }

    @Test("With --approve it stores the spec with the cluster's id")
    func approval() async throws {
        let run = try await Self.run(["--approve"])
        #expect(run.status == .done && run.out == "etcdcluster/orders created\n", "\(run.notes)")
        let stored = try EtcdCluster(json: try #require(run.requests.last).body)
        #expect(stored.spec.bootstrap?.adopt?.clusterID == "cdf818194e3a8c32" && stored.spec.replicas == 3)
    }

    @Test("--approve prints the warnings, and the preview suggests keeping a member")
    func keepLastMember() async throws {
        #expect(try await Self.run([]).notes.contains("--approve --keep-last-member"))
        #expect(try await Self.run(["--approve"]).notes.contains("warning: All old members are removed"))
        let run = try await Self.run(["--approve", "--keep-last-member"])
        #expect(run.notes.contains("--finish") && !run.notes.contains("All old members"))
        #expect(try EtcdCluster(json: try #require(run.requests.last).body).spec.bootstrap?.adopt?.keepLastMember == true)
    }

    @Test("What the controller would refuse is neither suggested nor stored", arguments: [[], ["--approve"]])
    func blockedPlan(words: [String]) async throws {
        let blocked = #"{"action":"Take over","reason":"a serves v2 keys","since":"2026-01-01T00:00:00Z","unblockedWhen":"x"}"#
        let run = try await Self.run(words, blocked: blocked)
        #expect(run.status == .unsafe && (run.out + run.notes).contains("v2 keys") && !run.notes.contains("--approve"))
        #expect(run.requests.allSatisfy { $0.method == .GET || $0.path.hasSuffix("/plan") })
    }

    @Test("--finish refuses before the new members are complete, and while clients are connected")
    func finish() async throws {
        var cluster = Samples.cluster()
        func isAllowed(force: Bool = false) -> Bool { (try? AdoptionApproval.checkFinish(of: cluster, isForced: force)) != nil }
        #expect(!isAllowed(force: true))
        cluster.spec.bootstrap = BootstrapSpec()
        cluster.spec.bootstrap?.adopt = AdoptSpec()
        cluster.spec.bootstrap?.adopt?.keepLastMember = true
        cluster.spec.bootstrap?.adopt?.endpoints = ["http://10.0.0.1:2379"]
        cluster.status.clusterID = "1"
        cluster.status.adoption = AdoptionStatus(source: try #require(cluster.spec.bootstrap?.adopt))
        cluster.status.adoption?.members = [FormerMember(id: "a", name: "a", peerURLs: [])]
        #expect(!isAllowed())
        try #require(!cluster.status.conditions.isEmpty)
        cluster.status.conditions[0].type = "Adopting"
        cluster.status.conditions[0].reason = "WaitingForClients"
        #expect(isAllowed())
        let unused = cluster
        cluster.status.adoption?.members[0].clients = ["10.0.0.9"]
        #expect(!isAllowed() && isAllowed(force: true))

        #expect(try await Self.finishes(unused, fromSecond: 7, unused))
        #expect(try await !Self.finishes(unused, fromSecond: 7, cluster), "a client that only the next scan finds")
    }

    /// Whether `--finish` changes the spec of a cluster whose status changes while it runs.
    private static func finishes(_ first: EtcdCluster, fromSecond second: Int, _ later: EtcdCluster) async throws -> Bool {
        let clock = Recorder().clock
        let change = clock.uptime() + .seconds(second)
        var isPatched = false
        try await FakeController.run { _ in
            .ok((clock.uptime() < change ? first : later).json())
        } _: { controller, address in
            let command = try #require(try Quorate.parseAsRoot(["adopt", "orders", "--finish"]) as? Adopt)
            try await ControllerClient.with(address) { client in
                let context = Context(client: client, clock: clock, terminal: .none, write: { _ in }, note: { _ in })
                do { try await command.run(in: context) } catch let error as CommandError {
                    #expect(error.status == .unsafe, "\(error.message)")
                }
            }
            isPatched = controller.requests.contains { $0.method == .PATCH }
        }
        return isPatched
    }

    @Test("With something in the way --approve stores nothing")
    func refusal() async throws {
        var etcd = OldEtcd()
        etcd.down = [2, 3]
        let run = try await Self.run(["--approve"], etcd)
        #expect(run.status == .unsafe && run.notes.contains("no quorum"))
        #expect(run.requests.allSatisfy { $0.method == .GET })
    }

    @Test("A spec that waits for its approval gets it; another cluster of the name is left alone")
    func present() async throws {
        var waiting = Samples.cluster()
        #expect(try await Self.run(["--approve"], present: waiting).status == .usage)
        var bootstrap = BootstrapSpec()
        bootstrap.adopt = AdoptSpec()
        bootstrap.adopt?.endpoints = ["http://10.0.0.1:2379"]
        waiting.spec.bootstrap = bootstrap
        let run = try await Self.run(["--approve"], present: waiting)
        #expect(run.status == .done && run.requests.last?.method == .PATCH, "\(run.notes)")
        #expect(run.requests.last?.text == #"{"spec":{"bootstrap":{"adopt":{"clusterID":"cdf818194e3a8c32"}}}}"#)
        waiting.spec.bootstrap?.adopt?.clusterID = "1"
        #expect(try await Self.run(["--approve"], present: waiting).status == .unsafe)
    }

    @Test("-o yaml prints the spec alone")
    func printedSpec() async throws {
        let run = try await Self.run(["-o", "yaml"])
        #expect(run.status == .done && run.out.hasPrefix("apiVersion: ") && run.requests.isEmpty)
    }

    @Test(
        "A command line that cannot be meant is refused",
        arguments: [
            [], ["--endpoints", "10.0.0.1:2379"], ["--endpoints", "http://a:1", "--user", "alice", "--password-file", "p"],
            ["--endpoints", "http://a:1", "--user", "root"], ["--endpoints", "http://a:1", "--key", "k"],
            ["--endpoints", "http://a:1", "--authority-key", "k"], ["--endpoints", "http://a:1", "--approve", "-o", "yaml"],
            ["--endpoints", "http://a:1", "--address", "a", "--machines", "all"], ["--in-place", "--engine", "native"],
        ])
    func wrong(words: [String]) {
        let error = #expect(throws: (any Error).self) { try Quorate.parseAsRoot(["adopt", "orders"] + words) }
        #expect(error.map { Entry.ending(of: $0).status } == .usage)
    }
}
