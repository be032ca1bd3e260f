internal import EtcdWire
internal import HTTPServer
internal import MemberCore

/// etcd's service v3lockpb.Lock.
///
/// Source: etcd's `server/etcdserver/api/v3lock` and `client/v3/concurrency/mutex.go`.
struct Locks: Sendable {
    let calls: InProcessClient

    /// Waits until the lease's key is the first. Who goes away meanwhile, or fails, leaves no key behind.
    func lock(_ request: LockRequest, as who: Credentials?) async throws(GRPCStatus) -> LockResponse {
        let lease = try await self.calls.lease(request.lease, as: who)
        let queue = KeyQueue(self.calls, as: who, name: request.name)
        let key = queue.key(lease)
        let owner = RequestOp.range(queue.request())
        // Were it cancelled, nobody would know whether the key is there.
        let txn = try await uncancelled { () async throws(GRPCStatus) in
            try await self.calls.txn(
                if: key, createdAt: 0, then: [.put(PutRequest(key: key, lease: lease)), owner],
                else: [.range(RangeRequest(key: key)), owner], as: who)
        }
        let created = txn.succeeded ? txn.header.revision : txn.kvs(0).first?.createRevision ?? txn.header.revision
        guard let first = txn.kvs(1).first, first.createRevision != created else {
            guard txn.succeeded, Task.isCancelled else { return LockResponse(header: txn.header, key: key) }
            await self.leave(key, who)
            throw GRPCStatus(.cancelled, "context canceled")
        }
        let own: RangeResponse
        do throws(GRPCStatus) {
            try await queue.wait(forAllUpTo: created - 1)
            own = try await self.calls.range(RangeRequest(key: key), as: who)
        } catch {
            await self.leave(key, who)
            throw error
        }
        // The lease may have ended meanwhile.
        guard !own.kvs.isEmpty else { throw GRPCStatus(.unknown, "mutex: session is expired") }
        return LockResponse(header: own.header, key: key)
    }

    private func leave(_ key: [UInt8], _ who: Credentials?) async {
        _ = try? await uncancelled { () async throws(GRPCStatus) in try await self.calls.delete(key, as: who) }
    }

    func unlock(_ request: UnlockRequest, as who: Credentials?) async throws(GRPCStatus) -> UnlockResponse {
        UnlockResponse(header: try await self.calls.delete(request.key, as: who))
    }
}

/// Does to the end what a task began that may be cancelled.
func uncancelled<Value: Sendable>(
    _ body: @escaping @Sendable () async throws(GRPCStatus) -> Value
) async throws(GRPCStatus) -> Value {
    let task = Task { () async -> Result<Value, GRPCStatus> in
        do throws(GRPCStatus) { return .success(try await body()) } catch { return .failure(error) }
    }
    return try await task.value.get()
}
