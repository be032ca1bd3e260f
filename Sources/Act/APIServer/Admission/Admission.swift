internal import ClusterState
internal import Planning
package import Platform
package import Resources
internal import Runtimes
package import StateStore

/// A resource that its owner may create, change and delete.
package protocol AdmittedResource: Resource, Documented, StoredObject, Hashable {
    associatedtype Spec: Sendable & Hashable
    associatedtype Status: Sendable & Hashable

    var spec: Spec { get set }
    var status: Status { get set }
    init(metadata: ObjectMeta, spec: Spec)

    /// Sets the fields that the owner left out.
    mutating func complete(from existing: Self?)
    /// Sets what is otherwise where the controller runs on Kubernetes. For a new object, before Kubernetes is given it.
    mutating func completeOnKubernetes()
    /// The finalizers of a new resource.
    static var finalizers: [String] { get }
    /// Complaints about changes of the spec that are never possible.
    static func refusals(changing old: Self, to new: Self) -> [SpecError]
    /// Complaints about fields that only the files given to `quorate run` may set.
    /// - Parameter old: Nil where the object is new.
    static func refusals(fromAPI new: Self, changing old: Self?) -> [SpecError]
    /// Whether a change of the spec concerns how the object is deleted. While it is, nothing else can be changed.
    static func concernsDeletion(_ old: Spec, _ new: Spec) -> Bool
}

