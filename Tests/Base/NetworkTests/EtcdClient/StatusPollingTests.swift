import EtcdWire
import Network
import TestSupport
import Testing

@Suite("Polling a status", .timeLimit(.minutes(5)), .enabled(if: !EtcdVersion.enabled.isEmpty, "no etcd is installed"))
struct StatusPollingTests {
    /// Collects the revision of each response, and nil for the end.
    private static func poll(
        _ url: String, _ connector: GRPCConnector = GRPCConnector(), as credentials: ClientCredentials? = nil,
        timeout: Duration = .seconds(3600)
    ) -> (revisions: Collector<Int64?>, stop: @Sendable () -> Void) {
        let revisions = Collector<Int64?>()
        // etcd pings after each call, and HTTP/2 takes more than 200 pings in 30 s for an attack.
        let stop = connector.pollStatus(of: url, as: credentials, every: .milliseconds(200), timeout: timeout) { event in
            if case .status(let status, _) = event { revisions.append(status.header.revision) } else { revisions.append(nil) }
        }
        return (revisions, stop)
    }

    @Test("Reports changes, and ends when the member exits", arguments: EtcdVersion.matrix)
    func changes(version: EtcdVersion) async throws {
        try await withEtcd(version) { etcd, connection in
            let (revisions, _) = Self.poll(etcd.clientURL)
            #expect(try await revisions.wait { !$0.isEmpty }.first == 1)
            _ = try await connection.put(PutRequest(key: [1]))
            #expect(try await revisions.wait { $0.last != 1 }.last == 2)
            etcd.kill()
            try await revisions.wait { $0.contains(nil) }
        }
    }

    @Test("Ends if the member hangs, nothing listens, or the URL is invalid", arguments: EtcdVersion.matrix)
    func failures(version: EtcdVersion) async throws {
        try await withEtcd(version) { etcd, _ in
            let dead = try DeadPort()
            etcd.pause()
            for (url, timeout) in [(etcd.clientURL, 1), (dead.url, 3600), ("ftp://", 3600)] {
                try await Self.poll(url, timeout: .seconds(timeout)).revisions.wait { $0.contains(nil) }
            }
            withExtendedLifetime(dead) {}
        }
    }

    @Test("Uses the token of earlier calls, and ends when it is stopped", arguments: EtcdVersion.matrix)
    func users(version: EtcdVersion) async throws {
        try await withEtcd(version) { etcd, connection in
            for change in [
                UserChange.addUser("root", password: "one"), .addRole("root"), .grantRole("root", to: "root"),
                .enableAuthentication,
            ] { try await connection.changeUsers(change) }
            let user = UserLogin(name: "root", password: "one", cluster: "test")
            let credentials = ClientCredentials(certificate: nil, key: nil, authorities: nil, user: user)
            let connector = GRPCConnector()
            _ = try await connector.connect(to: [etcd.clientURL], timeout: hangTimeout, as: credentials).status()
            let (revisions, stop) = Self.poll(etcd.clientURL, connector, as: credentials)
            #expect(try await revisions.wait { !$0.isEmpty }.first == 1)
            stop()
            try await revisions.wait { $0.contains(nil) }
            await connector.close()
        }
    }
}
