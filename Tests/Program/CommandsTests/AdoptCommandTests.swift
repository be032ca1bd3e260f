internal import ArgumentParser
internal import CLITestSupport
internal import EtcdWire
internal import NIOHTTP1
internal import Platform
internal import Resources
internal import Runtimes
internal import Synchronization
internal import TestSupport
internal import Testing

@testable import Client
@testable internal import Commands

@Suite("adopt")
struct AdoptCommandTests {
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
        #expect(run.notes.hasPrefix("6 steps; the highest risk is LeaderChange.\n"), "the summary names the Unix user")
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

    @Test("Known clients are not cut off", arguments: [false, true])
    func clients(isAPIServer: Bool) {
        var member = OldMember(entry: Member())
        member.clients = isAPIServer ? [] : ["10.0.0.9"]
        var old = OldCluster(clusterID: 1, members: [member])
        old.tenants.apiServers = isAPIServer ? ["10.0.0.9"] : []
        var request = AdoptionRequest(name: "orders")
        func isAllowed() -> Bool {
            (try? AdoptionApproval.checkClients(of: old, for: request.cluster(for: old, isApproved: true))) != nil
        }
        #expect(!isAllowed())
        request.keepsLastMember = true
        #expect(isAllowed())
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