/// The rules for a resource that its owner creates, changes or deletes, whether in a file or over HTTP. Pure functions: the
/// caller stores the result, if the stored resource has not changed meanwhile.
package enum Admission {
    /// Annotations and finalizers of the controller's own: owners neither change nor remove them.
    package static let controllerPrefix = "quorate.dev/"

    /// Creates the resource, or makes it what the owner wants. Labels and annotations that the owner does not name stay.
    ///
    /// - Parameter existing: The stored resource, nil when there is none.
    /// - Returns: The resource to store; equal to `existing` when there is nothing to change.
    static func apply<Object: AdmittedResource>(
        existing: Object?, desired: Object, now: Timestamp, uid: @autoclosure () -> String
    ) throws(AdmissionError) -> Object {
        guard let existing else { return self.create(desired, now: now, uid: uid()) }
        var desired = desired
        desired.metadata.labels.merge(existing.metadata.labels) { own, _ in own }
        desired.metadata.annotations.merge(existing.metadata.annotations) { own, _ in own }
        desired.metadata.finalizers = self.union(existing.metadata.finalizers, desired.metadata.finalizers)
        return try self.replace(existing, with: desired)
    }

    /// Sets the fields that belong to the server, whatever the owner wrote there.
    package static func create<Object: AdmittedResource>(_ desired: Object, now: Timestamp, uid: String) -> Object {
        var object = Object(metadata: desired.metadata, spec: desired.spec)
        object.complete(from: nil)
        object.metadata.uid = uid
        object.metadata.resourceVersion = ""
        object.metadata.generation = 1
        object.metadata.creationTimestamp = now
        object.metadata.deletionTimestamp = nil
        object.metadata.finalizers = self.union(Object.finalizers, desired.metadata.foreignFinalizers)
        object.metadata.managedFields = []
        // In the text of an older object it names the cluster that had taken that one up.
        object.metadata.annotations[clusterUIDAnnotation] = nil
        return object
    }

    /// Replaces the spec, labels, annotations and finalizers. The controller's own annotations and finalizers stay.
    package static func replace<Object: AdmittedResource>(
        _ existing: Object, with desired: Object
    ) throws(AdmissionError) -> Object {
        try self.checkPreconditions(desired.metadata, against: existing.metadata)
        var desired = desired
        desired.complete(from: existing)
        if existing.metadata.deletionTimestamp != nil, existing.spec != desired.spec,
            !Object.concernsDeletion(existing.spec, desired.spec)
        {
            throw .deleting(self.goes(existing))
        }
        let refusals = existing.spec == desired.spec ? [] : Object.refusals(changing: existing, to: desired)
        if !refusals.isEmpty { throw .invalid(SpecErrors(errors: refusals)) }
        var object = existing
        object.spec = desired.spec
        object.metadata.labels = desired.metadata.labels
        object.metadata.annotations = desired.metadata.annotations.filter { !$0.key.hasPrefix(self.controllerPrefix) }
        let kept = existing.metadata.annotations.filter { $0.key.hasPrefix(self.controllerPrefix) }
        object.metadata.annotations.merge(kept) { _, kept in kept }
        object.metadata.finalizers = try self.finalizers(of: existing.metadata, changedTo: desired.metadata.foreignFinalizers)
        if object.spec != existing.spec { object.metadata.generation += 1 }
        if !existing.metadata.managedFields.isEmpty, object != existing {
            var record = ManagedFields(existing.metadata.managedFields)
            record.release(from: existing.document, to: object.document)
            object.metadata = object.metadata.with(record)
        }
        return object
    }

    private static func finalizers(
        of existing: ObjectMeta, changedTo wanted: [String]
    ) throws(AdmissionError) -> [String] {
        let new = wanted.filter { !existing.finalizers.contains($0) }
        if existing.deletionTimestamp != nil, !new.isEmpty {
            let refusal = "cannot be added while the object is being deleted: \(new.joined(separator: ", "))"
            throw .invalid(SpecErrors(errors: [.init("metadata.finalizers", refusal)]))
        }
        return self.union(existing.finalizers.filter { self.isOwn($0) || wanted.contains($0) }, new)
    }

    /// Whether an annotation or a finalizer is the controller's.
    package static func isOwn(_ name: String) -> Bool { name.hasPrefix(self.controllerPrefix) }

    /// What is said to whoever wants something of an object that is being deleted.
    static func goes(_ existing: some AdmittedResource) -> String {
        let since = existing.metadata.deletionTimestamp.map { " since \($0)" } ?? ""
        return "it is being deleted\(since), and its spec no longer applies: apply it again after the deletion to "
            + "create a new one"
    }

    /// Replaces the status alone.
    static func replaceStatus<Object: AdmittedResource>(
        _ existing: Object, with desired: Object
    ) throws(AdmissionError) -> Object {
        try self.checkPreconditions(desired.metadata, against: existing.metadata)
        var object = existing
        object.status = desired.status
        guard var cluster = object as? EtcdCluster else { return object }
        // The policy names host files and recipients, which only a spec file may change.
        cluster.status.backup.policy = (existing as? EtcdCluster)?.status.backup.policy
        return cluster as? Object ?? existing
    }

    package enum Deletion<Object: Sendable>: Sendable {
        /// To be stored: the object is removed once it has no finalizers. Equal to the stored one if it was deleted before.
        case mark(Object)
        /// To be removed at once.
        case remove
    }

    package static func delete<Object: AdmittedResource>(_ existing: Object, now: Timestamp) -> Deletion<Object> {
        if existing.metadata.finalizers.isEmpty { return .remove }
        var object = existing
        if object.metadata.deletionTimestamp == nil { object.metadata.deletionTimestamp = now }
        return .mark(object)
    }

    private static func checkPreconditions(_ desired: ObjectMeta, against existing: ObjectMeta) throws(AdmissionError) {
        if !desired.uid.isEmpty, desired.uid != existing.uid {
            throw .conflict("the uid is \(existing.uid), not \(desired.uid): it is a different object with the same name")
        }
        if !desired.resourceVersion.isEmpty, desired.resourceVersion != existing.resourceVersion {
            throw .conflict("the object has changed since it was read: read it again, and apply your change to that version")
        }
    }

    private static func union(_ first: [String], _ second: [String]) -> [String] {
        second.reduce(into: first) { if !$0.contains($1) { $0.append($1) } }
    }
}

extension AdmittedResource {
    package mutating func complete(from existing: Self?) {}
    package mutating func completeOnKubernetes() {}
    package static func refusals(fromAPI new: Self, changing old: Self?) -> [SpecError] { [] }
    package static func concernsDeletion(_ old: Spec, _ new: Spec) -> Bool { false }
}

