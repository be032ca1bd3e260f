internal import EtcdWire
internal import Platform
package import Store

/// Who asks, and whether they may: as etcd finds it out. Nothing here is asked while authentication is off.
extension MemberCore {
    /// Who asks, as an entry's header says it: without a name for nobody.
    ///
    /// - Throws: For a token that is not good, or no more.
    mutating func asker(_ who: Credentials?) throws(StoreError) -> RequestHeader {
        guard self.store.isAuthEnabled, let who else { return RequestHeader() }
        if who === Credentials.ofMember { return self.store.rootHeader }
        let revision = self.store.authRevision
        if let token = who.token {
            if let verifier = self.tokenVerifier {
                guard let (user, revision) = verifier.read(token, now: self.now) else { throw .invalidAuthToken }
                return RequestHeader(username: user, authRevision: revision)
            }
            guard let user = self.tokens.user(of: token, at: self.uptime, lifetime: self.tokenLifetime) else {
                throw .invalidAuthToken
            }
            return RequestHeader(username: user, authRevision: revision)
        }
        // A certificate that nobody was asked for, and that no authority vouches for, says nothing.
        guard let name = who.commonName, self.configuration.clientSecurity.requiresCertificate else { return RequestHeader() }
        return RequestHeader(username: name, authRevision: revision)
    }

    private mutating func refusal(
        _ who: Credentials?, _ check: (borrowing Store, RequestHeader) throws(StoreError) -> Void
    ) -> StoreError? {
        guard self.store.isAuthEnabled else { return nil }
        do throws(StoreError) {
            let asker = try self.asker(who)
            try check(self.store, asker)
            return nil
        } catch {
            return error
        }
    }

    /// Why somebody may not do what root alone may; nil: they may. For what the core's owner does without it, as sending the
    /// database.
    package mutating func refusal(ofRootWork who: Credentials?) -> StoreError? { self.refusal(.rootForMaintenance, who) }

    /// Why a caller may not make a call at all; nil if it may. Permissions for keys are checked later.
    mutating func refusal(of request: ClientRequest, _ who: Credentials?) -> StoreError? { self.refusal(request.access, who) }

    private mutating func refusal(_ access: ClientRequest.Access, _ who: Credentials?) -> StoreError? {
        switch access {
        case .checkedByStore: return nil
        case .user: return self.refusal(who) { (store, asker) throws(StoreError) in try store.authorizeUser(asker) }
        case .root: return self.refusal(who) { (store, asker) throws(StoreError) in try store.authorizeRootWork(by: asker) }
        case .rootForMaintenance:
            let refusal = self.refusal(.root, who)
            return self.configuration.level < .v36 ? refusal?.ofMaintenance : refusal
        }
    }

    /// Why a caller may not renew a lease; nil if it may.
    mutating func refusal(ofRenewing lease: Int64, _ who: Credentials?) -> StoreError? {
        self.refusal(who) { (store, asker) throws(StoreError) in try store.authorizeRenewal(ofLease: lease, by: asker) }
    }

    /// Why a caller may not see the keys of a lease, which the leader may have sent; nil if it may.
    package mutating func refusal(ofTelling keys: [[UInt8]], to who: Credentials?) -> StoreError? {
        self.refusal(who) { (store, asker) throws(StoreError) in try store.authorizeReading(leaseKeys: { keys }, by: asker) }
    }

    /// Why somebody may not have a request answered from the store; nil: they may.
    mutating func refusal(ofReading request: ClientRequest, _ who: Credentials?) -> StoreError? {
        switch request {
        case .range(let range):
            self.refusal(who) { (store, asker) throws(StoreError) in try store.authorize(.range(range), by: asker) }
        case .txn(let txn):
            self.refusal(who) { (store, asker) throws(StoreError) in try store.authorize(.txn(txn), by: asker) }
        case .leaseTimeToLive(let ask) where ask.keys:
            self.refusal(ofTelling: self.store.leaseTimeToLive(ask, uptime: self.leaseTime).keys, to: who)
        case .leaseLeases:
            self.refusal(who) { (store, asker) throws(StoreError) in
                try store.authorizeReading(leaseKeys: { store.leasedKeys }, by: asker)
            }
        // These return no keys. There is no default, so that a new call must be listed.
        case .leaseTimeToLive, .memberList, .alarm, .status, .hash, .hashKV: nil
        // These are not answered from the store.
        case .put, .deleteRange, .compact, .leaseGrant, .leaseRevoke, .memberAdd, .memberRemove, .memberUpdate, .memberPromote,
            .defragment, .moveLeader, .downgrade, .auth:
            nil
        }
    }

    // MARK: Watches

