internal import AsyncHTTPClient
internal import FoundationEssentials
internal import HTTPServer
package import Logging
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import NIOSSL
package import Network
package import Platform
package import Runtimes
internal import ServiceLifecycle

/// What a machine tells a controller that it wants to join.
package struct JoinRequest: Codable, Sendable {
    package var token: String
    package var name: String
    /// Where its agent is reached; nil for the address that the request comes from.
    package var host: String?
    package var port: Int
    package var labels: [String: String]
    /// PEM.
    package var publicKey: String
    /// See ``machineAnnotation``.
    package var machine: String?
}

/// The certificate that a host receives when it joins.
package struct JoinResponse: Codable, Sendable {
    /// PEM, as is the authority that it is by.
    package var certificate: String
    package var authority: String
    /// Where the controller reaches the machine.
    package var host: String
    /// What the person at the machine should know.
    package var remark: String?

    package init(certificate: String, authority: String, host: String, remark: String? = nil) {
        self.certificate = certificate
        self.authority = authority
        self.host = host
        self.remark = remark
    }
}

/// Decides which machines join.
package protocol Registrar: Sendable {
    /// The authority of controllers and agents, PEM.
    func authority() async throws(RuntimeError) -> String
    /// - Parameter address: Where the request comes from.
    func admit(_ request: JoinRequest, from address: String) async throws(RuntimeError) -> JoinResponse
    /// For the server that machines join at.
    func security(hosts: [String]) async throws(RuntimeError) -> ServerSecurity
}

/// Where machines join. It serves nothing else, and whoever has no token learns only the authority's certificate.
package struct JoinServer: Service {
    private let registrar: any Registrar
    private let host: String
    private let port: Int
    private let log: Logger
    private let onRunning: @Sendable () -> Void

    /// - Parameters:
    ///   - host: A name or an address, without brackets.
    ///   - onRunning: Called once machines can join.
    package init(
        registrar: any Registrar, host: String, port: Int, log: Logger, onRunning: @escaping @Sendable () -> Void = {}
    ) {
        self.registrar = registrar
        self.host = host
        self.port = port
        self.log = log
        self.onRunning = onRunning
    }

    package func run() async throws {
        let address = HTTPServerConfiguration.Address.tcp(host: self.host, port: self.port)
        var configuration = HTTPServerConfiguration(addresses: [address])
        configuration.security[address] = .init(tls: try await self.registrar.security(hosts: [self.host]))
        configuration.limits.maxConnections = min(256, OpenFiles.limit / 8)
        configuration.limits.maxHandshakes = 4 * configuration.limits.maxConnections
        configuration.limits.maxHTTP1Body = 64 << 10
        let server = HTTPServer(
            configuration: configuration, methods: MethodTable(), group: .singleton,
            refusal: { refusal in
                let error = RuntimeError(.unreachable, "the controller has \(refusal)")
                return HTTP1Response(refusal.response.status, body: AgentMessage(error).encoded)
            },
            http1: { request, respond in Task { respond(await self.respond(to: request)) } })
        let own = HostAndPort(host: self.host, port: self.port)
        do { _ = try await server.start() } catch {
            throw RuntimeError(.other, "--join-listen \(own): \(HTTPServer.listenProblem(error)); choose another address")
        }
        self.log.info("hosts can join", metadata: ["address": "\(own)"])
        self.onRunning()
        try? await gracefulShutdown()
        await server.shutdown(grace: .seconds(5))
    }

    private func respond(to request: HTTP1Request) async -> HTTP1Response {
        do throws(RuntimeError) {
            switch (request.method, request.path) {
            case (.GET, "/authority"): return HTTP1Response(.ok, "application/x-pem-file", try await self.registrar.authority())
            case (.POST, "/join"):
                guard let wish = try? JSONDecoder().decode(JoinRequest.self, from: Data(request.body ?? [])) else {
                    throw RuntimeError(.other, "the agent uses another protocol version")
                }
                let address = HostAndPort(request.peer)?.host ?? request.peer
                let admission = try await self.registrar.admit(wish, from: address)
                self.log.notice("\(wish.name) joined", metadata: ["address": "\(admission.host)"])
                return HTTP1Response(.ok, body: AgentMessage(admission).encoded)
            default: return HTTP1Response(.notFound, "text/plain", "this address is only for hosts to join\n")
            }
        } catch {
            self.log.warning("refused a host: \(error)", metadata: ["address": "\(request.peer)"])
            return HTTP1Response(.forbidden, body: AgentMessage(error).encoded)
        }
    }
}

