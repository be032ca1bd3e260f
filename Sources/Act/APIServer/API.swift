internal import Controller
internal import EtcdWire
internal import Logging
internal import Platform
internal import Resources
internal import StateStore
internal import Workers

/// Routes each request to its resource. Independent of sockets.
struct API: Sendable {
    private let listing: Listing
    private let resources: [String: any ResourceServing]
    private let logs: MemberLogs
    let clusters: ResourceRules<EtcdCluster>
    private let metrics: MetricsRegistry
    private let readiness: @Sendable () async -> [String]
    private let version: String
    private let joinCommand: (@Sendable () async throws -> String)?
    let planner: any PlanProvider
    /// Nil where no cluster runs.
    let objects: (any ObjectService)?
    let recoveries: RecoveryAudit
    private let trends: @Sendable (EtcdCluster) -> TrendReport

    init(
        store: any StoreClient, clock: any WallClock, metrics: MetricsRegistry, planner: any PlanProvider,
        authorities: any CertificateAuthorities = NoAuthorities(), undeleter: any KeyUndeleter = NoUndeleter(),
        objects: (any ObjectService)? = nil, trends: @escaping @Sendable (EtcdCluster) -> TrendReport = { _ in .blank },
        readiness: @escaping @Sendable () async -> [String],
        version: String, joinCommand: (@Sendable () async throws -> String)? = nil, disk: any Disk = RealDisk(), logger: Logger
    ) {
        self.joinCommand = joinCommand
        self.planner = planner
        self.objects = objects
        self.recoveries = RecoveryAudit(events: EventRecorder(objects: ObjectStore(store)), clock: clock, logger: logger)
        self.trends = trends
        let listing = Listing(store: store, clock: clock, logger: logger)
        self.listing = listing
        self.clusters = ResourceRules(objects: ObjectReader(store), clock: clock)
        self.logs = MemberLogs(clusters: self.clusters, disk: disk, clock: clock)
        self.resources = [
            EtcdCluster.plural: ResourceEndpoint<EtcdCluster>(
                listing: listing, clock: clock,
                scale: { Scale(metadata: $0.metadata, wanted: $0.spec.replicas, ready: $0.status.readyReplicas) },
                plan: { try await planner.plan(for: $0, proposed: $1) },
                certify: { try await authorities.certify($1, publicKey: $2, for: $0) },
                clients: authorities as? any ClientCertificateRegistry,
                undelete: { undeleter.undelete($1, in: $0) }),
            EtcdSnapshot.plural: ResourceEndpoint<EtcdSnapshot>(listing: listing, clock: clock),
            EtcdRestore.plural: ResourceEndpoint<EtcdRestore>(listing: listing, clock: clock),
            EtcdDrill.plural: ResourceEndpoint<EtcdDrill>(listing: listing, clock: clock),
            EtcdHost.plural: ResourceEndpoint<EtcdHost>(listing: listing, clock: clock),
        ]
        self.metrics = metrics
        self.readiness = readiness
        self.version = version
    }

    /// Errors become a `Status`.
    func respond(to request: APIRequest) async -> APIResponse {
        do throws(StatusError) {
            return try await self.route(request)
        } catch {
            return .json(error.code, error.document)
        }
    }

    private func route(_ request: APIRequest) async throws(StatusError) -> APIResponse {
        let path = request.path
        if path.starts(with: ["apis", Names.group, Names.version]) {
            return try await self.group(request, Array(path.dropFirst(3)))
        }
        if path.starts(with: ["api", "v1"]) { return try await self.core(request, Array(path.dropFirst(2))) }
        if path == ["join"], request.method == "POST" {
            if try request.isDryRun() { throw .badRequest("creating a token does not support dryRun") }
            return try await self.join()
        }
        guard request.method == "GET" else {
            let isKnown = path.isEmpty || Self.paths.contains("/" + path.joined(separator: "/"))
            throw isKnown ? .methodNotAllowed(request.method) : .unknownPath(request.target)
        }
        switch path {
        case []: return .json(200, .mapping(["paths": .sequence(Self.paths.map { .string($0) })]))
        case ["api"]: return .json(200, Discovery.versions)
        case ["apis"]: return .json(200, Discovery.groups)
        case ["apis", Names.group]: return .json(200, Discovery.group)
        case ["openapi", "v2"]: return OpenAPI.version2(request)
        case ["openapi", "v3"]: return .json(200, OpenAPI.groups)
        case ["openapi", "v3", "apis", Names.group, Names.version]: return .json(200, OpenAPI.version3)
        case ["version"]: return .json(200, Discovery.version(self.version))
        case ["healthz"], ["livez"]: return .text(200, "ok")
        case ["readyz"]:
            let missing = await self.readiness()
            return missing.isEmpty ? .text(200, "ok") : .text(503, missing.map { "\($0)\n" }.joined())
        case ["metrics"]: return .text(200, self.metrics.render(), type: "text/plain; version=0.0.4; charset=utf-8")
        default: throw .unknownPath(request.target)
        }
    }

