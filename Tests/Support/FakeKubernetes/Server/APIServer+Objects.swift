internal import KubernetesClient
internal import Platform

/// Objects are made, changed, applied and deleted.
extension APIServer {
    /// - Parameter owners: Those of an object that is applied; else whoever makes it has all fields.
    mutating func create(
        _ route: Route, _ document: Node, _ write: Write, owners: FieldOwners? = nil
    ) throws(Refusal) -> Node {
        var object = document
        if object.resourceVersion?.isEmpty == false {
            throw Refusal(500, "", "resourceVersion should not be set on objects to be created")
        }
        if object.name.isEmpty, let prefix = object.metadata["generateName"]?.string {
            object.set(.string(prefix + self.uid().suffix(5)), "metadata", "name")
        }
        let key = route.key(object.name)
        try self.checkPlace(object, route, key)
        try self.checkNamespace(route)
        object.set(route.namespace.map { .string($0) }, "metadata", "namespace")
        object.set(.string(self.uid()), "metadata", "uid")
        object.set(.string("\(self.now)"), "metadata", "creationTimestamp")
        for field in ["deletionTimestamp", "deletionGracePeriodSeconds", "managedFields", "selfLink", "resourceVersion"] {
            object.set(nil, "metadata", field)
        }
        object.set(route.kind.hasGeneration ? 1 : nil, "metadata", "generation")
        if route.kind.hasStatus { object.set(nil, "status") }
        self.fill(&object, route.kind.kind.kind, stored: nil)
        object = try self.admitted(object, route, stored: nil, write)
        // A real server validates first, which lets a dry run check the replacement of an existing object.
        if self.table[key] != nil {
            throw Refusal(409, "AlreadyExists", "\(key.resource) \"\(key.name)\" already exists", object: key)
        }
        if let owners { return self.store(key, object, owners) }
        var creator = FieldOwners()
        let fields = FieldPaths.leaves(object, route.kind.schema)
        creator.changed(from: [:], to: fields, by: write.manager, route.kind.kind.apiVersion, now: self.now)
        return self.store(key, object, creator)
    }

    mutating func update(
        _ route: Route, _ key: ObjectKey, _ stored: Node, to wanted: Node, _ write: Write
    ) throws(Refusal) -> Node {
        try self.checkPlace(wanted, route, key)
        let object = try self.changed(route, key, stored, to: wanted, write)
        var owners = self.owners[key] ?? FieldOwners()
        owners.changed(
            from: FieldPaths.leaves(stored, route.kind.schema), to: FieldPaths.leaves(object, route.kind.schema),
            by: write.manager, route.kind.kind.apiVersion, now: self.now)
        return self.store(key, object, owners)
    }

    /// Server-side apply.
    mutating func apply(_ route: Route, _ key: ObjectKey, _ document: Node, _ write: Write) throws(Refusal) -> Node {
        var document = document
        try self.checkPlace(document, route, key)
        if write.manager.name == "unknown" {
            throw .invalid(
                "PatchOptions", "", [.init(reason: "FieldValueRequired", message: "Required value", field: "fieldManager")])
        }
        if document.metadata["managedFields"] != nil { throw .badRequest("metadata.managedFields must be nil") }
        if route.subresource == "status" {
            document = .mapping(["status": document["status"] ?? .mapping([:])])
        } else {
            document.set(nil, "status")
        }
        let schema = route.kind.schema
        let fields = FieldPaths.leaves(document, schema)
        let stored = self.table[key]
        var owners = self.owners[key] ?? FieldOwners()
        let (left, kept) = try owners.applied(
            fields, to: stored.map { FieldPaths.leaves($0, schema) } ?? [:], by: write.manager, route.kind.kind.apiVersion,
            isForced: write.isForced, now: self.now)
        guard let stored else {
            if route.subresource != nil { throw .notFound(key) }
            guard document.uid.isEmpty else {
                throw .conflict(
                    key, "uid mismatch: the provided object specified uid \(document.uid), and no existing object was found")
            }
            document.set(.string(key.name), "metadata", "name")
            return try self.create(route, document, write, owners: owners)
        }
        let wanted = stored.without(left, keeping: kept, schema)?.applying(document, schema) ?? document
        return self.store(key, try self.changed(route, key, stored, to: wanted, write), owners)
    }

    /// The stored object with what a write may change of it.
    private mutating func changed(
        _ route: Route, _ key: ObjectKey, _ stored: Node, to wanted: Node, _ write: Write
    ) throws(Refusal) -> Node {
        if let version = wanted.resourceVersion, !version.isEmpty, version != stored.resourceVersion {
            throw .conflict(key, "the object has been modified; please apply your changes to the latest version and try again")
        }
        try self.checkUID(wanted.uid, key, stored)
        var object = wanted
        switch route.subresource {
        case "status" where route.kind.hasStatus:
            object = stored
            object.set(wanted["status"], "status")
        case nil:
            if route.kind.hasStatus { object.set(stored["status"], "status") }
        default: throw .unknownPath
        }
        for field in [
            "name", "namespace", "uid", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "generation",
            "resourceVersion", "managedFields", "selfLink", "generateName",
        ] {
            object.set(stored.metadata[field], "metadata", field)
        }
        self.fill(&object, route.kind.kind.kind, stored: stored)
        object = try self.admitted(object, route, stored: stored, write)
        if route.kind.hasGeneration, route.subresource == nil, Self.isOtherWish(object, stored) {
            object.set(.int((stored.metadata["generation"]?.int ?? 0) + 1), "metadata", "generation")
        }
        return object
    }

    /// Whether anything but metadata and status differs.
    private static func isOtherWish(_ object: Node, _ stored: Node) -> Bool {
        var (new, old) = (object, stored)
        for field in ["metadata", "status"] {
            new.set(nil, field)
            old.set(nil, field)
        }
        return new != old
    }

    private mutating func store(_ key: ObjectKey, _ object: Node, _ owners: FieldOwners) -> Node {
        var object = object
        self.owners[key] = owners
        object.set(owners.document, "metadata", "managedFields")
        // Who takes the last finalizer away ends the object. Pods end when their node says so.
        let isOver =
            object.isBeingDeleted && object.finalizers.isEmpty && object.metadata["deletionGracePeriodSeconds"] == nil
            && key.resource != "namespaces"
        return isOver ? self.remove(key) ?? object : self.table.put(key, object)
    }

    func checkUID(_ uid: String, _ key: ObjectKey, _ stored: Node) throws(Refusal) {
        guard !uid.isEmpty, uid != stored.uid else { return }
        throw .conflict(key, "Precondition failed: UID in precondition: \(uid), UID in object meta: \(stored.uid)")
    }

    /// A UUID of version 4.
    private mutating func uid() -> String {
        var digits = [self.random.next(), self.random.next()].flatMap { number in
            (0..<16).map { Array("0123456789abcdef")[Int(number >> (4 * $0) & 15)] }
        }
        (digits[12], digits[16]) = ("4", "a")
        return [0..<8, 8..<12, 12..<16, 16..<20, 20..<32].map { String(digits[$0]) }.joined(separator: "-")
    }
}
