internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import Synchronization

/// Those who want one thing, in the order in which they came: each has a key `NAME/LEASE` on a lease, and whose key was created
/// first has it. So do etcd's clients, and both may stand in one queue.
struct KeyQueue: Sendable {
    let calls: InProcessClient
    let who: Credentials?
    /// What all keys begin with.
    let prefix: [UInt8]

    init(_ calls: InProcessClient, as who: Credentials?, name: [UInt8]) {
        self.calls = calls
        self.who = who
        self.prefix = name + [UInt8(ascii: "/")]
    }

    /// The key of a lease.
    func key(_ lease: Int64) -> [UInt8] { self.prefix + Array(String(lease, radix: 16).utf8) }

    /// Whose key is the first, or the last of those that were created up to a revision.
    func request(lastUpTo revision: Int64? = nil) -> RangeRequest {
        var request = RangeRequest()
        request.key = self.prefix
        request.rangeEnd = self.end
        request.limit = 1
        request.sortTarget = .create
        request.sortOrder = revision == nil ? .ascend : .descend
        request.maxCreateRevision = revision ?? 0
        return request
    }

    /// Behind all keys that begin with the prefix.
    var end: [UInt8] { self.prefix.dropLast() + [UInt8(ascii: "/") + 1] }

    /// Returns once no key is left that was created up to a revision.
    func wait(forAllUpTo revision: Int64) async throws(GRPCStatus) {
        while true {
            let response = try await self.calls.range(self.request(lastUpTo: revision), as: self.who)
            guard let last = response.kvs.first else { return }
            try await self.watch(last.key, from: response.header.revision) { response in
                !response.events.contains { $0.type == .delete }
            }
        }
    }

    /// Watches a key, or a range, until `onResponse` returns false. Returns too where the revision is gone by compaction:
    /// then the caller has to look again.
    func watch(
        _ key: [UInt8], end: [UInt8] = [], from revision: Int64,
        onResponse: @escaping @Sendable (WatchResponse) async -> Bool
    ) async throws(GRPCStatus) {
        let outcome = WatchOutcome()
        let stream = try self.calls.stream("/etcdserverpb.Watch/Watch", as: self.who) { bytes in
            guard let response = try? WatchResponse(decoding: bytes) else { return false }
            guard !response.canceled else {
                let isCompacted = response.compactRevision != 0
                outcome.set(isCompacted ? .ok : GRPCStatus(.failedPrecondition, response.cancelReason))
                return false
            }
            guard await !onResponse(response) else { return true }
            outcome.set(.ok)
            return false
        }
        var request = WatchCreateRequest()
        request.key = key
        request.rangeEnd = end
        request.startRevision = revision
        stream.send(WatchRequest.create(request).encoded())
        let status = await stream.status()
        if outcome.status == .ok { return }
        // A watch does not end by itself.
        let end = outcome.status ?? status
        throw end == .ok ? GRPCStatus(.unknown, "lost watcher waiting for delete") : end
    }
}

/// Why a watch was ended by its reader.
private final class WatchOutcome: Sendable {
    private let state = Mutex<GRPCStatus?>(nil)

    var status: GRPCStatus? { self.state.withLock { $0 } }
    func set(_ status: GRPCStatus) { self.state.withLock { $0 = status } }
}

extension InProcessClient {
    func range(_ request: RangeRequest, as who: Credentials?) async throws(GRPCStatus) -> RangeResponse {
        try await self.ask("/etcdserverpb.KV/Range", request, as: who)
    }

    func delete(_ key: [UInt8], as who: Credentials?) async throws(GRPCStatus) -> ResponseHeader {
        var request = DeleteRangeRequest()
        request.key = key
        let response: DeleteRangeResponse = try await self.ask("/etcdserverpb.KV/DeleteRange", request, as: who)
        return response.header
    }

    /// Does one of two things, by whether a key was created at a revision; 0 for one that is not there.
    func txn(
        if key: [UInt8], createdAt revision: Int64, then: [RequestOp], else: [RequestOp] = [], as who: Credentials?
    ) async throws(GRPCStatus) -> TxnResponse {
        var compare = Compare()
        compare.key = key
        compare.target = .create
        compare.operand = .createRevision(revision)
        return try await self.ask(
            "/etcdserverpb.KV/Txn", TxnRequest(compare: [compare], success: then, failure: `else`), as: who)
    }

    /// The lease that a caller named, or a new one of a minute, as etcd's sessions have.
    func lease(_ lease: Int64, as who: Credentials?) async throws(GRPCStatus) -> Int64 {
        guard lease == 0 else { return lease }
        let response: LeaseGrantResponse = try await self.ask(
            "/etcdserverpb.Lease/LeaseGrant", LeaseGrantRequest(ttl: 60), as: who)
        return response.id
    }

    private func ask<Response: WireMessage>(
        _ path: String, _ request: some WireMessage, as who: Credentials?
    ) async throws(GRPCStatus) -> Response {
        let bytes = try await self.call(path, request.encoded(), as: who)
        do throws(WireError) { return try Response(decoding: bytes) } catch { throw .unmarshalling(error) }
    }
}

extension TxnResponse {
    /// The keys that one of its operations read.
    func kvs(_ index: Int) -> [KeyValue] {
        guard self.responses.indices.contains(index), case .range(let response) = self.responses[index] else { return [] }
        return response.kvs
    }
}
