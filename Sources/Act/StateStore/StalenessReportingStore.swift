package import EtcdWire
internal import Resources

/// The state store as the API serves it. While the store rejects writes, each cluster that is read gets a condition which says
/// that its status may be stale.
package struct StalenessReportingStore: ForwardingStore {
    private let store: CompactingStore

    package init(_ store: CompactingStore) { self.store = store }

    static func tell(_ problem: StoreProblem, of cluster: EtcdCluster) -> EtcdCluster {
        var cluster = cluster
        cluster.status.conditions.removeAll { $0.kind == .statusStored }
        cluster.status.conditions.append(
            Condition(
                type: ConditionKind.statusStored.rawValue, status: .false, reason: ConditionReason(problem.reason.rawValue),
                message: "This data may be stale. The controller's state store accepts no writes: \(problem)",
                observedGeneration: cluster.metadata.generation, lastTransitionTime: problem.since))
        if cluster.status.phase == .running { cluster.status.phase = .degraded }
        return cluster
    }

    package func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse {
        var response = try await self.store.range(request)
        guard let problem = self.store.problem else { return response }
        let prefix = Array(EtcdCluster.keyPrefix.utf8)
        for index in response.kvs.indices where response.kvs[index].key.starts(with: prefix) {
            let row = response.kvs[index]
            guard let cluster = try? EtcdCluster(stored: row.value, modRevision: row.modRevision) else { continue }
            response.kvs[index].value = Self.tell(problem, of: cluster).storedBytes()
        }
        return response
    }

    package func upstream() -> any StoreClient { self.store }
}
