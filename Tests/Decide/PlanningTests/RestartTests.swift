import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Members are restarted by a person's order")
struct RestartTests {
    /// A settled cluster, whose members run what they were started with.
    private static func settled(
        replicas: Int = 3, _ kind: EngineType = .native, _ version: String = "3.5"
    ) -> Play {
        var play = Play(replicas: replicas) { spec in (spec.engine.type, spec.engine.version) = (kind, version) }
        #expect(play.run { $0.isSettled })
        play.actions = []
        return play
    }

    private static func order(_ text: String?, _ play: inout Play) {
        play.cluster.metadata.annotations[RestartRequest.annotation] = text
    }

    /// Whether the order that stands in the annotation was carried out.
    private static func isDone(_ play: Play) -> Bool {
        guard let restart = play.status.restart,
            let order = RestartRequest(play.cluster.metadata.annotations[RestartRequest.annotation])
        else { return false }
        return play.isSettled && restart.waiting.isEmpty && !order.isNew(after: restart)
    }

    private static func restarted(_ play: Play) -> [String] {
        play.actions.compactMap { if case .restart(let member, _, _) = $0 { member.name } else { nil } }
    }

    @Test(
        "One at a time, the leader last, on every engine; plan tells it; and an order counts once",
        arguments: [(EngineType.native, "3.5"), (.etcd, "3.5"), (.etcd, "3.4")])
    func inTurn(_ kind: EngineType, _ version: String) {
        var play = Self.settled(kind, version)
        let leader = play.status.leader ?? ""
        Self.order("1", &play)
        let plan = Planner.plan(play.input)
        for _ in 0..<300 where !Self.isDone(play) {
            let decision = play.step()
            guard case .restart(let member, _, _)? = decision.action else { continue }
            #expect(decision.status.leader != member.name && decision.status.readyReplicas == 3)
            #expect(member.engine.type == kind && member.engine.version == version)
        }
        #expect(play.actionNames == ["Restart", "Restart", "MoveLeader", "Restart"])
        #expect(Set(Self.restarted(play)).count == 3 && Self.restarted(play).last == leader)
        #expect(plan.steps.map(\.action) == play.actions.map(\.description))
        #expect(plan.steps.allSatisfy { $0.toleranceAfter >= 0 })
        #expect(play.events.map(\.reason).filter { $0.hasPrefix("Restart") } == ["RestartOrdered", "RestartSucceeded"])

        play.actions = []
        for _ in 0..<10 { play.step() }
        // Another controller takes over.
        play.memory = ClusterMemory()
        for _ in 0..<10 { play.step() }
        #expect(play.actions.isEmpty)
        Self.order("2", &play)
        #expect(play.run { Self.isDone($0) })
        #expect(Self.restarted(play).count == 3)
    }

    enum Death: CaseIterable { case before, amid, after }

    @Test(
        "Killed at any action, before, amid or after it, the controller goes on, and each member is started anew once",
        arguments: 0..<4, Death.allCases)
    func killed(at number: Int, _ death: Death) throws {
        var play = Self.settled()
        let (pids, next) = (play.model.nodes.map(\.pid), play.model.nextPid)
        Self.order("1", &play)
        for _ in 0..<100 where play.actions.count < number { play.step() }
        var decision = decide(play.input)
        for _ in 0..<100 where decision.action == nil {
            play.step()
            decision = decide(play.input)
        }
        let action = try #require(decision.action)
        // The intent is stored, and then the controller dies.
        play.cluster.status = decision.status
        switch (death, action) {
        case (.before, _): break
        case (.amid, .restart(let member, _, _)): play.model.change(member.name) { $0.pid = nil }
        case (.amid, _), (.after, _): _ = try play.model.perform(action, now: play.now)
        }
        play.memory = ClusterMemory()
        #expect(play.run { Self.isDone($0) })
        #expect(zip(play.model.nodes, pids).allSatisfy { $0.pid != $1 })
        #expect(play.model.nextPid == next + 3, "\(play.actions.map(\.description))")
    }

    @Test("Some members alone, and another order amid the first adds to it")
    func some() {
        var play = Self.settled()
        Self.order("1 orders-2,orders-3", &play)
        #expect(play.run { Self.restarted($0).count == 1 })
        Self.order("2 orders-1", &play)
        #expect(play.run { Self.isDone($0) })
        #expect(Self.restarted(play) == ["orders-2", "orders-3", "orders-1"])

        play.actions = []
        Self.order("3 orders-2 orders-9", &play)
        for _ in 0..<10 { play.step() }
        #expect(play.actions.isEmpty && play.status.restart?.refusal?.contains("no member orders-9") == true)
    }

    @Test("Nobody is restarted while another member is not healthy; one that hangs can itself be")
    func sick() {
        var play = Self.settled()
        play.model.change("orders-3") { $0.isHung = true }
        Self.order("1 orders-2", &play)
        for _ in 0..<10 { play.step() }
        #expect(play.actions.isEmpty)
        #expect(play.status.blocked.contains { $0.action == "Restart as requested" && $0.reason == "orders-3 not healthy" })
        #expect(play.status.conditions.first { $0.type == "Restarting" }?.message.contains("orders-2") == true)
        Self.order("2 orders-3", &play)
        #expect(play.run { Self.isDone($0) })
        #expect(Self.restarted(play) == ["orders-3", "orders-2"])
        #expect(!play.status.conditions.contains { $0.type == "Restarting" })
    }