    /// Refuses a watch of keys that the stream's client may not read.
    mutating func refusal(of request: WatchRequest, on stream: StreamID) -> WatchStreams.Message? {
        guard case .create(let create) = request, self.watches.isOpen(stream) else { return nil }
        let range = RangeRequest(key: create.key.isEmpty ? [0] : create.key, rangeEnd: create.rangeEnd)
        guard let error = self.refusal(ofReading: .range(range), self.watches.credentials(of: stream)) else { return nil }
        let reason = [.invalidAuthToken, .authOldRevision, .userEmpty].contains(error) ? error : .permissionDenied
        let response = WatchResponse(
            header: self.store.header, watchID: -1, created: true, canceled: true, cancelReason: reason.asGoPrintsIt)
        return WatchStreams.Message(stream: stream, response: response)
    }

    // MARK: Transactions

    /// Proposes a transaction, unless releases would disagree on it: see `checkBeforeProposal`. One that may be
    /// rejected waits for a linearizable read first, so that a lagging member does not reject it by outdated state.
    mutating func propose(_ caller: Caller, _ txn: TxnRequest, by who: Credentials?) {
        let isRestricted = self.store.isAuthEnabled || !self.store.alarms.isEmpty
        guard txn.readsAtRevision || isRestricted && (txn.hasInner || self.refusal(ofReading: .txn(txn), who) != nil) else {
            return self.propose(caller, .txn(txn), by: who)
        }
        if let error = self.invalid(.txn(txn)) { return self.effects.answers.append((caller, .failure(error))) }
        self.reads.add(.permission(caller, txn, who), until: self.uptime + self.requestTimeout)
    }

    /// Continues once this member has applied every change that any client has seen.
    mutating func proposeIfPermitted(_ caller: Caller, _ txn: TxnRequest, by who: Credentials?) {
        do throws(StoreError) {
            let asker = try self.asker(who)
            try self.store.checkBeforeProposal(txn, by: asker, putsFirst: self.configuration.level < .v36)
        } catch {
            return self.effects.answers.append((caller, .failure(error)))
        }
        self.propose(caller, .txn(txn), by: who)
        self.proposeBatch()
    }
}

extension TxnRequest {
    var hasInner: Bool {
        self.success.contains { if case .txn = $0 { true } else { false } }
            || self.failure.contains { if case .txn = $0 { true } else { false } }
    }

    /// Whether one of its own ranges names a revision.
    fileprivate var readsAtRevision: Bool {
        func reads(_ operation: RequestOp) -> Bool {
            if case .range(let range) = operation { range.revision != 0 } else { false }
        }
        return self.success.contains(where: reads) || self.failure.contains(where: reads)
    }
}

extension ClientRequest {
    /// Who may make a call while authentication is enabled.
    fileprivate enum Access {
        /// The store decides by the caller's roles, and rejects anonymous callers. Logging in is open to everybody.
        case checkedByStore
        /// Any authenticated user.
        case user
        case root
        /// Root. etcd 3.5 rejects others with the gRPC code `Unknown`.
        case rootForMaintenance
    }

    /// As in etcd 3.5.33, 3.6.14 and 3.7.1. There is no default, so that a new call must be listed.
    fileprivate var access: Access {
        switch self {
        case .range, .put, .deleteRange, .txn, .auth: .checkedByStore
        case .status, .memberList, .leaseGrant, .leaseRevoke, .leaseTimeToLive, .leaseLeases: .user
        case .alarm(let alarm): alarm.action == .get ? .user : .root
        case .compact, .memberAdd, .memberRemove, .memberUpdate, .memberPromote, .moveLeader, .downgrade: .root
        case .defragment, .hash, .hashKV: .rootForMaintenance
        }
    }
}

extension StoreError {
    /// What a watch's client finds in the reason, by which clientv3 knows the error again.
    fileprivate var asGoPrintsIt: String {
        let name =
            switch self.code {
            case 3: "InvalidArgument"
            case 7: "PermissionDenied"
            case 16: "Unauthenticated"
            default: "Unknown"
            }
        return "rpc error: code = \(name) desc = \(self.message)"
    }
}

extension StoreError {
    /// As etcd's Maintenance service tells it: in the words of its auth store, for which gRPC has no code.
    var ofMaintenance: StoreError {
        let words: String
        switch self {
        case .permissionDenied: words = "permission denied"
        case .userEmpty: words = "user name is empty"
        case .userNotFound: words = "user not found"
        case .invalidAuthToken: words = "invalid auth token"
        case .authOldRevision: words = "revision in header is old"
        default: return self
        }
        return StoreError(code: 2, message: "auth: \(words)")
    }
}
