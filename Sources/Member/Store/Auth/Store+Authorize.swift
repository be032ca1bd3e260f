package import EtcdWire

extension Store {
    /// Checks a request that is not an entry yet, or will not be one, against the current users, roles and ``TxnRules``.
    package func authorize(_ operation: InternalRaftRequest.Operation, by asker: RequestHeader) throws(StoreError) {
        try self.authorize(operation, asker, .current)
    }

    /// Whether somebody may do what root alone may.
    package func authorizeRootWork(by asker: RequestHeader) throws(StoreError) {
        if self.auth.isEnabled { try self.permitAdministration(asker) }
    }

    /// Checks that the caller is authenticated.
    package func authorizeUser(_ asker: RequestHeader) throws(StoreError) {
        if self.auth.isEnabled, asker.username.isEmpty { throw .userEmpty }
    }

    /// Checks that the caller may renew a lease, which takes write permission for all its keys.
    package func authorizeRenewal(ofLease id: Int64, by asker: RequestHeader) throws(StoreError) {
        try self.authorizeUser(asker)
        if self.auth.isEnabled { try self.permitPuts(onLease: id, asker) }
    }

    /// Checks that the caller may read the keys of one or more leases.
    /// - Parameter keys: Not evaluated for root.
    package func authorizeReading(leaseKeys keys: () -> [[UInt8]], by asker: RequestHeader) throws(StoreError) {
        try self.authorizeUser(asker)
        guard self.auth.isEnabled, self.auth.user(asker.username)?.isRoot != true else { return }
        for key in keys() { try self.permit(.read, key, [], asker) }
    }

    /// The keys that are attached to any lease.
    package var leasedKeys: [[UInt8]] {
        var keys: [[UInt8]] = []
        self.leases.forEach { _, lease in
            lease.keys.forEach { key, _ in
                keys.append(key.bytes)
                return true
            }
            return true
        }
        return keys
    }

    /// What stands in the header of an entry that a member proposes of its own accord.
    package var rootHeader: RequestHeader {
        self.auth.isEnabled ? RequestHeader(username: AuthState.root, authRevision: self.auth.revision) : RequestHeader()
    }

    /// The bcrypt hash that a user's password must have.
    package func passwordHash(of user: String) throws(StoreError) -> [UInt8] {
        guard self.auth.isEnabled else { throw .authNotEnabled }
        guard let user = self.auth.user(user) else { throw .authFailed }
        guard user.options?.noPassword != true else { throw .noPasswordUser }
        return user.password
    }

    /// Whether the user who proposed a request may make it: etcd checks that when it applies the entry, against users and
    /// roles as they are then.
    func authorize(
        _ operation: InternalRaftRequest.Operation, _ header: RequestHeader?, _ rules: TxnRules
    ) throws(StoreError) {
        guard self.auth.isEnabled else { return }
        let proposer = header ?? RequestHeader()
        switch operation {
        case .put(let request):
            try self.authorize(request, proposer)
        case .range(let request):
            try self.permit(.read, request.key, request.rangeEnd, proposer)
        case .deleteRange(let request):
            try self.authorize(request, proposer)
        case .txn(let request):
            try self.authorize(request, proposer, rules)
        case .leaseRevoke(let request):
            try self.permitPuts(onLease: request.id, proposer)
        case .authUserGet(let request):
            if request.name != proposer.username { try self.permitAdministration(proposer) }
        case .authRoleGet(let request):
            let isOwn = self.auth.user(proposer.username)?.roles.contains(request.role) == true
            if !isOwn { try self.permitAdministration(proposer) }
        case .authEnable, .authDisable, .authStatus, .authUserAdd, .authUserDelete, .authUserChangePassword,
            .authUserGrantRole, .authUserRevokeRole, .authUserList, .authRoleAdd, .authRoleDelete, .authRoleList,
            .authRoleGrantPermission, .authRoleRevokePermission:
            try self.permitAdministration(proposer)
        default: break
        }
    }

    /// Whether etcd before 3.4.27 and 3.5.10 refuses what this store, like later releases, carries out: a lease that has keys
    /// is revoked for root, whom those releases too ask for the newest revision of users and roles.
    package func isRefusedByOlderReleases(_ request: InternalRaftRequest) -> Bool {
        guard self.auth.isEnabled, case .leaseRevoke(let revoke) = request.operation,
            let lease = self.leases[revoke.id], lease.keys.first != nil
        else { return false }
        let proposer = request.header ?? RequestHeader()
        return self.auth.user(proposer.username)?.isRoot == true && proposer.authRevision < self.auth.revision
    }

    private func authorize(_ request: PutRequest, _ proposer: RequestHeader) throws(StoreError) {
        try self.permit(.write, request.key, [], proposer)
        // Who may not delete a lease's keys may not hang more on it.
        try self.permitPuts(onLease: request.lease, proposer)
        if request.prevKv { try self.permit(.read, request.key, [], proposer) }
    }

    private func authorize(_ request: DeleteRangeRequest, _ proposer: RequestHeader) throws(StoreError) {
        try self.permit(.write, request.key, request.rangeEnd, proposer)
        if request.prevKv { try self.permit(.read, request.key, request.rangeEnd, proposer) }
    }

    private func authorize(
        _ request: TxnRequest, _ proposer: RequestHeader, _ rules: TxnRules
    ) throws(StoreError) {
        for compare in request.compare { try self.permit(.read, compare.key, compare.rangeEnd, proposer) }
        for operation in request.success + request.failure {
            switch operation {
            case .range(let request): try self.permit(.read, request.key, request.rangeEnd, proposer)
            case .put(let request):
                if rules.contains(.putOptionPermissions) {
                    try self.authorize(request, proposer)
                } else {
                    try self.permit(.write, request.key, [], proposer)
                }
            case .deleteRange(let request): try self.authorize(request, proposer)
            case .txn(let request): if rules.contains(.nestedPermissions) { try self.authorize(request, proposer, rules) }
            }
        }
    }

    private func permit(
        _ wanted: Permission.PermissionType, _ key: [UInt8], _ rangeEnd: [UInt8], _ proposer: RequestHeader
    ) throws(StoreError) {
        guard proposer.authRevision != 0 else { throw .userEmpty }
        guard proposer.authRevision >= self.auth.revision else { throw .authOldRevision }
        guard let user = self.auth.user(proposer.username) else { throw .permissionDenied }
        guard !user.isRoot else { return }
        guard self.auth.permits(user, wanted, on: KeyRange(key: key, rangeEnd: rangeEnd)) else { throw .permissionDenied }
    }

    private func permitPuts(onLease id: Int64, _ proposer: RequestHeader) throws(StoreError) {
        guard id != 0, let lease = self.leases[id], self.auth.user(proposer.username)?.isRoot != true else { return }
        var refusal: StoreError?
        lease.keys.forEach { key, _ in
            do throws(StoreError) { try self.permit(.write, key.bytes, [], proposer) } catch { refusal = error }
            return refusal == nil
        }
        if let refusal { throw refusal }
    }

    private func permitAdministration(_ proposer: RequestHeader) throws(StoreError) {
        guard !proposer.username.isEmpty else { throw .userEmpty }
        guard let user = self.auth.user(proposer.username) else { throw .userNotFound }
        guard user.isRoot else { throw .permissionDenied }
    }
}
