internal import CLITestSupport
internal import Glibc
internal import NIOHTTP1
internal import Resources
internal import TestSupport
internal import Testing

@testable import Client
@testable internal import Commands
@testable internal import HTTPServer
@testable internal import Platform
@testable import Services

@Suite("The dashboard")
struct DashboardTests {
    private static let clusters = "/apis/quorate.dev/v1alpha1/namespaces/default/etcdclusters"

    static func list(_ items: [[UInt8]]) -> FakeAnswer {
        let items = items.map { String(decoding: $0, as: UTF8.self) }.joined(separator: ",")
        return .ok(#"{"kind":"List","metadata":{"resourceVersion":"7"},"items":[\#(items)]}"#)
    }

    /// Asks without a server between.
    private static func ask(
        _ site: DashboardSite, _ target: String, host: String? = "127.0.0.1:7400", method: HTTPMethod = .GET
    ) async -> (status: HTTPResponseStatus, headers: HTTPHeaders, text: String) {
        let headers = HTTPHeaders(host.map { [("host", $0)] } ?? [])
        let response = await site.respond(
            to: HTTP1Request(method: method, target: target, headers: headers, body: [], peer: ""))
        guard case .whole(let bytes) = response.body else { return (response.status, response.headers, "") }
        return (response.status, response.headers, String(decoding: bytes, as: UTF8.self))
    }

    /// Runs `quorate dashboard`, and gives the address that it prints.
    static func run(
        options: [String] = [], _ response: @escaping FakeController.Answer,
        _ body: (FakeController, _ url: String) async throws -> Void
    ) async throws {
        try await FakeController.run(response) { controller, address in
            let recorder = Recorder()
            let command = Task { await recorder.run(["dashboard"] + options, at: address) }
            defer { command.cancel() }
            let url = try await poll("an address is printed") {
                recorder.out.split(separator: "\n").first
            }
            try await body(controller, String(url))
            command.cancel()
            #expect(await command.value == .done)
        }
    }

    @Test("Nothing is served without the token, under another name, or to who would change something")
    func refuses() async throws {
        try await FakeController.run { _ in
            Self.list([])
        } _: { controller, address in
            try await ControllerClient.with(address) { client in
                let site = DashboardSite(client: client)
                let (token, path) = (site.token, Self.clusters)
                #expect(token.count == 32 && DashboardSite(client: client).token != token)
                for target in [
                    "/", "", "//", path, "/\(token.dropLast())/", "/\(token)0/", "/\(token.uppercased())x\(path)", "*",
                    "/?\(token)",
                ] {
                    #expect(await Self.ask(site, target).status == .notFound, "\(target)")
                }
                for host in [nil, "", "evil.example", "127.0.0.1.evil.example:7400", "localhost.evil.example", "[::2]"] {
                    #expect(await Self.ask(site, "/\(token)/", host: host).status == .forbidden, "\(host ?? "none")")
                }
                #expect(await Self.ask(site, "/\(token)\(path)", method: .POST).status == .methodNotAllowed)
                for place in [
                    "\(path)/orders", "\(path)/", "/apis", "/x/etcdclusters", "/metrics", "/drills/../x", "/watch/etcdclusters",
                ] {
                    #expect(await Self.ask(site, "/\(token)\(place)").status == .notFound, "\(place)")
                }
                #expect(await Self.ask(site, "/\(token)/watch?pods=7").status == .badRequest)
                #expect(await Self.ask(site, "/\(token)/watch?events=7%26x").status == .badRequest)
                #expect(controller.requests.allSatisfy { $0.path.contains("/etcddrills/") })
            }
        }
    }

    @Test("The page runs its own script alone; lists are passed on, and so is why there are none")
    func passesOn() async throws {
        try await FakeController.run { request in
            request.path == Self.clusters ? Self.list([Samples.cluster().json()]) : .status(500, "InternalError", "no disk")
        } _: { _, address in
            try await ControllerClient.with(address) { client in
                let site = DashboardSite(client: client)
                for host in ["127.0.0.1:7400", "localhost:1", "localhost", "[::1]:7400"] {
                    let page = await Self.ask(site, "/\(site.token)/", host: host)
                    let policy = page.headers["content-security-policy"].first ?? ""
                    let nonce = policy.split(separator: "'nonce-").dropFirst().first?.prefix(32) ?? "none"
                    #expect(page.status == .ok && page.text.contains("<script nonce=\"\(nonce)\">"))
                    #expect(policy.hasPrefix("default-src 'none'") && !policy.contains("unsafe"))
                    #expect(page.headers["access-control-allow-origin"].isEmpty)
                }
                #expect(await Self.ask(site, "/\(site.token)").headers["location"] == ["/\(site.token)/"])
                let list = await Self.ask(site, "/\(site.token)\(Self.clusters)")
                #expect(list.status == .ok && list.text.contains(#""name":"orders""#))
                let failed = await Self.ask(site, "/\(site.token)/api/v1/namespaces/default/events")
                #expect(failed.status == .badGateway && failed.text == "no disk\n")
            }
        }
    }

    @Test("A drill's report is served where it is an HTML file, and nothing else that a drill names")
    func reports() async throws {
        let directory = try TemporaryDirectory()
        let page = directory.path + "/page.html"
        for path in [page, directory.path + "/secret"] {
            let file = unsafe open(path, O_WRONLY | O_CREAT, 0o600)
            Terminal.write("the report", to: file)
            close(file)
        }
        unsafe symlink(directory.path + "/secret", directory.path + "/link.html")
        unsafe mkdir(directory.path + "/directory.html", 0o700)
        try await FakeController.run { request in
            let name = request.path.split(separator: "/").last.map(String.init) ?? ""
            var drill = EtcdDrill(
                metadata: ObjectMeta(name: name), spec: EtcdDrillSpec(clusterRef: "orders", steps: [.restore]))
            if name != "new" { drill.status.report = directory.path + "/" + (name == "secret" ? name : "\(name).html") }
            return name == "gone" ? .status(404, "NotFound", "no drill") : .ok(drill.json())
        } _: { _, address in
            try await ControllerClient.with(address) { client in
                let site = DashboardSite(client: client)
                let report = await Self.ask(site, "/\(site.token)/drills/page")
                #expect(report.status == .ok && report.text == "the report")
                #expect(report.headers["content-security-policy"].first?.hasPrefix("sandbox allow-scripts") == true)
                for name in ["secret", "link", "directory", "missing", "new", "gone"] {
                    let refused = await Self.ask(site, "/\(site.token)/drills/\(name)")
                    #expect(refused.status == .notFound && !refused.text.contains("the report"), "\(name): \(refused.text)")
                }
            }
        }
    }

    @Test("Changes are passed on as they come")
    func streams() async throws {
        let lines = #"{"type":"BOOKMARK","object":{}}"# + "\n" + #"{"type":"DELETED","object":{}}"# + "\n"
        try await Self.run { request in
            .ok(lines)
        } _: { controller, url in
            let address = try ServerAddress(String(url.dropLast(34)))
            var seen = ""
            try await ControllerClient.with(address) { client in
                try await client.watch("\(url.suffix(34))watch?etcdclusters=7") { line in
                    seen += String(decoding: line, as: UTF8.self) + "\n"
                    return true
                }
            }
            #expect(seen == lines)
            #expect(
                controller.requests.map(\.path) == ["\(Self.clusters)?watch=true&allowWatchBookmarks=true&resourceVersion=7"])
        }
    }

