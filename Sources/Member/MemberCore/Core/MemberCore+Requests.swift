internal import EtcdWire
internal import Platform
internal import Raft
package import Store

extension MemberCore {
    /// How long a request may take: etcd's 5 s for a slow disk, and two elections.
    package var requestTimeout: Duration { .seconds(5) + self.configuration.electionTimeout * 2 }

    mutating func handle(_ event: Event) {
        if self.store.isAuthEnabled, self.postpone(event, until: self.uptime + self.configuration.electionTimeout) { return }
        self.carryOut(event)
    }

    mutating func carryOut(_ event: Event) {
        switch event {
        case .call(let caller, let request, let who): self.handle(caller, request, who)
        case .probe(let caller, let isSerializable):
            let range = RangeRequest(key: [0], limit: 1, serializable: isSerializable, keysOnly: true)
            self.read(caller, .range(range), isLocal: isSerializable, .ofMember)
        case .watchOpened(let stream, let who): self.watches.open(stream, who)
        case .watch(let stream, let request):
            if self.store.isAuthEnabled, let refusal = self.refusal(of: request, on: stream) {
                return self.effects.watches.append(refusal)
            }
            var messages: [WatchStreams.Message] = []
            self.withWatches { watches, store in messages = watches.receive(request, on: stream, &store) }
            self.effects.watches += messages
        case .watchClosed(let stream):
            if !self.pendingAuth.isEmpty { self.pendingAuth.remove(stream) }
            self.withWatches { $0.close(stream, &$1) }
        case .watchPaused(let stream): self.withWatches { $0.pause(stream, &$1) }
        case .watchResumed(let stream): self.withWatches { $0.resume(stream, &$1) }
        case .keepAlive(let stream, let request, let who):
            if let error = self.refusal(ofRenewing: request.id, who) {
                return self.effects.keepAlives.append((stream, .failure(error)))
            }
            if !self.isLeader, self.leader != 0 { return self.effects.forwards.append(.keepAlive(stream, request)) }
            // The response waits for this member's WAL, and followers can commit a revocation without it.
            let (arrival, leaseTime) = (self.previousLeaseTime, self.leaseTime)
            self.withStore { $0.extendLease(request.id, arrival: arrival, uptime: leaseTime) }
            self.reads.add(.keepAlive(stream, request), until: self.uptime + self.requestTimeout)
        case .passwordChecked(let check, let isRight): self.continueLogin(check, isRight: isRight)
        case .message(let message): self.step(message)
        case .unreachable(let id): self.raft.reportUnreachable(id)
        case .disconnected(let id):
            self.contacts.end(id)
            self.disconnected(id)
        case .contact(let id, let isThere):
            if isThere { self.contacts.begin(id, at: self.uptime) } else { self.contacts.end(id) }
        case .resign(let caller): self.resign(caller)
        case .snapshotSent(let id, let succeeded):
            if !succeeded { self.catchingUp.end(id) }
            self.raft.reportSnapshot(id, succeeded: succeeded)
        case .versions(let versions):
            self.recordReleases(versions)
            self.agreeOnVersion(versions)
        case .defragmented(let result): self.defragmentationResult = result.map { $0 }
        case .logWritten(let number): self.files.log.durableNumber = max(self.files.log.durableNumber, number)
        case .databaseSynced: self.hasSynced = true
        case .freePagesFound(let found): self.files.backend.add(found)
        case .diskFailed(let error): self.failure = error
        }
    }

    /// What is refused came from a peer that is wrong, or from a stranger; it does no harm, and nobody is told.
    private mutating func step(_ message: RaftMessage) {
        if message.kind == .snapshot, !self.canInstall(message) { return }
        guard message.to == self.identity.memberID else { return }
        if message.kind == .heartbeatResponse || message.kind == .appendResponse || message.kind == .voteResponse {
            self.contacts.recordResponse(from: message.from, at: self.uptime)
        }
        if message.kind == .append, !message.entries.isEmpty, self.isBacklogged { return }
        if message.kind == .proposal, self.holdsProposals {
            return self.postponed.add(message, until: self.uptime + self.requestTimeout)
        }
        do throws(RaftRefusal) { try self.raft.step(message) } catch {
            if message.kind == .proposal {
                return self.postpone(message, error, until: self.uptime + self.requestTimeout)
            }
            guard case .lostLog = error.reason, self.raft.confState.voters.contains(message.from) else { return }
            self.failure = .lostData(self.configuration, self.identity.memberID, "\(error)")
        }
    }

