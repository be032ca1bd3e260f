internal import Logging
internal import Network
internal import Platform
internal import Runtimes
internal import TestSupport
internal import Testing

@testable internal import Agents

@Suite("An agent as the first process of a pod", .timeLimit(.minutes(5)))
struct PodAgentTests {
    // MARK: What its Secret says

    private static let now = Timestamp(seconds: 1_800_000_000)

    /// Writes an identity as the controller makes it.
    private static func write(
        _ path: String, by authority: Authority, at time: Timestamp, on disk: any Disk
    ) throws -> AgentIdentity {
        let pair = KeyPair()
        let certificate = try authority.issue(
            .init(name: "host:orders-1", hosts: ["127.0.0.1"], isServer: true, ends: time + .seconds(86_400)),
            publicKey: pair.publicKey, now: time)
        try disk.makeDirectory(path)
        try disk.replace("\(path)/agent.crt", with: Array(certificate.utf8))
        try disk.replace("\(path)/agent.key", with: Array(pair.privateKey.utf8))
        try disk.replace("\(path)/ca.crt", with: Array(authority.certificate.utf8))
        return AgentIdentity(directory: path)
    }

    @Test("The Secret's identity is taken over when it is newer, or by another authority")
    func renewal() throws {
        let disk = SimulatedDisk(seed: 1)
        let now = Self.now
        let authority = try Authority(name: "a", now: now - .seconds(86_400), ends: now + .seconds(10 * 86_400))
        let own = AgentIdentity(directory: "/data")
        let empty = AgentIdentity(directory: "/secret")
        #expect(throws: RuntimeError.self) { try own.renew(from: empty, on: disk) }

        let secret = try Self.write("/secret", by: authority, at: now, on: disk)
        #expect(try own.renew(from: secret, on: disk) == .ofOtherControllers)
        #expect(try own.renew(from: secret, on: disk) == .kept)
        #expect(try own.facts(on: disk) == secret.facts(on: disk))

        // The controller renewed the agent's own certificate since.
        let renewed = try authority.issue(
            .init(name: "host:orders-1", isServer: true, ends: now + .seconds(2 * 86_400)),
            publicKey: try own.facts(on: disk).publicKey, now: now + .seconds(60))
        try own.replaceCertificate(renewed, on: disk)
        #expect(try own.renew(from: secret, on: disk) == .kept)
        #expect(try own.facts(on: disk).ends == now + .seconds(2 * 86_400))

        try disk.replace("/data/term", with: Array("7".utf8))
        _ = try Self.write("/secret", by: authority, at: now + .seconds(120), on: disk)
        #expect(try own.renew(from: secret, on: disk) == .renewed)
        #expect(try own.facts(on: disk) == secret.facts(on: disk))
        #expect(try disk.contents(of: "/data/term") == Array("7".utf8))

        let other = try Authority(name: "b", now: now, ends: now + .seconds(86_400))
        _ = try Self.write("/secret", by: other, at: now, on: disk)
        #expect(try own.renew(from: secret, on: disk) == .ofOtherControllers)
        #expect(try disk.stat("/data/term") == nil)

        // What it has is enough where the Secret is gone.
        try disk.removeTree("/secret")
        #expect(try own.renew(from: secret, on: disk) == .kept)
    }

    // MARK: Probes

    @Test(
        "A member is ready when it reaches a quorum and is no learner, whatever its release answers",
        arguments: [
            // etcd 3.6 and the native engine, etcd 3.5.11, etcd 3.4.23.
            (["/readyz?verbose": (200, "[+]non_learner ok\nok\n")], true),
            (["/readyz?verbose": (503, "[-]non_learner failed: not supported for learner\n")], false),
            (
                ["/readyz?verbose": (200, "[+]linearizable_read ok\nok\n"), "/metrics": (200, "etcd_server_is_learner 0\n")],
                true
            ),
            (["/readyz?verbose": (200, "ok\n"), "/metrics": (200, "x 1\netcd_server_is_learner 1\ny 2\n")], false),
            (["/readyz?verbose": (404, ""), "/health?exclude=NOSPACE": (200, ""), "/metrics": (200, "")], true),
            (["/readyz?verbose": (404, ""), "/health?exclude=NOSPACE": (503, ""), "/metrics": (200, "")], false),
            (["/readyz?verbose": (404, ""), "/health?exclude=NOSPACE": (200, "")], false),
            ([:], false),
        ] as [([String: (UInt, String)], Bool)])
    func readiness(_ responses: [String: (UInt, String)], _ isReady: Bool) async {
        let readiness = MemberReadiness { path in responses[path].map { (status: $0.0, text: $0.1) } }
        #expect(await readiness.isReady() == isReady)
    }

    // MARK: Its life

    @Test("Its member listens on an address, is reached by name, ends with the agent, and starts with the next one")
    func life() async throws {
        let directory = try TemporaryDirectory()
        let now = SystemClock().now()
        let authority = try Authority(name: "a", now: now, ends: now + .seconds(86_400))
        let secret = try Self.write("\(directory.path)/secret", by: authority, at: now, on: RealDisk())
        let pod = try TestPod(directory: "\(directory.path)/data", secret: secret)
        let caller = AgentCaller(
            issuer: Issuer(authority: authority), scratch: "\(directory.path)/scratch", disk: RealDisk())
        do {
            try await self.lives(pod, in: directory, through: caller)
        } catch {
            await caller.shutdown()
            throw error
        }
        await caller.shutdown()
    }

