internal import EtcdWire
internal import HTTPServer
internal import MemberCore

/// `KV.RangeStream` of etcd 3.7: a range at one revision, in chunks. Only the last chunk has the header, `more` and `count`.
struct RangeStreams: Sendable {
    let calls: InProcessClient
    /// The size that chunks grow or shrink towards.
    let chunkBytes: Int

    func added(to table: MethodTable) -> MethodTable {
        var table = table
        table.serverStream("/etcdserverpb.KV/RangeStream") { call in
            TaskStream(call, self.calls) { (bytes, send) async throws(GRPCStatus) in
                try await self.stream(try RangeRequest(request: bytes), call.context) { chunk in
                    // RangeStreamResponse has the chunk as its only field.
                    var writer = ProtoWriter()
                    writer.message(1, chunk)
                    return await send(writer.take())
                }
            }
        }
        return table
    }

    private func stream(
        _ request: RangeRequest, _ context: CallContext, send: (RangeResponse) async -> Bool
    ) async throws(GRPCStatus) {
        try Self.checkSupported(request)
        let (calls, who) = (self.calls.forwarding(context.metadata), Credentials(context))
        var page = request
        // Pages follow each other by key.
        page.sortTarget = .key
        var remaining = request.limit > 0 ? request.limit : .max
        page.limit = min(10, remaining)
        var chunk = try await calls.range(page, as: who)
        let (header, count) = (chunk.header, chunk.count)
        // The first page fixes the revision, so the others need no quorum.
        if page.revision <= 0 { page.revision = header.revision }
        page.serializable = true
        while chunk.more, Int64(chunk.kvs.count) < remaining, let last = chunk.kvs.last {
            guard await send(RangeResponse(kvs: chunk.kvs)) else { return }
            remaining -= Int64(chunk.kvs.count)
            let size = chunk.kvs.reduce(0) { $0 + $1.key.count + $1.value.count + 32 }
            if size < self.chunkBytes / 2 { page.limit *= 2 } else if size > self.chunkBytes * 2 { page.limit /= 2 }
            page.limit = min(max(page.limit, 1), remaining)
            page.key = last.key + [0]
            chunk = try await calls.range(page, as: who)
        }
        chunk.header = header
        chunk.count = count
        _ = await send(chunk)
    }

    private static func checkSupported(_ request: RangeRequest) throws(GRPCStatus) {
        guard request.sortOrder == .none || request.sortTarget == .key && request.sortOrder == .ascend else {
            throw GRPCStatus(.unimplemented, "RangeStream does not support custom sort orders")
        }
        let filters = [request.minModRevision, request.maxModRevision, request.minCreateRevision, request.maxCreateRevision]
        guard filters.allSatisfy({ $0 == 0 }) else {
            throw GRPCStatus(.unimplemented, "RangeStream does not support revision filters")
        }
    }
}
