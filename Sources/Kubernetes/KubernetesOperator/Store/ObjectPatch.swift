internal import APIServer
internal import ClusterState
internal import Controller
internal import KubernetesClient
internal import Platform
internal import Resources

/// Converts a change in the state store to the Kubernetes requests that carry it out. Pure functions.
struct ObjectPatch {
    /// Merge patches; nil for nothing.
    var status: Node?
    var main: Node?
    /// Whether its deletion is asked for.
    var isDeletion = false

    /// - Parameters:
    ///   - document: The object as Kubernetes has it.
    ///   - isFresh: Whether its status was sent a short time ago.
    ///   - reported: The status to send, if it is not simply that of `after`.
    init<Object: AdmittedResource>(
        from before: Object, to after: Object, in document: Node, isFresh: Bool, reported: Node? = nil
    ) {
        if before.status != after.status, Self.isNews(after, since: document, isFresh: isFresh) {
            let status = reported ?? after.document["status"]?.withoutEmptyTexts ?? .mapping([:])
            let patch = (document["status"] ?? .mapping([:])).mergePatch(to: status)
            self.status = patch.map { .mapping(["status": $0]) }
        }
        self.isDeletion = before.metadata.deletionTimestamp == nil && after.metadata.deletionTimestamp != nil
        var main = Mapping()
        if before.spec != after.spec {
            // A refused spec gives way to the one that counts now.
            let isRefused = before.metadata.annotations[SpecRefusal.annotation] != nil
            let old = isRefused ? document["spec"] : before.document["spec"]
            main["spec"] = (old ?? .mapping([:])).mergePatch(to: after.document["spec"] ?? .mapping([:]))
        }
        var metadata = Mapping()
        metadata["labels"] = Self.changes(before.metadata.labels, after.metadata.labels)
        metadata["annotations"] = Self.changes(before.metadata.annotations, after.metadata.annotations)
        metadata["finalizers"] = Self.finalizers(before.metadata, after.metadata, in: document)
        if !metadata.isEmpty { main["metadata"] = .mapping(metadata) }
        // Kubernetes must know it as accepted in the same moment.
        var accepted = after
        accepted.metadata.annotations[SpecRefusal.annotation] = nil
        let patched = document.merged(with: .mapping(main))
        let changesFinalizer = MirroredObject.mustWait(before) != MirroredObject.mustWait(after)
        if before.metadata != after.metadata || before.spec != after.spec || changesFinalizer,
            let missing = MirroredObject(accepted).missing(in: patched)
        {
            main = Node.mapping(main).merged(keepingNulls: missing).mapping ?? main
        }
        self.main = main.isEmpty ? nil : .mapping(main)
    }

    /// The document of an object that is to be made.
    static func creation<Object: AdmittedResource>(_ object: Object) -> Node {
        var metadata: Mapping = [
            "name": .string(object.metadata.name), "namespace": .string(object.metadata.namespace),
        ]
        metadata["labels"] = self.changes([:], object.metadata.labels)
        metadata["annotations"] = self.changes([:], object.metadata.annotations)
        let own = MirroredObject.mustWait(object) ? [membersFinalizer] : []
        let finalizers = own + object.metadata.foreignFinalizers
        if !finalizers.isEmpty { metadata["finalizers"] = .sequence(finalizers.map { .string($0) }) }
        return .mapping(["metadata": .mapping(metadata), "spec": object.document["spec"] ?? .mapping([:])])
    }

    /// Whether a status is worth a request. Figures go with the next change, or after a while; time alone is no news.
    private static func isNews(_ after: some AdmittedResource, since document: Node, isFresh: Bool) -> Bool {
        guard let after = after as? EtcdCluster, document.hasStatus, let status = document["status"] else { return true }
        let plain = after.document.setting("status", status)
        guard var before = try? EtcdCluster(document: plain, file: "").status else { return true }
        if before.withoutMeasurements != after.status.withoutMeasurements { return true }
        // The controller stores new messages at most every ten seconds, and nothing would send them later.
        if before.messages != after.status.messages { return true }
        before.backup.recoveryWindow = after.status.backup.recoveryWindow
        return !isFresh && before != after.status
    }

    private static func changes(_ before: [String: String], _ after: [String: String]) -> Node? {
        let local = [SpecRefusal.annotation, SpecFileNote.annotation, RestoreSource.refusedPathAnnotation]
        var patch = Mapping()
        for key in Set(before.keys).union(after.keys).sorted() where before[key] != after[key] && !local.contains(key) {
            patch[key] = after[key].map { .string($0) } ?? .null
        }
        return patch.isEmpty ? nil : .mapping(patch)
    }

    /// The whole list, since that is how it is patched; nil where it stays.
    private static func finalizers(_ before: ObjectMeta, _ after: ObjectMeta, in document: Node) -> Node? {
        let present = document.finalizers
        let removed = before.finalizers.filter { !after.finalizers.contains($0) }
        let added = after.foreignFinalizers.filter { !before.finalizers.contains($0) && !present.contains($0) }
        let wanted = present.filter { !removed.contains($0) } + added
        return wanted == present ? nil : .sequence(wanted.map { .string($0) })
    }
}

extension Node {
    /// One merge patch after another, in one: what the later removes is removed by both.
    func merged(keepingNulls later: Node) -> Node {
        guard let changes = later.mapping, var result = self.mapping else { return later }
        for entry in changes.entries {
            result[entry.key] = result[entry.key].map { $0.merged(keepingNulls: entry.value) } ?? entry.value
        }
        return .mapping(result)
    }

    /// A patch that counts only for one version of the object.
    func forVersion(of document: Node) -> Node {
        self.merged(
            keepingNulls: .mapping(["metadata": .mapping(["resourceVersion": .string(document.resourceVersion ?? "")])]))
    }
}