    @Test("Without quorum an order waits, and says so")
    func withoutQuorum() {
        var play = Self.settled()
        for name in ["orders-1", "orders-2"] { play.model.change(name) { $0.isHung = true } }
        Self.order("1 orders-3", &play)
        for _ in 0..<3 { play.step() }
        #expect(Self.restarted(play).isEmpty)
        #expect(play.status.blocked.contains { $0.action == "Restart as requested" && $0.reason == "no quorum" })
        for name in ["orders-1", "orders-2"] { play.model.change(name) { $0.isHung = false } }
        #expect(play.run { Self.isDone($0) })
        #expect(Self.restarted(play) == ["orders-3"])
    }

    @Test("A paused cluster refuses an order for good, and goes on with one that it was given before")
    func paused() {
        var play = Self.settled()
        play.cluster.spec.paused = true
        Self.order("1", &play)
        for _ in 0..<5 { play.step() }
        #expect(play.status.restart?.refusal?.contains("quorate resume orders") == true)
        #expect(play.events.count { $0.reason == "RestartRefused" } == 1)
        play.cluster.spec.paused = false
        for _ in 0..<10 { play.step() }
        #expect(play.actions.isEmpty)

        Self.order("2", &play)
        #expect(play.run { Self.restarted($0).count == 1 })
        play.cluster.spec.paused = true
        for _ in 0..<10 { play.step() }
        #expect(Self.restarted(play).count == 1)
        play.cluster.spec.paused = false
        #expect(play.run { Self.isDone($0) })
        #expect(Self.restarted(play).count == 3)
    }

    @Test("An order that is first seen long after it was given is not carried out", arguments: [(-5, 3), (-15, 0)])
    func late(_ minutes: Int, _ restarts: Int) {
        var play = Self.settled()
        Self.order((play.now + .seconds(minutes * 60)).rfc3339, &play)
        for _ in 0..<50 { play.step() }
        #expect(Self.restarted(play).count == restarts && (play.status.restart?.refusal == nil) == (restarts > 0))
    }

    @Test("An order can be taken back, and one that a new cluster comes with is done")
    func withdrawn() {
        var play = Self.settled()
        Self.order("1", &play)
        #expect(play.run { Self.restarted($0).count == 1 })
        Self.order(nil, &play)
        for _ in 0..<10 { play.step() }
        Self.order("1", &play)
        for _ in 0..<10 { play.step() }
        #expect(Self.restarted(play).count == 1 && play.status.restart?.waiting.isEmpty == true)

        var new = Play(replicas: 3)
        Self.order("1", &new)
        #expect(new.run { Self.isDone($0) })
        for _ in 0..<10 { new.step() }
        #expect(new.actionNames == ["Provision", "Start"])
    }

    // MARK: Programs

    @Test("Members whose program was replaced are shown, and run on until a person orders otherwise")
    func oldProgram() throws {
        var play = Self.settled()
        #expect(play.status.members.allSatisfy { !$0.runsOldProgram })
        #expect(!play.status.conditions.contains { $0.type == "RestartAdvised" })
        for node in play.model.nodes { play.model.change(node.place.name) { $0.isProgramReplaced = true } }
        for _ in 0..<20 { play.step() }
        #expect(play.actions.isEmpty && play.status.phase == .running)
        #expect(play.status.members.allSatisfy { $0.runsOldProgram })
        let advice = try #require(play.status.conditions.first { $0.type == "RestartAdvised" })
        #expect(advice.status == .true && advice.message.hasSuffix(": quorate restart orders"))

        // What is not known for a moment stays as it was.
        var input = play.input
        for index in input.observed.processes.indices { input.observed.processes[index].installed = nil }
        #expect(decide(input).status.members.allSatisfy { $0.runsOldProgram })

        Self.order("1", &play)
        #expect(play.run { Self.isDone($0) })
        #expect(play.status.members.allSatisfy { !$0.runsOldProgram })
        #expect(!play.status.conditions.contains { $0.type == "RestartAdvised" })
    }

    @Test("etcd's program is known by its release, and one that another engine replaces is not told of")
    func oldRelease() {
        let play = Self.settled(.etcd, "3.5")
        func isOld(_ installed: String, wanted: String = "3.5") -> Bool {
            var input = play.input
            input.cluster.spec.engine.version = wanted
            input.observed.processes[0].installed = InstalledProgram(version: installed, isRunning: nil)
            return decide(input).status.members[0].runsOldProgram
        }
        let release = play.model.nodes[0].release
        #expect(!isOld(release) && isOld("3.5.9") && !isOld("3.5.9", wanted: "3.5.9"))
    }

    @Test("The text of an order")
    func text() {
        #expect(RestartRequest(nil) == nil && RestartRequest(" ") == nil)
        #expect(RestartRequest("now") == RestartRequest(id: "now", members: []))
        #expect(RestartRequest("now a, b") == RestartRequest(id: "now", members: ["a", "b"]))
        #expect(RestartRequest(id: "now", members: ["a", "b"]).text == "now a b")

        let now = Timestamp(seconds: 1_800_000_000)
        let order = RestartRequest(["a"], at: now, after: nil)
        #expect(order.text == "2027-01-15T08:00:00Z a" && order.isNew(after: nil))
        let taken = RestartStatus(order: order.text)
        #expect(!order.isNew(after: taken) && RestartRequest([], at: now - .seconds(9), after: taken).isNew(after: taken))
        // The object's text of before the last order was applied again.
        #expect(!RestartRequest([], at: now - .seconds(9), after: nil).isNew(after: taken))
        #expect(RestartRequest(id: "now", members: []).isNew(after: taken))
    }
}