    /// Whether a leader's state can take the place of this member's: raft goes over to it at once, and there is no way back.
    private func canInstall(_ message: RaftMessage) -> Bool {
        guard let metadata = message.snapshot?.metadata else { return false }
        let hasDatabase = self.files.recordReceived(metadata.index)
        // One that is out of date is answered and not installed.
        return metadata.index <= self.raft.committed || metadata.confState.voters.contains(message.from) && hasDatabase
    }

    private mutating func respond(_ caller: Caller, _ response: Response) {
        self.effects.answers.append((caller, response))
    }

    private mutating func handle(_ caller: Caller, _ request: ClientRequest, _ who: Credentials?) {
        if self.isLearner, !request.isServedByLearner {
            return self.respond(caller, .failure(.notSupportedForLearner(self.configuration.level)))
        }
        if self.store.isAuthEnabled {
            // As in etcd the URLs of a new member are looked at before who asks is.
            if case .memberAdd(let add) = request, !add.hasValidURLs { return self.respond(caller, .failure(.badPeerURLs)) }
            if let error = self.refusal(of: request, who) { return self.respond(caller, .failure(error)) }
        }
        switch request {
        case .range(let range):
            if let error = self.invalid(.range(range)) { return self.respond(caller, .failure(error)) }
            self.read(caller, request, isLocal: range.serializable, who)
        case .txn(let txn) where Store.isReadOnly(txn):
            if let error = self.invalid(.txn(txn)) { return self.respond(caller, .failure(error)) }
            self.read(caller, request, isLocal: txn.isSerializable, who)
        case .put(let put): self.propose(caller, .put(put), by: who)
        case .deleteRange(let delete): self.propose(caller, .deleteRange(delete), by: who)
        case .txn(let txn): self.propose(caller, txn, by: who)
        case .compact(let compaction): self.propose(caller, .compaction(compaction), by: who)
        case .leaseGrant(var grant):
            if grant.id == 0 { grant.id = self.freeLeaseID() }
            self.propose(caller, .leaseGrant(grant), by: who)
        case .leaseRevoke(let revoke): self.propose(caller, .leaseRevoke(revoke), by: who)
        case .alarm(let alarm) where alarm.action != .get: self.propose(caller, .alarm(alarm), by: who)
        case .memberList(let list): self.read(caller, request, isLocal: !list.linearizable, who)
        case .leaseTimeToLive(let ask):
            // The leader alone knows when a lease was last renewed.
            if self.isLeader { return self.read(caller, request, isLocal: false, who) }
            self.forward(.timeToLive(caller, ask, who), caller)
        case .memberAdd(let add): self.addMember(caller, add)
        case .memberRemove(let remove): self.removeMember(caller, remove.id)
        case .memberUpdate(let update): self.updateMember(caller, update)
        case .memberPromote(let promote): self.promoteMember(caller, promote.id, by: who)
        case .moveLeader(let move): self.moveLeader(caller, to: move.targetID)
        case .downgrade(let downgrade): self.requestDowngrade(caller, downgrade)
        case .defragment: self.defragment(caller)
        // Since 3.7 a client may ask whether it has to log in. A token that it sends must still be valid.
        case .auth(.status) where self.configuration.level >= .v37:
            do throws(StoreError) { _ = try self.asker(who) } catch { return self.respond(caller, .failure(error)) }
            self.propose(caller, .authStatus(AuthStatusRequest()), by: .ofMember)
        case .auth(.roleGet(let get)) where get.role == "root" && self.configuration.level >= .v36:
            self.propose(caller, .authRoleGet(get), .rootRole, by: who)
        case .auth(let call):
            if let operation = call.operation { return self.propose(caller, operation, by: who) }
            self.reads.add(.call(caller, request, nil), until: self.uptime + self.requestTimeout)
        case .alarm, .status, .hash, .hashKV, .leaseLeases: self.respond(caller, self.response(to: request, who))
        }
    }

