internal import ClusterState
internal import Planning
internal import Platform
internal import Resources
internal import StateStore
internal import Workers

/// The path of one object, or of all objects of a namespace when there is no name.
struct ResourcePath: Sendable {
    var namespace: String?
    var name: String?
    /// `status`, `scale`, `plan`, `certificates`, `undelete`
    var subresource: String?
}

/// One kind of resource under the API's group and version.
protocol ResourceServing: Sendable {
    func respond(to request: APIRequest, _ path: ResourcePath) async throws(StatusError) -> APIResponse
}

/// Reads and writes the resources of one type. What a request changes is decided by ``ResourceRules``, which cannot write, and
/// made in one place.
struct ResourceEndpoint<Object: ServedResource>: ResourceServing {
    private let rules: ResourceRules<Object>
    private let objects: ObjectStore
    let listing: Listing
    let clock: any WallClock
    /// Plans the steps for an object, with its own or another spec; nil for types that have no plan.
    var plan: (@Sendable (Object, Object.Spec?) async throws -> Plan)?
    /// Certifies the public key (PEM) of a client by name; nil for types that have no clients.
    var certify: (@Sendable (Object, String, String) async throws -> ClientCertificate)?
    /// Remembers the certificates that `certify` issues.
    var clients: (any ClientCertificateRegistry)?
    /// Brings deleted keys back; nil for types that have none.
    var undelete: (@Sendable (Object, UndeleteRequest) -> AsyncStream<[UndeleteEvent]>)?
    /// Nil for types that cannot be scaled.
    var scale: (@Sendable (Object) -> Scale)?

    private let collection = ObjectCollection.resources(Object.self)
    /// How often a change is tried, if others change the object at the same time.
    private static var attempts: Int { 5 }

    init(
        listing: Listing, clock: any WallClock, scale: (@Sendable (Object) -> Scale)? = nil,
        plan: (@Sendable (Object, Object.Spec?) async throws -> Plan)? = nil,
        certify: (@Sendable (Object, String, String) async throws -> ClientCertificate)? = nil,
        clients: (any ClientCertificateRegistry)? = nil,
        undelete: (@Sendable (Object, UndeleteRequest) -> AsyncStream<[UndeleteEvent]>)? = nil
    ) {
        self.certify = certify
        self.clients = clients
        self.undelete = undelete
        self.objects = ObjectStore(listing.store)
        self.rules = ResourceRules(objects: ObjectReader(listing.store), clock: clock)
        self.listing = listing
        self.clock = clock
        self.scale = scale
        self.plan = plan
    }

    func respond(to request: APIRequest, _ path: ResourcePath) async throws(StatusError) -> APIResponse {
        do {
            guard let verb = Verb(request, path) else { return try await self.answer(request, path) }
            try QueryOption.check(request, verb)
            let warning = try FieldValidation.warning(request, verb, ResourceSchema.of(Object.self))
            let response = try await self.answer(request, path).warning(warning)
            let isWrite = path.subresource == nil && ["POST", "PUT", "PATCH"].contains(request.method)
            return isWrite ? response.warning(Self.ignoredRequests(in: response)) : response
        } catch {
            throw StatusError(error, kind: Object.kind, plural: Object.plural, name: path.name ?? "")
        }
    }

    /// A warning about the first few ignored requests of the object that was written.
    private static func ignoredRequests(in response: APIResponse) -> String? {
        guard case .json(_, let document, _) = response, let object = try? Object(document: document, file: "") else {
            return nil
        }
        let messages = RequestAnnotation.ignored(on: object).prefix(5).map(\.message)
        return messages.isEmpty ? nil : messages.joined(separator: " ")
    }

    private func answer(_ request: APIRequest, _ path: ResourcePath) async throws -> APIResponse {
        guard let namespace = path.namespace, let name = path.name else { return try await self.all(request, path) }
        let target = ObjectPath(namespace: namespace, name: name)
        switch (path.subresource, request.method) {
        case (nil, "GET") where request.isWatch, ("status", "GET") where request.isWatch:
            throw StatusError.badRequest("to watch one object, watch its list with fieldSelector=metadata.name=\(name)")
        case (nil, "GET"), ("status", "GET"): return self.show(try await self.rules.existing(target), request)
        case ("scale", _): return try await self.scale(request, target)
        case ("plan", "GET"), ("plan", "POST"): return try await self.plan(request, target)
        case ("certificates", "POST"): return try await self.certify(request, target)
        case ("certificates", "DELETE"): return try await self.forgetCertificates(request, target)
        case ("undelete", "POST"): return try await self.undelete(request, target)
        case (nil, _), ("status", _): return try await self.change(request, target, isStatus: path.subresource != nil)
        default: throw StatusError.unknownPath(request.target)
        }
    }

