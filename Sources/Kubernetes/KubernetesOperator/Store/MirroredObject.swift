internal import APIServer
internal import ClusterState
internal import KubernetesClient
internal import Planning
internal import Platform
internal import Resources

/// Converts a Kubernetes object to its form in the state store. Pure functions.
///
/// Kubernetes lets in whatever a schema cannot forbid. A spec that breaks a rule is not followed: the one that was accepted
/// last stays. An annotation of the object has it, since the store is gone with its pod.
struct MirroredObject<Object: AdmittedResource> {
    /// To be stored; nil where no spec of it was ever accepted.
    private(set) var object: Object?
    /// Why the spec that stands in Kubernetes is not followed.
    private(set) var refusal: String?

    /// - Parameters:
    ///   - document: The object as Kubernetes has it.
    ///   - existing: What the store has under the same name.
    ///   - keepsStatus: Whether the status in Kubernetes is the one that the store has sent there last.
    ///   - errors: What a look at other objects has found wrong.
    init(_ document: Node, existing: Object?, keepsStatus: Bool = false, errors: SpecErrors? = nil) {
        let plain = Self.plain(document)
        let uid = document.uid
        let same = existing.flatMap { $0.metadata.uid == uid ? $0 : nil }
        let before = same ?? Self.accepted(in: document, plain)
        do {
            var wanted = try Self.read(plain)
            wanted.completeOnKubernetes()
            if let errors { throw errors }
            var object = try before.map { try Self.replace($0, with: wanted) } ?? Self.create(wanted)
            let refusals = Object.refusals(fromAPI: object, changing: before)
            if !refusals.isEmpty { throw SpecErrors(errors: refusals) }
            object.status = wanted.status
            object.metadata = Self.metadata(wanted.metadata, own: object.metadata, was: same?.metadata)
            self.object = object
        } catch {
            self.refusal = Self.words(error, isNew: before == nil)
            guard let before else { return }
            // What is beside the spec counts all the same: labels, the status, a deletion.
            let spec = before.document["spec"] ?? .mapping([:])
            var object = before
            if let present = try? Self.read(plain.setting("spec", spec)) {
                object.status = present.status
                object.metadata = Self.metadata(present.metadata, own: before.metadata, was: same?.metadata)
            }
            object.metadata.annotations[SpecRefusal.annotation] = self.refusal
            self.object = object
        }
        if keepsStatus, let same { self.object?.status = same.status }
    }

    /// Follows no spec at all, since the one to fall back on is refused too.
    mutating func dropObject() { self.object = nil }

    /// Sets ``RestoreSource/refusedPathAnnotation``, whatever the object's owner wrote there.
    mutating func setRefusedPath(_ name: String?) {
        self.object?.metadata.annotations[RestoreSource.refusedPathAnnotation] = name
    }

    // MARK: Reading

    /// The document without what the store has no use for.
    private static func plain(_ document: Node) -> Node {
        var metadata = document["metadata"]?.mapping ?? [:]
        for key in ["resourceVersion", "managedFields", "ownerReferences", "selfLink"] { metadata[key] = nil }
        return document.setting("metadata", .mapping(metadata))
    }

    private static func read(_ plain: Node) throws(SpecErrors) -> Object {
        do { return try Object(document: plain, file: "") } catch {
            // A status that nobody can read is made anew.
            guard error.errors.allSatisfy({ $0.path.hasPrefix("status") }) else { throw error }
            return try Object(document: plain.setting("status", nil), file: "")
        }
    }

    private static func accepted(in document: Node, _ plain: Node) -> Object? {
        AcceptedSpec(of: document).flatMap { try? self.read(plain.setting("spec", $0.spec)) }
    }

    private static func replace(_ before: Object, with wanted: Object) throws(AdmissionError) -> Object {
        var wanted = wanted
        wanted.metadata.resourceVersion = ""
        return try Admission.replace(before, with: wanted)
    }

    private static func create(_ wanted: Object) -> Object {
        let now = wanted.metadata.creationTimestamp ?? Timestamp(seconds: 0)
        var object = Admission.create(wanted, now: now, uid: wanted.metadata.uid)
        // A copy of an object has no status. Where there is one, the note of the cluster that took it up is the object's own.
        if wanted.status != object.status {
            object.metadata.annotations[clusterUIDAnnotation] = wanted.metadata.annotations[clusterUIDAnnotation]
        }
        return object
    }

    /// - Parameter own: What the rules of admission made of it.
    private static func metadata(_ kubernetes: ObjectMeta, own: ObjectMeta, was same: ObjectMeta?) -> ObjectMeta {
        var metadata = kubernetes
        metadata.resourceVersion = same?.resourceVersion ?? ""
        metadata.managedFields = same?.managedFields ?? []
        // In Kubernetes our finalizer stands only where an object must wait for us. In the store it says what is still to do.
        metadata.finalizers = (same?.finalizers ?? Object.finalizers).filter(Admission.isOwn) + kubernetes.foreignFinalizers
        metadata.annotations = metadata.annotations.filter { !Admission.isOwn($0.key) }
        metadata.annotations.merge(own.annotations.filter { Admission.isOwn($0.key) }) { _, own in own }
        metadata.annotations[SpecRefusal.annotation] = nil
        metadata.annotations[AcceptedSpec.annotation] = nil
        return metadata
    }

