package import EtcdWire

/// Members of etcd that answer what a look at them asks, by client URL, without a socket.
package struct OldEtcd: EtcdConnector {
    package static let clusterID: UInt64 = 0xcdf8_1819_4e3a_8c32

    package var members: [Member]
    /// Who answers at a URL, by id; by default each member at its own.
    package var listenAddresses: [String: UInt64]
    package var down: Set<UInt64> = []
    package var leader: UInt64 = 1
    package var version = "3.5.1"
    package var size: Int64 = 20_480
    package var alarms: [AlarmMember] = []
    package var hasUsers = false
    package var keys: [String] = []
    /// Of root; nil where it does not matter who asks.
    package var password: String?

    /// Members a, b, c and so on, at 10.0.0.1 and the following addresses.
    package init(_ count: Int = 3, scheme: String = "http") {
        self.members = (1...count).map { number in
            Member(
                id: UInt64(number), name: String(["a", "b", "c", "d", "e"][number - 1]),
                peerURLs: ["\(scheme)://10.0.0.\(number):2380"], clientURLs: ["\(scheme)://10.0.0.\(number):2379"])
        }
        self.listenAddresses = [:]
        for member in self.members { self.listenAddresses[member.clientURLs[0]] = member.id }
    }

    package func connect(to endpoints: [String], timeout: Duration, as credentials: ClientCredentials?) -> any EtcdConnection {
        OldConnection(etcd: self, endpoints: endpoints, password: credentials?.user?.password)
    }
    package func close() async {}
}

private struct OldConnection: EtcdConnection {
    var etcd: OldEtcd
    var endpoints: [String]
    var password: String?

    private static let unasked = EtcdError(.unimplemented, "a look asks for nothing of the kind")

    private func answering() throws(EtcdError) -> UInt64 {
        for endpoint in self.endpoints {
            if let id = self.etcd.listenAddresses[endpoint], !self.etcd.down.contains(id) { return id }
        }
        throw EtcdError(.unavailable, "connection refused", isUnsent: true)
    }

    func status() async throws(EtcdError) -> StatusResponse {
        let id = try self.answering()
        var status = StatusResponse(version: self.etcd.version, dbSize: self.etcd.size, leader: self.etcd.leader)
        (status.header.clusterID, status.header.memberID, status.header.revision) = (OldEtcd.clusterID, id, 42)
        return status
    }
    func memberList(_ request: MemberListRequest) async throws(EtcdError) -> MemberListResponse {
        _ = try self.answering()
        if request.linearizable, self.etcd.leader == 0 { throw EtcdError(.unavailable, "etcdserver: no leader") }
        var response = MemberListResponse()
        response.members = self.etcd.members
        return response
    }
    func alarm(_ request: AlarmRequest) async throws(EtcdError) -> AlarmResponse {
        var response = AlarmResponse()
        response.alarms = self.etcd.alarms
        return response
    }
    func isAuthEnabled() async throws(EtcdError) -> Bool { self.etcd.hasUsers }
    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse {
        if let password = self.etcd.password, self.password != password {
            throw EtcdError(.invalidArgument, "etcdserver: authentication failed, invalid user ID or password")
        }
        let found = self.etcd.keys.map { Array($0.utf8) }.filter { key in
            !key.lexicographicallyPrecedes(request.key) && key.lexicographicallyPrecedes(request.rangeEnd)
        }
        var response = RangeResponse()
        response.kvs = found.map { key in
            var pair = KeyValue()
            pair.key = key
            return pair
        }
        return response
    }

    func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) { throw Self.unasked }
    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse { throw Self.unasked }
    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse { throw Self.unasked }
    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse { throw Self.unasked }
    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse { throw Self.unasked }
    func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse { throw Self.unasked }
    func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse { throw Self.unasked }
    func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        throw Self.unasked
    }
    func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        throw Self.unasked
    }
    func memberAdd(_ request: MemberAddRequest) async throws(EtcdError) -> MemberAddResponse { throw Self.unasked }
    func memberRemove(_ request: MemberRemoveRequest) async throws(EtcdError) -> MemberRemoveResponse { throw Self.unasked }
    func memberUpdate(_ request: MemberUpdateRequest) async throws(EtcdError) -> MemberUpdateResponse { throw Self.unasked }
    func memberPromote(_ request: MemberPromoteRequest) async throws(EtcdError) -> MemberPromoteResponse { throw Self.unasked }
    func changeUsers(_ change: UserChange) async throws(EtcdError) { throw Self.unasked }
    func defragment() async throws(EtcdError) -> DefragmentResponse { throw Self.unasked }
    func hashKV(_ request: HashKVRequest) async throws(EtcdError) -> HashKVResponse { throw Self.unasked }
    func moveLeader(_ request: MoveLeaderRequest) async throws(EtcdError) -> MoveLeaderResponse { throw Self.unasked }
    func downgrade(_ request: DowngradeRequest) async throws(EtcdError) -> DowngradeResponse { throw Self.unasked }
    func snapshot(onChunk: @escaping @Sendable (SnapshotResponse) async throws -> Void) async throws { throw Self.unasked }
}
