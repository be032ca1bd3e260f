internal import APIServer
internal import Backups
internal import ClusterState
internal import Codecs
internal import Controller
internal import EtcdWire
internal import Logging
internal import Platform
internal import Resources
internal import Synchronization

/// Applies the ``LocationPolicy`` to what arrives from Kubernetes. What arrives through the operator's own API is an
/// administrator's, and is not checked.
extension KubernetesBackedStore {
    /// A refused cluster whose stores may have backups of its namespace.
    struct UnverifiedClaim {
        var cluster: EtcdCluster
        /// When its stores are read next, by the clock's uptime.
        var dueAt = Duration.zero
    }

    /// How often those stores are read. Their Secret, or the store itself, may come back later than the cluster's object.
    static let claimInterval = Duration.seconds(30)

    /// Each record has a namespace, a space and a location.
    private static let ownersPrefix = ObjectKey.prefix(plural: "locations")
    private static let standbyField = "spec.standby.store"

    /// The fields of an object that name locations which its namespace may not use.
    /// - Parameter existing: What the store has under the same name.
    func refusedLocations<Object: AdmittedResource>(
        of object: Object, was existing: Object?, in document: Node, _ key: String
    ) async throws(EtcdError) -> [SpecError] {
        guard let policy = self.policy, object.spec != existing?.spec else { return [] }
        switch object {
        case let cluster as EtcdCluster:
            if Self.wasFollowed(cluster, document), policy.hasOwnAnnotations(cluster) { return [] }
            let held = (existing as? EtcdCluster).map { policy.locations(of: $0).map(\.path) } ?? []
            var kept = policy.locations(of: cluster).filter { held.contains($0.path) }.map(\.field)
            let usage = try await self.usage()
            if Self.keepsSource(cluster, was: existing as? EtcdCluster, in: document, policy, usage) {
                kept.append(Self.standbyField)
            }
            if !policy.unverifiedStores(of: cluster, usage).isEmpty {
                self.state.withLock { $0.unverifiedClaims[key] = $0.unverifiedClaims[key] ?? UnverifiedClaim(cluster: cluster) }
            }
            return policy.refusals(of: cluster, usage).filter { !kept.contains($0.field) }
                .map { SpecError($0.field, $0.message) }
        case let restore as EtcdRestore:
            guard let from = restore.spec.source.from, from != (existing as? EtcdRestore)?.spec.source.from,
                restore.spec.source.snapshotName == nil, [.pending, .awaitingApproval].contains(restore.status.phase)
            else { return [] }
            return try await self.refusal(ofSource: from, of: restore).map { [SpecError("spec.from", $0)] } ?? []
        default: return []
        }
    }

    /// Whether a site's source is no reason to refuse its spec. A site whose source is gone must stay editable, and each read
    /// of a source is checked anyway.
    private static func keepsSource(
        _ cluster: EtcdCluster, was existing: EtcdCluster?, in document: Node, _ policy: LocationPolicy,
        _ usage: LocationPolicy.Usage
    ) -> Bool {
        // Only operators write the status.
        guard let existing else {
            // An edit that was refused before a restart stays refused.
            let accepted = AcceptedSpec(of: document)?.spec["standby"]?["store"]
            return (cluster.status.site != nil || cluster.status.standby != nil)
                && accepted == cluster.document["spec"]?["standby"]?["store"]
        }
        return existing.spec.standby?.store == cluster.spec.standby?.store
            && policy.refusals(of: existing, usage).contains { $0.field == Self.standbyField }
    }

    /// An object's `from`, if it may name an `EtcdSnapshot` but must not be read as a relative path.
    func refusedPath<Object: AdmittedResource>(of object: Object, was existing: Object?) async throws(EtcdError) -> String? {
        func name(in object: Object) -> String? {
            ((object as? EtcdRestore)?.spec.source ?? (object as? EtcdCluster)?.spec.bootstrap?.restore)?.snapshotName
        }
        guard let from = name(in: object) else { return nil }
        if let existing, name(in: existing) == from {
            return existing.metadata.annotations[RestoreSource.refusedPathAnnotation]
        }
        return try await self.refusal(ofSource: from, of: object) == nil ? nil : from
    }

    /// Why a cluster or a restore may not read a source; nil if it may.
    private func refusal(ofSource from: String, of object: some AdmittedResource) async throws(EtcdError) -> String? {
        guard let policy = self.policy else { return nil }
        let (usage, namespace) = (try await self.usage(), object.metadata.namespace)
        let name = (object as? EtcdRestore)?.spec.clusterRef
        let cluster =
            object as? EtcdCluster ?? usage.clusters.first { $0.metadata.namespace == namespace && $0.metadata.name == name }
        return policy.refusal(ofSource: from, in: namespace, for: cluster, usage)
    }

