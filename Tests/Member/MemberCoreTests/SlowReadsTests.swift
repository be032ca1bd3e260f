import EtcdWire
import Testing

@testable import MemberCore
@testable import Raft

@Suite("Reads that prevent short turns")
struct SlowReadsTests {
    @Test("A range counts until it is served or expires, and a single key never does", arguments: [false, true])
    func count(expires: Bool) throws {
        var reads = Reads(memberID: 1, start: 0)
        reads.add(.call(1, .range(RangeRequest(key: [1])), nil), until: .seconds(5))
        #expect(reads.slowCount == 0)
        reads.add(.call(2, .range(RangeRequest(key: [1], rangeEnd: [9])), nil), until: .seconds(5))
        let context = reads.question(at: .zero)
        reads.confirm(ReadState(index: 7, context: try #require(context)))
        let early = reads.removeConfirmed(applied: 6)
        #expect(early.isEmpty && reads.slowCount == 1)
        let ended = expires ? reads.expire(at: .seconds(5)) : reads.removeConfirmed(applied: 7)
        #expect(ended.count == 2 && reads.slowCount == 0)
    }
}
