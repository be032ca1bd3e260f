internal import APIServer
internal import AdmissionRules
internal import Digests
internal import EtcdAPI
internal import EtcdWire
internal import Resources
internal import YAML

/// Applies the ``LocationPolicy`` to what arrives from Kubernetes. What arrives through the operator's own API is an
/// administrator's, and is not checked.
extension KubernetesBackedStore {
    /// Each record has a namespace, a space and a location.
    private static let ownersPrefix = ObjectKey.prefix(plural: "locations")

    /// The fields of an object that name locations which its namespace may not use.
    /// - Parameter existing: What the store has under the same name.
    func refusedLocations<Object: AdmittedResource>(
        of object: Object, was existing: Object?, in document: Node
    ) async throws(EtcdError) -> [SpecError] {
        guard let policy = self.policy, object.spec != existing?.spec else { return [] }
        switch object {
        case let cluster as EtcdCluster:
            if Self.wasFollowed(cluster, document), policy.hasOwnAnnotations(cluster) { return [] }
            let held = (existing as? EtcdCluster).map { policy.locations(of: $0).map(\.path) } ?? []
            let kept = policy.locations(of: cluster).filter { held.contains($0.path) }.map(\.field)
            return policy.refusals(of: cluster, try await self.usage()).filter { !kept.contains($0.field) }
                .map { SpecError($0.field, $0.message) }
        case let restore as EtcdRestore:
            guard let from = restore.spec.source.from, from != (existing as? EtcdRestore)?.spec.source.from,
                restore.spec.source.snapshotName == nil, [.pending, .awaitingApproval].contains(restore.status.phase)
            else { return [] }
            return try await self.refusal(ofSource: from, of: restore).map { [SpecError("spec.from", $0)] } ?? []
        default: return []
        }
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
        for (_, path) in policy.locations(of: cluster) {
            let digits = SHA256.hash(Array(path.utf8)).prefix(16).map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }
            let key = Self.ownersPrefix + digits.joined()
            guard try await self.row(key) == nil else { continue }
            let value = Array("\(cluster.metadata.namespace) \(path)".utf8)
            try await self.keep(key, value)
            try await self.write(key, value)
        }
    }

    private func usage() async throws(EtcdError) -> LocationPolicy.Usage {
        var owners: [String: String] = [:]
        for row in try await self.rows(Self.ownersPrefix) {
            let parts = row.value.split(separator: UInt8(ascii: " "), maxSplits: 1).map { String(decoding: $0, as: UTF8.self) }
            if parts.count == 2 { owners[parts[1]] = parts[0] }
        }
        return LocationPolicy.Usage(owners: owners, clusters: try await self.cachedClusters().map(\.cluster))
    }
}