    private static func words(_ error: any Error, isNew: Bool) -> String {
        let texts =
            switch error {
            case let refused as SpecErrors: refused.errors.map(\.description)
            case AdmissionError.invalid(let refused): refused.errors.map(\.description)
            default: ["\(error)"]
            }
        let end =
            Object.self == EtcdCluster.self
            ? isNew
                ? "No cluster is created until the spec is fixed." : "The running cluster is unchanged until the spec is fixed."
            : isNew ? "Nothing is done; a new request needs a new name." : "The spec that was accepted before still applies."
        return refusalMessage(texts, consequence: end)
    }
}

// MARK: What Kubernetes has to know

extension MirroredObject {
    /// - Parameter object: As the store is to have it.
    init(_ object: Object) {
        self.object = object
        self.refusal = object.metadata.annotations[SpecRefusal.annotation]
    }

    /// What Kubernetes must have of the object before the controller works with it: what was accepted, the controller's notes,
    /// the finalizer. Nil where nothing is missing.
    func missing(in document: Node) -> Node? {
        var annotations = Mapping()
        let present = document["metadata"]?["annotations"]?.mapping ?? [:]
        if let object = self.object {
            let own = object.metadata.annotations.filter { Admission.isOwn($0.key) && !Self.stays($0.key) }
            for key in present.keys.sorted() where Admission.isOwn(key) && !Self.stays(key) && own[key] == nil {
                annotations[key] = .null
            }
            for (key, value) in own.sorted(by: { $0.key < $1.key }) where present[key]?.string != value {
                annotations[key] = .string(value)
            }
            let accepted = present[AcceptedSpec.annotation]?.string
            if Object.self == EtcdCluster.self || self.refusal != nil || accepted != nil {
                let uid = document.uid
                let text = AcceptedSpec(uid: uid, spec: object.document["spec"] ?? .mapping([:])).text
                if text != accepted { annotations[AcceptedSpec.annotation] = .string(text) }
            }
        }
        var metadata = Mapping()
        if !annotations.isEmpty { metadata["annotations"] = .mapping(annotations) }
        if let finalizers = self.finalizers(in: document) { metadata["finalizers"] = .sequence(finalizers.map { .string($0) }) }
        return metadata.isEmpty ? nil : .mapping(["metadata": .mapping(metadata)])
    }

    /// Whether an annotation is written to one side alone.
    private static func stays(_ key: String) -> Bool {
        [SpecRefusal.annotation, SpecFileNote.annotation, AcceptedSpec.annotation, RestoreSource.refusedPathAnnotation]
            .contains(key)
    }

    /// The finalizers that Kubernetes should have; nil where it has them.
    private func finalizers(in document: Node) -> [String]? {
        let present = document.finalizers
        let isGoing = document["metadata"]?["deletionTimestamp"]?.string != nil
        let has = present.contains(membersFinalizer)
        let wants = self.object.map(Self.mustWait) ?? false
        // One that is being deleted takes no finalizer any more, and keeps the one it has until the controller is done. So does
        // one with a status: it was accepted once.
        let isNew = self.object == nil && !document.hasStatus
        guard has != wants, isNew || self.object != nil && !isGoing else { return nil }
        return present.filter { $0 != membersFinalizer } + (wants ? [membersFinalizer] : [])
    }

    /// Whether the object needs the finalizer: there is data to delete, or its members must first leave an adopted cluster.
    /// That holds from when the spec names one, so the finalizer is stored before the controller sees the spec.
    static func mustWait(_ object: Object) -> Bool {
        guard let cluster = object as? EtcdCluster else { return false }
        return cluster.spec.deletionPolicy != .retain || cluster.adoptee != nil
    }
}

/// The spec that was accepted last, as an annotation in Kubernetes.
struct AcceptedSpec {
    static let annotation = "\(Admission.controllerPrefix)accepted-spec"

    /// Of the object. People copy objects with all of their annotations.
    var uid: String
    var spec: Node

    init(uid: String, spec: Node) {
        self.uid = uid
        self.spec = spec
    }

    /// Nil where nothing was accepted of that object.
    init?(of document: Node) {
        guard let text = document["metadata"]?["annotations"]?[Self.annotation]?.string,
            let node = try? Node.read(json: Array(text.utf8)), let spec = node["spec"], node["uid"]?.string == document.uid
        else { return nil }
        self.init(uid: document.uid, spec: spec)
    }

    var text: String {
        String(decoding: Node.mapping(["uid": .string(self.uid), "spec": self.spec]).json(), as: UTF8.self)
    }
}

extension Node {
    /// This mapping with another value under a key; nil removes it.
    func setting(_ key: String, _ value: Node?) -> Node {
        var mapping = self.mapping ?? [:]
        mapping[key] = value
        return .mapping(mapping)
    }

    /// Whether an operator has written one. Before that, the definition's default has only `observedGeneration`.
    var hasStatus: Bool { self["status"]?.mapping?.keys.contains { $0 != "observedGeneration" } == true }
}
