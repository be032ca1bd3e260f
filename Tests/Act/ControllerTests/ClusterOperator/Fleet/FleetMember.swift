import ClusterState
import EtcdWire
import Platform
import Runtimes

/// The processes of the fleet, as a machine would tell of them. What changes them does the model.
struct FleetRuntime: Runtime {
    let clusters: FleetClusters

    private static let unused = RuntimeError(.other, "the model does this itself")

    func members(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        self.clusters[cluster.name]?.seen.processes ?? []
    }
    func tend(_ cluster: RuntimeConfiguration) async throws(RuntimeError) -> [MemberProcess] {
        try await self.members(of: cluster)
    }
    func checkEngine(of cluster: RuntimeConfiguration) async throws(RuntimeError) {}
    func strangers(of cluster: RuntimeConfiguration) async throws(RuntimeError) -> [String] { [] }
    func provision(
        _ member: String, of cluster: RuntimeConfiguration, on host: String?, security: MemberSecurity?
    ) async throws(RuntimeError) -> MemberLocation { throw Self.unused }
    func secure(
        _ member: String, of cluster: RuntimeConfiguration, with certificates: MemberCertificates
    ) async throws(RuntimeError) { throw Self.unused }
    func start(
        _ member: String, of cluster: RuntimeConfiguration, with options: StartOptions
    ) async throws(RuntimeError) -> MemberProcess { throw Self.unused }
    func stop(_ member: String, of cluster: RuntimeConfiguration, grace: Duration) async throws(RuntimeError) {
        throw Self.unused
    }
    func retire(_ member: String, of cluster: RuntimeConfiguration, label: String) async throws(RuntimeError) -> String? {
        throw Self.unused
    }
    func deleteData(of cluster: RuntimeConfiguration) async throws(RuntimeError) { throw Self.unused }
    func release(_ cluster: RuntimeConfiguration) async throws(RuntimeError) { throw Self.unused }
    func needsData(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin
    ) async throws(RuntimeError) -> DataRequest? { throw Self.unused }
    func fill(
        _ member: String, of cluster: RuntimeConfiguration, from origin: DataOrigin, with directory: String,
        report: RestoredData
    ) async throws(RuntimeError) { throw Self.unused }
}

/// Members of the fleet, asked over etcd's API.
struct FleetConnector: EtcdConnector {
    let clusters: FleetClusters
    /// What every member streams as its snapshot.
    let image: [UInt8]

    func connect(to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?) -> any EtcdConnection {
        FleetMember(endpoint: endpoints.first ?? "", clusters: self.clusters, image: self.image)
    }
    func close() async {}
}

private struct FleetMember: EtcdConnection {
    let endpoint: String
    let clusters: FleetClusters
    let image: [UInt8]

    private static let gone = EtcdError(.unavailable, "connection refused")
    private static let unused = EtcdError(.unimplemented, "the model does this itself")

    private func cluster() throws(EtcdError) -> FleetCluster {
        guard let cluster = self.clusters[at: self.endpoint] else { throw Self.gone }
        return cluster
    }

    func status() async throws(EtcdError) -> StatusResponse {
        let seen = try self.cluster().seen
        let name = seen.processes.first { $0.place.clientURL == self.endpoint }?.place.name
        guard let status = seen.probes.first(where: { $0.name == name })?.status else { throw Self.gone }
        return status
    }

    func isAuthEnabled() async throws(EtcdError) -> Bool {
        guard let isEnabled = try self.cluster().seen.isAuthEnabled else { throw Self.gone }
        return isEnabled
    }

    func changeUsers(_ change: UserChange) async throws(EtcdError) { throw Self.gone }

    func memberList(_ request: MemberListRequest) async throws(EtcdError) -> MemberListResponse {
        guard let membership = try self.cluster().seen.membership else { throw Self.gone }
        var response = MemberListResponse()
        (response.header.clusterID, response.members) = (membership.clusterID, membership.members)
        return response
    }

    func snapshot(onChunk: @escaping @Sendable (SnapshotResponse) async throws -> Void) async throws {
        try await onChunk(SnapshotResponse(blob: self.image))
    }

    func alarm(_ request: AlarmRequest) async throws(EtcdError) -> AlarmResponse {
        AlarmResponse(alarms: try self.cluster().seen.alarms ?? [])
    }

    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse { RangeResponse() }
    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse { throw Self.unused }
    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse { throw Self.unused }
    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse { throw Self.unused }
    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse { throw Self.unused }
    func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) { throw Self.unused }
    func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse { throw Self.unused }
    func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse { throw Self.unused }
    func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        throw Self.unused
    }
    func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        throw Self.unused
    }
    func memberAdd(_ request: MemberAddRequest) async throws(EtcdError) -> MemberAddResponse { throw Self.unused }
    func memberRemove(_ request: MemberRemoveRequest) async throws(EtcdError) -> MemberRemoveResponse { throw Self.unused }
    func memberUpdate(_ request: MemberUpdateRequest) async throws(EtcdError) -> MemberUpdateResponse { throw Self.unused }
    func memberPromote(_ request: MemberPromoteRequest) async throws(EtcdError) -> MemberPromoteResponse {
        throw Self.unused
    }
    func defragment() async throws(EtcdError) -> DefragmentResponse { throw Self.unused }
    func hashKV(_ request: HashKVRequest) async throws(EtcdError) -> HashKVResponse { throw Self.unused }
    func moveLeader(_ request: MoveLeaderRequest) async throws(EtcdError) -> MoveLeaderResponse { throw Self.unused }
    func downgrade(_ request: DowngradeRequest) async throws(EtcdError) -> DowngradeResponse { throw Self.unused }
}
