internal import CLITestSupport
internal import NIOHTTP1
internal import Resources
internal import Synchronization
internal import Testing

@testable import Client
@testable internal import Commands
@testable internal import Platform

@Suite("delete waits until it is so")
struct DeleteTests {
    /// A controller with one object, whose deletion goes through some states, one at each look, and then ends.
    private static func run<Object: NamedObject>(
        _ object: Object, _ states: [Object], _ arguments: String...
    ) async throws -> (status: CommandStatus, out: String, notes: String, looks: Int) {
        let left = Mutex<[Object]?>(nil)
        let recorder = Recorder()
        var (status, looks) = (CommandStatus.failed, 0)
        try await FakeController.run { request in
            left.withLock { left in
                if request.method == .DELETE {
                    left = states
                    return .ok(object.json())
                }
                guard let next = left?.first else { return left == nil ? .ok(object.json()) : .status(404, "NotFound", "gone") }
                // The last one stays where the command gives up.
                if !arguments.contains("--timeout") { left?.removeFirst() }
                return .ok(next.json())
            }
        } _: { controller, address in
            status = await recorder.run(["delete"] + arguments + ["--yes"], at: address)
            looks = controller.requests.count { $0.method == .GET }
        }
        return (status, recorder.out, recorder.notes, looks)
    }

    private static func cluster(running: Int = 3, _ change: (inout EtcdCluster) -> Void = { _ in }) -> EtcdCluster {
        var cluster = Samples.cluster()
        (cluster.metadata.uid, cluster.metadata.finalizers) = ("u1", ["quorate.dev/members"])
        for index in cluster.status.members.indices.dropFirst(running) { cluster.status.members[index].pid = nil }
        change(&cluster)
        return cluster
    }

    @Test("It tells what still runs, and says that a cluster is deleted once it is gone")
    func waits() async throws {
        let done = try await Self.run(
            Self.cluster(), [Self.cluster(), Self.cluster(running: 1), Self.cluster(running: 0)], "ec", "orders")
        #expect(done.status == .done && done.out == "etcdcluster/orders deleted\n")
        #expect(
            done.notes == """
                etcdcluster/orders  0s  Deleting: 3 members to stop
                etcdcluster/orders  0s  Deleting: 1 member to stop
                etcdcluster/orders  0s  Deleting: all members have stopped

                """)
        // Another one has its name by then.
        let other = try await Self.run(Self.cluster(), [Self.cluster { $0.metadata.uid = "u2" }], "ec", "orders")
        #expect(other.status == .done && other.out == done.out && other.notes.isEmpty)
    }

    @Test("Only --abandon-adoption annotates the cluster, and before it is deleted", arguments: [false, true])
    func abandonsAdoption(isRequested: Bool) async throws {
        let cluster = Self.cluster { cluster in
            cluster.status.clusterID = "abc"
            cluster.status.adoption = AdoptionStatus(source: AdoptSpec())
            cluster.status.adoption?.source.endpoints = ["http://old:2379"]
            let former = FormerMember(id: cluster.status.members[0].id, name: "old", peerURLs: [])
            cluster.status.adoption?.members = [former]
        }
        #expect(Delete.meaning(of: cluster).hasPrefix("This will abort the adoption"))
        try await FakeController.run { _ in
            .ok(cluster.json())
        } _: { controller, address in
            let flags = ["--yes", "--wait=false"] + (isRequested ? ["--abandon-adoption"] : [])
            let status = await Recorder().run(["delete", "ec", "orders"] + flags, at: address)
            let writes = controller.requests.map(\.method).filter { $0 != .GET }
            #expect(status == .done && writes == (isRequested ? [.PATCH, .DELETE] : [.DELETE]))
        }
    }

    @Test("--wait=false returns at once, and says no more than is so")
    func doesNotWait() async throws {
        let asked = try await Self.run(Self.cluster(), [Self.cluster()], "ec", "orders", "--wait=false")
        #expect(asked.status == .done && asked.out == "etcdcluster/orders is being deleted\n" && asked.looks == 1)
        // What has no finalizers is gone with the answer.
        let plain = try await Self.run(Samples.restore(), [], "er", "orders-1", "--wait=false")
        #expect(plain.status == .done && plain.out == "etcdrestore/orders-1 deleted\n" && plain.looks == 1)
    }

    @Test("After its time it says what the deletion waits for, and how to wait on")
    func late() async throws {
        let blocked = Self.cluster {
            $0.status.blocked = [
                BlockedAction(
                    action: "Delete", reason: "no quorum, so no final snapshot can be taken", since: Samples.now,
                    unblockedWhen: "quorum is back")
            ]
        }
        let late = try await Self.run(Self.cluster(), [blocked], "ec", "orders", "--timeout", "2s")
        #expect(late.status == .failed && late.out.isEmpty)
        for words in ["still being deleted after 2s", "no final snapshot", "quorate wait ec/orders --for=delete"] {
            #expect(late.notes.contains(words), "\(late.notes)")
        }
    }

    @Test("A machine that does not answer is not waited for")
    func lostHost() async throws {
        var host = EtcdHost(metadata: ObjectMeta(name: "b"), spec: EtcdHostSpec(address: "10.0.0.12:7302"))
        host.metadata.finalizers = ["quorate.dev/members"]
        (host.status.ready, host.status.members) = (true, 1)
        var lost = host
        lost.status.ready = false
        let done = try await Self.run(host, [host, lost], "host", "b")
        #expect(done.status == .done && done.out.hasPrefix("etcdhost/b is being deleted: it does not respond"))
        #expect(done.notes.contains("1 member to move"))
    }

    @Test("delete -f asks for all first, and then waits for each")
    func files() async throws {
        let file = try TemporaryFile(Samples.manifest)
        defer { file.remove() }
        let done = try await Self.run(Self.cluster(), [Self.cluster(running: 2)], "-f", file.path)
        #expect(done.status == .done && done.out == "etcdcluster/orders deleted\n")
        #expect(done.notes.contains("2 members to stop"))
    }
}