    @Test(
        "Nobody is alarmed by what is well, changes, is advised, or is new to the page",
        .enabled(if: Browser.isEnabled, "no chromium is installed"))
    func isCalm() async throws {
        let well = Samples.clusterJSON(
            "well",
            [
                ("Available", .true, "QuorumAvailable"), ("Progressing", .false, "AsSpecified"),
                ("Degraded", .false, "Healthy"),
                ("CertificateExpiry", .false, "NoCertificates"), ("AlarmsActive", .false, "NoAlarm"),
                ("Recovering", .false, "NotNeeded"), ("Paused", .false, "NotPaused"), ("Synced", .true, "AsFile"),
            ])
        let advised = Samples.clusterJSON(
            "advised",
            [
                ("Available", .true, "QuorumAvailable"),
                ("UpdateAdvised", .true, "EtcdMayLoseEntries"), ("CertificateExpiry", .false, "Valid"),
                ("AllMembersUpdated", .false, "NotAllMembersUpdated"), ("AddedLater", .false, "One"),
                ("AddedToo", .true, "Two"),
            ])
        try await Self.run { request in
            request.path == Self.clusters ? Self.list([well, advised]) : Self.list([])
        } _: { _, url in
            let page = try await Browser.elements(of: url)
            for text in ["2 clusters without known problems", "Update advised"] { #expect(page.contains(text), "\(text)") }
        }
    }

    @Test(
        "Troubles come with what to do, the most urgent first",
        .enabled(if: Browser.isEnabled, "no chromium is installed"))
    func alarms() async throws {
        let clusters = [
            Samples.clusterJSON("a", [("Synced", .false, "SpecRejected")]),
            Samples.clusterJSON("b", [("BackupReady", .false, "SnapshotFailed")]),
            Samples.clusterJSON("c", [("Quorate", .false, "QuorumLost"), ("Available", .false, "QuorumLost")]),
            Samples.clusterJSON("d", [("ClusterIDMismatch", .true, "AnotherCluster")]),
            Samples.clusterJSON("e", [("CertificateExpiry", .true, "Expired")]),
        ]
        try await Self.run { request in
            request.path == Self.clusters ? Self.list(clusters) : Self.list([])
        } _: { _, url in
            var rest = try await Browser.elements(of: url)[...]
            for text in [
                "5 clusters need attention", "Members of another cluster", "No quorum", "quorate restore c", "Backups failing",
                "quorate snapshot b", "Certificates", "Spec file refused", "Correct the file",
            ] {
                let found = rest.firstRange(of: text)
                #expect(found != nil, "\(text), after what is more urgent")
                if let found { rest = rest[found.upperBound...] }
            }
        }
    }
}