    func invalid(_ operation: InternalRaftRequest.Operation) -> StoreError? {
        do throws(StoreError) {
            try self.store.validate(operation)
            return nil
        } catch {
            return error
        }
    }

    mutating func forward(_ forward: Forward, _ caller: Caller) {
        guard self.leader != 0 else { return self.respond(caller, .failure(.noLeader)) }
        self.effects.forwards.append(forward)
    }

    private mutating func read(_ caller: Caller, _ request: ClientRequest, isLocal: Bool, _ who: Credentials?) {
        if isLocal { return self.respond(caller, self.response(to: request, who)) }
        if planted(.readsLocally) { return self.respond(caller, self.response(to: request, who)) }
        self.reads.add(.call(caller, request, who), until: self.uptime + self.requestTimeout)
    }

    // MARK: Proposals

    mutating func propose(
        _ caller: Caller, _ operation: InternalRaftRequest.Operation, _ kind: Proposals.Kind = .request,
        by who: Credentials? = nil
    ) {
        var header = RequestHeader()
        if self.store.isAuthEnabled {
            // As in etcd keys are looked at before who asks is.
            if operation.isOfKeys, let error = self.invalid(operation) { return self.respond(caller, .failure(error)) }
            do throws(StoreError) {
                header = try self.asker(who)
                // What nobody may do raises no alarm of a full database either.
                var isGrant = false
                // As in etcd a permission is looked at once its giver is known to be one who may.
                if case .authRoleGrantPermission = operation { isGrant = true }
                if header.authRevision == 0 || isGrant { try self.store.authorize(operation, by: header) }
            } catch {
                return self.respond(caller, .failure(error))
            }
        }
        guard self.exceedsQuota(operation) else { return self.submit(caller, operation, kind, header) }
        self.beginQuotaCheck(caller, operation, kind, header)
    }

    /// Adds a client's request to this turn's proposals. Its user and the quota have been checked.
    mutating func submit(
        _ caller: Caller, _ operation: InternalRaftRequest.Operation, _ kind: Proposals.Kind, _ header: RequestHeader
    ) {
        if let error = self.invalid(operation) { return self.respond(caller, .failure(error)) }
        var header = header
        let id = self.proposals.add(caller, kind, until: self.uptime + self.requestTimeout)
        header.id = id
        InternalRaftRequest(operation: operation, header: header).encode(into: &self.writer)
        let data = self.writer.take()
        guard data.count <= self.configuration.maximumRequestBytes else {
            _ = self.proposals.remove(id)
            return self.respond(caller, .failure(.requestTooLarge))
        }
        self.batch.append(data)
    }

    /// Proposes what nobody waits for.
    mutating func propose(_ operation: InternalRaftRequest.Operation) {
        var header = self.store.rootHeader
        header.id = self.proposals.makeID()
        self.ownBatch.append(InternalRaftRequest(operation: operation, header: header).encoded())
    }

    private mutating func freeLeaseID() -> Int64 {
        // Ids of a member never repeat, so neither do these.
        Int64(bitPattern: self.proposals.makeID() & UInt64(Int64.max))
    }

    /// As the leader: ends the leases whose time is over. A proposal may be lost, as while leadership is handed over: it is
    /// made again, after as long as etcd waits (its `defaultExpiredleaseRetryInterval`).
    mutating func revokeExpired() {
        for lease in self.store.expiredLeases(uptime: self.leaseTime, limit: 500) {
            let last = self.revoking[lease]
            if let last, last > self.uptime { continue }
            if last == nil { self.counts.expiredLeases += 1 }
            self.revoking[lease] = self.uptime + .seconds(3)
            self.propose(.leaseRevoke(LeaseRevokeRequest(id: lease)))
        }
    }

    // MARK: Reads

    mutating func requestReadIndex() {
        guard self.leader != 0, let context = self.reads.question(at: self.uptime) else { return }
        self.raft.readIndex(context: context)
    }

