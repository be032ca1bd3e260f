package import Backups
package import Codecs
internal import EtcdWire
internal import Platform
package import Resources
package import Runtimes

/// A cluster's directories and backup store, as absolute paths. Relative paths in the spec are resolved against the directory
/// recorded at creation, so they do not depend on where the controller starts.
package struct ClusterPaths: Sendable, Hashable {
    package var cluster: RuntimeConfiguration
    /// Where snapshots are kept.
    package var backups: BackupLocation
    /// The further stores that backups are copied to, in the order of the spec.
    package let copies: [CopyLocation]
    /// The store of `spec.standby`, which is never written.
    package let standbySource: BackupLocation?
    /// The snapshot store's directory; for a bucket, the local directory that has the spool.
    package let backupDirectory: String
    /// Whether members are asked for the hash of their keys when a snapshot is taken, to prove it by.
    package let comparesKeys: Bool
    /// The cluster that is adopted or was, with absolute paths: its users and its authority stay.
    package let adopted: AdoptSpec?
    /// `spec.external`, with absolute paths.
    package let external: ExternalSpec?
    /// See ``EtcdClusterStatus/currentTimeline``.
    package let timelineID: String?
    /// How new backups are stored.
    package let encoding: Encoding
    /// Where the identities that decrypt backups are; nil if the spec names none.
    package let identity: IdentitySource?
    let base: String

    /// Where the archives of the cluster's log are read: beside the snapshots.
    package var archives: String { "\(self.backups.path)/archive" }
    /// The directory in which they are written, and from which they are uploaded to the store.
    package var spool: String { "\(self.backups.isInBucket ? self.backupDirectory : self.privateSpool)/archive" }
    /// Has the spool of a directory store. The spool is plaintext and is appended to, so it stays out of the store.
    package var privateSpool: String { "\(self.cluster.dataDirectory)/.spool" }
    /// Has the warm replica, if there is one. See `ReadContext.replicaDirectory`.
    package var replicaDirectory: String { self.durableReplica ?? "\(self.cluster.dataDirectory)/.replica" }
    /// On Kubernetes, the replica's directory at a site that is or may become a standby. It is on the operator's PVC, because
    /// the data directory is lost with the pod.
    package let durableReplica: String?
    /// Where earlier versions had a bucket's spool, which is also the default directory store. Nil if the spool has not moved.
    package let formerSpool: String?
    /// Has the spool while the store is a bucket, unless a recovery chose another directory. It is outside of every store.
    package let bucketSpool: String

    /// Whose snapshots there are this cluster's, and on what terms it writes to the store.
    package private(set) var snapshotOwner: SnapshotOwner
    /// The copies that have had a snapshot at their present location, by name, each with its store's ID if that is known.
    private var usedCopies: [String: String?] = [:]

    /// - Parameter base: Where relative paths start if nothing was recorded yet.
    package init(_ cluster: EtcdCluster, base: String = "/") {
        let name = cluster.metadata.name
        let base = cluster.metadata.annotations[baseDirectoryAnnotation] ?? base
        self.base = base
        self.adopted = cluster.adoptedSource.map { AdoptSpec($0, base: base) }
        let own = cluster.metadata.annotations[directoryNameAnnotation] ?? name
        let spec = cluster.spec
        self.external = spec.external.map { external in
            ExternalSpec.fileFields.reduce(into: external) { result, field in
                result[keyPath: field.value] = external[keyPath: field.value].map { absolutePath($0, from: base) }
            }
        }
        self.timelineID = cluster.status.currentTimeline
        self.comparesKeys = spec.backup?.verification?.level == .restore || spec.external != nil || cluster.replicaSpec != nil
        self.cluster = RuntimeConfiguration(
            name: name, dataDirectory: absolutePath(spec.runtime.process.dataDirectory ?? "./data/\(own)", from: base),
            host: spec.runtime.process.host,
            engine: EngineChoice(
                type: spec.engine.kind, version: spec.engine.version,
                binaryDirectory: spec.engine.binaryDirectory.map { absolutePath($0, from: base) }))
        self.cluster.namespace = cluster.metadata.namespace
        self.cluster.uid = cluster.metadata.uid
        self.cluster.clusterID = cluster.status.clusterID
        self.cluster.token = cluster.status.token
        if !cluster.status.completedRestores.isEmpty { self.cluster.completedRestores = cluster.status.completedRestores }
        self.cluster.term = cluster.metadata.annotations[termAnnotation].flatMap { Int64($0) }
        self.cluster.adoptedPeerURLs = cluster.status.activeAdoption?.members.compactMap(\.peerURLs.first)
        self.cluster.ports = spec.runtime.ports
        self.cluster.usesHosts = spec.runtime.hosts != nil
        self.cluster.pods = spec.runtime.kubernetes.map { PodConfiguration($0) }
        if self.cluster.pods != nil, cluster.status.applies(.networkPolicy) { self.cluster.admitsOwnNamespace = true }
        let secrets = [spec.tls?.client?.secret?.name, spec.tls?.peer?.secret?.name, spec.auth?.jwt?.secretName].compactMap(
            \.self)
        if !secrets.isEmpty { self.cluster.pods?.certificateSecrets = Set(secrets).sorted() }
        let encryption = spec.backup?.encryption
        self.encoding = Encoding(
            compresses: spec.backup?.compression != nil,
            recipients: encryption?.recipients.compactMap { AgeRecipient($0) } ?? [])
        self.identity =
            encryption?.identitySecret.map {
                .secret(SecretName(namespace: cluster.metadata.namespace, name: $0.name), key: $0.key)
            }
            ?? encryption?.identityFile.map { .file(absolutePath($0, from: base)) }
        let store = spec.backup?.store
        let defaultStore = absolutePath("./backups/\(own)", from: base)
        let bucketSpool = absolutePath("./backups/.spool/\(own)", from: base)
        self.bucketSpool = bucketSpool
        let isSite = spec.standby != nil || cluster.status.standby != nil
        self.durableReplica =
            isSite && spec.runtime.kubernetes != nil ? absolutePath("./backups/.replicas/\(own)", from: base) : nil
        if store?.s3 == nil {
            self.backupDirectory = absolutePath(store?.directory?.path ?? defaultStore, from: base)
            self.formerSpool = nil
        } else {
            let recovered = RecoveredStore.spool(of: cluster)
            self.backupDirectory = absolutePath(recovered ?? bucketSpool, from: base)
            self.formerSpool = recovered == nil ? defaultStore : nil
        }
        self.backups =
            store?.s3.map { .s3(S3Location($0, of: cluster.metadata, base: base)) } ?? .directory(self.backupDirectory)
        self.copies = (spec.backup?.copies ?? []).map { CopyLocation($0, of: cluster.metadata, base: base) }
        self.standbySource = spec.standby.map { BackupLocation($0.store, of: cluster.metadata, base: base) }
        self.snapshotOwner = SnapshotOwner(cluster, at: self.cluster, store: self.backups)
        for copy in cluster.status.backup.copies where copy.lastSnapshotTime != nil && !planted(.writesToReplacedStore) {
            guard self.copies.contains(where: { $0.name == copy.name && $0.store.path == copy.store }) else { continue }
            self.usedCopies[copy.name] = .some(copy.storeID)
        }
    }

    /// On what terms the cluster writes to a copy.
    package func snapshotOwner(in copy: CopyLocation) -> SnapshotOwner {
        var owner = self.snapshotOwner
        owner.hasUsedStore = self.usedCopies[copy.name] != nil
        owner.storeID = self.usedCopies[copy.name] ?? nil
        owner.storeIDSeed = copy.name
        return owner
    }

    /// The same paths with a copy in place of the first store.
    package func reading(copy name: String?) throws(BackupError) -> ClusterPaths {
        guard let name else { return self }
        guard let copy = self.copies.first(where: { $0.name == name }) else {
            throw BackupError(.notFound, "spec.backup.copies no longer has \(name)")
        }
        var paths = self
        paths.backups = copy.store
        paths.snapshotOwner = self.snapshotOwner(in: copy)
        return paths
    }

    /// The file with the heartbeat's URL; nil if the spec names none.
    package func urlFile(of heartbeat: HeartbeatSpec) -> String? { heartbeat.urlFile.map { absolutePath($0, from: self.base) } }

    /// The file with the password of etcd's user root; nil where the spec names none.
    package func rootPasswordFile(_ auth: AuthSpec?) -> String? {
        auth?.rootPasswordFile.map { absolutePath($0, from: self.base) }
    }

    package func absolute(_ files: CertificateFiles) -> CertificateFiles {
        CertificateFiles(
            files, base: files.secret.map { SecretFile.directory(of: $0.name, in: self.cluster.namespace) } ?? self.base)
    }
}

