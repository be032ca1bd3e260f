import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Another engine")
struct EngineChangeTests {
    /// A settled cluster on an engine.
    private static func play(_ kind: EngineType, _ version: String = "3.5") -> Play {
        var play = Play(replicas: 3) { spec in
            (spec.engine.type, spec.engine.version) = (kind, version)
        }
        #expect(play.run { $0.isSettled })
        play.actions = []
        return play
    }

    private static func isMoved(_ play: Play) -> Bool {
        let engine = play.cluster.spec.engine
        return play.isSettled
            && play.model.nodes.allSatisfy { $0.engine == engine.kind && engine.isRelease($0.release) }
    }

    @Test(
        "Members are moved one by one, the leader last; plan tells it, and nothing else is done",
        arguments: [
            (EngineType.etcd, "3.5", EngineType.native, "3.5"), (.native, "3.5", .etcd, "3.5.1"),
            (.etcd, "3.4", .etcd, "3.5"),
            (.etcd, "3.4", .native, "3.5"),
        ])
    func moved(_ from: EngineType, _ old: String, _ to: EngineType, _ new: String) {
        var play = Self.play(from, old)
        let leader = play.status.leader ?? ""
        let ids = play.voters.map(\.id)
        (play.cluster.spec.engine.type, play.cluster.spec.engine.version) = (to, new)
        let plan = Planner.plan(play.input)
        #expect(plan.steps.map(\.action).contains("Restart \(leader) as \(to.rawValue) \(new)"))
        #expect(decide(play.input).status.conditions.first { $0.type == "AllMembersUpdated" }?.status == .false)
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved)
        #expect(play.actionNames == ["Restart", "Restart", "MoveLeader", "Restart"])
        #expect(play.actions.last?.description == "Restart \(leader) as \(to.rawValue) \(new)")
        #expect(plan.steps.map(\.action) == play.actions.map(\.description))
        #expect(plan.steps.allSatisfy { $0.toleranceAfter >= 0 })
        #expect(play.voters.map(\.id) == ids, "no member changed its id")
        play.actions = []
        for _ in 0..<10 { play.step() }
        #expect(play.actions.isEmpty)
        #expect(play.status.members.allSatisfy { $0.engine == to.rawValue })
        #expect(play.cluster.engineDescription == "\(to.rawValue) \(new)")
        #expect(decide(play.input).status.conditions.first { $0.type == "AllMembersUpdated" }?.status == .true)
    }

    @Test(
        "A release of etcd that may lose entries is told of, once, and the cluster is well",
        arguments: [(EngineType.etcd, "3.5.1", true), (.etcd, "3.5.3", false), (.etcd, "3.4", false), (.native, "3.5", false)])
    func advised(_ kind: EngineType, _ version: String, _ isAdvised: Bool) {
        var play = Self.play(kind, version)
        for _ in 0..<10 { play.step() }
        let condition = play.status.conditions.first { $0.type == "UpdateAdvised" }
        #expect((condition != nil) == isAdvised)
        if let condition { #expect(condition.status == .true && condition.message.contains("etcd 3.5.1")) }
        #expect(play.events.count { $0.reason == "EtcdMayLoseEntries" } == (isAdvised ? 1 : 0))
        #expect(play.status.phase == .running)
    }

    @Test("Nobody is moved while a member is down, or has not caught up")
    func waits() throws {
        var play = Self.play(.etcd)
        play.cluster.spec.engine.type = .native
        let name = try #require(play.model.nodes.first { $0.place.name != play.status.leader }).place.name
        play.model.change(name) { $0.isHung = true }
        for _ in 0..<20 { play.step() }
        #expect(play.actions.isEmpty)
        #expect(play.status.blocked.contains { $0.action == "Restart as Native 3.5" && $0.reason.contains(name) })
        play.model.change(name) { $0.isHung = false }
        var input = play.input
        for index in input.observed.probes.indices where input.observed.probes[index].name == name {
            input.observed.probes[index].status?.raftAppliedIndex = 1
        }
        for index in input.observed.probes.indices { input.observed.probes[index].status?.raftIndex = 2_000 }
        for index in input.observed.probes.indices where input.observed.probes[index].name != name {
            input.observed.probes[index].status?.raftAppliedIndex = 2_000
        }
        let behind = decide(input)
        #expect(behind.action == nil)
        #expect(behind.blocked.contains { $0.reason == "\(name) not caught up" })
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved)
    }

    @Test("From 3.5 no member goes back to 3.4, whether it runs or not", arguments: [EngineType.etcd, .native])
    func downgrade(_ kind: EngineType) throws {
        var play = Self.play(kind)
        (play.cluster.spec.engine.type, play.cluster.spec.engine.version) = (.etcd, "3.4")
        for _ in 0..<20 { play.step() }
        #expect(play.actions.isEmpty)
        let refused = try #require(play.status.conditions.first { $0.type == "AllMembersUpdated" })
        #expect(refused.status == .false && refused.reason == "DowngradeRefused" && refused.message.contains("cannot read"))
        #expect(play.status.blocked.contains { $0.action == "Restart as Etcd 3.4" })
        #expect(Planner.plan(play.input).steps.isEmpty)
        // One that ended is started with what it ran last, which reads its data.
        play.model.change("orders-2") { $0.pid = nil }
        #expect(play.run { $0.model[memberNamed: "orders-2"]?.pid != nil })
        guard case .start(let starts)? = play.actions.last else { Issue.record("\(play.actions)"); return }
        #expect(starts.map(\.engine.version) == ["3.5"] && starts[0].engine.type == kind)
        // Where that is not known it stays down.
        play.model.change("orders-2") { ($0.pid, $0.lastEngine) = (nil, nil) }
        for _ in 0..<20 { play.step() }
        #expect(play.actionNames == ["Start"])
        #expect(play.status.blocked.contains { $0.action == "Start orders-2" && $0.reason.contains("cannot read") })
        (play.cluster.spec.engine.type, play.cluster.spec.engine.version) = (kind, "3.5")
        let isBack = play.run(until: Self.isMoved)
        #expect(isBack && play.actionNames == ["Start", "Start"])
    }

    @Test("While no member runs, each starts with what it ran last; the other engine comes once there is a quorum")
    func changedWhileOff() {
        var play = Self.play(.etcd, "3.4")
        (play.cluster.spec.engine.type, play.cluster.spec.engine.version) = (.native, "3.5")
        for node in play.model.nodes { play.model.change(node.place.name) { $0.pid = nil } }
        #expect(play.run { $0.status.leader != nil && $0.model.nodes.allSatisfy { $0.pid != nil } })
        guard case .start(let starts)? = play.actions.first else { Issue.record("\(play.actions)"); return }
        #expect(starts.count == 3 && starts.allSatisfy { $0.engine.type == .etcd && $0.engine.version == "3.4" })
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved && play.actionNames == ["Start", "Restart", "Restart", "MoveLeader", "Restart"])
    }

    @Test("What a member ran last may be gone from the machine: then it is started with the engine of the spec")
    func lastEngineMissing() throws {
        var play = Self.play(.etcd, "3.4")
        (play.cluster.spec.engine.type, play.cluster.spec.engine.version) = (.native, "3.5")
        for node in play.model.nodes { play.model.change(node.place.name) { $0.pid = nil } }
        play.model.converge()
        var engines: [EngineType] = []
        for _ in 0..<3 {
            // A member that ended by itself is not started at once.
            play.now = play.now + .seconds(60)
            let decision = decide(play.input)
            let action = try #require(decision.action)
            guard case .start(let starts) = action else { break }
            engines.append(starts[0].engine.type)
            play.memory.record(ActionError(action: "Start", reason: .engineMissing, message: ""), of: action, at: play.now)
        }
        #expect(engines == [.etcd, .native, .etcd])
    }

    @Test("What the machine has no program for is not begun")
    func missing() {
        var play = Self.play(.etcd)
        play.cluster.spec.engine.type = .native
        let decision = decide(play.input)
        let action = decision.action
        #expect(action?.name == "Restart")
        if let action {
            let error = ActionError(action: action.description, reason: .engineMissing, message: "no quorate")
            play.memory.record(error, of: action, at: play.now)
        }
        let next = decide(play.input)
        #expect(next.action == nil && next.blocked.contains { $0.reason == "no quorate" })
        #expect(next.status.conditions.first { $0.type == "Degraded" }?.reason == "EngineMissing")
    }

    @Test("An engine that is left out is kept, and of a new cluster the standard one")
    func leftOut() {
        func completed(_ type: EngineType?, _ version: String, from existing: EngineType?) -> EngineType? {
            var engine = Engine()
            (engine.type, engine.version) = (type, version)
            engine.complete(
                from: existing.map { kind in
                    var engine = Engine()
                    engine.type = kind
                    return engine
                })
            return engine.type
        }
        #expect(completed(nil, "3.5", from: nil) == Engine.standard)
        for kind in EngineType.allCases {
            #expect(completed(nil, "3.5", from: kind) == kind)
            #expect(completed(.native, "3.5", from: kind) == .native)
            #expect(completed(.etcd, "3.5", from: kind) == .etcd)
            #expect(completed(nil, "3.6", from: kind) == kind)
            #expect(completed(nil, "3.7", from: kind) == kind)
            // Only etcd has these.
            #expect(completed(nil, "3.4", from: kind) == .etcd)
            #expect(completed(nil, "3.5.1", from: kind) == .etcd)
        }
    }
}
