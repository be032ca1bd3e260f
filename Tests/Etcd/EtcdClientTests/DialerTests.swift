import EtcdAPI
import Platform
import TestSupport
import Testing

@testable import EtcdClient

@Suite("Proxies and Unix domain sockets", .timeLimit(.minutes(5)))
struct DialerTests {
    /// The environment never selects a proxy for loopback, so the tests select it.
    private func connector(through server: ScriptedServer) throws -> GRPCConnector {
        let proxy = try HTTPProxy(server.url.replacing("://", with: "://user:secret@"))
        return GRPCConnector(.init(), dialer: Dialer { _ in proxy })
    }

    @Test("An endpoint without a direct route is reached through the proxy")
    func tunnel() async throws {
        let (proxy, dead) = (try await ScriptedServer(proxyStatus: 200), try DeadPort())
        defer { proxy.stop() }
        let connector = try self.connector(through: proxy)
        let call = Task { try await connector.connect(to: [dead.url], timeout: hangTimeout).status() }
        try await proxy.frame(.data).succeed()
        _ = try await call.value
        let request = try #require(proxy.connectRequests.all.first)
        #expect(request.hasPrefix("CONNECT 127.0.0.1:\(dead.port) HTTP/1.1\r\n") && request.contains("Basic dXNlcjpzZWNyZXQ="))
        await connector.close()
    }

    @Test("A proxy that only admits the bucket does not cut off a member")
    func bucketProxy() async throws {
        let (proxy, member, dead) = (try await ScriptedServer(proxyStatus: 403), try await ScriptedServer(), try DeadPort())
        defer { for server in [proxy, member] { server.stop() } }
        let connector = try self.connector(through: proxy)
        let stopped = connector.connect(to: [dead.url], timeout: hangTimeout)
        let note = "the proxy \(proxy.url.dropFirst("http://".count)) failed too: it responded with HTTP status 403"
        await expectError(.unavailable, "\(dead.url): Connection refused (\(note))") { _ = try await stopped.status() }

        let call = Task { try await connector.connect(to: [member.url], timeout: hangTimeout).status() }
        try await member.frame(.data).succeed()
        _ = try await call.value
        // The host is now known to need no proxy.
        await expectError(.unavailable, "\(dead.url): Connection refused") { _ = try await stopped.status() }
        await connector.close()
        withExtendedLifetime(dead) {}
    }

    @Test func environment() throws {
        let endpoint = try Endpoint("http://etcd.example:2379")
        func proxy(_ variables: [String: String]) -> String? { Dialer.proxy(for: endpoint) { variables[$0] }?.description }
        #expect(proxy(["https_proxy": "http://proxy:3128"]) == "proxy:3128")
        #expect(proxy(["HTTPS_PROXY": "http://proxy:3128", "NO_PROXY": ".example"]) == nil)
        for unusable in ["", "socks5://proxy", "ftp://proxy"] { #expect(proxy(["HTTPS_PROXY": unusable]) == nil) }
    }

    @Test func socketURLs() throws {
        #expect(try Endpoints.parse("unix:/A,unix:///A,unix:a,unix:2379") == ["unix:///A", "unix://a", "http://unix:2379"])
        let secure = try Endpoint("unixs:///run/localhost:2379")
        #expect(secure.scheme == .https && secure.host == "localhost" && secure.socketPath == "/run/localhost:2379")
        for url in ["unix://", "unix:///" + String(repeating: "a", count: 107)] {
            #expect(throws: EndpointError.self) { try Endpoint(url) }
        }
    }
}