/// Where a copy of a cluster's backups is.
package struct CopyLocation: Sendable, Hashable {
    package let name: String
    package let store: BackupLocation

    fileprivate init(_ spec: BackupCopySpec, of cluster: ObjectMeta, base: String) {
        self.name = spec.name
        self.store = BackupLocation(spec.store, of: cluster, base: base)
    }

    /// The field of the spec that names it.
    package var field: String { "spec.backup.copies.\(self.name).store" }
}

extension BackupLocation {
    fileprivate init(_ spec: BackupStoreSpec, of cluster: ObjectMeta, base: String) {
        self =
            spec.s3.map { .s3(S3Location($0, of: cluster, base: base)) }
            ?? .directory(absolutePath(spec.directory?.path ?? "", from: base))
    }
}

/// Where a cluster's age identities are.
package enum IdentitySource: Sendable, Hashable {
    /// An absolute path on the controller's host.
    case file(String)
    case secret(SecretName, key: String)
}

extension EtcdCluster {
    fileprivate var adoptedSource: AdoptSpec? {
        if let adoptee { return adoptee }
        guard let adoption = self.status.adoption, adoption.completedAt != nil else { return nil }
        return self.spec.bootstrap?.adopt ?? adoption.source
    }
}

extension SnapshotOwner {
    fileprivate init(_ cluster: EtcdCluster, at place: RuntimeConfiguration, store: BackupLocation) {
        let (spec, status) = (cluster.spec, cluster.status)
        self.init(uid: status.backup.writer?.uid ?? place.uid, key: place.key, clusterID: place.clusterID)
        self.writer.term = status.backup.writer?.term ?? place.term ?? 0
        self.isElected = status.backup.writer != nil
        self.writer.replacesEarlierTerm = RecoveredStore(cluster)?.isAt(store) != false || spec.backup?.supersedes == place.uid
        self.pinChanges = PinRequest(in: cluster.metadata).changes.filter { name, isPinned in
            isPinned || !status.backup.completedUnpins.contains(name)
        }
        guard let backup = spec.backup else { return }
        self.retentionPolicy = RetentionPolicy(backup, status)
        self.retentionApprovals = PendingRemoval.approvals(in: cluster.metadata)
        self.hasUsedStore = EmptyStoreAcceptance.isRequired(for: cluster, at: store) && !planted(.writesToReplacedStore)
        // A passive host follows the writer, which may have been told to accept another store.
        self.storeID = self.hasUsedStore && !status.isPassive ? status.backup.storeID : nil
        self.storeIDSeed = cluster.metadata.annotations[EmptyStoreAcceptance.annotation] ?? ""
        // Whoever gave the cluster its data has already chosen what becomes of a lost cluster of this name.
        // With a bootstrap mode, the conflict tells which cluster was lost.
        let hasChosenData =
            spec.bootstrap?.restore != nil && spec.bootstrap?.mode == nil || spec.bootstrap?.adopt != nil
            || status.operation?.type == .restore || status.lastRestore != nil
        self.succession = hasChosenData ? .supersedesAny : .supersedes(backup.supersedes)
        self.supersededUID = backup.supersedes
        self.predecessorUID = status.lastRestore?.predecessorUID
        // A cluster that is still waiting to be created takes nothing from another, and one that is deleted or released does
        // not take back what it has given up.
        let isLeaving = cluster.metadata.deletionTimestamp != nil || ReleaseRequest.isGiven(to: cluster.metadata)
        self.claimsStore = (status.token != nil || status.clusterID != nil) && !isLeaving && !status.isPassive
    }
}

