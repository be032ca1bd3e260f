internal import EtcdWire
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
    package mutating func refusal(ofRootWork who: Credentials?) -> StoreError? {
        let refusal = self.refusal(who) { (store, asker) throws(StoreError) in try store.authorizeRootWork(by: asker) }
        return self.configuration.level < .v36 ? refusal?.ofMaintenance : refusal
    }

    /// Why somebody may not make a call that is root's alone, or that since 3.6 only users make; nil: they may.
    mutating func refusal(of request: ClientRequest, _ who: Credentials?) -> StoreError? {
        let isNewer = self.configuration.level >= .v36
        if isNewer, request.isOfUsers {
            return self.refusal(who) { (_, asker) throws(StoreError) in if asker.username.isEmpty { throw .userEmpty } }
        }
        guard request.isRootWork || isNewer && request.isCompaction else { return nil }
        let refusal = self.refusal(who) { (store, asker) throws(StoreError) in try store.authorizeRootWork(by: asker) }
        return request.isMembership || isNewer ? refusal : refusal?.ofMaintenance
    }

    /// Why somebody may not hear the keys of a lease, which another member may have told; nil: they may.
    package mutating func refusal(ofTelling keys: [[UInt8]], to who: Credentials?) -> StoreError? {
        self.refusal(who) { (store, asker) throws(StoreError) in
            guard asker.authRevision != 0 else { throw .userEmpty }
            for key in keys { try store.authorize(.range(RangeRequest(key: key)), by: asker) }
        }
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
        // These return no keys. There is no default, so that a new call must be listed.
        case .leaseTimeToLive, .leaseLeases, .memberList, .alarm, .status, .hash, .hashKV: nil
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

    /// Proposes a transaction. Members apply it as etcd's older releases do, or they would not hold the same: those look at no
    /// permissions for transactions within it, for the lease that a put names, and for the former value that it asks for. So
    /// these are looked at here.
    mutating func propose(_ caller: Caller, _ txn: TxnRequest, by who: Credentials?) {
        guard self.store.isAuthEnabled, txn.exceedsEntryChecks else { return self.propose(caller, .txn(txn), by: who) }
        // An entry that was checked against old permissions is refused, if it is asked for any.
        if !txn.hasInner, self.refusal(ofReading: .txn(txn), who) == nil {
            return self.propose(caller, .txn(txn), by: who)
        }
        self.reads.add(.permission(caller, txn, who), until: self.uptime + self.requestTimeout)
    }

    /// Goes on, now that this member has all permissions that anybody was told of.
    mutating func proposeIfPermitted(_ caller: Caller, _ txn: TxnRequest, by who: Credentials?) {
        if let error = self.refusal(ofReading: .txn(txn), who) {
            return self.effects.answers.append((caller, .failure(error)))
        }
        self.propose(caller, .txn(txn), by: who)
        self.proposeBatch()
    }
}

extension TxnRequest {
    var hasInner: Bool {
        (self.success + self.failure).contains { if case .txn = $0 { true } else { false } }
    }

    /// Whether it does what ``Store/Options/checksAllOfTxn`` tells of.
    fileprivate var exceedsEntryChecks: Bool {
        (self.success + self.failure).contains { operation in
            switch operation {
            case .put(let put): put.lease != 0 || put.prevKv
            case .txn: true
            case .range, .deleteRange: false
            }
        }
    }
}

extension ClientRequest {
    /// Whether root alone may ask for it.
    fileprivate var isMembership: Bool {
        switch self {
        case .memberAdd, .memberRemove, .memberUpdate, .memberPromote: true
        default: false
        }
    }

    /// Root alone may ask for it since 3.6: it takes history from everybody.
    fileprivate var isCompaction: Bool { if case .compact = self { true } else { false } }

    /// Whether since 3.6 any user may ask for it, and nobody else.
    fileprivate var isOfUsers: Bool {
        switch self {
        case .status, .memberList, .leaseGrant, .leaseRevoke, .leaseTimeToLive: true
        case .alarm(let alarm): alarm.action == .get
        default: false
        }
    }

    var isRootWork: Bool {
        switch self {
        case .memberAdd, .memberRemove, .memberUpdate, .memberPromote, .defragment, .hash, .hashKV, .moveLeader, .downgrade:
            true
        case .alarm(let alarm): alarm.action != .get
        case .range, .put, .deleteRange, .txn, .compact, .leaseGrant, .leaseRevoke, .leaseTimeToLive, .leaseLeases, .memberList,
            .status, .auth:
            false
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
