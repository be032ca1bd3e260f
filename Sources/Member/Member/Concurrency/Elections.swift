internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import Synchronization

/// etcd's service v3electionpb.Election.
///
/// Source: etcd's `server/etcdserver/api/v3election` and `client/v3/concurrency/election.go`.
struct Elections: Sendable {
    let calls: InProcessClient

    /// Waits until the lease's key is the first. As with etcd, a candidate whose lease ended meanwhile is told of its election
    /// too, and hears that it does not lead when it proclaims something.
    func campaign(_ request: CampaignRequest, as who: Credentials?) async throws(GRPCStatus) -> CampaignResponse {
        let lease = try await self.calls.lease(request.lease, as: who)
        let queue = KeyQueue(self.calls, as: who, name: request.name)
        var leader = LeaderKey(name: request.name, key: queue.key(lease), lease: lease)
        // Were it cancelled, nobody would know whether the key is there.
        let txn = try await uncancelled { [key = leader.key] () async throws(GRPCStatus) in
            try await self.calls.txn(
                if: key, createdAt: 0, then: [.put(PutRequest(key: key, value: request.value, lease: lease))],
                else: [.range(RangeRequest(key: key))], as: who)
        }
        leader.rev = txn.header.revision
        if !txn.succeeded, let own = txn.kvs(0).first {
            leader.rev = own.createRevision
            if own.value != request.value { try await self.proclaimOrResign(request.value, leader, who) }
        }
        do throws(GRPCStatus) { try await queue.wait(forAllUpTo: leader.rev - 1) } catch {
            // Who is still there keeps the place, and may ask again.
            if Task.isCancelled { await self.leave(leader, who) }
            throw error
        }
        return CampaignResponse(header: txn.header, leader: leader)
    }

    private func proclaimOrResign(_ value: [UInt8], _ leader: LeaderKey, _ who: Credentials?) async throws(GRPCStatus) {
        do throws(GRPCStatus) { _ = try await self.proclaim(value, leader, who) } catch {
            await self.leave(leader, who)
            throw error
        }
    }

    private func leave(_ leader: LeaderKey, _ who: Credentials?) async {
        _ = try? await uncancelled { () async throws(GRPCStatus) in try await self.resign(leader, who) }
    }

    func proclaim(_ request: ProclaimRequest, as who: Credentials?) async throws(GRPCStatus) -> ProclaimResponse {
        guard var leader = request.leader else { throw .missingLeader }
        leader.lease = try await self.calls.lease(leader.lease, as: who)
        return ProclaimResponse(header: try await self.proclaim(request.value, leader, who))
    }

    private func proclaim(
        _ value: [UInt8], _ leader: LeaderKey, _ who: Credentials?
    ) async throws(GRPCStatus) -> ResponseHeader {
        let put = PutRequest(key: leader.key, value: value, lease: leader.lease)
        let txn = try await self.calls.txn(if: leader.key, createdAt: leader.rev, then: [.put(put)], as: who)
        guard txn.succeeded else { throw GRPCStatus(.unknown, "election: not leader") }
        return txn.header
    }

    /// Who does not lead any more is told nothing else.
    func resign(_ request: ResignRequest, as who: Credentials?) async throws(GRPCStatus) -> ResignResponse {
        guard let leader = request.leader else { throw .missingLeader }
        return ResignResponse(header: try await self.resign(leader, who))
    }

    private func resign(_ leader: LeaderKey, _ who: Credentials?) async throws(GRPCStatus) -> ResponseHeader {
        let delete = DeleteRangeRequest(key: leader.key)
        return try await self.calls.txn(if: leader.key, createdAt: leader.rev, then: [.deleteRange(delete)], as: who).header
    }

    func leader(_ request: LeaderRequest, as who: Credentials?) async throws(GRPCStatus) -> LeaderResponse {
        let queue = KeyQueue(self.calls, as: who, name: request.name)
        let response = try await self.calls.range(queue.request(), as: who)
        guard let kv = response.kvs.first else { throw GRPCStatus(.unknown, "election: no leader") }
        return LeaderResponse(header: response.header, kv: kv)
    }

    /// Tells of each leader and of what each proclaims, until `send` returns false.
    ///
    /// - Throws: Why the leaders cannot be followed any more.
    func observe(
        _ request: LeaderRequest, as who: Credentials?, send: @escaping @Sendable (LeaderResponse) async -> Bool
    ) async throws(GRPCStatus) {
        let queue = KeyQueue(self.calls, as: who, name: request.name)
        let news = LeaderUpdates(send)
        while !news.isOver {
            let response = try await self.calls.range(queue.request(), as: who)
            var leader = response.kvs.first.map { LeaderResponse(header: response.header, kv: $0) }
            if leader == nil {
                try await queue.watch(queue.prefix, end: queue.end, from: response.header.revision) { response in
                    guard let first = response.events.first(where: { $0.type == .put })?.kv else { return true }
                    // There may be later ones in the same response.
                    var header = response.header
                    header.revision = first.modRevision
                    news.keep(LeaderResponse(header: header, kv: first))
                    return false
                }
                leader = news.takeKept()
            }
            guard let leader, let key = leader.kv?.key else { continue }
            guard await news.tell(leader) else { return }
            try await queue.watch(key, from: leader.header.revision + 1) { response in
                for event in response.events {
                    guard event.type == .put, await news.tell(LeaderResponse(header: response.header, kv: event.kv)) else {
                        return false
                    }
                }
                return true
            }
        }
    }
}

/// The leader changes to send to an observer of an election, and whether it is still connected.
private final class LeaderUpdates: Sendable {
    private let send: @Sendable (LeaderResponse) async -> Bool
    private let state = Mutex<(isOver: Bool, kept: LeaderResponse?)>((false, nil))

    init(_ send: @escaping @Sendable (LeaderResponse) async -> Bool) { self.send = send }

    var isOver: Bool { self.state.withLock(\.isOver) }

    func tell(_ leader: LeaderResponse) async -> Bool {
        let isTaken = await self.send(leader)
        if !isTaken { self.state.withLock { $0.isOver = true } }
        return isTaken
    }

    func keep(_ leader: LeaderResponse) { self.state.withLock { $0.kept = leader } }

    func takeKept() -> LeaderResponse? {
        self.state.withLock { state in
            defer { state.kept = nil }
            return state.kept
        }
    }
}

extension GRPCStatus {
    fileprivate static let missingLeader = GRPCStatus(.unknown, #""leader" field must be provided"#)
}
