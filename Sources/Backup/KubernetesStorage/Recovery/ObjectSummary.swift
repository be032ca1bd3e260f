internal import YAML

/// What recovery needs to know about one version of an object. It does not hold the value, which may be large or secret.
package struct ObjectSummary: Sendable, Hashable {
    /// The facts of the kinds that can conflict with the cluster, or that Kubernetes derives from others.
    enum Details: Sendable, Hashable {
        /// Such as `cluster IP 10.0.0.7` and `node port 30080`.
        case service(allocations: [String])
        case claim(volume: String)
        /// The claim is a UID, or `NAMESPACE/NAME` for a volume that is reserved but not bound.
        case volume(claim: String?, isDeletedOnRelease: Bool)
        case definition(versions: [String])
        case namespace(hasFinalizers: Bool)
        case managedEndpointSlice
        case job(isFinished: Bool, hasTTL: Bool)
    }

    package var key: StorageKey
    package var createRevision: Int64
    package var modRevision: Int64
    /// Bytes of the value.
    package var size: Int
    /// Nil if the value is encrypted or malformed.
    package var metadata: ObjectMetadata?
    /// See ``StorageEncoding``; nil unless the value is encrypted.
    package var encryptionKey: String?
    private var isLeased: Bool
    var details: Details?
    /// The end of a value without readable metadata. It identifies a ciphertext, because each has its own nonce.
    private var fingerprint: [UInt8] = []

    package init(key: StorageKey, value: [UInt8], createRevision: Int64 = 0, modRevision: Int64 = 0, lease: Int64 = 0) {
        self.key = key
        self.createRevision = createRevision
        self.modRevision = modRevision
        self.size = value.count
        self.isLeased = lease != 0
        self.metadata = ObjectMetadata(value)
        self.details = Self.details(of: key.resource.kind, value)
        if case .encrypted(let keyID)? = StorageEncoding(value) { self.encryptionKey = keyID }
        if self.metadata == nil { self.fingerprint = [UInt8](value.prefix(96) + value.suffix(32)) }
    }

    /// Recognizes an object under any prefix, by its key or else by its value. The key's root is then unknown.
    package init?(guessingFrom key: [UInt8], value: [UInt8]) {
        let parsed =
            StorageKey(key)
            ?? ObjectMetadata(value).map { metadata in
                let resource = APIResource.builtIn(named: metadata.kind) ?? APIResource(group: "", plural: metadata.kind)
                return StorageKey(root: "", resource: resource, namespace: metadata.namespace, name: metadata.name)
            }
        guard let parsed else { return nil }
        self.init(key: parsed, value: value)
    }

    package var isTerminating: Bool { self.metadata?.isTerminating == true }
    var owners: [ObjectMetadata.Owner] { self.metadata?.owners ?? [] }

    /// Whether both are versions of one object, and not two objects of the same name.
    package func isSameObject(as other: ObjectSummary) -> Bool {
        if let mine = self.metadata, let theirs = other.metadata { return mine.uid == theirs.uid }
        return self.createRevision == other.createRevision || self.fingerprint == other.fingerprint
    }

    /// Whether a later version of this encrypted object has another value, which may have a `deletionTimestamp`.
    func isUnreadablyChanged(in later: ObjectSummary) -> Bool {
        later.metadata == nil && self.createRevision == later.createRevision && self.fingerprint != later.fingerprint
    }

    /// Whether Kubernetes would have removed it soon by itself.
    var expires: Bool {
        guard case .job(isFinished: true, let hasTTL)? = self.details else { return self.isLeased }
        return hasTTL || self.owners.contains { $0.kind == "CronJob" }
    }

    /// Whether each write of this version starts its work again.
    package var isUnfinishedJob: Bool {
        if case .job(isFinished: false, _)? = self.details { true } else { false }
    }

    /// Whether a built-in controller creates a better replacement than the stored version, which claims to be running at
    /// addresses that other pods may have by now.
    var isLeftToController: Bool {
        let workloads = ["ReplicaSet", "StatefulSet", "DaemonSet", "ReplicationController", "Job"]
        return self.details == .managedEndpointSlice
            || self.key.resource.kind == "Pod" && self.owners.contains { workloads.contains($0.kind) }
    }

    /// Whether Kubernetes creates it in each new namespace.
    var isNamespaceDefault: Bool {
        let identity = (self.key.resource.kind ?? "", self.key.name)
        return identity == ("ServiceAccount", "default") || identity == ("ConfigMap", "kube-root-ca.crt")
    }

    /// Whether nothing is lost if a controller creates the object again, with a new UID.
    var isReplaceable: Bool {
        let kind = self.key.resource.kind ?? ""
        return self.isNamespaceDefault && kind == "ConfigMap"
            || ["ReplicaSet", "ControllerRevision"].contains(kind) && !self.owners.isEmpty || kind == "Endpoints"
    }

    private static func details(of kind: String?, _ value: [UInt8]) -> Details? {
        var node: Node? { try? DecodedObject(value, revision: nil).node }
        switch kind {
        case "Service":
            guard let spec = node?["spec"] else { return nil }
            let addresses = (spec["clusterIPs"]?.sequence ?? [spec["clusterIP"] ?? .null]).compactMap(\.string)
            let ports = (spec["ports"]?.sequence ?? []).map { $0["nodePort"] } + [spec["healthCheckNodePort"]]
            return .service(
                allocations: addresses.filter { !["", "None"].contains($0) }.map { "cluster IP \($0)" }
                    + ports.compactMap { $0?.int }.filter { $0 != 0 }.map { "node port \($0)" })
        case "PersistentVolumeClaim": return node?["spec"]?["volumeName"]?.string.map { .claim(volume: $0) }
        case "PersistentVolume":
            guard let spec = node?["spec"] else { return nil }
            let claim = spec["claimRef"].map {
                $0["uid"]?.string ?? "\($0["namespace"]?.string ?? "")/\($0["name"]?.string ?? "")"
            }
            return .volume(
                claim: claim,
                isDeletedOnRelease: ["Delete", "Recycle"].contains(spec["persistentVolumeReclaimPolicy"]?.string))
        case "CustomResourceDefinition":
            return node?["spec"]?["versions"]?.sequence.map { .definition(versions: $0.compactMap { $0["name"]?.string }) }
        case "Namespace": return node.map { .namespace(hasFinalizers: $0["spec"]?["finalizers"]?[0] != nil) }
        case "Job":
            guard let job = node else { return nil }
            let isFinished = job["status"]?["conditions"]?.sequence?.contains {
                ["Complete", "Failed"].contains($0["type"]?.string) && $0["status"]?.string == "True"
            }
            return .job(isFinished: isFinished == true, hasTTL: job["spec"]?["ttlSecondsAfterFinished"] != nil)
        case "EndpointSlice":
            let manager = node?["metadata"]?["labels"]?["endpointslice.kubernetes.io/managed-by"]?.string
            return manager?.hasSuffix("-controller.k8s.io") == true ? .managedEndpointSlice : nil
        default: return nil
        }
    }
}
