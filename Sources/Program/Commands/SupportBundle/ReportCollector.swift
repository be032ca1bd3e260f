internal import AsyncHTTPClient
internal import Client
internal import NIOCore
internal import NIOHTTP1
internal import Network
internal import Platform
internal import Resources

/// Asks a controller, and members where they let, for all that a report has. What does not come in time is left out.
struct ReportCollector: Sendable {
    let client: ControllerClient
    let name: String
    let now: Timestamp

    /// Who waits for help does not wait for each of the things that hang.
    private let end = ContinuousClock.now + .seconds(110)
    private static let timeout: Duration = .seconds(20)

    init(client: ControllerClient, name: String, now: Timestamp) {
        self.client = client
        self.name = name
        self.now = now
    }

    func collect() async throws -> ReportContents {
        let cluster: EtcdCluster
        do {
            cluster = try await self.inTime { try await self.client.get(EtcdCluster.self, self.name) }
        } catch let error as CommandError {
            let instead = "quorate report \(self.name) --directory data/\(self.name)"
            throw CommandError(error.status, "\(error.message)\n  Without a controller, on the members' host:   \(instead)")
        }
        let document = try Node.read(json: cluster.json())
        var missing: [(String, any Error)] = []
        func objects<Object: NamedObject>(_ type: Object.Type) async -> [(object: Object, node: Node)] {
            do {
                return try await self.inTime { try await self.client.list(type) }.items
                    .map { (object: $0, node: try Node.read(json: $0.json())) }
                    .filter { $0.node["spec"]?["clusterRef"]?.string == self.name }
            } catch {
                missing.append((Object.plural, error))
                return []
            }
        }
        let snapshots = await objects(EtcdSnapshot.self)
        let orders = [
            ("restores.yaml", await objects(EtcdRestore.self).map(\.node)), ("snapshots.yaml", snapshots.map(\.node)),
            ("drills.yaml", await objects(EtcdDrill.self).map(\.node)),
        ]
        var redaction = Redaction()
        let members = cluster.status.members
        redaction.names = Set([self.name] + members.map(\.name) + members.map(\.host))
        for node in [document] + orders.flatMap(\.1) { redaction.learn(node) }
        var contents = ReportContents(cluster: self.name, redaction: redaction)
        for (what, error) in missing { contents.miss(what, Self.text(error)) }

        let events = await self.events(&contents, orders.flatMap(\.1))
        let view = DescribeView(
            cluster: cluster,
            events: events.filter { $0.regarding == "\(EtcdCluster.kind)/\(self.name)" }
                .filter { $0.uid.isEmpty || $0.uid == cluster.metadata.uid },
            snapshots: snapshots.map(\.object), now: self.now)
        contents.setSummary(view.troubles())
        contents.addText("describe.txt", view.wideLines())
        contents.addObjects("cluster.yaml", [document])
        for (file, nodes) in orders { contents.addObjects(file, nodes) }
        contents.addText("events.txt", Self.lines(events))
        do {
            let plan = try await self.inTime { try await self.client.plan(self.name) }
            contents.addText("plan.txt", PlanView.lines(plan, of: self.name, now: self.now))
        } catch { contents.miss("plan.txt", Self.text(error)) }
        for member in members { await self.addLog(&contents, member) }
        await self.addMetrics(&contents, members)
        // To find where a run began may take long in a large log, and the others wait for it.
        for member in members { await self.addLog(&contents, member, isPrevious: true) }
        return contents
    }

    // MARK: Time

    private func inTime<Result: Sendable>(_ work: @escaping @Sendable () async throws -> Result) async throws -> Result {
        try await Self.limited(to: min(Self.timeout, ContinuousClock.now.duration(to: self.end)), work)
    }

    /// Does `work`, and gives it up after so long.
    static func limited<Result: Sendable>(
        to limit: Duration, _ work: @escaping @Sendable () async throws -> Result
    ) async throws -> Result {
        guard limit > .zero else { throw CommandError(.failed, "the report ran out of time") }
        return try await withThrowingTaskGroup(of: Result?.self) { group in
            group.addTask { try await work() }
            group.addTask {
                try await Task.sleep(for: limit)
                return nil
            }
            defer { group.cancelAll() }
            guard let result = try await group.next() ?? nil else {
                throw CommandError(.failed, "no response within \(limit.components.seconds) seconds")
            }
            return result
        }
    }

