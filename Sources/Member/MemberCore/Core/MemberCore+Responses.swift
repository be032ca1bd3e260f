package import EtcdWire
internal import Platform
internal import Raft
package import Store

extension MemberCore {
    package var isLearner: Bool { self.raft.confState.learners.contains(self.identity.memberID) }

    /// Answers what is read here and now, if whoever asks may know it.
    mutating func response(to request: ClientRequest, _ who: Credentials?) -> Response {
        if self.store.isAuthEnabled, let error = self.refusal(ofReading: request, who) { return .failure(error) }
        // One key is quick. Others may take long, and all wait for them.
        guard request.readsMany, let clock = self.clock else { return self.response(to: request) }
        let begin = clock.uptime()
        defer { if clock.uptime() - begin > .milliseconds(100) { self.counts.slowApplies += 1 } }
        return self.response(to: request)
    }

    /// Answers what is read here and now.
    private mutating func response(to request: ClientRequest) -> Response {
        do throws(StoreError) {
            switch request {
            case .range(let range):
                self.counts.ranges += 1
                switch try self.store.range(range, committed: self.files.committedRevision) {
                case .response(let response): return .success(.range(self.withTerm(response)))
                case .long(var range):
                    range.header.raftTerm = self.raft.term
                    return .success(.longRange(range, try self.files.backend.snapshot()))
                }
            case .txn(let txn):
                var reads = ResponseReads(.deferringLongRanges(committed: self.files.committedRevision))
                var response = try self.store.readTxn(txn, reads: &reads)
                response.header.raftTerm = self.raft.term
                return .success(try self.response(response, reads))
            case .leaseTimeToLive(let request):
                return .success(.other(self.store.leaseTimeToLive(request, uptime: self.leaseTime)))
            case .leaseLeases: return .success(.other(self.store.leaseLeases()))
            case .memberList: return .success(.other(MembersResponse(header: self.memberHeader, members: self.memberList)))
            case .alarm(let request):
                let alarms = self.store.alarms.filter {
                    (request.memberID == 0 || $0.memberID == request.memberID)
                        && (request.alarm == .none || $0.alarm == request.alarm)
                }
                return .success(.other(AlarmResponse(header: self.header, alarms: alarms)))
            case .status: return .success(.other(self.status()))
            case .hashKV(let request):
                return .success(.other(try self.store.hashKV(request).said(by: self.configuration.level)))
            case .hash: return .success(.other(HashResponse(header: self.header, hash: try self.store.hash())))
            default: return .failure(.unknownRequest)
            }
        } catch {
            if error.isFatal { self.failure = MemberError(.disk, error.message) }
            return .failure(error)
        }
    }

    /// A transaction's response, with a snapshot of the database if some of its ranges are still to be read.
    func response(_ response: TxnResponse, _ reads: ResponseReads) throws(StoreError) -> ClientResponse {
        guard let txn = reads.longTxn(response) else { return .txn(response) }
        return .longTxn(txn, try self.files.backend.snapshot())
    }

    /// What metrics tell of this member; its server knows the rest.
    package var stats: MemberStats {
        var stats = MemberStats()
        stats.level = self.configuration.level
        stats.features = self.configuration.features
        stats.members = self.store.members.map(\.id)
        stats.removedMembers = self.store.removedMembers
        stats.memberID = self.identity.memberID
        stats.leader = self.leader
        stats.isLearner = self.isLearner
        stats.committed = self.raft.committed
        stats.applied = self.store.appliedIndex
        stats.pending = self.proposals.count
        stats.counts = self.counts
        stats.clusterVersion = self.store.clusterVersion
        stats.quotaBytes = self.files.quotaBytes
        stats.databaseBytes = self.files.sizeBytes
        stats.databaseBytesInUse = self.files.inUseBytes
        stats.store = self.store.counts
        stats.alarms = self.store.alarms
        stats.revision = self.store.revision
        stats.compactRevision = self.store.compactRevision
        stats.watches = self.store.watchCount
        stats.slowWatches = self.store.slowWatchCount
        stats.waitingWatches = self.store.waitingWatchCount
        return stats
    }

    private func withTerm(_ response: RangeResponse) -> RangeResponse {
        var response = response
        response.header.raftTerm = self.raft.term
        return response
    }

    package var header: ResponseHeader {
        var header = self.store.header
        header.raftTerm = self.raft.term
        return header
    }

    /// Of answers about members, which say nothing of keys.
    private var memberHeader: ResponseHeader {
        var header = self.header
        header.revision = 0
        return header
    }

    private var memberList: [Member] { self.store.members.map(Member.init) }

    package func status() -> StatusResponse {
        var errors = self.leader == 0 ? ["etcdserver: no leader"] : []
        // The protobuf library of etcd before 3.7 prints a trailing space.
        let end = self.configuration.level < .v37 ? " " : ""
        errors += self.store.alarms.map { "memberID:\($0.memberID) alarm:\($0.alarm.protobufName)\(end)" }
        var status = StatusResponse(
            header: self.header, version: self.configuration.level.server, dbSize: self.files.sizeBytes, leader: self.leader,
            raftIndex: self.raft.committed, raftTerm: self.raft.term, raftAppliedIndex: self.store.appliedIndex,
            errors: errors, dbSizeInUse: self.files.inUseBytes, isLearner: self.isLearner)
        self.addLevel(to: &status)
        return status
    }

    /// What the proposer of an entry is told, now that it is applied.
    func response(to kind: Proposals.Kind, _ result: Store.ApplyResult) -> Response {
        switch (kind, result) {
        case (_, .failure(let error)): return .failure(error)
        case (.rootRole, .success(.auth(.roleGet(var response)))):
            response.perm = [Permission(permType: .readWrite, key: [], rangeEnd: [0])]
            return .success(.other(response))
        case (.request, _), (.login, _), (.rootRole, _): return Response(result)
        case (.downgrade, _): return .success(.other(self.downgradeResponse))
        case (.members, _): return .success(.other(MembersResponse(header: self.memberHeader, members: self.memberList)))
        case (.memberAdd(let id), _):
            let members = self.memberList
            return .success(
                .other(MemberAddResponse(header: self.memberHeader, member: members.first { $0.id == id }, members: members)))
        }
    }
}

extension ClientRequest {
    fileprivate var readsMany: Bool {
        switch self {
        case .range(let range): !range.rangeEnd.isEmpty
        case .txn: true
        default: false
        }
    }
}

extension Member {
    package init(_ member: ClusterMember) {
        self.init(
            id: member.id, name: member.name, peerURLs: member.peerURLs, clientURLs: member.clientURLs,
            isLearner: member.isLearner)
    }
}
