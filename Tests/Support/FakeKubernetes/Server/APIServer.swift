internal import KubernetesClient
internal import Platform

/// The server as a value: a request and the time in, an answer out. `Controllers/` has what goes on behind it.
struct APIServer {
    var table: ObjectTable
    var random: SeededRandom
    var now: Timestamp
    /// As 1.20 is, which has disruption budgets as `v1beta1` alone.
    let isOld: Bool
    /// Those that are built in, and those that definitions make.
    private(set) var kinds: [ServedKind]
    /// The resource versions of the CRDs from which ``kinds`` was built.
    private var definitionVersions: [String] = []
    /// Of the objects that somebody wrote through the API.
    var owners: [ObjectKey: FieldOwners] = [:]
    /// What lists still have to tell, by their `continue`.
    var pages: [String: Page] = [:]
    var machines = Machines()
    /// Until when the controllers have done their work.
    var worked: (version: Int64, time: Timestamp)?
    /// Grows with each service and pod.
    private var addresses: Int64 = 10

    init(seed: UInt64, now: Timestamp, isOld: Bool) {
        self.random = SeededRandom(seed: seed)
        self.table = ObjectTable(version: Int64.random(in: 1000...9000, using: &self.random))
        self.now = now
        self.isOld = isOld
        self.kinds = ServedKind.builtIn(isOld: isOld)
    }

    /// Reads the definitions again if they have changed.
    mutating func learnKinds() {
        let definitions = self.table.all(ServedKind.definitions)
        let versions: [String] = definitions.map { $0.object.resourceVersion ?? "" }
        guard versions != self.definitionVersions else { return }
        self.definitionVersions = versions
        self.kinds = ServedKind.builtIn(isOld: self.isOld) + definitions.flatMap { ServedKind.defined(by: $0.object) }
    }

    /// An address that nothing else has: `10.96.0.11`
    mutating func address(_ network: String) -> String {
        self.addresses += 1
        return "\(network).\(self.addresses / 250).\(self.addresses % 250 + 1)"
    }

    mutating func answer(_ request: KubernetesRequest) -> KubernetesResponse {
        if request.query["dryRun"] == "All" {
            var trial = self
            var request = request
            request.query["dryRun"] = nil
            return trial.answer(request)
        }
        do throws(Refusal) {
            if let document = self.discover(request) { return KubernetesResponse(status: 200, body: document.json()) }
            guard let route = Route(request.path, self.kinds) else { throw Refusal.unknownPath }
            let (status, document) = try self.handle(request, route)
            return KubernetesResponse(status: status, body: document.json())
        } catch {
            return error.answer
        }
    }

    private mutating func handle(_ request: KubernetesRequest, _ route: Route) throws(Refusal) -> (Int, Node) {
        guard let name = route.name else {
            switch request.method {
            case "GET": return (200, try self.list(route, request.query))
            case "POST": return (201, try self.create(route, self.document(request), Write(request, route)))
            default: throw .unknownMethod
            }
        }
        let key = route.key(name)
        let write = Write(request, route)
        if request.method == "PATCH", write.manager.isApplying {
            let isNew = self.table[key] == nil
            return (isNew ? 201 : 200, try self.apply(route, key, self.document(request), write))
        }
        guard let stored = self.table[key] else { throw .notFound(key) }
        switch (request.method, route.subresource) {
        case ("POST", "eviction"): return (201, try self.evict(key, stored, self.document(request)))
        case ("GET", nil), ("GET", "status"): return (200, stored)
        case ("PUT", _):
            let document = try self.document(request)
            if document.resourceVersion == nil, route.kind.isCustom {
                let fault = "Invalid value: 0x0: must be specified for an update"
                throw .invalid(
                    route.kind.kind.kind, name,
                    [.init(reason: "FieldValueInvalid", message: fault, field: "metadata.resourceVersion")])
            }
            return (200, try self.update(route, key, stored, to: document, write))
        case ("PATCH", _):
            guard request.contentType.hasPrefix("application/merge-patch+json") else {
                throw Refusal(
                    415, "UnsupportedMediaType", "this server takes merge patches and applies, no \(request.contentType)")
            }
            return (200, try self.update(route, key, stored, to: stored.merged(self.document(request)), write))
        case ("DELETE", nil):
            return (200, try self.delete(key, stored, options: request.body.isEmpty ? .null : self.document(request)))
        default: throw .unknownMethod
        }
    }

    private func document(_ request: KubernetesRequest) throws(Refusal) -> Node {
        guard request.body.count <= 3 << 20 else {
            throw Refusal(413, "RequestEntityTooLarge", "limit is 3145728")
        }
        do {
            let document = try Node.read(json: request.body)
            guard document.mapping != nil else { throw Refusal.badRequest("the body is no JSON object") }
            return document
        } catch {
            throw .badRequest("the object provided is unrecognized: \(error)")
        }
    }
}

/// What a request that writes says beside its body.
struct Write {
    var manager: FieldManager
    var isForced: Bool
    /// Whether unknown fields are refused, not dropped.
    var isStrict: Bool

    init(_ request: KubernetesRequest, _ route: Route) {
        self.manager = FieldManager(
            name: request.query["fieldManager"] ?? "unknown",
            isApplying: request.contentType.hasPrefix("application/apply-patch"), subresource: route.subresource ?? "")
        self.isForced = request.query["force"] == "true"
        self.isStrict = request.query["fieldValidation"] == "Strict"
    }
}