    private static func text(_ error: any Error) -> String {
        switch error {
        case let error as RefusedRequest: error.message
        case let error as CommandError: String(error.message.prefix { $0 != "\n" })
        default: "\(error)"
        }
    }

    // MARK: Parts

    private func events(_ contents: inout ReportContents, _ orders: [Node]) async -> [Event] {
        let objects =
            [(EtcdCluster.kind, self.name)]
            + orders.map { ($0["kind"]?.string ?? "", $0["metadata"]?["name"]?.string ?? "") }
        var events: [Event] = []
        // Of a cluster with very many snapshots, the newest orders tell enough.
        for (kind, name) in objects.prefix(1) + objects.dropFirst().suffix(50) {
            do {
                events += try await self.inTime { try await self.client.events(kind: kind, name: name) }
            } catch {
                contents.miss("events of \(kind)/\(name) and later ones", Self.text(error))
                break
            }
        }
        return events
    }

    private static func lines(_ events: [Event]) -> [String] {
        events.sorted { $0.lastSeen < $1.lastSeen }.map { event in
            "\(event.lastSeen) \(event.type.rawValue) \(event.regarding) \(event.reason) x\(event.count) \(event.message)"
        }
    }

    private func addLog(_ contents: inout ReportContents, _ member: MemberStatus, isPrevious: Bool = false) async {
        let file = ReportContents.logFile(member.name, isPrevious: isPrevious)
        do {
            let text = try await self.inTime {
                var text = ""
                var query = [(name: "member", value: member.name), (name: "tailLines", value: "\(ReportContents.logLines)")]
                if isPrevious { query.append((name: "previous", value: "true")) }
                try await self.client.logs(of: self.name, query, warn: { _ in }) { part in
                    text += part
                    if text.utf8.count > 2 * ReportContents.logBytes { text = ReportContents.end(of: text) }
                }
                return ReportContents.end(of: text)
            }
            contents.addLog(file, text)
        } catch let error as RefusedRequest where isPrevious && error.code == 404 {
            // It was started once.
        } catch { contents.miss(file, Self.text(error)) }
    }

    private func addMetrics(_ contents: inout ReportContents, _ members: [MemberStatus]) async {
        var known = ""
        do {
            let bytes = try await self.inTime { try await self.client.send(.GET, "/metrics") }
            known = contents.addMetrics(
                "metrics/controller.txt", String(decoding: bytes, as: UTF8.self), namespace: self.client.namespace ?? "default")
        } catch { contents.miss("metrics/controller.txt", Self.text(error)) }
        let texts = await withTaskGroup(of: (String, String?).self) { group in
            for member in members where member.endpoint.hasPrefix("http://") {
                group.addTask { (member.name, await Self.metrics(at: member.endpoint)) }
            }
            return await group.reduce(into: [String: String]()) { $0[$1.0] = $1.1 }
        }
        for member in members {
            let file = "metrics/\(member.name.suffix(70)).txt"
            if let text = texts[member.name] {
                contents.addMetrics(file, text)
                continue
            }
            let isSecured = member.endpoint.hasPrefix("https://")
            // The controller has a certificate, and asks each member for what counts.
            let isKnown = known.split(separator: "\n").contains {
                $0.hasPrefix(Metric.metricsTime.name) && $0.contains("member=\"\(member.name)\"")
            }
            if isSecured, isKnown { continue }
            let why = isSecured ? "the member requires a client certificate" : "the member is unreachable from this host"
            contents.miss(file, why + (isKnown ? "; metrics/controller.txt has its last metrics" : ""))
        }
    }

    /// Never shut down: the program ends after the report.
    private static let http = HTTPClient.make(retriesConnection: false)

    private static func metrics(at endpoint: String) async -> String? {
        guard let request = try? HTTPClientRequest(url: HTTPClient.checked("\(endpoint)/metrics")) else { return nil }
        return try? await self.limited(to: .seconds(5)) { () async throws -> String? in
            let response = try await Self.http.execute(request, timeout: .seconds(5))
            guard response.status == .ok else { return nil }
            return String(buffer: try await response.body.collect(upTo: 16 << 20))
        }
    }
}