    private func all(_ request: APIRequest, _ path: ResourcePath) async throws -> APIResponse {
        switch request.method {
        case "GET": return try await self.listing.respond(to: request, self.collection, namespace: path.namespace)
        case "POST":
            guard let namespace = path.namespace else { throw StatusError.methodNotAllowed("POST without a namespace") }
            return try await self.create(
                self.rules.read(request.document(), ObjectPath(namespace: namespace, name: "")), request)
        default: throw StatusError.methodNotAllowed(request.method)
        }
    }

    // MARK: Changing

    private func create(_ desired: Object, _ request: APIRequest) async throws -> APIResponse {
        let name = desired.metadata.name
        do {
            return self.show(try await self.make(request) { try await self.rules.create(desired) }, request)
        } catch {
            var error = StatusError(error, kind: Object.kind, plural: Object.plural, name: name)
            let path = ObjectPath(namespace: desired.metadata.namespace, name: name)
            if error.isAlreadyExisting, try await self.rules.find(path)?.metadata.deletionTimestamp != nil {
                error.message = "object is being deleted: \(error.message)"
            }
            throw error
        }
    }

    private func change(_ request: APIRequest, _ target: ObjectPath, isStatus: Bool) async throws -> APIResponse {
        let rules = self.rules
        let decide: () async throws -> ObjectChange<Object>
        switch (request.method, isStatus) {
        case ("PUT", true):
            let desired = try rules.read(request.document(), target)
            decide = { try await rules.change(target) { try Admission.replaceStatus($0, with: desired) } }
        case ("PATCH", true):
            let patch = try request.patch()
            decide = {
                try await rules.change(target) { existing in
                    try Admission.replaceStatus(existing, with: rules.read(patch.applied(to: existing.document), target))
                }
            }
        case ("PUT", false):
            let sent = try request.document()
            decide = { try await rules.replace(target, with: sent, by: request.manager(.update)) }
        case ("PATCH", false) where request.isApply:
            let application = Application(
                document: try request.partialDocument(), manager: request.manager(.apply), isForced: request.flag("force"))
            decide = { try await rules.apply(application, to: target) }
        case ("PATCH", false):
            let patch = try request.patch()
            decide = { try await rules.patch(patch, target, by: request.manager(.update)) }
        case ("DELETE", false):
            let options = try DeleteOptions(request)
            decide = { try await rules.delete(target, options) }
        default: throw StatusError.methodNotAllowed(request.method)
        }
        return self.show(try await self.make(request, decide), request)
    }

    /// Makes the change that is decided, unless this is a dry run. If others change the object at the same time, it is decided
    /// anew.
    private func make(
        _ request: APIRequest, _ decide: () async throws -> ObjectChange<Object>
    ) async throws -> ObjectChange<Object> {
        let isDryRun = try request.isDryRun()
        var attempt = 1
        while true {
            let change = try await decide()
            if isDryRun { return change }
            do throws(ObjectStoreError) {
                switch change {
                case .create(let object): return .create(try await self.objects.create(object))
                case .update(let object): return .update(try await self.objects.update(object))
                case .remove(let object), .finish(let object):
                    try await self.objects.delete(object)
                    return change
                }
            } catch {
                let isApplied = error.code == .alreadyExists && request.method != "POST"
                guard error.code == .conflict || isApplied, attempt < Self.attempts else { throw error }
                attempt += 1
            }
        }
    }

    /// Reads or changes the number of members, under the same rules as any change of the spec.
    private func scale(_ request: APIRequest, _ target: ObjectPath) async throws -> APIResponse {
        guard let scale = self.scale else { throw StatusError.unknownPath(request.target) }
        let rules = self.rules
        switch request.method {
        case "GET": return .json(200, scale(try await rules.existing(target)).document)
        case "PUT", "PATCH":
            let patch = request.method == "PATCH" ? try request.patch() : nil
            let sent = patch == nil ? try request.document() : .null
            let change = try await self.make(request) {
                try await rules.change(target, by: request.manager(.update, subresource: "scale")) { existing in
                    let patch = try Scale.patch(patch?.applied(to: scale(existing).document) ?? sent)
                    return try Admission.replace(existing, with: rules.read(existing.document.merged(with: patch), target))
                }
            }
            return .json(200, scale(change.object).document)
        default: throw StatusError.methodNotAllowed(request.method)
        }
    }

    // MARK: Asking

