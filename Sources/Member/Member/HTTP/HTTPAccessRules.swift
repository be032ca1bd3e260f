internal import HTTPServer
internal import MemberCore
internal import NIOHTTP1
internal import Platform

/// Keeps web pages away from a member's HTTP API: `--host-whitelist` and `--cors`.
struct HTTPAccessRules: Sendable {
    private let hosts: [String]
    private let origins: [String]

    init(_ configuration: MemberConfiguration) {
        self.hosts = configuration.allowedHosts
        self.origins = configuration.allowedOrigins
    }

    /// The response to a request that must not be served; nil if it may be.
    func rejection(of request: HTTP1Request) -> HTTP1Response? {
        let authority = request.headers.first(name: "host") ?? ""
        let host = HostAndPort.host(of: authority)
        // With TLS the certificate already keeps a page from reaching the member by DNS rebinding.
        guard request.isSecure || self.hosts.isEmpty || self.hosts.contains("*") || self.hosts.contains(host) else {
            return .plain(.misdirectedRequest, "the Host header is not in --host-whitelist: add the name there, or use TLS\n")
        }
        // Browsers do not apply CORS to WebSockets, so the server has to.
        guard request.opensWebSocket, let origin = request.headers.first(name: "origin"), self.allowed(origin) == nil,
            !origin.hasSuffix("://\(authority)")
        else { return nil }
        return .plain(.forbidden, "the Origin header is not in --cors\n")
    }

    /// The CORS headers for the response to a request.
    func headers(for request: HTTP1Request) -> HTTPHeaders {
        guard let origin = self.allowed(request.headers.first(name: "origin")) else { return [:] }
        return [
            "access-control-allow-origin": origin, "access-control-allow-methods": "POST, GET, OPTIONS, PUT, DELETE",
            "access-control-allow-headers": "accept, content-type, authorization", "vary": "origin",
        ]
    }

    private func allowed(_ origin: String?) -> String? {
        self.origins.contains("*") ? "*" : self.origins.first { $0 == origin }
    }
}