    mutating func respondToReads() {
        for read in self.reads.removeConfirmed(applied: self.store.appliedIndex) {
            switch read {
            case .call(let caller, .downgrade(let request), _): self.downgrade(caller, request)
            case .call(let caller, .auth(.authenticate(let request)), _): self.beginLogin(caller, request)
            // A member that lost the leadership meanwhile no longer sees renewals.
            case .call(let caller, .leaseTimeToLive(let request), let who) where !self.isLeader:
                self.forward(.timeToLive(caller, request, who), caller)
            case .call(let caller, let request, let who): self.respond(caller, self.response(to: request, who))
            case .permission(let caller, let txn, let who): self.proposeIfPermitted(caller, txn, by: who)
            case .quota(let check): self.quotaChecks.append(check)
            case .rejoin: self.rejoining = .done
            case .keepAlive(let stream, let request):
                let (answer, uptime) = (self.isLeader, self.leaseTime)
                guard answer else {
                    self.refuse(read, .notLeader)
                    continue
                }
                if self.forgetCheckpoint(stream, request) { continue }
                let response = self.withStore { $0.leaseKeepAlive(request, uptime: uptime) }
                self.effects.keepAlives.append((stream, .success(response)))
            }
        }
    }

    mutating func refuse(_ read: Reads.Read, _ error: StoreError) {
        switch read {
        case .call(let caller, _, _), .permission(let caller, _, _): self.respond(caller, .failure(error))
        case .quota(let check): self.respond(check.caller, .failure(error))
        case .rejoin: self.rejoining = .due
        case .keepAlive(let stream, _): self.effects.keepAlives.append((stream, .failure(error)))
        }
    }
}

extension ClientRequest {
    fileprivate var isServedByLearner: Bool {
        switch self {
        case .range(let range): range.serializable
        case .status: true
        default: false
        }
    }
}

extension EntryContent {
    /// Whether the entry may change who is in the cluster, or what all of them can do.
    var changesMembers: Bool {
        switch self {
        case .nothing: false
        case .confChange, .confChangeV2, .v2: true
        case .request(let request):
            switch request.operation {
            case .clusterVersionSet, .clusterMemberAttrSet, .downgradeInfoSet: true
            default: false
            }
        }
    }

    /// Whether the entry is a compaction that is done only once its rows are gone.
    var isPhysicalCompaction: Bool {
        guard case .request(let request) = self, case .compaction(let compaction) = request.operation else { return false }
        return compaction.physical
    }

    /// Under which whoever proposed the entry waits for it; 0 when nobody does.
    var waiterID: UInt64 {
        switch self {
        case .nothing, .confChangeV2: 0
        case .request(let request): request.id != 0 ? request.id : request.header?.id ?? 0
        case .v2(let request): request.id
        case .confChange(let change): change.id
        }
    }
}

extension TxnRequest {
    /// Whether every range may be answered from what this member has.
    fileprivate var isSerializable: Bool {
        (self.success + self.failure).allSatisfy { operation in
            switch operation {
            case .range(let range): range.serializable
            case .txn(let txn): txn.isSerializable
            case .put, .deleteRange: false
            }
        }
    }
}

extension StoreError {
    private static func unavailable(_ message: String) -> StoreError {
        StoreError(code: 14, message: "etcdserver: \(message)")
    }

    package static let timedOut = Self.unavailable("request timed out")
    package static let stopped = Self.unavailable("server stopped")
    package static let noLeader = Self.unavailable("no leader")
    static let unhealthy = Self.unavailable("unhealthy cluster")
    /// Up to 3.5 clients were told to try again, which is of no use.
    static func notSupportedForLearner(_ level: MemberLevel) -> StoreError {
        StoreError(code: level < .v36 ? 14 : 9, message: "etcdserver: rpc not supported for learner")
    }
    static let notLeader = StoreError(code: 9, message: "etcdserver: not leader")
    static let badLeaderTransferee = StoreError(code: 9, message: "etcdserver: bad leader transferee")
    /// etcd has no code of its own for it.
    static let leaderMoveTimedOut = StoreError(
        code: 2, message: "etcdserver: request timed out, leader transfer took too long")
    package static let learnerNotReady = StoreError(
        code: 9, message: "etcdserver: can only promote a learner member which is in sync with leader")
    static let badPeerURLs = StoreError(code: 3, message: "etcdserver: given member URLs are invalid")
}

extension InternalRaftRequest.Operation {
    fileprivate var isOfKeys: Bool {
        switch self {
        case .put, .deleteRange, .txn: true
        default: false
        }
    }
}
