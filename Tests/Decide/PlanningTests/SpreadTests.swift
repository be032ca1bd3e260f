import EtcdWire
import Platform
import Resources
import Runtimes
import TestSupport
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Spreading members over zones, and waiting for hosts")
struct SpreadTests {
    /// A settled cluster on the first hosts, with spares that joined later. The first letter of a host is its zone.
    private static func play(_ hosts: [String], spare: [String] = []) -> Play {
        func host(_ name: String) -> Host { Host(name: name, labels: ["zone": String(name.prefix(1))]) }
        var play = Play(replicas: hosts.count) { spec in
            spec.runtime.hosts = HostsSpec()
            spec.tls = TLSSpec()
            spec.recovery.memberLossReplaceAfter = .seconds(10)
        }
        play.model.hosts = hosts.map(host)
        #expect(play.run { $0.isSettled })
        play.model.hosts += spare.map(host)
        return play
    }

    @Test("A spreadBy label that no host has is reported")
    func unknownLabel() {
        var play = Self.play(["a1", "b1", "c1"])
        play.cluster.spec.runtime.hosts?.spreadBy = "zoen"
        #expect(Planner.plan(play.input).summary.contains("no host has the label zoen"))
    }

    @Test("After a repair into a used zone the risk is reported, and a member moves back once the zone is stable")
    func movesBack() {
        var play = Self.play(["a1", "b1", "c1"], spare: ["a2"])
        play.model.cut("b1")
        play.step(for: .seconds(20))
        #expect(play.usedHosts == ["a1", "a2", "c1"] && play.risk?.message.contains("share the zone a") == true)
        #expect(play.cluster.trouble(at: play.now) == "Members not spread")
        #expect(Planner.plan(play.input).summary.contains("share the zone a"))
        for isCut in [false, true, false, true] {
            play.model.cut("b1", isCut: isCut)
            play.step(for: .seconds(7))
        }
        #expect(play.usedHosts == ["a1", "a2", "c1"], "a host that keeps failing gets no member")
        play.model.cut("b1", isCut: false)
        let isSpread = play.run { play in
            #expect(ClusterView(play.input).tolerance == 1)
            return play.isSettled && play.risk == nil
        }
        #expect(isSpread && play.usedZones == "abc" && play.events.count { $0.reason == "QuorumAtRisk" } == 1)
    }

    @Test(
        "Members move only as often as it takes to survive the loss of a zone",
        arguments: [
            (["a1", "a2", "a3"], ["b1", "c1"], "abc", 2), (["a1", "a2", "b1"], ["b2"], "aab", 0),
            (["a1", "a2", "a3", "b1", "b2"], ["b3", "c1", "d1"], "aabbc", 1),
            (["a1", "a2", "b1", "b2"], ["c1", "d1"], "abcd", 2),
        ])
    func converges(hosts: [String], spare: [String], zones: String, moves: Int) {
        var play = Self.play(hosts, spare: spare)
        play.step(for: .seconds(50))
        #expect(play.usedZones == zones && play.risk == nil && play.actionNames.count { $0 == "AddLearner" } == moves)
    }

    @Test("New members that keep failing are tried three times, and again after a spec change")
    func givesUp() {
        var play = Self.play(["a1", "a2", "b1"], spare: ["c1"])
        for _ in 0..<120 {
            play.step()
            play.model.change("orders-4") { if $0.data == .present { $0.data = .lost } }
        }
        #expect(play.usedZones == "aab" && play.actionNames.count { $0 == "AddLearner" } == 3)
        play.cluster.metadata.generation += 1
        #expect(play.run { $0.isSettled && $0.usedZones == "abc" })
    }

    @Test("A drain and a scale-down keep the spread")
    func drainAndScaleDown() {
        var play = Self.play(["a1", "b1", "c1"], spare: ["a2", "c2"])
        play.model.hosts[2].isDraining = true
        #expect(Planner.plan(play.input).steps.contains { $0.action == "Promote orders-4" })
        play.step(for: .seconds(4))
        #expect(play.usedHosts == ["a1", "b1", "c2"])

        play = Self.play(["a1", "a2", "b1", "b2"], spare: ["c1"])
        for replicas in [5, 3] {
            play.cluster.spec.replicas = replicas
            #expect(play.run { $0.isSettled })
        }
        #expect(play.usedZones == "abc")
    }

    @Test("A member leaves a host that the spec no longer names, and the cluster is not Ready until then")
    func hostNames() {
        var play = Self.play(["a1", "b1", "c1"], spare: ["c2"])
        play.cluster.spec.runtime.hosts?.names = ["a1", "b1"]
        #expect(play.step().status.conditions.contains { $0.type == "Stalled" && $0.message.contains("hosts.names") })
        play.cluster.spec.runtime.hosts?.names.append("c2")
        #expect(play.run { $0.isSettled && $0.usedHosts == ["a1", "b1", "c2"] })
    }

    @Test("With a host down, a plan says what the controller waits for, and until when")
    func planWhileHostDown() {
        var play = Self.play(["a1", "b1", "c1"])
        func plan() -> Plan {
            var input = play.input
            input.memory = ClusterMemory()
            return Planner.plan(input)
        }
        play.model.cut("b1")
        let due = Timestamp(seconds: play.now.seconds + 10)
        #expect(plan().summary.contains("its host b1 does not respond"))
        play.step(for: .seconds(6))
        for blocked in [plan().blocked, play.status.blocked] {
            #expect(blocked.first?.unblockedWhen.contains("\(due)") == true)
        }
        play.step(for: .seconds(6))
        #expect(plan().summary.contains("no other host is available"))
    }

    @Test("A planned restore reports no quorum loss, and says why it cannot grow")
    func restoreWithTooFewHosts() throws {
        var play = Self.play(["a1", "b1", "c1"])
        play.requestSnapshot("first")
        #expect(play.run { $0.requests.snapshots.isEmpty })
        play.model.hosts[2].isSchedulable = false
        var restore = EtcdRestore(metadata: ObjectMeta(name: "back"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.approved = true
        play.requests.restores = [restore]
        for _ in 0..<50 { #expect(!play.step().status.conditions.contains { $0.reason == "QuorumLost" }) }
        let message = try #require(play.requests.restores.first).status.message
        #expect(message.contains("the cluster serves clients") && message.contains("quorate uncordon"))
    }
}

extension Play {
    fileprivate var usedHosts: [String] { self.status.members.map(\.host).sorted() }
    fileprivate var usedZones: String { String(self.usedHosts.compactMap(\.first)) }
    fileprivate var risk: Condition? { self.status.conditions.first { $0.type == "QuorumAtRisk" } }
}