    private func lives(_ pod: TestPod, in directory: TemporaryDirectory, through caller: AgentCaller) async throws {
        let client = try await caller.clients()("127.0.0.1:\(pod.configuration.port)")
        let link = AgentLink(name: "orders-1", client: client, term: 1) { _ in }
        var cluster = RuntimeConfiguration(
            name: "orders", dataDirectory: "/ignored", host: "ignored",
            engine: EngineChoice(type: .native, version: "3.5", binaryDirectory: nil))
        (cluster.uid, cluster.pods) = ("u", PodConfiguration(image: "quorate:1", storageSize: 1 << 30))

        var first: Int32?
        try await pod.run {
            try await pod.awaits("/readyz", status: 503)
            try await pod.awaits("/metrics", status: 503)
            try await pod.awaits("/version", status: 404)
            let place = try await link.provision("orders-1", of: cluster, security: nil)
            #expect(place.clientURL == "http://localhost:\(pod.listenAddresses.client)")
            #expect(place.peerURL == "http://localhost:\(pod.listenAddresses.peer)")
            #expect(place.dataDirectory == "orders-1:\(directory.path)/data/clusters/default.orders/orders-1/data")
            let tuning = MemberTuning(
                quota: 1 << 30, heartbeatInterval: .milliseconds(100), electionTimeout: .seconds(1), snapshotCount: 10_000)
            let options = StartOptions(
                clusterState: .new, initialCluster: [InitialMember(name: "orders-1", peerURL: place.peerURL)], token: "t",
                tuning: tuning)
            first = try await link.start("orders-1", of: cluster, with: options).pid
            #expect(first != nil)
            try await pod.awaits("/readyz")
            // The controller that leads looks at members all the time: by that the agent knows that there is data.
            #expect(try await link.members(of: cluster, acts: true).map(\.data) == [.present])
        }
        // The volume was another cluster's before: its member is nobody's now.
        let other = "\(directory.path)/data/clusters/default.former"
        _ = try Command.runAndWait("/bin/cp", ["-a", "\(directory.path)/data/clusters/default.orders", other])
        let record = directory.read("data/clusters/default.orders/orders-1/place.json")
        try RealDisk().replace(
            "\(other)/orders-1/place.json", with: Array(record.replacing("\"u\"", with: "\"former\"").utf8))
        let log = directory.read("data/clusters/default.orders/orders-1/etcd.log")
        #expect(log.contains("\"msg\":\"ending\""), "it ended in order")
        #expect(Loopback.get("/readyz", port: pod.listenAddresses.health) == nil)
        try await pod.run {
            try await pod.awaits("/readyz")
            let members = try await link.members(of: cluster, acts: true)
            #expect(members.count == 1 && members.first?.pid != nil && members.first?.pid != first)
            #expect(directory.read("data/clusters/default.former/orders-1/etcd.log") == log)
        }
    }
}

/// Agents one after the other on the disk of one pod, in this process, with ports that were free.
private struct TestPod {
    var configuration: Agent.Configuration
    let listenAddresses: ListenAddresses
    let probes: Int
    private let runtime: ProcessRuntime

    init(directory: String, secret: AgentIdentity) throws {
        let ports = try Loopback.freePorts(5)
        var listenAddresses = ListenAddresses(address: "127.0.0.1")
        (listenAddresses.client, listenAddresses.peer, listenAddresses.health) = (ports[0], ports[1], ports[2])
        self.configuration = Agent.Configuration(directory: directory, host: "localhost", port: ports[3], version: "1")
        var pod = Agent.Pod(identity: secret, listenAddresses: listenAddresses)
        (pod.probePort, pod.clusterUID) = (ports[4], "u")
        self.configuration.pod = pod
        var settings = ProcessRuntime.Settings()
        (settings.listenAddresses, settings.nativeProgram) = (listenAddresses, QuorateBinary.path)
        (self.listenAddresses, self.probes) = (listenAddresses, ports[4])
        self.runtime = ProcessRuntime(disk: RealDisk(), clock: SystemClock(), settings: settings)
    }

    /// Runs an agent, and ends it and its member whatever becomes of the test.
    func run(_ test: () async throws -> Void) async throws {
        let agent = try Agent(
            self.configuration, identity: AgentIdentity(directory: self.configuration.directory), runtime: self.runtime,
            disk: RealDisk(), clock: SystemClock(), log: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let running = Task { try await agent.run() }
        var failure: (any Error)?
        do {
            try await self.awaits("/livez")
            try await test()
        } catch {
            failure = error
        }
        running.cancel()
        let ending = await running.result
        if let failure { throw failure }
        try ending.get()
    }

    func awaits(_ path: String, status: Int = 200) async throws {
        _ = try await poll("\(path) answers \(status)") {
            Loopback.get(path, port: self.probes) == status ? () : nil
        }
    }
}

private struct Issuer: AgentIssuer {
    let authority: Authority

    func controllerCredentials() async throws(RuntimeError) -> (certificate: String, key: String, authority: String) {
        let now = SystemClock().now()
        let request = Authority.Request(name: AgentIdentity.controllerName, ends: now + .seconds(3600))
        guard let own = try? self.authority.issue(request, now: now) else { throw RuntimeError(.other, "no certificate") }
        return (own, own, self.authority.certificate)
    }
    func certificate(for host: String, at address: String, publicKey: String) async throws(RuntimeError) -> String {
        throw RuntimeError(.other, "unused")
    }
}
