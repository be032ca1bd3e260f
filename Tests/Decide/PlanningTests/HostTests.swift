import EtcdWire
import Platform
import Resources
import Runtimes
import TestSupport
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Members on several machines")
struct HostTests {
    /// A cluster on machines `a`, `b`, … with their zones.
    private static func play(_ zones: [String], replicas: Int = 3, _ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play
    {
        var play = Play(replicas: replicas) { spec in
            (spec.runtime.hosts, spec.tls) = (HostsSpec(), TLSSpec())
            spec.recovery.memberLossReplaceAfter = .seconds(10)
            change(&spec)
        }
        play.model.hosts = zones.enumerated().map { index, zone in
            Host(name: String(UnicodeScalar(UInt8(97 + index))), labels: zone.isEmpty ? [:] : ["zone": zone])
        }
        return play
    }

    private static func hosts(_ play: Play) -> [String] {
        play.model.nodes.compactMap { node in
            play.voters.contains { $0.id == node.memberID } ? node.place.host : nil
        }.sorted()
    }

    @Test("Each member has a machine of its own, and no zone more than it must")
    func spread() {
        var play = Self.play(["1", "1", "2", "3"])
        #expect(play.run { $0.isSettled })
        #expect(Self.hosts(play) == ["a", "c", "d"])
    }

    @Test("With too few machines the cluster waits, and says for what")
    func tooFew() {
        var play = Self.play(["", ""])
        for _ in 0..<20 { play.step() }
        #expect(play.actions.allSatisfy { $0.name != "Provision" })
        #expect(play.status.blocked.contains { $0.unblockedWhen.contains("quorate host token") })
        play.model.hosts.append(Host(name: "c"))
        #expect(play.run { $0.isSettled })
    }

    @Test("A member on a machine that is gone is replaced on another, and its place is cleared once the machine is back")
    func lostMachine() throws {
        var play = Self.play(["", "", "", ""])
        #expect(play.run { $0.isSettled })
        let leader = try #require(play.status.leader.flatMap { play.model[memberNamed: $0]?.place.host })
        play.model.cut(leader)
        let start = play.now
        #expect(play.run { $0.voters.count == 3 && !Self.hosts($0).contains(leader) && $0.status.readyReplicas == 3 })
        #expect(play.now - start >= .seconds(10), "a machine that is away for a moment costs no member")
        #expect(play.model.nodes.count == 4)
        let idle = play.actions.count
        for _ in 0..<20 { play.step() }
        #expect(play.actions.count == idle, "\(play.actions.suffix(3))")

        play.model.cut(leader, isCut: false)
        #expect(play.run { $0.isSettled })
        #expect(play.model.movedAside.count == 1)
        #expect(Set(play.model.nodes.map(\.place.name)).count == 3)
    }

    @Test("A machine that comes back in time keeps its member")
    func shortAbsence() {
        var play = Self.play(["", "", "", ""])
        #expect(play.run { $0.isSettled })
        let before = play.voters
        play.model.cut("b")
        for _ in 0..<3 { play.step() }
        play.model.cut("b", isCut: false)
        #expect(play.run { $0.isSettled })
        #expect(play.voters == before)
    }

    @Test("A drained machine's member moves with all others up, and an uncordoned one gets members again")
    func drain() {
        var play = Self.play(["", "", "", ""])
        #expect(play.run { $0.isSettled })
        play.model.hosts[0].isDraining = true
        play.model.hosts[0].isSchedulable = false
        var least = 3
        #expect(
            play.run { play in
                least = min(least, play.voters.count)
                return play.isSettled && !Self.hosts(play).contains("a")
            })
        #expect(least == 3)
        #expect(Self.hosts(play) == ["b", "c", "d"])
        play.actions = []
        for _ in 0..<20 { play.step() }
        #expect(play.actions.isEmpty)
    }

