internal import Platform
internal import Resources
internal import StateStore

/// One object's namespace and name.
package struct ObjectPath: Sendable {
    package var namespace: String
    /// Empty where it follows from the object.
    package var name: String

    package init(namespace: String, name: String) {
        self.namespace = namespace
        self.name = name
    }
}

/// A change of one object that is decided, and not made.
enum ObjectChange<Object: ServedResource>: Sendable {
    case create(Object)
    case update(Object)
    /// Removes it at once, since nothing must be done before.
    case remove(Object)
    /// Removes an object that was deleted before, and has just lost its last finalizer.
    case finish(Object)

    var object: Object {
        switch self {
        case .create(let object), .update(let object), .remove(let object), .finish(let object): object
        }
    }
}

/// Decides what requests change. It can read the store, and has no way to write: so a dry run is nothing but a decision.
struct ResourceRules<Object: ServedResource>: Sendable {
    let objects: ObjectReader
    let clock: any WallClock

    // MARK: Changes

    func create(_ desired: Object) async throws -> ObjectChange<Object> {
        let object = Admission.create(desired, now: self.clock.now(), uid: newUID())
        return .create(try await self.admit(object, changing: nil))
    }

    /// - Parameter manager: Who is noted for it, where the object has a record of that.
    func change(
        _ path: ObjectPath, by manager: ManagedFields.Manager? = nil, _ body: (Object) throws -> Object
    ) async throws -> ObjectChange<Object> {
        let existing = try await self.existing(path)
        var object = try body(existing)
        if object.metadata.managedFields == Self.noRecord {
            object.metadata.managedFields = []
        } else if let manager, !existing.metadata.managedFields.isEmpty {
            var record = ManagedFields(existing.metadata.managedFields)
            record.update(from: existing.document, to: object.document, by: manager, now: self.clock.now())
            object.metadata = object.metadata.with(record)
        }
        return try await self.decide(object, changing: existing)
    }

    /// Makes the object what was sent.
    func replace(
        _ path: ObjectPath, with sent: Node, by manager: ManagedFields.Manager
    ) async throws -> ObjectChange<Object> {
        let desired = try self.read(sent, path)
        // A manifest seldom names finalizers. Only who has read the object, and so knows its uid, removes what is left out.
        let isManifest = desired.metadata.uid.isEmpty && sent["metadata"]?["finalizers"] == nil
        return try await self.change(path, by: manager) { existing in
            var desired = desired
            if isManifest { desired.metadata.finalizers = existing.metadata.finalizers }
            return try Self.replace(existing, with: desired, sent)
        }
    }

    /// Changes the object by a patch.
    func patch(
        _ patch: Patch, _ path: ObjectPath, by manager: ManagedFields.Manager
    ) async throws -> ObjectChange<Object> {
        try await self.change(path, by: manager) { existing in
            let document = try patch.applied(to: existing.document)
            return try Self.replace(existing, with: self.read(document, path), document)
        }
    }

    /// With an empty list, or one empty entry, Kubernetes' clients drop the record of who applied what.
    private static var noRecord: [Node] { [.mapping([:])] }

    private static func replace(_ existing: Object, with desired: Object, _ document: Node) throws -> Object {
        var object = try Admission.replace(existing, with: desired)
        let record = document["metadata"]?["managedFields"]?.sequence
        if record?.isEmpty == true || record == Self.noRecord { object.metadata.managedFields = Self.noRecord }
        return object
    }

    private func decide(_ object: Object, changing existing: Object) async throws -> ObjectChange<Object> {
        let admitted = try await self.admit(object, changing: existing)
        let isLast = !existing.metadata.finalizers.isEmpty && admitted.metadata.finalizers.isEmpty
        return isLast && existing.metadata.deletionTimestamp != nil ? .finish(admitted) : .update(admitted)
    }

