import MemberCore
import Testing

@testable import Member

@Suite("Streams whose clients want a leader")
struct LeaderlessStreamsTests {
    private static let early = StreamID(raw: 1)
    private static let late = StreamID(raw: 2)

    /// When two streams end, in tenths of a second: one is open from the beginning, the other from the third second on.
    private func ends(leader: Set<Int>) -> [StreamID: Int] {
        var streams = LeaderlessStreams()
        var ended: [StreamID: Int] = [:]
        for tenth in 10..<100 {
            let uptime = Duration.milliseconds(tenth * 100)
            guard streams.isDue(hasLeader: leader.contains(tenth), at: uptime, election: .seconds(1)) else { continue }
            let open = (tenth < 30 ? [Self.early] : [Self.early, Self.late]).filter { ended[$0] == nil }
            for stream in streams.overdue(open, at: uptime, timeout: .seconds(3)) { ended[stream] = tenth }
        }
        return ended
    }

    @Test("Each waits for a leader from when it was opened, or the leader was lost")
    func timeout() {
        #expect(self.ends(leader: [10]) == [Self.early: 41, Self.late: 62])
        #expect(self.ends(leader: [10, 40]) == [Self.early: 71, Self.late: 71])
        #expect(self.ends(leader: [10, 40, 70]) == [:])
    }

    @Test("It is known whether the member ever had a leader")
    func beginning() {
        var streams = LeaderlessStreams()
        #expect(streams.isDue(hasLeader: false, at: .seconds(5), election: .seconds(1)) && !streams.hasHadLeader)
        #expect(!streams.isDue(hasLeader: true, at: .seconds(6), election: .seconds(1)) && streams.hasHadLeader)
        #expect(streams.isDue(hasLeader: false, at: .seconds(6), election: .seconds(1)) && streams.hasHadLeader)
    }
}
