internal import EtcdWire
internal import Store

/// A write that seems to exceed the quota, and waits until the member knows whether it does.
struct QuotaCheck {
    let caller: MemberCore.Caller
    let operation: InternalRaftRequest.Operation
    let kind: Proposals.Kind
    let header: RequestHeader
    let deadline: Duration
    /// The ``MemberFiles/syncCount`` at which the pages that compactions have freed are known. Nil before they are committed.
    var sync: Int?
}

/// The database quota and its `NOSPACE` alarm.
///
/// The alarm stops writes on all members, so it must not follow from one member's history. A member that joins or catches up
/// replays writes that the cluster has compacted since, but not the defragmentations, which are not in the log. Therefore:
/// - only pages in use count, not the size of the file;
/// - before it raises the alarm, a member catches up with the leader, finishes its compactions and any ``FreePageRecovery``,
///   and syncs its database.
///
/// A compaction can still leave pages half empty that a defragmentation would pack. That matters only if a full database's whole
/// history is still in the leader's log, which keeps about 100 MB; otherwise the member is sent the leader's database.
extension MemberCore {
    /// Whether the operation adds data that does not fit, as of the last commit of the database. Deletions always fit.
    func exceedsQuota(_ operation: InternalRaftRequest.Operation) -> Bool {
        let cost = operation.quotaCost
        return cost > 0 && self.files.inUseBytes + Int64(cost) > self.files.quotaBytes
    }

    private var hasNoSpaceAlarm: Bool { self.store.alarms.contains { $0.alarm == .noSpace } }

    mutating func beginQuotaCheck(
        _ caller: Caller, _ operation: InternalRaftRequest.Operation, _ kind: Proposals.Kind, _ header: RequestHeader
    ) {
        guard !self.hasNoSpaceAlarm else { return self.effects.answers.append((caller, .failure(.noSpace))) }
        let deadline = self.uptime + self.requestTimeout
        let check = QuotaCheck(caller: caller, operation: operation, kind: kind, header: header, deadline: deadline)
        self.reads.add(.quota(check), until: deadline)
    }

    /// Continues the checks for which the member has caught up. The next turn proposes the writes or the alarm.
    mutating func continueQuotaChecks() throws(MemberError) {
        guard !self.quotaChecks.isEmpty else { return }
        if !self.store.isCompacting, self.files.knowsFreePages, self.quotaChecks.last?.sync == nil {
            let sync = try self.files.commit(self.store, uptime: self.uptime)
            for index in self.quotaChecks.indices where self.quotaChecks[index].sync == nil {
                self.quotaChecks[index].sync = sync
            }
        }
        var (checks, isFull) = ([QuotaCheck](), false)
        swap(&checks, &self.quotaChecks)
        for check in checks {
            if !self.exceedsQuota(check.operation) {
                self.submit(check.caller, check.operation, check.kind, check.header)
            } else if let sync = check.sync, sync <= self.files.syncCount {
                isFull = true
                self.effects.answers.append((check.caller, .failure(.noSpace)))
            } else if check.deadline <= self.uptime {
                self.effects.answers.append((check.caller, .failure(.timedOut)))
            } else {
                self.quotaChecks.append(check)
            }
        }
        guard isFull, !self.hasNoSpaceAlarm else { return }
        self.propose(.alarm(AlarmRequest(action: .activate, memberID: self.identity.memberID, alarm: .noSpace)))
    }
}

extension InternalRaftRequest.Operation {
    /// The bytes that etcd expects the operation to add to the database.
    fileprivate var quotaCost: Int {
        switch self {
        case .put(let put): put.quotaCost
        case .txn(let txn): txn.quotaCost
        case .leaseGrant: 64
        default: 0
        }
    }
}

extension PutRequest {
    fileprivate var quotaCost: Int { self.key.count + self.value.count + 256 }
}

extension TxnRequest {
    fileprivate var quotaCost: Int {
        func cost(_ operations: [RequestOp]) -> Int {
            operations.reduce(0) { sum, operation in
                switch operation {
                case .put(let put): sum + put.quotaCost
                case .txn(let nested): sum + nested.quotaCost
                case .range, .deleteRange: sum
                }
            }
        }
        return max(cost(self.success), cost(self.failure))
    }
}
