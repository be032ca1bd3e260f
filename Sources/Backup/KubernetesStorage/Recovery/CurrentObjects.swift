/// The parts of the running cluster that decide whether an earlier version of an object can be written.
package struct CurrentObjects: Sendable {
    /// The objects that were looked up and exist.
    package var objects: [StorageKey: ObjectSummary] = [:]
    /// Encryption keys that no current object of a resource uses, although it has objects.
    package var unusedEncryptionKeys: [APIResource: Set<String>] = [:]
    /// The Services that hold each cluster IP and node port.
    private var allocations: [String: [StorageKey]] = [:]
    /// The create revision of each encrypted object that was seen with its earlier value.
    private var recovered: [StorageKey: Int64] = [:]

    package init() {}

    /// Records which encrypted objects are back, so that a later update does not make them look re-created.
    package mutating func rememberEncrypted(_ earlier: [ObjectSummary]) {
        for object in earlier where object.metadata == nil && self.contains(object) {
            self.recovered[object.key] = self.objects[object.key]?.createRevision
        }
    }

    /// Whether some version of an object exists, as opposed to nothing or another object of its name.
    func contains(_ object: ObjectSummary) -> Bool {
        self.objects[object.key].map { $0.isSameObject(as: object) || $0.createRevision == self.recovered[object.key] } ?? false
    }

    package mutating func setServices(_ services: [ObjectSummary]) {
        self.allocations = [:]
        for service in services {
            guard case .service(let allocations)? = service.details else { continue }
            for allocation in allocations { self.allocations[allocation, default: []].append(service.key) }
        }
    }

    /// The other objects that ``conflict(with:)`` reads.
    package static func references(of object: ObjectSummary) -> [StorageKey] {
        [object.volumeKey, object.definitionKey].compactMap(\.self)
    }

    /// Why writing a version would harm the cluster, or be of no use; nil if nothing is known against it.
    package func conflict(with object: ObjectSummary) -> String? {
        if let key = object.encryptionKey, self.unusedEncryptionKeys[object.key.resource]?.contains(key) == true {
            return "no current object of its kind uses its encryption key \(key), and one that kube-apiserver cannot decrypt "
                + "makes every list of \(object.key.resource) fail. If the key is still configured, add --allow-unused-key"
        }
        if let key = object.definitionKey, case .definition(let versions)? = self.objects[key]?.details,
            let version = object.metadata?.apiVersion.split(separator: "/").last, !versions.contains(String(version))
        {
            return "it is stored as version \(version), which its CRD no longer has"
        }
        if case .service(let allocations)? = object.details {
            for allocation in allocations {
                guard let holder = self.allocations[allocation]?.first(where: { $0 != object.key }) else { continue }
                return "its \(allocation) now belongs to \(holder.argument)"
            }
        }
        guard let key = object.volumeKey else { return nil }
        let consequence = "Without the claim, a StatefulSet creates an empty volume"
        guard let volume = self.objects[key] else { return "its volume \(key.name) was deleted. \(consequence)" }
        guard case .volume(let claim?, _)? = volume.details,
            ![object.metadata?.uid, "\(object.key.namespace)/\(object.key.name)"].contains(claim)
        else { return nil }
        return "its volume \(key.name) now belongs to another claim. \(consequence)"
    }

    /// What an undelete leaves to the user among the objects that exist.
    package func advice(onUndeleting scope: [ObjectSummary], root: StorageKey, at revision: Int64) -> [String] {
        var advice: [String] = []
        if let object = scope.first(where: { $0.key == root }), self.objects[root] != nil, !self.contains(object) {
            advice.append("To replace the new \(root.argument), delete it, and undelete with --to-revision \(revision).")
        }
        let orphans = scope.filter { !$0.owners.isEmpty && self.contains($0) && self.objects[$0.key]?.owners.isEmpty == true }
        if let first = orphans.first {
            advice.append(
                "Orphaned objects, such as \(first.key.argument), get their owner back only if its controller adopts them.")
        }
        return advice
    }

    /// What may go wrong although a version can be written.
    package func risk(of object: ObjectSummary) -> String? {
        let kind = object.key.resource.kind
        if object.metadata == nil, ["Service", "PersistentVolumeClaim", "Namespace", "CustomResourceDefinition"].contains(kind)
        {
            return "\(object.key.argument) is encrypted, so it was not checked for a deletionTimestamp or for conflicts."
        }
        guard self.objects[object.key] == nil else { return nil }
        if case .volume(_, isDeletedOnRelease: true)? = object.details {
            return "The volume \(object.key.name) did not have the reclaim policy Retain, so its data is probably gone."
        }
        guard let volume = object.volumeKey.flatMap({ self.objects[$0] }),
            case .volume(_, let isDeletedOnRelease)? = volume.details, isDeletedOnRelease || volume.isTerminating
        else { return nil }
        return "The volume \(volume.key.name) of \(object.key.argument) is being deleted, so its data may be gone."
    }
}

extension ObjectSummary {
    /// What writing these objects back does not undo.
    package static func warnings(onUndeleting objects: [ObjectSummary]) -> [String] {
        var warnings: [String] = []
        let harmless = ["kubernetes.io/pvc-protection", "kubernetes.io/pv-protection", "batch.kubernetes.io/job-tracking"]
        let finalizers = Set(objects.flatMap { $0.metadata?.finalizers ?? [] }).subtracting(harmless).sorted()
        if !finalizers.isEmpty {
            warnings.append(
                "What finalizers destroyed outside the cluster does not come back: \(finalizers.joined(separator: ", ")).")
        }
        let jobs = objects.filter(\.isUnfinishedJob).map(\.key.name)
        if !jobs.isEmpty { warnings.append("These Jobs had not finished, and run again: \(jobs.joined(separator: ", ")).") }
        if objects.contains(where: { $0.key.resource == .services }) {
            warnings.append("A new Service can take a restored one's address or node port until kube-apiserver's next repair.")
        }
        return warnings
    }

    fileprivate var volumeKey: StorageKey? {
        guard case .claim(let volume)? = self.details, !volume.isEmpty else { return nil }
        return StorageKey(root: self.key.root, resource: .volumes, namespace: "", name: volume)
    }

    fileprivate var definitionKey: StorageKey? {
        self.key.definitionName.map { StorageKey(root: self.key.root, resource: .definitions, namespace: "", name: $0) }
    }
}
