import EtcdWire
import Testing

@testable import Member
@testable import MemberCore
@testable import Network

/// Clients that end their side of a stream with what they ask, and read on.
@Suite("Half-closed streams")
struct HalfClosedTests {
    @Test("What was asked is answered")
    func answers() async throws {
        let bench = try await MemberBench.start()
        let member = try RemoteMember(bench.clientURL)
        _ = try await member.call(Methods.leaseGrant, LeaseGrantRequest(ttl: 100, id: 7))
        for _ in 0..<30 {
            let renewal = try await member.call(Methods.leaseKeepAlive, LeaseKeepAliveRequest(id: 7))
            #expect(renewal.ttl == 100)
        }
        let put = try await member.call(Methods.put, PutRequest(key: [1], value: [2]))
        let watch = WatchCreateRequest(key: [1], startRevision: 1)
        let told = try await member.history(watch, until: put.header.revision, staysOpen: false)
        #expect(told.flatMap(\.events).map(\.kv.value) == [[2]])
        await member.close()
        try await bench.member.stop()
    }
}