    /// The command with which another machine joins, in a line of text.
    private func join() async throws(StatusError) -> APIResponse {
        guard let command = self.joinCommand else {
            throw StatusError(
                409, "Conflict", "no host can join this controller: start it with quorate run --join-listen HOST:PORT")
        }
        do { return .text(201, try await command()) } catch { throw StatusError(500, "InternalError", "\(error)") }
    }

    private static let paths = [
        "/api", "/api/v1", "/apis", "/apis/quorate.dev", "/apis/quorate.dev/v1alpha1", "/healthz", "/livez", "/metrics",
        "/openapi/v2", "/openapi/v3", "/readyz", "/version",
    ]

    /// What follows `/apis/quorate.dev/v1alpha1`.
    private func group(_ request: APIRequest, _ path: [String]) async throws(StatusError) -> APIResponse {
        if path.isEmpty { return try self.read(request, Discovery.resources) }
        let isNamespaced = path.count >= 3 && path[0] == "namespaces"
        let rest = isNamespaced ? Array(path.dropFirst(2)) : path
        guard let endpoint = self.resources[rest[0]], rest.count <= (isNamespaced ? 3 : 1) else {
            throw .unknownPath(request.target)
        }
        let target = ResourcePath(
            namespace: isNamespaced ? path[1] : nil, name: rest.count > 1 ? rest[1] : nil,
            subresource: rest.count > 2 ? rest[2] : nil)
        for part in [target.namespace, target.name] {
            if let part, part.contains("/") { throw .badRequest("\(quoted(part)) is not a name") }
        }
        if rest[0] == EtcdCluster.plural, target.subresource == "plan" {
            return try await self.plan(request, target, by: endpoint)
        }
        if rest[0] == EtcdCluster.plural, target.subresource == "backups" {
            return try await self.report(request, target) { try await self.planner.backups(of: $0).document }
        }
        if rest[0] == EtcdCluster.plural, target.subresource == "trends" {
            return try await self.report(request, target) { self.trends($0).document }
        }
        if rest[0] == EtcdCluster.plural, target.subresource == "objects" { return try await self.objects(request, target) }
        if rest[0] == EtcdCluster.plural, target.subresource == "log" {
            return try await self.logs.respond(to: request, target)
        }
        if rest[0] == EtcdDrill.plural, target.subresource == "output" { return try self.drillOutput(request, target) }
        do throws(StatusError) {
            return try await endpoint.respond(to: request, target)
        } catch {
            guard rest[0] == EtcdCluster.plural, request.method == "GET", let namespace = target.namespace,
                let name = target.name
            else { throw error }
            throw await self.explained(error, namespace, name)
        }
    }

    private func drillOutput(_ request: APIRequest, _ target: ResourcePath) throws(StatusError) -> APIResponse {
        try QueryOption.check(request, .use)
        let (namespace, name) = (target.namespace ?? "default", target.name ?? "")
        guard let output = self.planner.output(ofDrill: .init(kind: EtcdDrill.kind, namespace: namespace, name: name)) else {
            throw StatusError(404, "NotFound", "the controller has not run the drill \(quoted(name)) recently")
        }
        return try self.read(request, output)
    }

    /// What follows `/api/v1`: events, and the one namespace.
    private func core(_ request: APIRequest, _ path: [String]) async throws(StatusError) -> APIResponse {
        switch path.count {
        case 0: return try self.read(request, Discovery.coreResources)
        case 1 where path == ["namespaces"]: return try self.read(request, Discovery.namespaces)
        case 2 where path == ["namespaces", "default"]: return try self.read(request, Discovery.namespace("default"))
        case 1 where path == ["events"]: return try await self.events(request, namespace: nil)
        case 3 where path[0] == "namespaces" && path[2] == "events":
            return try await self.events(request, namespace: path[1])
        default: throw .unknownPath(request.target)
        }
    }

    private func events(_ request: APIRequest, namespace: String?) async throws(StatusError) -> APIResponse {
        guard request.method == "GET" else { throw .methodNotAllowed(request.method) }
        try QueryOption.check(request, request.isWatch ? .watch : .list)
        do {
            let collection = ObjectCollection.events(isNative: request.query["regarding"] != nil)
            return try await self.listing.respond(to: request, collection, namespace: namespace)
        } catch {
            throw StatusError(error, kind: "Event", plural: "events", name: "")
        }
    }

    private func read(_ request: APIRequest, _ document: Node) throws(StatusError) -> APIResponse {
        guard request.method == "GET" else { throw .methodNotAllowed(request.method) }
        return .json(200, document)
    }
}