/// Why a change is not admitted.
package enum AdmissionError: Error, Hashable, CustomStringConvertible {
    /// It was based on an older version of the object.
    case conflict(String)
    /// The object is being deleted: another can be made once it is gone.
    case deleting(String)
    case invalid(SpecErrors)

    package var description: String {
        switch self {
        case .conflict(let message), .deleting(let message): message
        case .invalid(let errors): errors.description
        }
    }
}

extension EtcdCluster: AdmittedResource {
    package static var finalizers: [String] { [membersFinalizer] }

    package mutating func complete(from existing: EtcdCluster?) {
        self.completeAdoptedEngine(from: existing)
        self.spec.engine.complete(from: existing?.spec.engine)
        self.spec.runtime.complete(from: existing?.spec.runtime)
        // Clusters of one name in two namespaces do not share a directory. Those that are there stay where they are.
        if existing == nil, self.metadata.namespace != "default" {
            self.metadata.annotations[directoryNameAnnotation] = "\(self.metadata.namespace).\(self.metadata.name)"
        }
    }

    package mutating func completeOnKubernetes() { self.spec.runtime.completeOnKubernetes() }

    /// A deletion may wait for a last snapshot, which needs room, or for its owner to do without.
    package static func concernsDeletion(_ old: EtcdClusterSpec, _ new: EtcdClusterSpec) -> Bool {
        var changed = old
        changed.deletionPolicy = new.deletionPolicy
        changed.backup = new.backup
        return changed == new
    }

    /// A client of the API must not choose a program or a file that members use.
    package static func refusals(fromAPI new: EtcdCluster, changing old: EtcdCluster?) -> [SpecError] {
        if let names = new.spec.external?.hostFiles, !names.isEmpty,
            names != old?.spec.external?.hostFiles || new.spec.backup?.encryption != old?.spec.backup?.encryption
                || new.spec.backup?.store != old?.spec.backup?.store || new.spec.backup?.copies != old?.spec.backup?.copies
        {
            let refusal =
                "can be set, and its store and encryption changed, only in the files that `quorate run` watches, because the "
                + "controller reads those files: move the spec there"
            return [.init("spec.external.hostFiles", refusal)]
        }
        let sockets = (new.spec.external?.endpoints ?? []).filter { SocketURL($0) != nil }
        if !Set(sockets).isSubset(of: old?.spec.external?.endpoints ?? []) {
            let refusal =
                "can name a socket only in the files that `quorate run` watches, because it is on the controller's host: "
                + "move the spec there"
            return [.init("spec.external.endpoints", refusal)]
        }
        if new.spec.storage != old?.spec.storage, let refusal = new.spec.storage.refusal {
            return [.init("spec.storage.quota", refusal)]
        }
        let added = new.spec.options.extraArgs.filter { old?.spec.options.extraArgs.contains($0) != true }
        if let flag = added.compactMap({ ExtraArgument($0) }).first(where: { !$0.isAllowedFromAPI }) {
            return [
                .init(
                    "spec.options.extraArgs",
                    "--\(flag.name) is allowed only in the files that `quorate run` watches, because it may name a "
                        + "file or an address: move the spec there, or remove the flag")
            ]
        }
        let directory = new.spec.engine.binaryDirectory
        guard directory != nil, directory != old?.spec.engine.binaryDirectory else { return [] }
        return [
            .init(
                "spec.engine.binaryDirectory",
                "is allowed only in the files that `quorate run` watches, because the controller runs a binary "
                    + "from there: move the spec there, or remove the field")
        ]
    }