    /// Makes the object what is applied, or creates it.
    func apply(_ application: Application, to path: ObjectPath) async throws -> ObjectChange<Object> {
        guard application.document["metadata"]?["managedFields"]?.isNull ?? true else {
            throw StatusError.badRequest("metadata.managedFields is set by the server: remove it from the applied object")
        }
        let now = self.clock.now()
        guard let existing = try await self.find(path) else { return try await self.create(application, path, now) }
        let before = existing.document
        var record = ManagedFields(existing.metadata.managedFields)
        let merged = application.merged(into: before, record) { (try? Object(document: $0, file: ""))?.document }
        var object = try Admission.replace(existing, with: self.read(merged, path))
        application.refreshNote(in: &object.metadata)
        let conflicts = record.apply(
            application.fields, from: before, to: object.document, by: application.manager, now: now)
        if !conflicts.isEmpty, !application.isForced { throw StatusError.applyConflict(conflicts) }
        object.metadata = object.metadata.with(record)
        // Who applies an object wants it to be there: that this one "is as wished" would not be true for long.
        if existing.metadata.deletionTimestamp != nil, object.spec == existing.spec,
            object.metadata.finalizers == existing.metadata.finalizers
        {
            throw AdmissionError.deleting(Admission.goes(existing))
        }
        return try await self.decide(object, changing: existing)
    }

    private func create(
        _ application: Application, _ path: ObjectPath, _ now: Timestamp
    ) async throws -> ObjectChange<Object> {
        if let uid = application.document.text(at: ["metadata", "uid"]), !uid.isEmpty {
            throw AdmissionError.conflict("the object with the uid \(uid) no longer exists: omit the uid to create a new one")
        }
        var object = try await self.create(self.read(application.document, path)).object
        var record = ManagedFields([])
        _ = record.apply(application.fields, from: .null, to: object.document, by: application.manager, now: now)
        object.metadata = object.metadata.with(record)
        return .create(object)
    }

    func delete(_ path: ObjectPath, _ options: DeleteOptions) async throws -> ObjectChange<Object> {
        let existing = try await self.existing(path)
        let metadata = existing.metadata
        for (field, wanted, value) in [
            ("uid", options.uid, metadata.uid), ("resourceVersion", options.resourceVersion, metadata.resourceVersion),
        ] {
            guard let wanted, wanted != value else { continue }
            throw AdmissionError.conflict("the \(field) is \(quoted(value)), not \(quoted(wanted))")
        }
        switch Admission.delete(existing, now: self.clock.now()) {
        case .mark(let marked): return .update(marked)
        case .remove: return .remove(existing)
        }
    }

    /// What a change must hold to beside the rules of ``Admission``.
    /// - Returns: The object to store.
    private func admit(_ object: Object, changing existing: Object?) async throws -> Object {
        let refusals = Object.refusals(fromAPI: object, changing: existing)
        if !refusals.isEmpty { throw AdmissionError.invalid(SpecErrors(errors: refusals)) }
        try await self.objects.checkPlaces(of: object, was: existing)
        return try await self.objects.admitRequest(object, was: existing, now: self.clock.now())
    }

    // MARK: Reading

    func find(_ path: ObjectPath) async throws -> Object? {
        let key = ObjectKey.key(plural: Object.plural, namespace: path.namespace, name: path.name)
        return try await self.objects.get(Object.self, key: key)
    }

    func existing(_ path: ObjectPath) async throws -> Object {
        guard let object = try await self.find(path) else { throw ObjectStoreError(.notFound, key: path.name, "not found") }
        return object
    }

    /// Reads the object in a request's body, and checks that it belongs to the request's path.
    func read(_ document: Node, _ path: ObjectPath) throws -> Object {
        var document = document
        if var metadata = document["metadata"]?.mapping, metadata["namespace"]?.string ?? "" == "" {
            metadata["namespace"] = .string(path.namespace)
            var mapping = document.mapping ?? [:]
            mapping["metadata"] = .mapping(metadata)
            document = .mapping(mapping)
        }
        let object = try Object(document: document, file: "")
        if !path.name.isEmpty, object.metadata.name != path.name {
            throw StatusError.badRequest(
                "the name of the object (\(object.metadata.name)) does not match the name in the URL (\(path.name))")
        }
        guard object.metadata.namespace == path.namespace else {
            throw StatusError.badRequest(
                "the namespace of the object (\(object.metadata.namespace)) does not match the namespace in the "
                    + "URL (\(path.namespace))")
        }
        return object
    }
}
