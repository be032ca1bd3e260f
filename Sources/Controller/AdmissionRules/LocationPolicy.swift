internal import Backups
internal import ClusterState
internal import Domain
internal import Platform
public import Resources
internal import Runtimes

/// Which backup stores and files a namespace may name, where one operator serves several with its own keys and disk.
///
/// A location belongs to the first namespace that used it, also after that cluster is deleted. A restore reads only locations
/// of its own namespace, unless their owner shares them, an administrator grants them, or the cluster brings its own keys.
public struct LocationPolicy: Sendable {
    /// An administrator's permission for one namespace, or with `*` for all: `shop=s3://bucket/prefix`.
    public struct Grant: Sendable, Hashable {
        var namespace: String
        var location: String

        /// Nil if the text has another form.
        public init?(_ text: String) {
            let parts = text.split(separator: "=", maxSplits: 1)
            guard parts.count == 2, parts[1].hasPrefix("/") || BucketKind(uri: String(parts[1])) != nil else { return nil }
            self.namespace = String(parts[0])
            self.location = String(parts[1].hasSuffix("/") ? parts[1].dropLast() : parts[1])
        }
    }

    /// What the operator knows of other users.
    public struct Usage: Sendable {
        /// The namespace that each location belongs to.
        public var owners: [String: String]
        public var clusters: [EtcdCluster]

        public init(owners: [String: String], clusters: [EtcdCluster]) {
            self.owners = owners
            self.clusters = clusters
        }
    }

    /// Where relative paths of specs start.
    private let base: String
    /// The operator's own state and credentials.
    private let reserved: [String]
    private let grants: [Grant]

    /// - Parameters:
    ///   - dataDirectory: The operator's; absolute.
    ///   - privatePaths: Its key file and whatever else no spec may name, besides what is in `dataDirectory`.
    public init(dataDirectory: String, privatePaths: [String], grants: [Grant]) {
        let state = ["kubernetes", "store", "outgoing", "fetched", "data"].map { "\(dataDirectory)/\($0)" }
        let system = ["/proc", "/sys", "/dev", "/run/secrets", "/var/run/secrets", SecretFile.root]
        self.base = dataDirectory
        self.reserved = (state + system + privatePaths).map(ClusterPaths.canonical)
        self.grants = grants
    }

    /// The locations that a cluster uses, by the field that names each.
    public func locations(of cluster: EtcdCluster) -> [(field: String, path: String)] {
        let places = ClusterPaths(cluster, base: self.base)
        var all = [("spec.backup.store.directory.path", places.backupDirectory)]
        func add(_ field: String, _ path: String?) { if let path { all.append((field, path)) } }
        // It may still hold the cluster's WAL, or the backups from before the bucket.
        add("spec.backup.store.directory.path", places.formerSpool)
        if places.backups.isInBucket { add("spec.backup.store.s3.prefix", places.backups.path) }
        add("spec.standby", places.durableReplica)
        for copy in places.copies { add(copy.field, copy.store.path) }
        if case .file(let path) = places.identity { add("spec.backup.encryption.identityFile", path) }
        add("spec.auth.rootPasswordFile", places.rootPasswordFile(cluster.spec.auth))
        add("spec.bootstrap.adopt.passwordFile", places.adopted?.passwordFile)
        for (field, files) in [("spec.tls.client", cluster.spec.tls?.client), ("spec.tls.peer", cluster.spec.tls?.peer)] {
            if let files, files.secret == nil { add("\(field).keyFile", places.absolute(files).keyFile) }
        }
        add("spec.bootstrap.adopt.client.keyFile", places.adopted?.client?.keyFile)
        add("spec.bootstrap.adopt.authority.keyFile", places.adopted?.authority?.keyFile)
        for (field, path) in ExternalSpec.fileFields { add("spec.external.\(field)", places.external?[keyPath: path]) }
        return all.map { ($0.0, Self.canonical($0.1)) }
    }

    /// Whether the annotations from which paths are derived are as the operator writes them. Anybody who edits the object can
    /// change them.
    public func hasOwnAnnotations(_ cluster: EtcdCluster) -> Bool {
        let metadata = cluster.metadata
        let directory = metadata.namespace == "default" ? nil : "\(metadata.namespace).\(metadata.name)"
        return metadata.annotations[baseDirectoryAnnotation] ?? self.base == self.base
            && metadata.annotations[directoryNameAnnotation] == directory
    }