    /// Whether an operator has already followed the spec that Kubernetes has now. The status shows it, which only operators
    /// write.
    private static func wasFollowed(_ cluster: EtcdCluster, _ document: Node) -> Bool {
        cluster.metadata.annotations[SpecRefusal.annotation] == nil
            && document["status"]?["observedGeneration"] == document["metadata"]?["generation"]
            && !cluster.status.conditions.has(.synced, .false)
    }

    /// Records the locations of an admitted cluster as its namespace's, except those that have an owner.
    func claimLocations(of object: some AdmittedResource) async throws(EtcdError) {
        guard let policy = self.policy, let cluster = object as? EtcdCluster else { return }
        for (_, path) in policy.locations(of: cluster) { try await self.claim(path, for: cluster.metadata.namespace) }
    }

    /// Reads the stores of refused clusters that are due, and admits those that belong to their namespace. This is no part of
    /// admission, which a store that does not respond would delay for all tenants.
    func verifyClaims() async {
        guard let policy = self.policy else { return }
        let now = self.clock.uptime()
        let due = self.state.withLock { $0.unverifiedClaims }.filter { $0.value.dueAt <= now }.sorted { $0.key < $1.key }
        for (key, claim) in due {
            self.state.withLock { $0.unverifiedClaims[key]?.dueAt = now + Self.claimInterval }
            do throws(EtcdError) {
                let namespace = claim.cluster.metadata.namespace
                let own = await self.ownPaths(
                    among: policy.unverifiedStores(of: claim.cluster, try await self.usage()), of: namespace)
                // Another namespace may have claimed one meanwhile.
                for (_, path) in policy.unverifiedStores(of: claim.cluster, try await self.usage())
                where own.contains(path) && !Task.isCancelled {
                    try await self.claim(path, for: namespace)
                    self.state.withLock { _ = $0.behind.insert(key) }
                }
            } catch {
                self.log.warning("\(key) stays refused for now: \(error)")
            }
        }
    }

    /// All of a cluster's stores if one has backups of the namespace, because the others may have been lost. Otherwise, the
    /// buckets that the tenant's own credentials can read.
    private func ownPaths(among stores: [(store: BackupLocation, path: String)], of namespace: String) async -> [String] {
        guard let openStore = self.openStore else { return [] }
        var paths: [String] = []
        for (store, path) in stores {
            do {
                if try await blocking({ try StoreOwners.hasBackups(ofNamespace: namespace, in: openStore(store)) }) {
                    return stores.map(\.path)
                }
                if case .s3(let bucket) = store, bucket.credentialsSecret != nil { paths.append(path) }
            } catch {
                self.log.warning("\(path) stays refused for namespace \(namespace) while it cannot be read: \(error)")
            }
        }
        return paths
    }

    /// Has the refused clusters of the namespaces with which a cluster has begun to share its store admitted again.
    func retryRefused(after object: some AdmittedResource, was existing: (some AdmittedResource)?) {
        let before = (existing as? EtcdCluster)?.spec.backup?.sharedWith ?? []
        let added = ((object as? EtcdCluster)?.spec.backup?.sharedWith ?? []).filter { !before.contains($0) }
        let prefixes = added.map { ObjectKey.prefix(plural: EtcdCluster.plural, namespace: $0) }
        guard !prefixes.isEmpty else { return }
        self.state.withLock { state in
            for (key, known) in state.known where prefixes.contains(where: key.hasPrefix) {
                let conditions = known.document["status"]?["conditions"]?.sequence ?? []
                if conditions.contains(where: { $0["reason"]?.string == ConditionReason.specRefused.rawValue }) {
                    state.behind.insert(key)
                }
            }
        }
    }

    private func claim(_ path: String, for namespace: String) async throws(EtcdError) {
        guard try await self.row(Self.ownersPrefix + Self.digest(path)) == nil else { return }
        try await self.setRecord(path, under: Self.ownersPrefix, to: "\(namespace) \(path)")
    }

    /// Writes or removes a record whose key is a digest of `name`, first in Kubernetes and then in the store.
    func setRecord(_ name: String, under prefix: String, to text: String?) async throws(EtcdError) {
        let (key, value) = (prefix + Self.digest(name), text.map { Array($0.utf8) })
        try await self.keep(key, value)
        try await self.write(key, value)
    }

    private static func digest(_ text: String) -> String {
        SHA256.hash(Array(text.utf8)).prefix(16).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
    }

    /// See ``LocationPolicy/Usage/owners``.
    func owners() async throws(EtcdError) -> [String: String] {
        var owners: [String: String] = [:]
        for row in try await self.rows(Self.ownersPrefix) {
            let parts = row.value.split(separator: UInt8(ascii: " "), maxSplits: 1).map { String(decoding: $0, as: UTF8.self) }
            if parts.count == 2 { owners[parts[1]] = parts[0] }
        }
        return owners
    }

    private func usage() async throws(EtcdError) -> LocationPolicy.Usage {
        LocationPolicy.Usage(owners: try await self.owners(), clusters: try await self.cachedClusters().map(\.cluster))
    }
}