extension CertificateFiles {
    fileprivate init(_ files: CertificateFiles, base: String) {
        self.init(
            certFile: absolutePath(files.certFile, from: base), keyFile: absolutePath(files.keyFile, from: base),
            caFile: files.caFile.map { absolutePath($0, from: base) })
    }
}

extension AdoptSpec {
    fileprivate init(_ spec: AdoptSpec, base: String) {
        self = spec
        self.client = spec.client.map { CertificateFiles($0, base: base) }
        self.authority = spec.authority.map { CertificateFiles($0, base: base) }
        self.passwordFile = spec.passwordFile.map { absolutePath($0, from: base) }
    }
}

extension PodConfiguration {
    init(_ spec: KubernetesRuntimeSpec) {
        // Without a name it is the controller's own image: whoever makes the pods knows that.
        self.init(image: spec.image ?? "", storageSize: spec.storage.size)
        self.agentImagePullPolicy = spec.imagePullPolicy?.rawValue
        self.storageClass = spec.storage.storageClass
        self.resources = spec.resources?.json
        self.affinity = spec.affinity?.json
        self.topologySpreadConstraints = spec.topologySpreadConstraints?.json
        self.tolerations = spec.tolerations?.json
        self.nodeSelector = spec.nodeSelector.isEmpty ? nil : Self.json(spec.nodeSelector)
        self.imagePullSecrets = spec.imagePullSecrets?.json
        self.securityContext = spec.securityContext?.json
        self.priorityClassName = spec.priorityClassName
        self.serviceAccountName = spec.serviceAccountName
        self.labels = spec.labels
        self.annotations = spec.annotations
        self.podTemplate = spec.podTemplate?.json
        self.additionalLabels = spec.additionalMetadata?.labels
        self.additionalAnnotations = spec.additionalMetadata?.annotations
        self.clientServiceType = spec.clientService.type.rawValue
        self.clientServiceAnnotations = spec.clientService.annotations
        self.clientServiceNodePort = spec.clientService.nodePort
        let ranges = spec.clientService.loadBalancerSourceRanges
        self.clientServiceSourceRanges = ranges.isEmpty ? nil : ranges
    }

