internal import AsyncHTTPClient
internal import FakeKubernetes
internal import FoundationEssentials
internal import HTTPServer
internal import KubernetesClient
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import TestSupport

/// A Kubernetes in memory over HTTP, for those who show its token.
struct KubernetesServer: Sendable {
    private static let token = "of-this-test"

    private let server: HTTPServer
    /// `http://10.200.1.1:40123`
    let url: String

    /// - Parameters:
    ///   - host: An address that only the test's own machines reach.
    ///   - services: Where requests to services go: `http://10.200.1.10:7300` for `quorate-system/quorate:7300`.
    init(_ kubernetes: FakeKubernetes, on host: String, services: [String: String]) async throws {
        let desk = Desk(kubernetes: kubernetes, services: services, credentials: "Bearer \(Self.token)")
        var configuration = HTTPServerConfiguration(addresses: [.tcp(host: host, port: 0)])
        // What Kubernetes itself takes.
        configuration.limits.maxHTTP1Body = 3 << 20
        self.server = HTTPServer(
            configuration: configuration, methods: MethodTable(), group: .singleton,
            http1: { request, respond in Task { respond(await desk.answer(request)) } })
        guard let port = try await self.server.start().first?.port else { throw TestSupportError("no port on \(host)") }
        self.url = "http://\(host):\(port)"
    }

    func end() async { await self.server.shutdown(grace: .milliseconds(100)) }

    /// For `--kubeconfig`.
    var kubeconfig: String {
        """
        apiVersion: v1
        kind: Config
        current-context: test
        contexts: [{name: test, context: {cluster: memory, user: test}}]
        clusters: [{name: memory, cluster: {server: "\(self.url)"}}]
        users: [{name: test, user: {token: \(Self.token)}}]

        """
    }
}

/// Answers the requests.
private struct Desk: Sendable {
    let kubernetes: FakeKubernetes
    let services: [String: String]
    let credentials: String

    func answer(_ request: HTTP1Request) async -> HTTP1Response {
        guard request.headers.first(name: "Authorization") == self.credentials else {
            return Self.refusal(.unauthorized, "Unauthorized", "no valid token")
        }
        guard let body = request.body else {
            return Self.refusal(.payloadTooLarge, "RequestEntityTooLarge", "limit is 3145728")
        }
        if let url = self.service(request.target) { return await Self.pass(request, body, to: url) }
        guard let parts = URLComponents(string: request.target) else {
            return Self.refusal(.badRequest, "BadRequest", "\(request.target) is no path")
        }
        let fields = (parts.queryItems ?? []).map { ($0.name, $0.value ?? "") }
        let asked = KubernetesRequest(
            request.method.rawValue, parts.path, query: Dictionary(fields) { $1 },
            contentType: request.headers.first(name: "Content-Type") ?? "application/json", body: body)
        if ["1", "true"].contains(asked.query["watch"]) { return self.watch(asked) }
        do throws(KubernetesError) {
            let answer = try await self.kubernetes.send(asked)
            var headers: HTTPHeaders = ["Content-Type": "application/json"]
            if let pause = answer.retryAfter { headers.add(name: "Retry-After", value: "\(pause.components.seconds)") }
            return HTTP1Response(HTTPResponseStatus(statusCode: answer.status), headers: headers, body: answer.body)
        } catch {
            return Self.refusal(.serviceUnavailable, "ServiceUnavailable", error.message)
        }
    }

    /// A line for each change, until the client goes. What is refused ends at once.
    private func watch(_ request: KubernetesRequest) -> HTTP1Response {
        HTTP1Response(.ok, headers: ["Content-Type": "application/json"]) { writer in
            try await self.kubernetes.stream(request) { line in try? await writer.write(line + [UInt8(ascii: "\n")]) }
        }
    }

    // MARK: Services

    /// Where a request goes that is for a service:
    /// `/api/v1/namespaces/quorate-system/services/quorate:7300/proxy/livez`
    private func service(_ target: String) -> String? {
        for (service, url) in self.services {
            let parts = service.split(separator: "/")
            let path = "/api/v1/namespaces/\(parts[0])/services/\(parts[1])/proxy"
            if target.hasPrefix(path) { return url + target.dropFirst(path.count) }
        }
        return nil
    }

    private static func pass(_ request: HTTP1Request, _ body: [UInt8], to url: String) async -> HTTP1Response {
        var passed = HTTPClientRequest(url: url)
        passed.method = request.method
        passed.headers = request.headers
        // The token is for the API server alone.
        for name in ["Authorization", "Host", "Connection", "Content-Length", "Transfer-Encoding"] {
            passed.headers.remove(name: name)
        }
        if !body.isEmpty { passed.body = .bytes(body) }
        do {
            let response = try await HTTPClient.shared.execute(passed, timeout: .seconds(60))
            var headers = response.headers
            for name in ["Connection", "Content-Length", "Transfer-Encoding"] { headers.remove(name: name) }
            return HTTP1Response(response.status, headers: headers) { writer in
                for try await part in response.body { try await writer.write(Array(buffer: part)) }
            }
        } catch {
            return Self.refusal(.serviceUnavailable, "ServiceUnavailable", "no endpoints available for the service: \(error)")
        }
    }

    private static func refusal(_ status: HTTPResponseStatus, _ reason: String, _ message: String) -> HTTP1Response {
        let text = message.replacing("\"", with: "'")
        return HTTP1Response(
            status, "application/json",
            """
            {"kind":"Status","apiVersion":"v1","status":"Failure","reason":"\(reason)","message":"\(text)",
            "code":\(status.code)}
            """)
    }
}