    private func plan(_ request: APIRequest, _ target: ObjectPath) async throws -> APIResponse {
        guard let plan = self.plan else { throw StatusError.unknownPath(request.target) }
        guard request.method == "POST", !request.body.isEmpty else {
            return .json(200, try await plan(try await self.rules.existing(target), nil).document)
        }
        let existing = try await self.rules.find(target)
        let desired = try self.rules.read(request.document(), target)
        // The annotations are replaced, as by `quorate apply`: a request that the manifest no longer has is withdrawn.
        let admitted =
            try existing.map { try Admission.replace($0, with: desired) }
            ?? Admission.create(desired, now: self.clock.now(), uid: newUID())
        try await self.rules.objects.checkPlaces(of: admitted, was: existing)
        if var existing {
            // What people order by annotation is planned too.
            existing.metadata.annotations = admitted.metadata.annotations
            return .json(200, try await plan(existing, admitted.spec).document)
        }
        return .json(200, try await plan(admitted, nil).document)
    }

    /// `{"name": "alice", "publicKey": "-----BEGIN PUBLIC KEY-----…"}`. The private key never comes here.
    /// An empty name asks for a certificate without a common name. With `"temporary": true`, its expiry is not announced.
    private func certify(_ request: APIRequest, _ target: ObjectPath) async throws -> APIResponse {
        guard let certify = self.certify else { throw StatusError.unknownPath(request.target) }
        if try request.isDryRun() { throw StatusError.badRequest("issuing a certificate does not support dryRun") }
        let body = try request.document()
        guard let name = body["name"]?.string, let key = body["publicKey"]?.string else {
            throw StatusError.badRequest("the body must have a name and a publicKey")
        }
        do {
            let object = try await self.rules.existing(target)
            let issued = try await certify(object, name, key)
            if body["temporary"]?.bool != true, let cluster = object as? EtcdCluster {
                try await self.clients?.register(name, publicKey: key, ends: issued.ends, for: cluster)
            }
            return .json(
                201,
                .mapping([
                    "certificate": .string(issued.certificate), "authorities": .string(issued.authorities),
                    "ends": .string(issued.ends.rfc3339),
                ]))
        } catch let error as ActionError {
            throw StatusError(409, "Conflict", error.message)
        }
    }

    /// `{"ids": ["5d41402abc4b2a76"]}`
    private func forgetCertificates(_ request: APIRequest, _ target: ObjectPath) async throws -> APIResponse {
        guard let clients = self.clients, let cluster = try await self.rules.existing(target) as? EtcdCluster else {
            throw StatusError.unknownPath(request.target)
        }
        if try request.isDryRun() { throw StatusError.badRequest("forgetting a certificate does not support dryRun") }
        let items = try request.document()["ids"]?.sequence ?? []
        let ids = items.compactMap(\.string)
        guard !ids.isEmpty, ids.count == items.count else {
            throw StatusError.badRequest("the body must have ids, a list of strings")
        }
        do throws(ActionError) { try await clients.forget(ids, of: cluster) } catch {
            throw StatusError(409, "Conflict", error.message)
        }
        return .json(200, .mapping(["ids": .sequence(items)]))
    }

    /// Answers line by line, since it may take long, and the keys may be many.
    private func undelete(_ request: APIRequest, _ target: ObjectPath) async throws -> APIResponse {
        guard let undelete = self.undelete else { throw StatusError.unknownPath(request.target) }
        let document = try request.document()
        var order: UndeleteRequest
        do throws(SpecErrors) {
            order = try UndeleteRequest(document: document, file: "")
        } catch {
            throw StatusError.badRequest(error.description)
        }
        if try request.isDryRun() { order.isApproved = false }
        return .news(undelete(try await self.rules.existing(target), order))
    }

    // MARK: Showing

    private func show(_ change: ObjectChange<Object>, _ request: APIRequest) -> APIResponse {
        switch change {
        case .create(let object): self.show(object, request, code: 201)
        case .update(let object): self.show(object, request)
        case .finish(let object): self.show(object, request, isGone: true)
        case .remove(let object): .json(200, Self.success(object.metadata))
        }
    }

    private func show(_ object: Object, _ request: APIRequest, code: Int = 200, isGone: Bool = false) -> APIResponse {
        let presentation = Presentation(self.collection, for: request) { self.clock.now() }
        // `kubectl apply` compares by itself, and calls what is as wished "unchanged", whether it stays or not.
        let isGoing =
            object.metadata.deletionTimestamp != nil && !isGone && request.method != "DELETE" && !request.wantsTable
        return .json(
            code, presentation.one(ObjectCollection.item(object)),
            warning: isGoing ? "\(object.metadata.name): \(Admission.goes(object))" : nil)
    }

    private static func success(_ metadata: ObjectMeta) -> Node {
        .mapping([
            "kind": "Status", "apiVersion": "v1", "metadata": .mapping([:]), "status": "Success",
            "details": .mapping([
                "name": .string(metadata.name), "group": .string(Names.group), "kind": .string(Object.plural),
                "uid": .string(metadata.uid),
            ]),
        ])
    }
}
