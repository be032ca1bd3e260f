package import Client
internal import Drills
internal import Glibc
internal import HTTPServer
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import Platform
internal import Resources
internal import ServiceLifecycle

/// What `quorate dashboard` serves to those who know its token: the page, what the page asks of the controller, and the reports
/// of drills. Nothing here changes anything.
package struct DashboardSite: Sendable {
    /// Its namespace is nil to show all namespaces.
    package let client: ControllerClient
    /// How the user types a command for a cluster in a namespace.
    package var caller: @Sendable (_ namespace: String) -> Caller
    /// The first part of every path. The page's own requests are relative to its address, and so have it too.
    let token = Self.random()

    private static let clusters = ControllerClient.path(EtcdCluster.plural)

    /// What the page lists and watches, by the last part of the path.
    private static let collections: [Substring: String] = [
        "etcdclusters": Self.clusters, "etcdsnapshots": ControllerClient.path(EtcdSnapshot.plural),
        "etcdrestores": ControllerClient.path(EtcdRestore.plural), "etcddrills": ControllerClient.path(EtcdDrill.plural),
        "events": "/api/v1/namespaces/default/events",
    ]

    package init(client: ControllerClient, caller: @escaping @Sendable (_ namespace: String) -> Caller = { _ in .plain }) {
        self.client = client
        self.caller = caller
    }

    /// Serves on loopback until the task is cancelled.
    package func serve(port: UInt16, onListening: (_ url: String) -> Void) async throws {
        let server = HTTPServer(
            configuration: HTTPServerConfiguration(addresses: [.tcp(host: "127.0.0.1", port: Int(port))]),
            methods: MethodTable(), group: .singleton,
            http1: { request, respond in Task { respond(await self.respond(to: request)) } })
        let addresses: [SocketAddress]
        do {
            addresses = try await server.start()
        } catch {
            throw CommandError(.failed, "cannot listen on port \(port) of 127.0.0.1: \(error)")
        }
        onListening("http://127.0.0.1:\(addresses.first?.port ?? 0)/\(self.token)/")
        try? await gracefulShutdown()
        await server.shutdown(grace: .zero)
    }

    func respond(to request: HTTP1Request) async -> HTTP1Response {
        // Another site can give its own name this machine's address, and have a visitor's browser ask under that name.
        guard request.headers["host"].count == 1, Self.isLoopback(request.headers["host"][0]) else {
            return Self.text(.forbidden, "This address is only for browsers on the same host.")
        }
        let parts = request.path.split(separator: "/", maxSplits: 2, omittingEmptySubsequences: false)
        guard parts.count >= 2, parts[0].isEmpty, Self.isEqual(parts[1], self.token) else {
            return Self.text(.notFound, "Open the full URL that quorate dashboard printed.")
        }
        guard request.method == .GET else { return Self.text(.methodNotAllowed, "The dashboard is read-only.") }
        guard parts.count == 3 else {
            return HTTP1Response(.permanentRedirect, headers: Self.headers(["location": "/\(self.token)/"]))
        }
        let place = parts[2]
        if place.isEmpty { return Self.page() }
        if place == "watch" { return self.watch(request.target.dropFirst(request.path.count + 1)) }
        let words = place.split(separator: "/", maxSplits: 1).map(String.init)
        if words.count == 2, ["drills", "backups", "trends"].contains(words[0]) {
            var client = self.client
            // The request chooses a namespace only if all are shown.
            client.namespace =
                client.namespace ?? request.target.split(separator: "?namespace=").dropFirst().first.map(String.init)
                ?? "default"
            return words[0] == "drills"
                ? await self.report(of: words[1], client) : await self.subresource(words[0], of: words[1], client)
        }
        if let name = place.split(separator: "/").last, let path = Self.collections[name], path.dropFirst() == place {
            return await self.list(path)
        }
        return Self.text(.notFound, "There is no such page.")
    }

    // MARK: What is served

    private static func page() -> HTTP1Response {
        let nonce = Self.random()
        let policy = """
            default-src 'none'; script-src 'nonce-\(nonce)'; style-src 'nonce-\(nonce)'; connect-src 'self'; img-src data:; \
            base-uri 'none'; form-action 'none'; frame-ancestors 'none'
            """
        return HTTP1Response(
            .ok, headers: Self.headers(["content-type": "text/html; charset=utf-8", "content-security-policy": policy]),
            body: Pages.dashboard(nonce: nonce))
    }

    private func list(_ path: String) async -> HTTP1Response {
        do {
            let response = try await self.client.send(.GET, self.placed(path))
            let body = path == Self.clusters ? try RankedClusters(caller: self.caller).list(response) : response
            return HTTP1Response(.ok, headers: Self.headers(Self.json), body: body)
        } catch {
            return Self.text(.badGateway, "\(error)")
        }
    }

    /// Changes of several collections, line by line, from the revisions that `query` names: `etcdclusters=7&events=9`.
    ///
    /// A browser opens six connections to a server, for all its tabs together. So one stream has them all.
    private func watch(_ query: Substring) -> HTTP1Response {
        var paths: [String] = []
        for part in query.split(separator: "&") {
            let words = part.split(separator: "=", omittingEmptySubsequences: false)
            guard words.count == 2, let path = Self.collections[words[0]], let revision = UInt64(words[1]) else {
                return Self.text(.badRequest, "\(quoted(String(part))) is not a collection and its revision")
            }
            paths.append("\(path)?watch=true&allowWatchBookmarks=true&resourceVersion=\(revision)")
        }
        let (client, ranking) = (self.client, RankedClusters(caller: self.caller))
        return HTTP1Response(.ok, headers: Self.headers(Self.json)) { [paths] writer in
            await withTaskGroup { group in
                for path in paths {
                    group.addTask {
                        // However a watch ends, the page lists again, and is told then what is wrong.
                        try? await client.watch(self.placed(path)) { line in
                            let line = path.hasPrefix("\(Self.clusters)?") ? try ranking.change(line) : line
                            try await writer.write(line + [UInt8(ascii: "\n")])
                            return true
                        }
                    }
                }
                await group.next()
                group.cancelAll()
            }
        }
    }

    /// The page always asks for `default`, and gets what the command was told to look at.
    private func placed(_ path: String) -> String {
        path.replacing(
            "/namespaces/default/", with: self.client.namespace.map { "/namespaces/\(PercentEncoding.component($0))/" } ?? "/")
    }

    private func subresource(_ name: String, of cluster: String, _ client: ControllerClient) async -> HTTP1Response {
        do {
            let body =
                name == "backups"
                ? self.caller(client.namespace ?? "default").adapt(try await client.backups(of: cluster)).document.json()
                : try await client.send(.GET, client.path(EtcdCluster.plural, cluster, name))
            return HTTP1Response(.ok, headers: Self.headers(Self.json), body: body)
        } catch {
            return Self.text(.badGateway, "\(error)")
        }
    }

    /// The file that a drill names as its report.
    private func report(of drill: String, _ client: ControllerClient) async -> HTTP1Response {
        let path: String?
        do {
            path = try await client.get(EtcdDrill.self, drill).status.report
        } catch {
            return Self.text(.notFound, "\(error)")
        }
        guard let path else { return Self.text(.notFound, "\(drill) has no report yet.") }
        var status = stat()
        let isHere = unsafe path.hasSuffix(".html") && lstat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
        let found = isHere ? try? InputFile.read(path) : try? await client.output(ofDrill: drill).outcome?.page
        guard let page = found else { return Self.text(.notFound, "The report is not an HTML file on this host: \(path)") }
        // Its scripts draw it. They can neither ask for anything nor read what this address has.
        let policy = """
            sandbox allow-scripts allow-modals; default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'
            """
        return HTTP1Response(
            .ok, headers: Self.headers(["content-type": "text/html; charset=utf-8", "content-security-policy": policy]),
            body: page)
    }

    // MARK: Parts of answers

    private static let json: HTTPHeaders = ["content-type": "application/json"]

    private static func headers(_ own: HTTPHeaders) -> HTTPHeaders {
        var headers: HTTPHeaders = [
            "cache-control": "no-store", "referrer-policy": "no-referrer", "x-content-type-options": "nosniff",
            "cross-origin-resource-policy": "same-origin",
        ]
        headers.add(contentsOf: own)
        return headers
    }

    private static func text(_ status: HTTPResponseStatus, _ text: String) -> HTTP1Response {
        HTTP1Response(
            status, headers: Self.headers(["content-type": "text/plain; charset=utf-8"]), body: Array("\(text)\n".utf8))
    }

    // MARK: Who may ask

    private static func isLoopback(_ host: String) -> Bool {
        let name = host.hasPrefix("[") ? host.prefix { $0 != "]" } + "]" : host.prefix { $0 != ":" }
        return ["127.0.0.1", "localhost", "[::1]"].contains(name)
    }

    /// In a time that does not tell how much of it is right.
    private static func isEqual(_ given: Substring, _ token: String) -> Bool {
        let (given, token) = (Array(given.utf8), Array(token.utf8))
        return given.count == token.count && zip(given, token).reduce(0) { $0 | ($1.0 ^ $1.1) } == 0
    }

    /// 128 bits that nobody can guess.
    private static func random() -> String {
        var random = SystemRandomNumberGenerator()
        return (0..<2).map { _ in
            let digits = String(random.next() as UInt64, radix: 16)
            return String(repeating: "0", count: 16 - digits.count) + digits
        }.joined()
    }
}
