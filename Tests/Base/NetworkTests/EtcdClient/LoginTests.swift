import EtcdWire
import TestSupport
import Testing

@testable import Network

@Suite("Users", .timeLimit(.minutes(5)), .enabled(if: !EtcdVersion.enabled.isEmpty, "no etcd is installed"))
struct LoginTests {
    private static let put = PutRequest(key: [UInt8]("k"), value: [UInt8]("v"))
    private static let get = RangeRequest(key: [UInt8]("k"))

    private static func credentials(_ password: String) -> ClientCredentials {
        let user = UserLogin(name: "root", password: password, cluster: "test")
        return ClientCredentials(certificate: nil, key: nil, authorities: nil, user: user)
    }

    @Test(
        "One connection goes on while authentication is enabled; a token ends with its password", arguments: EtcdVersion.matrix
    )
    func goesOn(version: EtcdVersion) async throws {
        try await withEtcd(version) { etcd, stranger in
            let connector = GRPCConnector()
            let root = connector.connect(to: [etcd.clientURL], timeout: .seconds(10), as: Self.credentials("one"))
            // Nobody has a user yet: the call goes without one.
            #expect(try await root.put(Self.put).header.revision == 2)
            #expect(try await !root.isAuthEnabled())
            for change in [
                UserChange.addUser("root", password: "one"), .addRole("root"), .grantRole("root", to: "root"),
                .enableAuthentication,
            ] { try await root.changeUsers(change) }

            #expect(try await root.put(Self.put).header.revision == 3)
            #expect(try await root.range(Self.get).kvs.count == 1)
            #expect(try await root.isAuthEnabled())
            _ = try await root.status()
            _ = try await root.hashKV(HashKVRequest())
            try await root.snapshot { _ in }
            let refusal = await #expect(throws: EtcdError.self) { try await stranger.put(Self.put) }
            #expect(refusal?.needsUser == true && refusal?.needsLogin == true, "\(String(describing: refusal))")

            // The token is void with the password that it was given for.
            try await root.changeUsers(.changePassword(of: "root", to: "two"))
            let old = await #expect(throws: EtcdError.self) { try await root.put(Self.put) }
            #expect(old?.needsUser == true && old?.mayHaveHappened == false, "\(String(describing: old))")
            let again = connector.connect(to: [etcd.clientURL], timeout: .seconds(10), as: Self.credentials("two"))
            #expect(try await again.put(Self.put).header.revision == 4)
            await connector.close()
        }
    }

    @Test("A watch logs in too, also where authentication was enabled after the first call", arguments: EtcdVersion.matrix)
    func watches(version: EtcdVersion) async throws {
        try await withEtcd(version) { etcd, stranger in
            let connector = GRPCConnector()
            let root = connector.connect(to: [etcd.clientURL], timeout: .seconds(10), as: Self.credentials("one"))
            _ = try await root.put(Self.put)
            for change in [
                UserChange.addUser("root", password: "one"), .addRole("root"), .grantRole("root", to: "root"),
                .enableAuthentication,
            ] { try await stranger.changeUsers(change) }
            let seen = Collector<WatchResponse>()
            let watch = Task {
                try await root.watch(WatchCreateRequest(key: Self.put.key, startRevision: 1)) { seen.append($0) }
            }
            let responses = try await seen.wait { $0.contains { !$0.events.isEmpty } }
            #expect(!responses.contains { $0.canceled })
            watch.cancel()
            _ = await watch.result
            await connector.close()
        }
    }

    @Test("The token of a cluster that another one replaced is given up", arguments: EtcdVersion.matrix)
    func replaced(version: EtcdVersion) async throws {
        let enabling = [
            UserChange.addUser("root", password: "one"), .addRole("root"), .grantRole("root", to: "root"),
            .enableAuthentication,
        ]
        try await withEtcd(version) { etcd, _ in
            let connector = GRPCConnector()
            let root = connector.connect(to: [etcd.clientURL], timeout: .seconds(3), as: Self.credentials("one"))
            // Tokens name the entry that they came with: a later one than the next cluster will have.
            for _ in 1...50 { _ = try await root.put(Self.put) }
            for change in enabling { try await root.changeUsers(change) }
            _ = try await root.range(Self.get)

            try await etcd.stop()
            _ = try await Command.run("/bin/rm", ["-r", etcd.dataDirectory])
            try etcd.start()
            try await etcd.waitUntilHealthy()
            let stranger = connector.connect(to: [etcd.clientURL], timeout: .seconds(10), as: nil)
            for change in enabling { try await stranger.changeUsers(change) }
            // etcd leaves the first call without an answer.
            _ = try? await root.range(Self.get)
            #expect(try await root.range(Self.get).kvs.isEmpty)
            await connector.close()
        }
    }

    @Test("A timeout discards a cached token, but not one that was issued for the same call", arguments: EtcdVersion.matrix)
    func tokenAfterTimeout(version: EtcdVersion) async throws {
        try await withEtcd(version) { etcd, anonymous in
            for change in [
                UserChange.addUser("root", password: "one"), .addRole("root"), .grantRole("root", to: "root"),
                .enableAuthentication,
            ] { try await anonymous.changeUsers(change) }
            let connector = GRPCConnector()
            let endpoint = try Endpoint(etcd.clientURL)
            let channel = try connector.channel(to: .init(endpoint: endpoint, credentials: Self.credentials("one")))
            let timeout = CallFailure(timeout: .seconds(1), of: endpoint)
            for isKept in [true, false] {
                try? await channel.asUser(within: .seconds(10)) { _ throws(CallFailure) in throw timeout }
                #expect((channel.token != nil) == isKept)
            }
            await connector.close()
        }
    }

    @Test("A wrong password is shown seldom, however many ask", arguments: EtcdVersion.matrix)
    func wrongPassword(version: EtcdVersion) async throws {
        try await withEtcd(version) { etcd, stranger in
            for change in [
                UserChange.addUser("root", password: "right"), .addRole("root"), .grantRole("root", to: "root"),
                .enableAuthentication,
            ] { try await stranger.changeUsers(change) }
            let connector = GRPCConnector()
            let wrong = connector.connect(to: [etcd.clientURL], timeout: .seconds(10), as: Self.credentials("wrong"))
            await withTaskGroup(of: Void.self) { group in
                for _ in 0..<1_000 {
                    group.addTask {
                        await expectError(
                            .invalidArgument, "etcdserver: authentication failed, invalid user ID or password"
                        ) { _ = try await wrong.put(Self.put) }
                    }
                }
            }
            // Each check of a password costs etcd 50 ms or more.
            let metrics = try await onOwnThread { try Loopback.exchange("GET", "/metrics", body: "", port: etcd.clientPort) }
            let started = metrics.body.split(separator: "\n").first {
                $0.hasPrefix("grpc_server_started_total{grpc_method=\"Authenticate\"")
            }
            let logins = try #require(started?.split(separator: " ").last.flatMap { Int($0) })
            #expect((1...100).contains(logins))
            await connector.close()
        }
    }
}
