import EtcdWire
import Member
import TestSupport
import Testing

@testable import Network

@Suite("RangeStream")
struct RangeStreamTests {
    private struct Chunk: WireMessage {
        var range = RangeResponse()

        mutating func decode(field: Int, from reader: inout ProtoReader) throws(WireError) { self.range = try reader.message() }
        func encode(into writer: inout ProtoWriter) { writer.message(1, self.range) }
    }

    private static let requests = [
        RangeRequest(key: [0], rangeEnd: [0]), RangeRequest(key: [0], rangeEnd: [0], limit: 25, revision: 60),
        RangeRequest(key: [0], rangeEnd: [0], limit: 30, keysOnly: true),
        RangeRequest(key: [0], rangeEnd: [0], countOnly: true),
        RangeRequest(key: [0], rangeEnd: [0], limit: 12, sortOrder: .ascend),
        RangeRequest(key: [1], rangeEnd: [8], sortTarget: .value),
        RangeRequest(key: [7]), RangeRequest(key: [200]),
    ]

    private static func chunks(_ request: RangeRequest, _ transport: MemberTransport) async throws -> [RangeResponse] {
        let method = Method<RangeRequest, Chunk>("KV", "RangeStream", .read)
        var chunks: [RangeResponse] = []
        try await transport.stream(method, request, CallOptions(timeout: hangTimeout)) { chunk in
            chunks.append(chunk.range)
            return true
        }
        return chunks
    }

    /// Writes 100 keys, and checks that the chunks of each request merge to the response of `Range`.
    private static func checkChunks(at url: String) async throws {
        let (member, transport) = (try RemoteMember(url), try MemberTransport(to: .init(endpoint: try Endpoint(url))))
        for key in UInt8(1)...100 { _ = try await member.call(Methods.put, PutRequest(key: [key], value: [100 - key])) }
        func chunks(_ request: RangeRequest) async throws -> [RangeResponse] { try await Self.chunks(request, transport) }
        for request in Self.requests {
            let (all, whole) = (try await chunks(request), try await member.call(Methods.range, request))
            var merged = try #require(all.last)
            merged.kvs = all.flatMap(\.kvs)
            #expect(merged == whole, "\(request)")
            #expect(all.dropLast().allSatisfy { $0 == RangeResponse(kvs: $0.kvs) })
        }
        let error = await #expect(throws: CallFailure.self) { try await chunks(RangeRequest(key: [1], sortOrder: .descend)) }
        #expect(error?.error.code == .unimplemented)
        await member.close()
        transport.close()
    }

    @Test("Chunks are cut by bytes, also where large values follow small ones")
    func largeValues() async throws {
        let bench = try await MemberBench.start(["--etcd-version=3.7", "--max-request-bytes=100000"])
        let url = bench.clientURL
        let (member, transport) = (try RemoteMember(url), try MemberTransport(to: .init(endpoint: try Endpoint(url))))
        for key in UInt8(1)...120 {
            let value = [UInt8](repeating: key, count: key <= 100 ? 10 : 30_000)
            _ = try await member.call(Methods.put, PutRequest(key: [key], value: value))
        }
        let request = RangeRequest(key: [0], rangeEnd: [0], sortOrder: .ascend)
        var chunks = try await Self.chunks(request, transport)
        #expect(chunks.map(\.kvs.count) == [103, 3, 3, 3, 3, 3, 2])
        #expect(chunks.dropLast().allSatisfy { $0 == RangeResponse(kvs: $0.kvs) })
        chunks[chunks.count - 1].kvs = chunks.flatMap(\.kvs)
        #expect(try await member.call(Methods.range, request) == chunks.last)
        await member.close()
        transport.close()
        try await bench.member.stop()
    }

    @Test("The chunks merge to the response of Range")
    func native() async throws {
        let bench = try await MemberBench.start(["--etcd-version=3.7"])
        try await Self.checkChunks(at: bench.clientURL)
        try await bench.member.stop()
    }

    @Test("etcd 3.7 responds likewise", .enabled(if: EtcdVersion.v37.isEnabled, "QUORATE_ETCD_37 names no etcd 3.7"))
    func etcd() async throws {
        let etcd = try await EtcdProcess.start(EtcdBinary.find(.v37))
        try await Self.checkChunks(at: etcd.clientURL)
        etcd.kill()
    }
}
