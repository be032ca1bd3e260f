internal import EtcdFiles
internal import EtcdWire
internal import HTTPServer
internal import MemberCore
internal import Platform
internal import Store
internal import Synchronization

/// One call of etcd 3.7's `KV.RangeStream`. It is an ordinary range, whose response is cut into messages on its way out.
final class RangeStream: StreamHandler {
    static let path = "/etcdserverpb.KV/RangeStream"

    private let call: StreamCall
    private let services: MemberServices
    private let hasRequest = Atomic(false)

    init(_ call: StreamCall, _ services: MemberServices) {
        self.call = call
        self.services = services
    }

    func received(_ message: RawSpan) -> StreamDemand {
        guard !self.hasRequest.exchange(true, ordering: .relaxed) else { return .more }
        let bytes = [UInt8](copying: message)
        let request = Result { () throws(GRPCStatus) in try self.request(bytes) }
        self.services.scheduler.mailbox.send(.rangeStream(self.call.id, request, Credentials(self.call.context)))
        return .more
    }

    func receivedEnd() {}
    func becameWritable() {}
    func closed(_ end: StreamEnd) {}

    private func request(_ bytes: [UInt8]) throws(GRPCStatus) -> RangeRequest {
        if !self.services.leader.isUp, self.call.context.metadata.requiresLeader { throw GRPCStatus(.noLeader) }
        let request = try RangeRequest(request: bytes)
        guard request.sortOrder == .none || request.sortTarget == .key && request.sortOrder == .ascend else {
            throw GRPCStatus(.unimplemented, "RangeStream does not support custom sort orders")
        }
        let filters = [request.minModRevision, request.maxModRevision, request.minCreateRevision, request.maxCreateRevision]
        guard filters.allSatisfy({ $0 == 0 }) else {
            throw GRPCStatus(.unimplemented, "RangeStream does not support revision filters")
        }
        return request
    }
}

extension ReplyBatch {
    /// Answers `KV.RangeStream` with the rows of a long range, as ``reply(_:_:from:)`` answers `KV.Range`.
    mutating func stream(_ call: CallID, _ range: LongRange, from snapshot: BoltReadTransaction, chunkBytes: Int) {
        var yielder = Yielder()
        do throws(StoreError) {
            let (reader, count) = try range.chunks(of: snapshot, chunkBytes: chunkBytes) { yielder.yield() }
            self.finish(call, messages: count, from: reader)
        } catch {
            self.finish(call, GRPCStatus(error))
        }
    }

    /// Answers `KV.RangeStream` with a response of a few rows, in one message.
    mutating func stream(_ call: CallID, _ response: ClientResponse) {
        var writer = ProtoWriter()
        response.encode(into: &writer)
        let bytes = LongRange.prefix(ofChunk: writer.bytes.count) + writer.bytes
        self.finish(call, messages: 1, from: InMemoryBytes(bytes))
    }
}
