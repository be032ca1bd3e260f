internal import EtcdWire

extension GRPCConnection: KeyValueClient {
    func range(_ request: RangeRequest) async throws(EtcdError) -> RangeResponse {
        try await self.call(Methods.range, request)
    }

    func put(_ request: PutRequest) async throws(EtcdError) -> PutResponse {
        try await self.call(Methods.put, request)
    }

    func deleteRange(_ request: DeleteRangeRequest) async throws(EtcdError) -> DeleteRangeResponse {
        try await self.call(Methods.deleteRange, request)
    }

    func txn(_ request: TxnRequest) async throws(EtcdError) -> TxnResponse {
        try await self.call(Methods.txn, request)
    }

    func compact(_ request: CompactionRequest) async throws(EtcdError) -> CompactionResponse {
        try await self.call(Methods.compact, request)
    }
}

extension GRPCConnection: WatchClient {
    func watch(
        _ request: WatchCreateRequest, onResponse: @escaping @Sendable (WatchResponse) async -> Void
    ) async throws(EtcdError) {
        do {
            try await self.stream(Methods.watch, .create(request), requiresLeader: true, staysOpen: true, refusal: self.refusal)
            { response in
                await onResponse(response)
                return !response.canceled
            }
        } catch {
            // Only the caller's own wish is told as `canceled`.
            guard error.code == .canceled, !Task.isCancelled else { throw error }
            throw EtcdError(.unavailable, error.message)
        }
    }
}

extension GRPCConnection {
    /// A watch is told in its first response that it needs a login. Whoever has none to give gets the response.
    private var refusal: @Sendable (WatchResponse) -> EtcdError? {
        guard self.hasLogin else { return { _ in nil } }
        return { response in
            guard response.canceled, response.created else { return nil }
            let error = EtcdError(watchCancelReason: response.cancelReason)
            return error.needsLogin || error.kind == .permissionDenied ? error : nil
        }
    }
}

extension GRPCConnection: LeaseClient {
    func leaseGrant(_ request: LeaseGrantRequest) async throws(EtcdError) -> LeaseGrantResponse {
        try await self.call(Methods.leaseGrant, request)
    }

    func leaseRevoke(_ request: LeaseRevokeRequest) async throws(EtcdError) -> LeaseRevokeResponse {
        try await self.call(Methods.leaseRevoke, request)
    }

    func leaseKeepAlive(_ request: LeaseKeepAliveRequest) async throws(EtcdError) -> LeaseKeepAliveResponse {
        try await self.call(Methods.leaseKeepAlive, request)
    }

    func leaseTimeToLive(_ request: LeaseTimeToLiveRequest) async throws(EtcdError) -> LeaseTimeToLiveResponse {
        try await self.call(Methods.leaseTimeToLive, request)
    }
}

extension GRPCConnection: ClusterClient {
    func memberList(_ request: MemberListRequest) async throws(EtcdError) -> MemberListResponse {
        try await self.call(Methods.memberList, request)
    }

    func memberAdd(_ request: MemberAddRequest) async throws(EtcdError) -> MemberAddResponse {
        try await self.call(Methods.memberAdd, request)
    }

    func memberRemove(_ request: MemberRemoveRequest) async throws(EtcdError) -> MemberRemoveResponse {
        try await self.call(Methods.memberRemove, request)
    }

    func memberUpdate(_ request: MemberUpdateRequest) async throws(EtcdError) -> MemberUpdateResponse {
        try await self.call(Methods.memberUpdate, request)
    }

    func memberPromote(_ request: MemberPromoteRequest) async throws(EtcdError) -> MemberPromoteResponse {
        try await self.call(Methods.memberPromote, request)
    }
}

extension GRPCConnection: MaintenanceClient {
    func status() async throws(EtcdError) -> StatusResponse {
        try await self.call(Methods.status, StatusRequest())
    }

    func alarm(_ request: AlarmRequest) async throws(EtcdError) -> AlarmResponse {
        try await self.call(Methods.alarm, request)
    }

    func defragment() async throws(EtcdError) -> DefragmentResponse {
        try await self.call(Methods.defragment, DefragmentRequest())
    }

    func hashKV(_ request: HashKVRequest) async throws(EtcdError) -> HashKVResponse {
        try await self.call(Methods.hashKV, request)
    }

    func moveLeader(_ request: MoveLeaderRequest) async throws(EtcdError) -> MoveLeaderResponse {
        try await self.call(Methods.moveLeader, request)
    }

    func downgrade(_ request: DowngradeRequest) async throws(EtcdError) -> DowngradeResponse {
        try await self.call(Methods.downgrade, request)
    }

    func snapshot(onChunk: @escaping @Sendable (SnapshotResponse) async throws -> Void) async throws {
        let outcome = SnapshotOutcome()
        do {
            try await self.stream(Methods.snapshot, SnapshotRequest()) { response in
                do {
                    try await onChunk(response)
                } catch {
                    outcome.consumerFailed(error)
                    return false
                }
                outcome.received(response)
                return true
            }
        } catch {
            throw outcome.consumerError ?? error
        }
        if let error = outcome.consumerError { throw error }
        guard outcome.isWhole else { throw EtcdError(.dataLoss, "the snapshot ended early") }
    }
}

extension GRPCConnection: AuthClient {
    func changeUsers(_ change: UserChange) async throws(EtcdError) {
        switch change {
        case .addUser(let name, let password):
            _ = try await self.call(Methods.userAdd, AuthUserAddRequest(name: name, password: password))
        case .deleteUser(let name): _ = try await self.call(Methods.userDelete, AuthUserDeleteRequest(name: name))
        case .addRole(let name): _ = try await self.call(Methods.roleAdd, AuthRoleAddRequest(name: name))
        case .grantRole(let role, let user):
            _ = try await self.call(Methods.userGrantRole, AuthUserGrantRoleRequest(user: user, role: role))
        case .changePassword(let name, let password):
            _ = try await self.call(
                Methods.userChangePassword, AuthUserChangePasswordRequest(name: name, password: password))
        case .enableAuthentication: _ = try await self.call(Methods.authEnable, AuthEnableRequest())
        }
    }

    func isAuthEnabled() async throws(EtcdError) -> Bool {
        do throws(EtcdError) {
            return try await self.call(Methods.authStatus, AuthStatusRequest()).enabled
        } catch {
            // It tells its users alone.
            if error.needsUser { return true }
            guard error.code == .unimplemented else { throw error }
        }
        // etcd 3.4 cannot be asked. To a login without a name, which no user can have, it says which of the two it is.
        do throws(EtcdError) {
            _ = try await self.call(Methods.authenticate, AuthenticateRequest())
            return true
        } catch {
            if error.needsUser { return true }
            guard error.code == .failedPrecondition else { throw error }
            return false
        }
    }
}

extension GRPCConnection: UserListReader {
    func userNames() async throws(EtcdError) -> [String] { try await self.call(Methods.userList, AuthUserListRequest()).users }
    func roleNames() async throws(EtcdError) -> [String] { try await self.call(Methods.roleList, AuthRoleListRequest()).roles }

    func roles(ofUser name: String) async throws(EtcdError) -> [String] {
        try await self.call(Methods.userGet, AuthUserGetRequest(name: name)).roles
    }

    func permissions(ofRole name: String) async throws(EtcdError) -> [Permission] {
        try await self.call(Methods.roleGet, AuthRoleGetRequest(role: name)).perm
    }

    func authStatus() async throws(EtcdError) -> AuthStatusResponse {
        try await self.call(Methods.authStatus, AuthStatusRequest())
    }
}