    @Test("Quorum that is out of sight is not restored over by itself")
    func unseenQuorum() {
        var play = Self.play(["", "", "", "", ""]) { spec in
            spec.recovery.quorumLossMode = .automatic
            spec.recovery.quorumLossWaitFor = .seconds(5)
        }
        #expect(play.run { $0.isSettled })
        play.actions = []
        for host in Self.hosts(play).prefix(2) { play.model.cut(host) }
        for _ in 0..<100 { play.step() }
        #expect(
            play.actions.allSatisfy { !["Restore", "Stop", "Retire", "RemoveMember"].contains($0.name) }, "\(play.actions)")
        let quorate = play.status.conditions[.quorate]
        #expect(quorate?.status == .unknown && quorate?.message.contains("orders-1, orders-2 may still be serving") == true)
        #expect(!play.events.contains { $0.reason == "QuorumLost" })
        for host in ["a", "b", "c", "d", "e"] { play.model.cut(host, isCut: false) }
        #expect(play.run { $0.isSettled })
    }

    @Test("Members of the cluster before a restore are stopped when their machines are back, and the restored one stays")
    func formerMembers() throws {
        var play = Self.play(["", "", "", "", ""])
        #expect(play.run { $0.isSettled })
        let isWritten = play.model.put()
        #expect(isWritten)
        let former = try #require(play.status.clusterID)
        let away = Self.hosts(play).suffix(2)
        for host in away { play.model.cut(host) }
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.approved = true
        restore.spec.source.isFenced = true
        play.requests.restores = [restore]
        let isBack = play.run { $0.status.clusterID != nil && $0.status.clusterID != former && $0.status.operation == nil }
        #expect(isBack, "\(play.status.blocked) \(play.actions.suffix(3))")
        let restored = play.status.clusterID
        // Two of the former three: they have quorum, and a later term.
        for host in away { play.model.cut(host, isCut: false) }
        #expect(play.run { $0.events.contains { $0.reason == "FormerMembersStopped" } })
        // While the leader tells nobody who the members are, they stay down.
        play.actions = []
        for name in play.model.nodes.filter({ String($0.clusterID, radix: 16) == restored }).map(\.place.name) {
            play.model.change(name) { $0.isHung = true }
        }
        for _ in 0..<5 { play.step() }
        #expect(!play.actionNames.contains("Start"), "\(play.actions)")
        for name in play.model.nodes.map(\.place.name) { play.model.change(name) { $0.isHung = false } }
        for _ in 0..<300 {
            play.step()
            #expect(play.status.clusterID == restored)
        }
        #expect(play.isSettled, "\(play.status.blocked) \(play.actions.suffix(5))")
        #expect(play.events.contains { $0.reason == "FormerMembersStopped" })
        #expect(play.model.nodes.allSatisfy { String($0.clusterID, radix: 16) == restored })
    }

    @Test("A cluster without a free machine keeps the member that is away: it may come back")
    func noReplacement() {
        var play = Self.play(["", "", ""])
        #expect(play.run { $0.isSettled })
        play.model.cut("a")
        for _ in 0..<40 { play.step() }
        #expect(play.voters.count == 3 && play.status.blocked.contains { $0.reason.contains("no other host") })
        play.model.cut("a", isCut: false)
        #expect(play.run { $0.isSettled })
        #expect(play.model.movedAside.isEmpty)
    }

    @Test("Whatever machines do, no member id runs twice, quorum that can be there is there, and the cluster settles")
    func chaos() {
        for seed in sampled(UInt64(1)...8, usual: 2) {
            var random = SeededRandom(seed: seed)
            var play = Self.play(["1", "1", "2", "2", "3"])
            #expect(play.run { $0.isSettled }, "seed \(seed)")
            for _ in 0..<25 {
                let host = ["a", "b", "c", "d", "e"][Int.random(in: 0..<5, using: &random)]
                let others = play.model.hosts.count { !$0.isReady && $0.name != host }
                // Never more than one away, as far as etcd can bear it.
                play.model.cut(host, isCut: others == 0 && random.chance(0.5))
                for _ in 0..<Int.random(in: 1...30, using: &random) {
                    play.step()
                    let running = play.model.nodes.filter { $0.pid != nil && $0.memberID != 0 }.map(\.memberID)
                    #expect(Set(running).count == running.count, "seed \(seed): \(running)")
                }
            }
            for host in ["a", "b", "c", "d", "e"] { play.model.cut(host, isCut: false) }
            #expect(play.run { $0.isSettled }, "seed \(seed): \(play.status.blocked) \(play.actions.suffix(5))")
            #expect(Set(Self.hosts(play)).count == 3, "seed \(seed)")
        }
    }
}
