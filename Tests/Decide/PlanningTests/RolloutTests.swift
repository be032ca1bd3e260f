import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A member that does not come up with a new spec")
struct RolloutTests {
    private static let flag = "--no-such-flag"

    /// Plays a cluster whose members exit, or hang, whenever they are started with ``flag`` or as version 3.6.
    private struct Scenario {
        var play: Play
        let hangs: Bool
        /// The members that were started that way, once for each start.
        var attempts: [String] = []

        init(replicas: Int, hangs: Bool = false, onHosts: Bool = false) {
            self.hangs = hangs
            self.play = Play(replicas: replicas) { spec in
                (spec.engine.type, spec.engine.version) = (.etcd, "3.5.33")
                spec.recovery.memberLossReplaceAfter = .seconds(10)
                if onHosts { spec.runtime.hosts = HostsSpec() }
            }
            if onHosts { self.play.model.hosts = (0...replicas).map { Host(name: "host-\($0)", labels: [:]) } }
            #expect(self.play.run { $0.isSettled })
            self.play.actions = []
        }

        mutating func edit(_ change: (inout EtcdClusterSpec) -> Void) {
            change(&self.play.cluster.spec)
            self.play.cluster.metadata.generation += 1
        }

        mutating func run(for duration: Duration, until isDone: (Play) -> Bool = { _ in false }) {
            let end = self.play.now + duration
            while self.play.now < end, !isDone(self.play) {
                self.play.step()
                for node in self.play.model.nodes where node.pid != nil && !node.isHung {
                    guard node.tuning?.flags.contains(RolloutTests.flag) == true || node.lastEngine?.version == "3.6" else {
                        continue
                    }
                    self.attempts.append(node.place.name)
                    let hangs = self.hangs
                    self.play.model.change(node.place.name) { node in
                        node.isHung = hangs
                        if !hangs { (node.pid, node.ending) = (nil, MemberEnding(how: "exited with code 2", ranFor: nil)) }
                    }
                }
            }
        }
    }

    @Test(
        "It returns to its previous options, is not replaced, and the spec is tried again only when it changes",
        arguments: [(1, false, false), (3, false, false), (3, true, false), (1, true, false), (3, false, true)])
    func returns(replicas: Int, hangs: Bool, onHosts: Bool) {
        var scenario = Scenario(replicas: replicas, hangs: hangs, onHosts: onHosts)
        let ids = scenario.play.voters.map(\.id)
        scenario.edit { $0.options.extraArgs = [Self.flag] }
        scenario.run(for: .seconds(400)) { $0.status.rollout?.failure != nil && $0.isSettled }
        let attempts = scenario.attempts
        #expect(scenario.play.isSettled && Set(attempts).count == 1)
        #expect(scenario.play.events.count { $0.reason == "RolloutFailed" } == 1)

        // Neither a new controller nor a crash of every member brings the spec back.
        scenario.play.memory = ClusterMemory()
        for node in scenario.play.model.nodes { scenario.play.model.change(node.place.name) { $0.pid = nil } }
        scenario.run(for: .seconds(120))
        #expect(scenario.play.isSettled && scenario.attempts == attempts && scenario.play.voters.map(\.id) == ids)
        #expect(scenario.play.status.conditions[.stalled]?.message.contains("did not come up") == true)

        scenario.edit { $0.options.extraArgs = ["--log-level=debug"] }
        scenario.run(for: .seconds(60))
        #expect(scenario.play.status.conditions[.ready]?.status == .true && scenario.play.status.rollout == nil)
        #expect(scenario.play.model.nodes.allSatisfy { $0.tuning?.flags == ["--log-level=debug"] })
    }

    @Test("Meanwhile another member that crashes starts as it last ran, and so does a replacement")
    func others() throws {
        var scenario = Scenario(replicas: 5)
        scenario.edit { $0.options.extraArgs = [Self.flag] }
        scenario.run(for: .seconds(5))
        let first = try #require(scenario.attempts.first)
        let others = scenario.play.model.nodes.map(\.place.name).filter { $0 != first }
        scenario.play.model.change(others[0]) { $0.pid = nil }
        scenario.run(for: .seconds(120))
        scenario.play.model.change(others[1]) { ($0.pid, $0.data) = (nil, .lost) }
        scenario.run(for: .seconds(60))
        #expect(
            scenario.play.isSettled && scenario.play.actionNames.contains("AddLearner") && Set(scenario.attempts) == [first])
    }

    @Test("It returns to its previous engine")
    func engine() {
        var scenario = Scenario(replicas: 3)
        scenario.edit { $0.engine.version = "3.6" }
        scenario.run(for: .seconds(200))
        #expect(scenario.play.isSettled && scenario.play.status.rollout?.failure != nil && Set(scenario.attempts).count == 1)
        #expect(scenario.play.model.nodes.allSatisfy { $0.lastEngine?.version == "3.5.33" })
    }

    @Test("A host that goes down during the attempt is not blamed on the spec")
    func lostHost() throws {
        var scenario = Scenario(replicas: 3, onHosts: true)
        scenario.edit { $0.options.extraArgs = ["--log-level=debug"] }
        scenario.run(for: .seconds(10)) { $0.status.rollout != nil }
        let name = try #require(scenario.play.status.rollout?.member)
        scenario.play.model.cut(try #require(scenario.play.model[memberNamed: name]?.place.host))
        scenario.run(for: .seconds(400))
        #expect(scenario.play.status.conditions[.ready]?.status == .true)
        #expect(!scenario.play.events.contains { $0.reason == "RolloutFailed" })
    }
}
