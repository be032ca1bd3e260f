import EtcdWire
import Raft
import Store
import Testing

@testable import MemberCore

/// What a member's log says, and how often.
@Suite("A member's log")
struct MemberEventLogTests {
    private static let members = (1...3).map { id in
        ClusterMember(id: UInt64(id), peerURLs: ["http://m\(id):2380"], name: "m\(id)")
    }

    /// The log of the member 1 of three, with etcd's default times.
    private static func eventLog() -> MemberEventLog {
        MemberEventLog(
            MemberIdentity(memberID: 1, clusterID: 0xC), electionTimeout: .seconds(1), heartbeatInterval: .milliseconds(100),
            members: self.members, uptime: .zero)
    }

    private static func view(leader: UInt64, term: UInt64) -> MemberEventLog.View {
        var view = MemberEventLog.View()
        (view.leader, view.term) = (leader, term)
        return view
    }

    /// Turns a heartbeat apart, over so many seconds: when something was said, in milliseconds, and what.
    private static func turns(
        _ eventLog: inout MemberEventLog, seconds: Range<Int>, each: (inout MemberEventLog, Duration) -> Void = { _, _ in }
    ) -> [(at: Int, line: MemberLogLine)] {
        var lines: [(at: Int, line: MemberLogLine)] = []
        for tenth in seconds.lowerBound * 10..<seconds.upperBound * 10 {
            let uptime = Duration.milliseconds(tenth * 100)
            each(&eventLog, uptime)
            for line in eventLog.turn(at: uptime) { lines.append((tenth * 100, line)) }
        }
        return lines
    }

    @Test("A missing leader is told after two elections, with who is missing, then rarely, and how long it lasted")
    func leaderless() throws {
        var eventLog = Self.eventLog()
        let first = eventLog.see(Self.view(leader: 2, term: 3), at: .zero)
        #expect(first.map(\.message) == ["elected leader m2 (2) at term 3; there was no leader for 0 ms"])
        #expect(eventLog.see(Self.view(leader: 0, term: 3), at: .seconds(10)).isEmpty)
        let lines = Self.turns(&eventLog, seconds: 10..<200) { eventLog, uptime in
            let failed = MemberEventLog.Event.peerFailed(2, url: "http://m2:2380", reason: "Connection refused")
            #expect(eventLog.take(failed, at: uptime).isEmpty)
        }
        let leaderless = lines.filter { $0.line.message.hasPrefix("no leader") }
        #expect(leaderless.map(\.at) == [12_000, 72_000, 192_000])
        let line = try #require(leaderless.first?.line)
        #expect(line.level == .warning && line.fields["leader"] == "m2" && line.fields["took"] == "2.000s")
        #expect(line.message.contains("lost leader m2 (2) at term 3"))
        #expect(line.message.contains("cannot reach m2 (2) at http://m2:2380: Connection refused"))
        let peers = lines.filter { $0.line.message.hasPrefix("peer") }
        #expect(peers.map(\.at) == [11_000, 71_000, 191_000])
        let back = eventLog.see(Self.view(leader: 3, term: 4), at: .seconds(200))
        #expect(back.map(\.message) == ["elected leader m3 (3) at term 4, after m2 (2); there was no leader for 3.2 min"])
        #expect(Self.turns(&eventLog, seconds: 200..<201).isEmpty)
    }

    @Test("A peer that only starts again is not told; one that was told is, when it is back")
    func peers() {
        var eventLog = Self.eventLog()
        _ = eventLog.see(Self.view(leader: 1, term: 2), at: .zero)
        let failed = MemberEventLog.Event.peerFailed(2, url: "http://m2:2380", reason: "Connection refused")
        #expect(eventLog.take(failed, at: .zero).isEmpty)
        #expect(Self.turns(&eventLog, seconds: 0..<1).isEmpty)
        #expect(eventLog.take(.peerHeard(2), at: .milliseconds(950)).isEmpty)
        #expect(Self.turns(&eventLog, seconds: 1..<5).isEmpty)
        #expect(eventLog.take(failed, at: .seconds(5)).isEmpty)
        #expect(Self.turns(&eventLog, seconds: 5..<8).map(\.at) == [6000])
        let back = eventLog.take(.peerHeard(2), at: .seconds(8))
        #expect(back.map(\.message) == ["peer became active: m2 (2) is reached again after 3 s"])
        #expect(back.first?.fields["peer"] == "m2")
    }