@Suite("pause and scale say what is so")
struct ProgressOfChangesTests {
    /// A controller that answers each request with the next state of a cluster, and stays at the last.
    private static func run(
        _ states: [EtcdCluster], _ arguments: String...
    ) async throws -> (status: CommandStatus, out: String, notes: String) {
        let left = Mutex(states)
        let recorder = Recorder()
        var status = CommandStatus.failed
        try await FakeController.run { _ in
            left.withLock { left in .ok((left.count > 1 ? left.removeFirst() : left[0]).json()) }
        } _: { _, address in
            status = await recorder.run(arguments, at: address)
        }
        return (status, recorder.out, recorder.notes)
    }

    /// As it stands when its spec was changed a moment ago.
    private static func changed(_ change: (inout EtcdCluster) -> Void) -> EtcdCluster {
        var cluster = Samples.cluster()
        cluster.metadata.generation += 1
        change(&cluster)
        return cluster
    }

    @Test("A cluster is paused once the step that has begun is done")
    func pause() async throws {
        let busy = Self.changed { $0.status.operation = Samples.growing().status.operation }
        let still = Self.changed { $0.status.observedGeneration = $0.metadata.generation }
        let paused = try await Self.run([busy, busy, still], "pause", "orders")
        #expect(paused.status == .done)
        #expect(paused.out == "etcdcluster/orders paused; to continue:  quorate resume orders\n")
        #expect(paused.notes.contains("Pausing: add orders-4 as a learner, then promote it (WaitCaughtUp)"))
        let long = try await Self.run([busy], "pause", "orders")
        #expect(
            long.status == .done && long.out.hasPrefix("etcdcluster/orders will be paused after the current step"),
            "\(long.out)")
    }

    @Test("scale says that it has only begun, and waits with --timeout")
    func scale() async throws {
        let begun = Self.changed { $0.spec.replicas = 5 }
        var done = begun
        done.status.observedGeneration = done.metadata.generation
        done.status.members += [Samples.member(4), Samples.member(5)]
        done.status.readyReplicas = 5
        let asked = try await Self.run([begun], "scale", "orders", "--replicas", "5")
        #expect(asked.status == .done && asked.out == "etcdcluster/orders scaled to 5 members\n")
        #expect(
            asked.notes == "Scaling is in progress: 5 members wanted, 3 present, 3 ready. To wait for it, add --wait.\n")
        let waited = try await Self.run([begun, begun, done], "scale", "orders", "--replicas", "5", "--timeout", "1m")
        #expect(
            waited.status == .done && waited.out == asked.out && waited.notes.contains("Scaling: 5 members wanted, 3 present"))
        let late = try await Self.run([begun], "scale", "orders", "--replicas", "5", "--timeout", "2s")
        #expect(late.status == .failed && late.notes.contains("after 2s, etcdcluster/orders is still scaling"), "\(late.notes)")
        var paused = begun
        paused.spec.paused = true
        let held = try await Self.run([paused], "scale", "orders", "--replicas", "5")
        #expect(held.status == .done && held.notes.contains("quorate resume orders"))
        #expect(try await Self.run([paused], "scale", "orders", "--replicas", "5", "--timeout", "2s").status == .failed)
    }
}