    /// The fields of a cluster that name what its namespace may not use, each with the reason.
    public func refusals(of cluster: EtcdCluster, _ usage: Usage) -> [(field: String, message: String)] {
        let namespace = cluster.metadata.namespace
        var refusals = self.locations(of: cluster).compactMap { field, path -> (String, String)? in
            guard !self.isGranted(path, to: namespace), let obstacle = self.obstacle(to: path, for: namespace, usage) else {
                return nil
            }
            return (field, "\(path) \(obstacle). Choose another, or \(Self.remedy(path, namespace))")
        }
        // A name may mean an EtcdSnapshot, so it is admitted. See RestoreSource.refusedPathAnnotation.
        let isName = cluster.spec.bootstrap?.restore?.snapshotName != nil
        if cluster.status.clusterID == nil, !isName, let from = cluster.spec.bootstrap?.restore?.from,
            let refusal = self.refusal(ofSource: from, in: namespace, for: cluster, usage)
        {
            refusals.append(("spec.bootstrap.restore.from", refusal))
        }
        if let source = ClusterPaths(cluster, base: self.base).standbySource,
            let refusal = self.refusal(ofSource: source.path, in: namespace, for: cluster, usage)
        {
            refusals.append(("spec.standby.store", refusal))
        }
        return refusals
    }

    /// Why a restore in a namespace may not read a source; nil if it may.
    /// - Parameter cluster: The one that is restored, if it exists.
    public func refusal(ofSource from: String, in namespace: String, for cluster: EtcdCluster?, _ usage: Usage) -> String? {
        // The restore itself says what is wrong with it.
        guard let parsed = try? SnapshotLocation.parse(from).path else { return nil }
        // An earlier state of a bucket belongs to whom the bucket belongs.
        let given = SnapshotLocation.splitTime(from: parsed).uri
        guard !given.split(separator: "/").contains("..") else { return "\(from) must not contain .." }
        let path = Self.canonical(given)
        let sharers = usage.clusters.filter { $0.spec.backup?.sharedWith.contains(namespace) == true }
        let isShared = sharers.flatMap { ClusterPaths($0, base: self.base).stores }.contains {
            Self.isWithin(path, Self.canonical($0.store.path))
        }
        if isShared || self.isGranted(path, to: namespace) { return nil }
        let remedy = Self.remedy(path, namespace)
        if let obstacle = self.obstacle(to: path, for: namespace, usage) {
            return "\(path) \(obstacle). Its owner can add \(namespace) to spec.backup.sharedWith, or \(remedy)"
        }
        var own = usage.owners.filter { $0.value == namespace }.map(\.key)
        if let cluster {
            own += self.locations(of: cluster).map(\.path)
            if case .s3(let source)? = ClusterPaths(cluster, base: self.base).standbySource, source.credentialsSecret != nil {
                own.append(source.uri)
            }
            for case .s3(var bucket) in ClusterPaths(cluster, base: self.base).stores.map(\.store) {
                bucket.prefix = bucket.credentialsSecret == nil ? namespace : ""
                own.append(bucket.uri)
            }
        }
        return own.contains { Self.isWithin(path, $0) }
            ? nil
            : "\(path) is not a backup of namespace \(namespace). Give the cluster its own credentials for that "
                + "bucket in spec.backup.store.s3.credentialsSecret, or \(remedy)"
    }

    private func isGranted(_ path: String, to namespace: String) -> Bool {
        self.grants.contains { [namespace, "*"].contains($0.namespace) && Self.isWithin(path, Self.canonical($0.location)) }
    }

    /// It does not name the other namespace.
    private func obstacle(to path: String, for namespace: String, _ usage: Usage) -> String? {
        func overlaps(_ other: String) -> Bool { Self.isWithin(path, other) || Self.isWithin(other, path) }
        // The copies that drills make of a namespace's clusters have their backups there.
        let drills = Self.canonical("\(self.base)/drill-stores")
        if self.reserved.contains(where: overlaps) || overlaps(drills) && !Self.isWithin(path, "\(drills)/\(namespace)") {
            return "is reserved for the operator"
        }
        return usage.owners.contains { $0.value != namespace && overlaps($0.key) } ? "belongs to another namespace" : nil
    }

    private static func remedy(_ path: String, _ namespace: String) -> String {
        "an administrator can start the operator with --allow-location \(namespace)=\(path)"
    }

    private static func isWithin(_ path: String, _ other: String) -> Bool {
        if other == "/" || path == other { return true }
        return path.utf8.dropFirst(other.utf8.count).first == UInt8(ascii: "/") && path.utf8.starts(with: other.utf8)
    }

    private static func canonical(_ path: String) -> String {
        guard BucketKind(uri: path) == nil else { return path }
        return ClusterPaths.canonical(absolutePath(path, from: ClusterPaths.canonical(".")))
    }
}