    @Test("Slow syncs are told at once, then once a minute with their number, and when they are over")
    func syncs() {
        var eventLog = Self.eventLog()
        _ = eventLog.see(Self.view(leader: 1, term: 2), at: .zero)
        #expect(eventLog.take(.synced(.log, took: .milliseconds(800)), at: .zero).map(\.level) == [.warning])
        for second in 1...5 {
            #expect(eventLog.take(.synced(.log, took: .seconds(second)), at: .seconds(second)).isEmpty)
        }
        let lines = Self.turns(&eventLog, seconds: 5..<300)
        #expect(lines.map(\.at) == [60_000, 120_000])
        #expect(lines.first?.line.fields["count"] == "5" && lines.first?.line.fields["took"] == "5.000s")
        #expect(lines.last?.line.message == "syncs of the log are fast again; 6 were slow")
    }

    @Test("A leader whose thread stood still says so")
    func pause() {
        var eventLog = Self.eventLog()
        _ = eventLog.see(Self.view(leader: 1, term: 2), at: .zero)
        #expect(Self.turns(&eventLog, seconds: 0..<1).isEmpty)
        let lines = eventLog.turn(at: .milliseconds(2400))
        #expect(lines.map(\.fields["took"]) == ["1.500s"])
        #expect(lines.first?.message.hasPrefix("leader failed to send out heartbeat on time") == true)
    }

    @Test("An election has its reason, and one that is lost those who refused; what follows counts less")
    func elections() {
        var eventLog = Self.eventLog()
        var view = Self.view(leader: 2, term: 3)
        _ = eventLog.see(view, at: .zero)
        view.leader = 0
        (view.elections.begun, view.elections.ticks) = (1, 13)
        let begun = eventLog.see(view, at: .seconds(1))
        #expect(begun.map(\.fields["reason"]) == ["no heartbeat from the leader m2 (2) for 1.3 s"])
        (view.elections.lost, view.elections.refusedBy) = (1, [2, 3])
        let lost = eventLog.see(view, at: .seconds(1))
        #expect(lost.map(\.fields["refused-by"]) == ["m2 (2), m3 (3)"])
        view.elections.begun = 2
        #expect(eventLog.see(view, at: .seconds(2)).map(\.level) == [.debug])
    }

    @Test("An alarm is told when it is raised and when it is over")
    func alarms() {
        var eventLog = Self.eventLog()
        var view = Self.view(leader: 1, term: 2)
        _ = eventLog.see(view, at: .zero)
        view.alarms = [AlarmMember(memberID: 3, alarm: .noSpace)]
        #expect(eventLog.see(view, at: .zero).map(\.fields["alarm"]) == ["NOSPACE"])
        #expect(eventLog.see(view, at: .zero).isEmpty)
        view.alarms = []
        #expect(eventLog.see(view, at: .zero).map(\.message) == ["alarm disarmed: NOSPACE by m3 (3)"])
    }

    @Test("A member of another cluster is told once, with both clusters and the remedy, and counted")
    func strangers() {
        var eventLog = Self.eventLog()
        _ = eventLog.see(Self.view(leader: 1, term: 2), at: .zero)
        let lines = (0..<50).flatMap { eventLog.take(.stranger(9, clusterID: 0xD), at: .milliseconds($0 * 100)) }
        #expect(lines.map(\.fields["peer-cluster-id"]) == ["d"])
        #expect(lines.first?.message.contains("--initial-cluster-state existing") == true)
        #expect(Self.turns(&eventLog, seconds: 5..<61).map(\.line.fields["count"]) == ["49"])
    }

    @Test("The cores of a cluster tell why there was an election")
    func cores() throws {
        let cluster = try CoreCluster(3)
        #expect(try cluster.run { (0..<3).allSatisfy { cluster.machines[$0].leader != 0 } })
        let leader = try #require(cluster.leader)
        let rest = (0..<3).filter { $0 != leader }
        var chronicles = rest.map { cluster.machines[$0].core.eventLog(at: cluster.uptime) }
        for (place, number) in rest.enumerated() {
            _ = chronicles[place].see(cluster.machines[number].core.view, at: cluster.uptime)
        }
        cluster.kill(leader)
        var messages: [String] = []
        let isElected = try cluster.run {
            for (place, number) in rest.enumerated()
            where cluster.machines[number].core.hasNews(since: chronicles[place].view) {
                let view = cluster.machines[number].core.view
                messages += chronicles[place].see(view, at: cluster.uptime).map(\.message)
            }
            return messages.contains { $0.hasPrefix("became leader") }
        }
        #expect(isElected)
        #expect(messages.contains { $0.contains("all connections with the leader") && $0.hasSuffix("have ended") })
    }
}
