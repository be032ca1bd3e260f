internal import FoundationEssentials
internal import Glibc
internal import Platform
internal import Testing

@testable internal import Runtimes

@Suite("Adopted members keep their Unix user", .timeLimit(.minutes(5)), .enabled(if: geteuid() == 0))
struct UnixUserTests {
    private static let user = UnixUser(uid: 65534, gid: 65533, groups: [65532])

    /// Runs `body` while an etcd serves as that user, with its data in `old` and its binary on no `PATH`.
    private static func withOldMember(
        _ body: (Machine, ProcessRuntime, RuntimeConfiguration, FoundProcess) async throws -> Void
    ) async throws {
        try TestEngine.etcd35.require()
        try await Machine.run { machine in
            let data = "\(machine.root)/old"
            try machine.disk.makeDirectory(data)
            let codes = unsafe [chmod(machine.root, 0o711), chown(data, Self.user.uid, Self.user.gid)]
            try #require(codes == [0, 0])
            let ports = try freePorts(2)
            let (client, peer) = ("http://127.0.0.1:\(ports.lowerBound)", "http://127.0.0.1:\(ports.upperBound)")
            let pid = try Command(
                program: "\(TestEngine.etcd35.directory)/etcd",
                arguments: [
                    "--name=infra", "--data-dir=\(data)", "--listen-client-urls=\(client)", "--advertise-client-urls=\(client)",
                    "--listen-peer-urls=\(peer)", "--initial-advertise-peer-urls=\(peer)", "--initial-cluster=infra=\(peer)",
                ],
                environment: [:], directory: "/", output: .file("\(machine.root)/old.log"), user: Self.user
            ).spawn()
            defer {
                kill(pid, SIGKILL)
                _ = Ending.await(pid)
            }
            let runtime = machine.runtime { settings in
                settings.clusterID = { $0 == data ? "c1" : nil }
                settings.environment["AWS_SECRET_ACCESS_KEY"] = "hunter2"
            }
            var cluster = machine.cluster("orders", TestEngine.etcd35.choice)
            cluster.uid = "u1"
            cluster.clusterID = "c1"
            try await runtime.healthy(
                [MemberLocation(name: "infra", clientURL: client, peerURL: "", dataDirectory: "")], .etcd35)
            try await body(
                machine, runtime, cluster, try #require(try await runtime.found(for: cluster).first { $0.pid == pid }))
        }
    }

    private static func expectUser(
        of place: MemberLocation, _ runtime: ProcessRuntime, _ cluster: RuntimeConfiguration, _ machine: Machine
    ) async throws {
        let started = try await runtime.start(place.name, of: cluster, with: options([place]))
        try await runtime.healthy([place], .etcd35)
        let pid = try #require(started.pid)
        #expect(try UnixUser(of: pid) == Self.user && started.isTakenOver != true)
        #expect(!String(decoding: try readFile("/proc/\(pid)/environ"), as: UTF8.self).contains("hunter2"))
        #expect(try await machine.runtime().members(of: cluster).contains { $0.pid == pid && $0.data == .present })
        #expect(try await runtime.found(for: cluster).allSatisfy { $0.pid != pid })
    }

    @Test("In place, and so does the member that replaces it later")
    func inPlace() async throws {
        try await Self.withOldMember { machine, runtime, cluster, old in
            #expect(old.uid == Self.user.uid && old.successorUID == old.uid && old.obstacle == nil, "\(old)")
            let place = try await runtime.takeOver(old, as: "orders-1", of: cluster)
            try await runtime.stop("orders-1", of: cluster, grace: .seconds(5))
            try await Self.expectUser(of: place, runtime, cluster, machine)
            try await runtime.stop("orders-1", of: cluster, grace: .seconds(5))
            _ = try await runtime.retire("orders-1", of: cluster, label: "lost")
            try await Self.expectUser(of: try await runtime.provision("orders-2", of: cluster), runtime, cluster, machine)
        }
    }

    @Test("A new member gets the user of an old one that the member list has")
    func replaced() async throws {
        try await Self.withOldMember { machine, runtime, original, old in
            var cluster = original
            cluster.adoptedPeerURLs = ["http://127.0.0.1:1"]
            #expect(try await runtime.inheritance(in: cluster).user == nil)
            cluster.adoptedPeerURLs = old.peerURLs
            let place = try await runtime.provision("orders-1", of: cluster)
            try await Self.expectUser(of: place, runtime, original, machine)
        }
    }

    @Test("The user is read as it was stored first")
    func stored() throws {
        let text = """
            {"clientPort":1,"created":"2027-01-05T16:00:00Z","host":"127.0.0.1","name":"orders-1","peerPort":2,"ran":true,
            "program":"/opt/etcd/etcd","stopped":false,"user":{"gid":65533,"groups":[65532],"uid":65534}}
            """
        let record = try JSONDecoder().decode(MemberRecord.self, from: Data(text.utf8))
        #expect(record.user == Self.user && record.program == "/opt/etcd/etcd")
    }
}