    package static func refusals(changing old: EtcdCluster, to new: EtcdCluster) -> [SpecError] {
        guard old.mode.runsMembers == new.mode.runsMembers else {
            let remedy =
                old.mode.allows(.release) ? "release the cluster" : "delete the object, which leaves the cluster running"
            return [.init("spec.external", "cannot be added or removed: \(remedy), and then apply this spec")]
        }
        // Refused here, so that the backups go on as they are.
        if old.status.holdsKubernetesData, old.spec.unencryptedBucket == nil, let field = new.spec.unencryptedBucket {
            return [.init(field, EtcdClusterSpec.plaintextRefusal)]
        }
        guard new.mode.runsMembers else { return [] }
        // An older or adopted cluster keeps a port that is open already.
        if let port = new.spec.openPorts.first(where: { !old.spec.openPorts.contains($0) }) {
            return [.init(port.field, "is not set, so \(port.danger): refused until \(port.remedy)")]
        }
        let refusals = self.refusals(ofRuntime: old, new)
        // With another directory the cluster would look as if all of its data were lost.
        guard old.status.clusterID != nil || !old.status.members.isEmpty else { return refusals }
        let why = "cannot be changed once the cluster has members"
        var errors: [SpecError] = []
        if old.spec.engine != new.spec.engine, let refusal = new.spec.engine.refusal(of: old.status.members) {
            errors.append(.init("spec.engine.version", refusal))
        }
        let (before, after) = (old.spec.runtime.process, new.spec.runtime.process)
        // Writing out or omitting the default names the same directory.
        var edited = old
        edited.spec = new.spec
        let isMoved = ClusterPaths(old).cluster.dataDirectory != ClusterPaths(edited).cluster.dataDirectory
        if isMoved { errors.append(.init("spec.runtime.process.dataDirectory", why)) }
        if before.host != after.host { errors.append(.init("spec.runtime.process.host", why)) }
        if old.spec.runtime.ports != new.spec.runtime.ports { errors.append(.init("spec.runtime.ports", why)) }
        return errors + refusals
    }

    /// The data of members is where they run: elsewhere the cluster would look as if all of it were lost.
    private static func refusals(ofRuntime old: EtcdCluster, _ new: EtcdCluster) -> [SpecError] {
        let (before, after) = (old.spec.runtime, new.spec.runtime)
        // From then on the first member may be under way.
        let isBegun = old.status.token != nil || old.status.clusterID != nil || !old.status.members.isEmpty
        if before.kind != after.kind {
            guard isBegun else { return [] }
            let field = before.kind == .pods || after.kind == .pods ? "kubernetes" : "hosts"
            return [
                .init(
                    "spec.runtime.\(field)",
                    "cannot be changed once the cluster has members, because their data cannot be moved: create a "
                        + "new cluster from a snapshot of this one")
            ]
        }
        guard let size = before.kubernetes?.storage.size, let wanted = after.kubernetes?.storage.size, isBegun, wanted < size
        else { return [] }
        return [
            .init(
                "spec.runtime.kubernetes.storage.size",
                "cannot be reduced: PVCs can only grow, and this cluster's have \(StorageSpec.text(size))")
        ]
    }
}

extension EtcdSnapshot: AdmittedResource {
    package static var finalizers: [String] { [] }

    package static func refusals(changing old: EtcdSnapshot, to new: EtcdSnapshot) -> [SpecError] {
        old.spec.clusterRef == new.spec.clusterRef ? [] : [.init("spec.clusterRef", "cannot be changed")]
    }
}

extension EtcdRestore: AdmittedResource {
    package static var finalizers: [String] { [] }

    package static func refusals(changing old: EtcdRestore, to new: EtcdRestore) -> [SpecError] {
        var errors: [SpecError] = []
        if old.spec.clusterRef != new.spec.clusterRef { errors.append(.init("spec.clusterRef", "cannot be changed")) }
        if old.status.phase != .pending, old.status.phase != .awaitingApproval {
            let message = "cannot be changed once the restore has started or finished: create one with another name"
            errors += new.spec.source.changedFields(since: old.spec.source).map { SpecError("spec.\($0)", message) }
        }
        return errors
    }
}

extension EtcdHost: AdmittedResource {
    /// A machine that is deleted stays until it has no members: one that is away would else come back with them, and serve.
    package static var finalizers: [String] { [membersFinalizer] }

    package static func refusals(changing old: EtcdHost, to new: EtcdHost) -> [SpecError] {
        old.spec.address == new.spec.address ? [] : [.init("spec.address", "is set when the host joins")]
    }
}

extension EtcdDrill: AdmittedResource {
    package static var finalizers: [String] { [] }
    package static func refusals(changing old: EtcdDrill, to new: EtcdDrill) -> [SpecError] { [] }
}

extension SpecError {
    /// About an object that came from no file.
    package init(_ path: String, _ message: String) {
        self.init(file: "", line: 0, column: 0, path: path, message: message)
    }
}
