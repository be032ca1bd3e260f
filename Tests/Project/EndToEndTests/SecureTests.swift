internal import EtcdWire
internal import Network
internal import Resources
internal import Synchronization
internal import TestSupport
internal import Testing

extension EndToEnd {
    @Suite("TLS")
    struct SecureTests {
        @Test(
            "A cluster changes to TLS, and to another authority, and no client's write fails", .timeLimit(.minutes(5)),
            arguments: StageEngine.among(.native, .etcd35))
        func life(_ engine: StageEngine) async throws {
            try await Stage.play(engine) { stage in
                var spec = stage.spec()
                try stage.write(spec)
                let clear = try await stage.awaitsSettled(3)
                let client = RenewingClient(stage, clear.endpoints)
                try await whilst([client.write]) {
                    // Renewal is due in the last third of a lifetime, and waits for a member's restart, which may take 5 s.
                    // Members first speak both, so that clients can change over at any time.
                    spec.tls = "{allowClearText: true, certificateLifetime: 24s, authorityLifetime: 10m}"
                    try stage.write(spec)
                    let both = try await Self.awaitsTLS(stage)
                    try await client.renew()
                    client.use(both.endpoints)
                    await client.advances()
                    spec.tls = "{certificateLifetime: 24s, authorityLifetime: 10m}"
                    try stage.write(spec)
                    let secure = try await stage.awaits("the spec is read") { cluster in
                        cluster.spec.tls?.allowClearText == false && cluster.isSettled(3)
                    }
                    let first = try #require(secure.status.tls?.authorities.first)
                    try await Self.expectRefusals(stage, secure)
                    try await Self.expectRenewalKeepsPermissions(stage)

                    let asked = try await stage.quorate("certificates", "rotate", "orders", "--wait")
                    #expect(asked.exitCode == 0 && asked.text.contains("all members use certificates"), "\(asked.text)")
                    try await stage.awaits("another authority has taken over") { cluster in
                        let authorities = cluster.status.tls?.authorities ?? []
                        return authorities.count == 1 && authorities[0].id != first.id && cluster.isSettled(3)
                    }
                    await client.advances()
                }
                #expect(client.failures == [])
                // etcd cuts off calls under way over TLS when it ends, so that they are sent again. Ours answers them first.
                #expect(client.repeated.count <= (engine == .native ? 0 : 20), "\(client.repeated)")
                #expect(client.count > 100)
            }
        }

        private static func expectRenewalKeepsPermissions(_ stage: Stage) async throws {
            let (directory, key) = ("\(stage.path)/shared-client", "\(stage.path)/shared-client/client.key")
            func renewedMode() async throws -> String {
                let renewal = try await stage.quorate("certificates", "client", "orders", "--output", directory)
                try #require(renewal.exitCode == 0, "\(renewal.text)")
                return try await Command.run("/usr/bin/stat", ["--printf=%a", key]).text
            }
            #expect(try await renewedMode() == "600")
            _ = try await Command.run("/bin/chmod", ["640", key])
            #expect(try await renewedMode() == "640")
        }

        private static func awaitsTLS(_ stage: Stage) async throws -> EtcdCluster {
            try await stage.awaits("all members speak TLS") { cluster in
                cluster.isSettled(3)
                    && cluster.status.members.allSatisfy { $0.endpoint.hasPrefix("https") && $0.peerURL.hasPrefix("https") }
            }
        }

        /// With the certificate etcdctl works; without it, or in clear text, it is refused.
        private static func expectRefusals(_ stage: Stage, _ cluster: EtcdCluster) async throws {
            let endpoints = cluster.endpoints
            let files = "\(stage.path)/orders-client"
            let own = ["--cacert=\(files)/ca.crt", "--cert=\(files)/client.crt", "--key=\(files)/client.key"]
            func etcdctl(_ endpoints: [String], _ flags: [String]) async throws -> Int32 {
                let list = endpoints.joined(separator: ",")
                return try await Command.run(
                    stage.tools.etcdctl, ["--endpoints=\(list)", "--command-timeout=2s"] + flags + ["get", "x"]
                ).status
            }
            #expect(try await etcdctl(endpoints, own) == 0)
            #expect(try await etcdctl(endpoints, [own[0]]) != 0)
            for endpoint in endpoints {
                // Members change over one after the other.
                try await poll("clear text is refused") {
                    try await etcdctl([endpoint.replacing("https", with: "http")], []) != 0 ? () : nil
                }
            }
        }
    }
}

/// Writes all the time, and renews its certificate while it does, as a program would that reads its files again.
private final class RenewingClient: Sendable {
    private struct State {
        var endpoints: [String]
        var credentials: ClientCredentials?
        var renewed = ContinuousClock.now
        var count = 0
        var failures: [String] = []
        /// Writes whose answer was lost, and which were sent again.
        var repeated: [String] = []
    }
    private let state: Mutex<State>
    private let stage: Stage

    init(_ stage: Stage, _ endpoints: [String]) {
        self.stage = stage
        self.state = Mutex(State(endpoints: endpoints))
    }

    var repeated: [String] { self.state.withLock { $0.repeated } }
    var failures: [String] { self.state.withLock { $0.failures } }
    var count: Int { self.state.withLock { $0.count } }

    func use(_ endpoints: [String]) { self.state.withLock { $0.endpoints = endpoints } }

    func renew() async throws {
        let response = try await self.stage.quorate("certificates", "client", "orders")
        guard response.exitCode == 0 else { throw TestSupportError(response.text) }
        let files = "\(self.stage.path)/orders-client"
        let credentials = ClientCredentials(
            certificate: Files.read("\(files)/client.crt"), key: Files.read("\(files)/client.key"),
            authorities: Files.read("\(files)/ca.crt"))
        self.state.withLock { ($0.credentials, $0.renewed) = (credentials, .now) }
    }

    func write() async {
        while !Task.isCancelled {
            let state = self.state.withLock(\.self)
            if state.credentials != nil, .now - state.renewed > .seconds(4) {
                do { try await self.renew() } catch { self.fail("renewal: \(error)") }
            }
            let connection = self.stage.connector.connect(
                to: state.endpoints, timeout: .seconds(10), as: self.state.withLock(\.credentials))
            let key = Array("secure/\(state.count)".utf8)
            do throws(EtcdError) {
                _ = try await connection.put(PutRequest(key: key, value: key))
                self.state.withLock { $0.count += 1 }
            } catch {
                guard !Task.isCancelled else { return }
                // A write that finds nobody for a moment is tried often, and is one all the same.
                let write = "write \(state.count): "
                self.state.withLock { state in
                    if state.repeated.last?.hasPrefix(write) != true { state.repeated.append("\(write)\(error)") }
                }
            }
            try? await Task.sleep(for: .milliseconds(30))
        }
    }

    private func fail(_ text: String) { self.state.withLock { $0.failures.append(text) } }

    /// Returns once more writes were acknowledged.
    func advances() async {
        let goal = self.count + 10
        while self.count < goal, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(10)) }
    }
}
