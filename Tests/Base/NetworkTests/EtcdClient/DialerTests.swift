import EtcdWire
import Platform
import TestSupport
import Testing

@testable import Network

@Suite("Proxies and Unix domain sockets", .timeLimit(.minutes(5)))
struct DialerTests {
    /// The environment never selects a proxy for loopback, so the tests select it.
    private func connector(through server: ScriptedServer) throws -> GRPCConnector {
        let proxy = try HTTPProxy(server.url.replacing("://", with: "://user:secret@"))
        return GRPCConnector(.init(), dialer: Dialer { _ in proxy })
    }

    @Test("An endpoint is reached through its proxy")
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

    @Test("A proxy's refusal is reported as the proxy's, and the member is not tried directly")
    func refusal() async throws {
        let (proxy, member) = (try await ScriptedServer(proxyStatus: 403), try await ScriptedServer())
        defer { for server in [proxy, member] { server.stop() } }
        let connector = try self.connector(through: proxy)
        let route = "through the proxy \(proxy.url.dropFirst("http://".count))"
        await expectError(.unavailable, "\(member.url): the proxy failed: it responded with HTTP status 403 (\(route))") {
            _ = try await connector.connect(to: [member.url], timeout: hangTimeout).status()
        }
        #expect(member.frames.all.isEmpty)
        await connector.close()
    }

    @Test("Only QUORATE_ETCD_PROXY selects a proxy", arguments: ["http", "https"])
    func environment(scheme: String) throws {
        let endpoint = try Endpoint("\(scheme)://etcd.example:2379")
        func proxy(_ variables: [String: String]) throws -> String? {
            try Dialer.proxy(for: endpoint) { variables[$0] }?.description
        }
        #expect(try proxy(["HTTPS_PROXY": "http://proxy:3128"]) == nil)
        #expect(try proxy(["QUORATE_ETCD_PROXY": "", "https_proxy": "http://proxy:3128"]) == nil)
        #expect(try proxy(["QUORATE_ETCD_PROXY": "http://proxy:3128"]) == "proxy:3128")
        #expect(try proxy(["QUORATE_ETCD_PROXY": "http://proxy:3128", "NO_PROXY": ".example"]) == nil)
        for unusable in ["socks5://proxy", "ftp://proxy"] {
            #expect(throws: (any Error).self) { try proxy(["QUORATE_ETCD_PROXY": unusable]) }
        }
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
