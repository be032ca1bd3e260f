import EtcdAPI
import EtcdWire
import GRPCCore
import Member
import TestSupport
import Testing

@testable import EtcdClient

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
        RangeRequest(key: [7]), RangeRequest(key: [200]),
    ]

    /// Writes 100 keys, and checks that the chunks of each request merge to the response of `Range`.
    /// - Returns: The number of keys in each chunk, by request.
    private static func chunkSizes(at url: String) async throws -> [[Int]] {
        let (member, transport) = (try RemoteMember(url), try MemberTransport(to: .init(endpoint: try Endpoint(url))))
        for key in UInt8(1)...100 { _ = try await member.call(Methods.put, PutRequest(key: [key], value: [key])) }
        func chunks(_ request: RangeRequest) async throws -> [RangeResponse] {
            let method = Method<RangeRequest, Chunk>("KV", "RangeStream", .read)
            return try await transport.call(method, request, timeout: hangTimeout, progress: CallProgress()) { responses in
                try await responses.reduce(into: []) { $0.append($1.range) }
            }
        }
        var sizes: [[Int]] = []
        for request in Self.requests {
            let (all, whole) = (try await chunks(request), try await member.call(Methods.range, request))
            var merged = try #require(all.last)
            merged.kvs = all.flatMap(\.kvs)
            #expect(merged == whole, "\(request)")
            #expect(all.dropLast().allSatisfy { $0 == RangeResponse(kvs: $0.kvs) })
            sizes.append(all.map(\.kvs.count))
        }
        let error = await #expect(throws: RPCError.self) { try await chunks(RangeRequest(key: [1], sortOrder: .descend)) }
        #expect(error?.code == .unimplemented)
        await member.close()
        await transport.close()
        return sizes
    }

    @Test("The chunks merge to the response of Range")
    func native() async throws {
        let bench = try await MemberBench.start(["--etcd-version=3.7"])
        #expect(try await Self.chunkSizes(at: bench.clientURL) == Self.sizes)
        try await bench.member.stop()
    }

    @Test("etcd 3.7 sends the same chunks", .enabled(if: EtcdVersion.v37.isEnabled, "QUORATE_ETCD_37 names no etcd 3.7"))
    func etcd() async throws {
        let etcd = try await EtcdProcess.start(EtcdBinary.find(.v37))
        #expect(try await Self.chunkSizes(at: etcd.clientURL) == Self.sizes)
        etcd.kill()
    }

    private static let sizes = [[10, 20, 40, 30], [10, 15], [10, 20], [0], [1], [0]]
}