    private static func json(_ labels: [String: String]) -> String {
        let entries = labels.sorted { $0.key < $1.key }.map { ($0.key, Node.string($0.value)) }
        return String(decoding: Node.mapping(Mapping(entries)).json(), as: UTF8.self)
    }
}

extension S3Location {
    fileprivate init(_ spec: S3StoreSpec, of cluster: ObjectMeta, base: String) {
        self.init(
            endpoint: spec.endpoint ?? "", bucket: spec.bucket,
            // So that clusters of one bucket keep apart.
            prefix: spec.prefix ?? "\(cluster.namespace)/\(cluster.name)", region: spec.region ?? "",
            credentialsFile: spec.credentialsFile.map { Self.file($0, base) },
            addressing: spec.addressing.map { $0 == .path ? .path : .host },
            caFile: spec.caFile.map { Self.file($0, base) })
        self.serverSideEncryption = spec.serverSideEncryption?.rawValue
        self.kmsKeyID = spec.kmsKeyID
        self.caSecret = spec.caSecret.map { SecretName(namespace: cluster.namespace, name: $0.name) }
        self.credentialsSecret = spec.credentialsSecret.map { SecretName(namespace: cluster.namespace, name: $0.name) }
    }

    /// Whoever reads the files knows what `~/` is.
    private static func file(_ path: String, _ base: String) -> String {
        path.hasPrefix("~/") ? path : absolutePath(path, from: base)
    }
}

extension ClusterPaths {
    /// The IDs of the recipients that new backups are encrypted for.
    package var recipientIDs: Set<String> { Set(self.encoding.recipients.map(\.id)) }
}
