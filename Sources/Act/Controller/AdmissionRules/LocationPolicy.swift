package import Backups
internal import ClusterState
internal import Platform
package import Resources
internal import Runtimes

/// Which backup stores and files a namespace may name, where one operator serves several with its own keys and disk.
///
/// A location belongs to the first namespace that used it, also after that cluster is deleted, but none can claim the default
/// locations of another. A restore or a standby reads only locations of its own namespace, unless their owner shares them, an
/// administrator grants them, or the cluster brings its own keys.
package struct LocationPolicy: Sendable {
    /// An administrator's permission for one namespace, or with `*` for all: `shop=s3://bucket/prefix`.
    package struct Grant: Sendable, Hashable {
        var namespace: String
        var location: String

        /// Nil if the text has another form.
        package init?(_ text: String) {
            let parts = text.split(separator: "=", maxSplits: 1)
            guard parts.count == 2, parts[1].hasPrefix("/") || BucketKind(uri: String(parts[1])) != nil else { return nil }
            self.namespace = String(parts[0])
            self.location = String(parts[1].hasSuffix("/") ? parts[1].dropLast() : parts[1])
        }
    }

    /// What the operator knows of other users.
    package struct Usage: Sendable {
        /// The namespace that each location belongs to.
        package var owners: [String: String]
        package var clusters: [EtcdCluster]

        package init(owners: [String: String], clusters: [EtcdCluster]) {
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
    package init(dataDirectory: String, privatePaths: [String], grants: [Grant]) {
        let state = ["kubernetes", "store", "outgoing", "fetched", "data"].map { "\(dataDirectory)/\($0)" }
        let system = ["/proc", "/sys", "/dev", "/run/secrets", "/var/run/secrets", SecretFile.root]
        self.base = dataDirectory
        self.reserved = (state + system + privatePaths).map(ClusterPaths.canonical)
        self.grants = grants
    }

    /// The locations that a cluster uses, by the field that names each.
    package func locations(of cluster: EtcdCluster) -> [(field: String, path: String)] {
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
    package func hasOwnAnnotations(_ cluster: EtcdCluster) -> Bool {
        let metadata = cluster.metadata
        let directory = metadata.namespace == "default" ? nil : "\(metadata.namespace).\(metadata.name)"
        return metadata.annotations[baseDirectoryAnnotation] ?? self.base == self.base
            && metadata.annotations[directoryNameAnnotation] == directory
    }

    /// The fields of a cluster that name what its namespace may not use, each with the reason.
    package func refusals(of cluster: EtcdCluster, _ usage: Usage) -> [(field: String, message: String)] {
        let namespace = cluster.metadata.namespace
        var refusals = self.locations(of: cluster).compactMap { field, path -> (String, String)? in
            guard !self.isGranted(path, to: namespace) else { return nil }
            if let obstacle = self.obstacle(to: path, for: namespace, usage) {
                return (field, "\(path) \(obstacle). Choose another, or \(Self.remedy(path, namespace))")
            }
            guard self.intrudes(path, for: namespace, usage) else { return nil }
            let own = BucketKind(uri: path) == nil ? "./backups/\(namespace).NAME" : "a prefix under \(namespace)/"
            let message =
                "\(path) overlaps the default backup locations of another namespace, and is accepted only once backups of "
                + "namespace \(namespace) are found there, or the store's own credentialsSecret can read it. Use \(own), or \(Self.remedy(path, namespace))"
            return (field, message)
        }
        // A name may mean an EtcdSnapshot, so it is admitted. See RestoreSource.refusedPathAnnotation.
        let isName = cluster.spec.bootstrap?.restore?.snapshotName != nil
        if cluster.status.clusterID == nil, !isName, let from = cluster.spec.bootstrap?.restore?.from,
            let refusal = self.refusal(ofSource: from, in: namespace, for: cluster, usage)
        {
            refusals.append(("spec.bootstrap.restore.from", refusal))
        }
        if let source = self.standbySource(of: cluster),
            let refusal = self.refusal(ofSource: source, in: namespace, for: cluster, usage)
        {
            refusals.append(("spec.standby.store", refusal))
        }
        return refusals
    }

    /// The path or URI of the store in `spec.standby`.
    package func standbySource(of cluster: EtcdCluster) -> String? {
        cluster.spec.standby == nil ? nil : ClusterPaths(cluster, base: self.base).standbySource?.path
    }

    /// The stores of a cluster that are refused only because they overlap another namespace's default locations, each with the
    /// location to claim. After a total loss, only the store itself shows that the namespace has used it before.
    package func unverifiedStores(of cluster: EtcdCluster, _ usage: Usage) -> [(store: BackupLocation, path: String)] {
        let namespace = cluster.metadata.namespace
        return ClusterPaths(cluster, base: self.base).stores.map { ($0.store, Self.canonical($0.store.path)) }.filter {
            _, path in
            !self.isGranted(path, to: namespace) && self.obstacle(to: path, for: namespace, usage) == nil
                && self.intrudes(path, for: namespace, usage)
        }
    }

    /// Why a restore in a namespace may not read a source; nil if it may.
    /// - Parameter cluster: The one that is restored, if it exists.
    package func refusal(ofSource from: String, in namespace: String, for cluster: EtcdCluster?, _ usage: Usage) -> String? {
        // The restore itself says what is wrong with it.
        guard let given = Self.givenPath(from) else { return nil }
        guard !given.split(separator: "/").contains("..") else { return "\(from) must not contain .." }
        let path = Self.canonical(given)
        if self.sharer(of: path, with: namespace, usage) != nil || self.isGranted(path, to: namespace) { return nil }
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
        let field = cluster.flatMap(self.standbySource) == from ? "spec.standby.store" : "spec.backup.store"
        return own.contains { Self.isWithin(path, $0) }
            ? nil
            : "\(path) is not a backup of namespace \(namespace). Give the cluster its own credentials for that "
                + "bucket in \(field).s3.credentialsSecret, or \(remedy)"
    }

    /// The canonical path of a source; nil if it is malformed.
    static func sourcePath(_ from: String) -> String? { Self.givenPath(from).map(Self.canonical) }

    private static func givenPath(_ from: String) -> String? {
        // An earlier state of a bucket belongs to whom the bucket belongs.
        (try? SnapshotLocation.parse(from).path).map { SnapshotLocation.splitTime(from: $0).uri }
    }

    /// The canonical paths of a cluster's first store and copies.
    func storePaths(of cluster: EtcdCluster) -> [String] {
        ClusterPaths(cluster, base: self.base).stores.map { Self.canonical($0.store.path) }
    }

    /// The cluster that shares a path with a namespace, and its store that has the path.
    func sharer(of path: String, with namespace: String, _ usage: Usage) -> (cluster: EtcdCluster, store: String)? {
        for cluster in usage.clusters where cluster.spec.backup?.sharedWith.contains(namespace) == true {
            if let store = self.storePaths(of: cluster).first(where: { Self.isWithin(path, $0) }) { return (cluster, store) }
        }
        return nil
    }

    /// Whether a location would be a new claim on the default locations of another namespace, which need not exist yet. Those
    /// are `NAMESPACE/` in any bucket, and `NAMESPACE.NAME` in `./backups` and in its directories for spools and replicas.
    ///
    /// The namespace `default` has `NAME` there instead. That is not reserved in `./backups` itself, where any namespace may
    /// choose a plain name.
    private func intrudes(_ path: String, for namespace: String, _ usage: Usage) -> Bool {
        guard !usage.owners.contains(where: { $0.value == namespace && Self.isWithin(path, $0.key) }) else { return false }
        func isOther(_ name: Substring) -> Bool { name != namespace && isLabel(name, isLowercase: true) }
        if let kind = BucketKind(uri: path) {
            let prefix = path.dropFirst(kind.uriPrefix.count).split(separator: "/").dropFirst()
            return prefix.first.map(isOther) ?? true
        }
        let backups = Self.canonical("\(self.base)/backups")
        for parent in ["\(backups)/.spool", "\(backups)/.replicas", backups] where Self.overlaps(path, parent) {
            guard let name = path.dropFirst(parent.count).split(separator: "/").first else { return true }
            let parts = name.split(separator: ".", omittingEmptySubsequences: false)
            if parts.count == 1 { return parent != backups && namespace != "default" }
            return parts.count == 2 && isOther(parts[0]) && isLabel(parts[1], isLowercase: true)
        }
        return false
    }

    func belongsToOther(_ path: String, than namespace: String, _ usage: Usage) -> Bool {
        usage.owners.contains { $0.value != namespace && Self.overlaps(path, $0.key) }
    }

    private func isGranted(_ path: String, to namespace: String) -> Bool {
        self.grants.contains { [namespace, "*"].contains($0.namespace) && Self.isWithin(path, Self.canonical($0.location)) }
    }

    /// It does not name the other namespace.
    private func obstacle(to path: String, for namespace: String, _ usage: Usage) -> String? {
        func overlaps(_ other: String) -> Bool { Self.overlaps(path, other) }
        // The copies that drills make of a namespace's clusters have their backups there.
        let drills = Self.canonical("\(self.base)/drill-stores")
        if self.reserved.contains(where: overlaps) || overlaps(drills) && !Self.isWithin(path, "\(drills)/\(namespace)") {
            return "is reserved for the operator"
        }
        return self.belongsToOther(path, than: namespace, usage) ? "belongs to another namespace" : nil
    }

    private static func remedy(_ path: String, _ namespace: String) -> String {
        "an administrator can start the operator with --allow-location \(shellQuoted("\(namespace)=\(path)"))"
    }

    static func overlaps(_ path: String, _ other: String) -> Bool { Self.isWithin(path, other) || Self.isWithin(other, path) }

    static func isWithin(_ path: String, _ other: String) -> Bool {
        if other == "/" || path == other { return true }
        return path.utf8.dropFirst(other.utf8.count).first == UInt8(ascii: "/") && path.utf8.starts(with: other.utf8)
    }

    private static func canonical(_ path: String) -> String {
        guard BucketKind(uri: path) == nil else { return path }
        return ClusterPaths.canonical(absolutePath(path, from: ClusterPaths.canonical(".")))
    }
}
