/// What recovery needs to know about one version of an object. It does not hold the value, which may be large or secret.
package struct ObjectSummary: Sendable, Hashable {
    package var key: StorageKey
    package var createRevision: Int64
    package var modRevision: Int64
    /// Bytes of the value.
    package var size: Int
    /// Nil if the value is encrypted or malformed.
    package var metadata: ObjectMetadata?
    /// See ``StoredFormat/encrypted(key:)``; nil unless the value is encrypted.
    package var encryptionKey: String?
    private var isLeased: Bool
    /// Whether the key only resembles that of an object, and its value belongs to another application.
    package var isApplicationData = false
    var details: Details?
    /// Whether its kind has details, and only its metadata could be decoded.
    var lacksDetails = false
    /// Whether it is a Job, or a Pod without an owner, that has succeeded or failed.
    var hasFinished = false
    /// Whether it is a Service without a selector, for which no controller creates Endpoints.
    var hasManualEndpoints = false
    /// Whether it is a Job or a Pod that `helm uninstall` runs.
    var isUninstallHook = false
    /// What only one object of its kind may hold, such as `cluster IP 10.0.0.7` and `node port 30080`.
    var allocations: [String] = []
    /// A Service's cluster IPs, a Node's pod CIDRs, or the ranges of a ServiceCIDR.
    var addresses: [IPRange] = []
    /// The Services that kube-apiserver must reach in order to serve requests.
    var backends: [Backend] = []
    /// The end of a value without readable metadata. It identifies a ciphertext, because each has its own nonce.
    private var fingerprint: [UInt8] = []

    package init(key: StorageKey, value: [UInt8], createRevision: Int64 = 0, modRevision: Int64 = 0, lease: Int64 = 0) {
        self.key = key
        self.createRevision = createRevision
        self.modRevision = modRevision
        self.size = value.count
        self.isLeased = lease != 0
        self.metadata = ObjectMetadata(value)
        self.encryptionKey = StoredFormat.encryptionKey(of: value)
        self.readDetails(value)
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

    /// Whether everything that the checks need of it was decoded.
    var isReadable: Bool { self.metadata != nil && !self.lacksDetails }

    /// Why it is not readable, as a predicate.
    var unreadableCause: String { self.encryptionKey == nil ? "is damaged or in an unknown encoding" : "is encrypted" }

    var formats: [StoredFormat] {
        StoredFormat.all(encryptionKey: self.encryptionKey, metadata: self.metadata, in: self.key.resource)
    }

    /// For a PersistentVolumeClaim: the volume that it names.
    package var volumeKey: StorageKey? {
        guard case .claim(let volume, _)? = self.details, !volume.isEmpty else { return nil }
        return StorageKey(root: self.key.root, resource: .volumes, namespace: "", name: volume)
    }

    /// For a PersistentVolume: the claim that it is or was bound to.
    package var boundClaim: StorageKey? {
        guard case .volume(let volume)? = self.details, volume.claimUID != nil else { return nil }
        return volume.claim
    }

    /// Whether this is a PersistentVolume that is bound to that very claim.
    package func isBound(to claim: ObjectSummary) -> Bool {
        guard case .volume(let volume)? = self.details else { return false }
        return self.boundClaim == claim.key && volume.refers(to: claim)
    }

    var isDeletedOnRelease: Bool {
        if case .volume(let volume)? = self.details { volume.isDeletedOnRelease } else { false }
    }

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
    package var isLeftToController: Bool {
        let workloads = ["ReplicaSet", "StatefulSet", "DaemonSet", "ReplicationController", "Job"]
        if case .endpoints(_, _, isManaged: true)? = self.details { return true }
        if self.details == .automaticAPIService { return true }
        return self.key.resource.kind == "Pod" && self.owners.contains { workloads.contains($0.kind) }
    }

    /// Whether a controller or Kubernetes itself writes it, so that nobody needs to apply or revert it.
    package var isGenerated: Bool {
        !self.owners.isEmpty || self.isLeftToController || self.isReplaceable || self.key.resource.isMaintained
    }

    /// Whether Kubernetes creates it in each new namespace.
    package var isNamespaceDefault: Bool {
        let identity = (self.key.resource.kind ?? "", self.key.name)
        return identity == ("ServiceAccount", "default") || identity == ("ConfigMap", "kube-root-ca.crt")
    }

    /// Whether nothing is lost if a controller creates the object again, with a new UID.
    var isReplaceable: Bool {
        let kind = self.key.resource.kind ?? ""
        return self.isNamespaceDefault && kind == "ConfigMap"
            || ["ReplicaSet", "ControllerRevision"].contains(kind) && !self.owners.isEmpty || kind == "Endpoints"
    }
}