extension AgentIdentity {
    /// Joins a controller, unless this machine did already.
    ///
    /// - Parameters:
    ///   - controller: `10.0.0.10:7301`
    ///   - host: Where this machine is to be reached; nil for the address that the controller sees.
    /// - Returns: What came of it, in a sentence.
    /// - Throws: ``RuntimeError`` which says what a person can do.
    package func join(
        _ controller: String, token text: String, name: String, host: String?, port: Int, labels: [String: String],
        disk: any Disk
    ) async throws(RuntimeError) -> String {
        guard let token = JoinToken(text) else {
            throw RuntimeError(
                .other, "that is not a token: run quorate host token on the controller's host to get the whole command")
        }
        guard HostAndPort(controller) != nil else {
            throw RuntimeError(.other, "--join takes HOST:PORT, such as 10.0.0.10:7301 or [fd00::10]:7301, not \(controller)")
        }
        let host = host.map { HostAndPort(host: $0, port: port).host }
        let machine = try self.machine(on: disk)
        let http = HTTPClient.make(connectTimeout: .seconds(5), retriesConnection: true)
        let result: Result<JoinResponse, RuntimeError>
        let pair = KeyPair()
        do throws(RuntimeError) {
            let listener = JoinClient(http: http, controller: controller)
            let authority = try await listener.authority(of: token)
            let request = JoinRequest(
                token: text, name: name, host: host, port: port, labels: labels, publicKey: pair.publicKey, machine: machine)
            result = .success(try await listener.enter(request, authority))
        } catch {
            result = .failure(error)
        }
        try? await http.shutdown()
        let response = try result.get()
        try self.store(port: port, on: disk)
        try self.store(response, key: pair, on: disk)
        return
            "this host has joined \(controller) as \(name.lowercased()), at \(HostAndPort(host: response.host, port: port))"
            + (response.remark.map { "; \($0)" } ?? "")
    }
}

/// Calls the controller's join endpoint from a host.
private struct JoinClient {
    let http: HTTPClient
    let controller: String

    /// The authority's certificate, from someone unknown: it is the right one if the token names it.
    func authority(of token: JoinToken) async throws(RuntimeError) -> String {
        var anybody = TLSConfiguration.makeClientConfiguration()
        anybody.certificateVerification = .none
        anybody.verifySignatureAlgorithms = TLSConfiguration.acceptedSignatures
        let response = try await self.send(.GET, "/authority", [], anybody)
        if response.status == 429 || response.status == 503, let message = AgentMessage(received: response.body) {
            throw try message.value(RuntimeError.self)
        }
        let text = String(decoding: response.body, as: UTF8.self)
        guard JoinToken.fingerprint(of: text) == token.fingerprint else {
            throw RuntimeError(
                .refused, "the server at \(self.controller) is not the controller that issued the token: nothing was sent to it"
            )
        }
        return text
    }

    func enter(_ request: JoinRequest, _ authority: String) async throws(RuntimeError) -> JoinResponse {
        let security: TLSConfiguration
        do { security = try .client(certificate: nil, key: nil, authorities: authority) } catch {
            throw RuntimeError(.other, "\(error)")
        }
        let body = (try? JSONEncoder().encode(request)).map { [UInt8]($0) } ?? []
        let response = try await self.send(.POST, "/join", body, security)
        guard let message = AgentMessage(received: response.body) else {
            throw RuntimeError(.other, "\(self.controller) responded with status \(response.status)")
        }
        guard response.status == 200 else { throw try message.value(RuntimeError.self) }
        return try message.value(JoinResponse.self)
    }

    private func send(
        _ method: HTTPMethod, _ path: String, _ body: [UInt8], _ security: TLSConfiguration
    ) async throws(RuntimeError) -> (status: UInt, body: [UInt8]) {
        do {
            let request = try HTTPClient.Request(
                url: HTTPClient.checked("https://\(self.controller)\(path)"), method: method, body: .bytes(body),
                tlsConfiguration: security)
            let response = try await self.http.execute(request: request, deadline: .now() + .seconds(30)).get()
            return (response.status.code, response.body.map { Array($0.readableBytesView) } ?? [])
        } catch {
            throw RuntimeError(
                .unreachable,
                "the controller at \(self.controller) does not respond: \(AgentClient.reason(error)); check that it is "
                    + "reachable, and runs with --join-listen")
        }
    }
}
