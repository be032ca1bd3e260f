internal import APIServer
internal import ClusterState
internal import Controller
internal import EtcdWire
internal import Logging
internal import Resources

/// Checks the ``LocationPolicy`` whenever a cluster reads a source, and keeps the ``StorePermit`` records for that.
extension KubernetesBackedStore {
    private static let permitsPrefix = ObjectKey.prefix(plural: "permits")

    /// Why a cluster may not read a path or URI now; nil if it may.
    func refusal(toRead source: String, as use: SourceUse, for cluster: EtcdCluster) async -> SourceRefusal? {
        do {
            return try await self.refusal(toRead: source, as: use, in: cluster.metadata.namespace, for: cluster)
        } catch {
            return SourceRefusal("the permission to read \(source) cannot be checked: \(error)", isCheckFailure: true)
        }
    }

    private func refusal(
        toRead source: String, as use: SourceUse, in namespace: String, for cluster: EtcdCluster?
    ) async throws(EtcdError) -> SourceRefusal? {
        guard let policy = self.policy else { return nil }
        return try await self.turns.hold([Self.permitsPrefix]) { () async throws(EtcdError) -> SourceRefusal? in
            var usage = LocationPolicy.Usage(owners: try await self.owners(), clusters: [])
            // Most sources are the namespace's own, and need no list of all clusters.
            if policy.refusal(ofSource: source, in: namespace, for: cluster, usage) != nil {
                usage.clusters = try await self.cachedClusters().map(\.cluster)
            }
            let stored = try await self.permits()
            var permits = stored
            let refusal = policy.refusal(toRead: source, as: use, in: namespace, for: cluster, usage, permits: &permits)
            // The next check comes to the same result, and stores it again.
            do throws(EtcdError) { try await self.replace(stored, with: permits) } catch { self.log.warning("\(error)") }
            return refusal
        }
    }

    /// Applies an admitted cluster's `sharedWith` at once, because the cluster may be deleted before the next check.
    func updatePermits(following object: some AdmittedResource) async throws(EtcdError) {
        guard let policy = self.policy, let cluster = object as? EtcdCluster else { return }
        try await self.turns.hold([Self.permitsPrefix]) { () async throws(EtcdError) in
            let stored = try await self.permits()
            try await self.replace(stored, with: policy.permits(stored, following: cluster))
        }
    }

    /// For a write through the operator's own API: claims the object's locations, and permits the sources that it newly names.
    func recordLocations<Object: AdmittedResource>(_ type: Object.Type, _ value: [UInt8], _ key: String) async throws(EtcdError)
    {
        guard let policy = self.policy, let object = try? Object(json: value) else { return }
        try await self.claimLocations(of: object)
        let (sources, namespace) = (Self.sources(of: object, policy), object.metadata.namespace)
        guard !sources.isEmpty else { return }
        let before = try await self.object(type, key).map { Self.sources(of: $0, policy) } ?? [:]
        for (use, source) in sources where before[use] != source {
            guard try await self.refusal(toRead: source, as: use, in: namespace, for: object as? EtcdCluster) != nil,
                let permit = policy.permit(forRequestOf: source, as: use, in: namespace)
            else { continue }
            try await self.replace([], with: [permit])
        }
    }

    private static func sources(of object: some AdmittedResource, _ policy: LocationPolicy) -> [SourceUse: String] {
        let cluster = object as? EtcdCluster
        var sources: [SourceUse: String] = [:]
        sources[.restore] = ((object as? EtcdRestore)?.spec.source ?? cluster?.spec.bootstrap?.restore)?.from
        sources[.standby] = cluster.flatMap { policy.standbySource(of: $0) }
        return sources
    }

    private func permits() async throws(EtcdError) -> [StorePermit] {
        try await self.rows(Self.permitsPrefix).compactMap { StorePermit(text: String(decoding: $0.value, as: UTF8.self)) }
    }

    private func replace(_ stored: [StorePermit], with permits: [StorePermit]) async throws(EtcdError) {
        guard stored != permits else { return }
        for permit in permits where !stored.contains(permit) {
            try await self.setRecord(permit.id, under: Self.permitsPrefix, to: permit.text)
        }
        for permit in stored where !permits.contains(where: { $0.id == permit.id }) {
            try await self.setRecord(permit.id, under: Self.permitsPrefix, to: nil)
        }
    }
}
