import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("From one release of etcd to the next, and back")
struct ReleaseTests {
    /// A settled cluster on an engine.
    private static func play(_ kind: EngineType, _ version: String) -> Play {
        var play = Play(replicas: 3) { spec in
            (spec.engine.type, spec.engine.version) = (kind, version)
        }
        #expect(play.run { $0.isSettled })
        for _ in 0..<3 { play.step() }
        play.actions = []
        return play
    }

    private static func isMoved(_ play: Play) -> Bool {
        let engine = play.cluster.spec.engine
        return play.isSettled
            && play.model.nodes.allSatisfy { $0.engine == engine.kind && engine.isRelease($0.release) }
    }

    private static func versions(_ play: Play) -> [EtcdLevel?] {
        play.model.agreements.map(\.version) + play.model.nodes.map(\.storage)
    }

    private static let restarts = ["Restart", "Restart", "MoveLeader", "Restart"]

    @Test(
        "A later release is reached by restarts alone, the leader last",
        arguments: [
            (EngineType.native, "3.5", EngineType.native, "3.6"), (.etcd, "3.5.26", .etcd, "3.6"),
            (.native, "3.5", .etcd, "3.6"), (.etcd, "3.5.1", .native, "3.6"),
        ])
    func up(_ from: EngineType, _ old: String, _ to: EngineType, _ new: String) {
        var play = Self.play(from, old)
        (play.cluster.spec.engine.type, play.cluster.spec.engine.version) = (to, new)
        let plan = Planner.plan(play.input)
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved && play.actionNames == Self.restarts)
        #expect(plan.steps.map(\.action) == play.actions.map(\.description))
        for _ in 0..<5 { play.step() }
        #expect(play.actionNames == Self.restarts)
        #expect(Self.versions(play) == Array(repeating: EtcdLevel(new), count: 4))
    }

    @Test("Before 3.7 each member begins its log anew, whichever engine it has", arguments: [EngineType.native, .etcd])
    func toLast(_ kind: EngineType) {
        var play = Self.play(kind, kind == .etcd ? "3.5.30" : "3.5")
        (play.cluster.spec.engine.type, play.cluster.spec.engine.version) = (kind, kind == .etcd ? "3.6.11" : "3.6")
        let isBetween = play.run(until: Self.isMoved)
        #expect(isBetween && play.model.nodes.allSatisfy(\.hasOldEntries))
        play.actions = []
        (play.cluster.spec.engine.type, play.cluster.spec.engine.version) = (.etcd, "3.7")
        let plan = Planner.plan(play.input)
        let leader = play.status.leader ?? ""
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved)
        #expect(play.actionNames == ["Restart", "Restart", "Restart", "Restart", "MoveLeader", "Restart", "Restart"])
        #expect(
            play.actions.suffix(2).map(\.description) == [
                "Restart \(leader) to shorten its WAL", "Restart \(leader) as Etcd 3.7",
            ])
        #expect(plan.steps.map(\.action) == play.actions.map(\.description))
        #expect(play.model.nodes.allSatisfy { !$0.hasOldEntries && $0.tuning?.snapshotCount == 10_000 })
        #expect(Self.versions(play) == Array(repeating: EtcdLevel(3, 7), count: 4))
    }

    @Test("A member that has no program of its own release any more does not go to 3.7 until it is back")
    func replacedProgram() throws {
        var play = Self.play(.etcd, "3.6.11")
        play.cluster.spec.engine.version = "3.7"
        let first = decide(play.input)
        let action = try #require(first.action)
        #expect(action.description.hasSuffix(" to shorten its WAL"))
        let error = ActionError(action: "Restart", reason: .engineMissing, message: "no etcd")
        play.memory.record(error, of: action, at: play.now)
        play.step()
        #expect(play.actions.isEmpty && play.status.blocked.contains { $0.reason == "no etcd" })
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved && play.actions.first?.description == action.description)
    }

    @Test("A member that ends before it went to 3.7 is started as what it was")
    func endedBefore() {
        var play = Self.play(.etcd, "3.6.11")
        play.cluster.spec.engine.version = "3.7"
        play.model.change("orders-2") { $0.pid = nil }
        play.step()
        guard case .start(let starts)? = play.actions.last else { Issue.record("\(play.actions)"); return }
        #expect(starts.map(\.engine.version) == ["3.6.11"])
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved)
    }

    @Test("Who gives up a release with which a member does not start gets it back with the one before")
    func failed() {
        var play = Self.play(.etcd, "3.6.11")
        let choice = EngineChoice(type: .etcd, version: "3.7", binaryDirectory: nil)
        play.model.change("orders-2") { ($0.pid, $0.lastEngine) = (nil, choice) }
        let isBack = play.run { $0.model[memberNamed: "orders-2"]?.pid != nil }
        #expect(isBack)
        guard case .start(let starts)? = play.actions.last else { Issue.record("\(play.actions)"); return }
        #expect(starts.map(\.engine.version) == ["3.6.11"])
    }

    @Test(
        "An earlier release is reached once the cluster has gone back to it",
        arguments: [
            (EngineType.native, "3.6", EngineType.native, "3.5"), (.etcd, "3.7", .etcd, "3.6"),
            (.etcd, "3.6", .etcd, "3.5.30"), (.native, "3.6", .etcd, "3.5"), (.etcd, "3.7", .native, "3.6"),
        ])
    func down(_ from: EngineType, _ old: String, _ to: EngineType, _ new: String) throws {
        var play = Self.play(from, old)
        let level = try #require(EtcdLevel(new))
        (play.cluster.spec.engine.type, play.cluster.spec.engine.version) = (to, new)
        let plan = Planner.plan(play.input)
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved && play.actionNames == ["EnableDowngrade"] + Self.restarts)
        #expect(play.actions.first?.description == "EnableDowngrade to \(level)")
        #expect(plan.steps.map(\.action) == play.actions.map(\.description))
        for _ in 0..<5 { play.step() }
        #expect(play.actions.count == 5, "etcd ends the downgrade by itself")
        #expect(play.model.agreements.allSatisfy { $0.downgrade == nil })
        #expect(Self.versions(play) == Array(repeating: level, count: 4))
    }

    @Test("No member is restarted before the storage of every member has gone back")
    func storage() throws {
        var play = Self.play(.native, "3.6")
        play.model.change("orders-2") { $0.keepsStorage = true }
        play.cluster.spec.engine.version = "3.5"
        for _ in 0..<30 { play.step() }
        #expect(play.actionNames == ["EnableDowngrade"])
        let blocked = try #require(play.status.blocked.first { $0.action == "Restart as Native 3.5" })
        #expect(blocked.reason.contains("orders-2") && !blocked.reason.contains("orders-1") && blocked.goesOnByItself)
        #expect(play.status.conditions.first { $0.type == "Progressing" }?.status == .true)

        // Meanwhile one that ends comes back as what it was.
        play.model.change("orders-2") { $0.pid = nil }
        #expect(play.run { $0.model[memberNamed: "orders-2"]?.pid != nil })
        guard case .start(let starts)? = play.actions.last else { Issue.record("\(play.actions)"); return }
        #expect(starts.map(\.engine.version) == ["3.6"])
        play.actions = []
        play.model.change("orders-2") { $0.keepsStorage = false }
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved && play.actionNames == Self.restarts)
    }

    @Test("Who turns round midway is followed: the downgrade is cancelled, and whoever went back comes again", arguments: 0...3)
    func turned(_ restarted: Int) {
        var play = Self.play(.native, "3.6")
        play.cluster.spec.engine.version = "3.5"
        #expect(
            play.run { play in
                !play.actions.isEmpty && play.model.nodes.count { $0.release.hasPrefix("3.5.") } == restarted
            })
        play.actions = []
        play.cluster.spec.engine.version = "3.6"
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved)
        for _ in 0..<5 { play.step() }
        // With the last member on 3.5 etcd has ended the downgrade.
        #expect(play.actionNames.count { $0 == "CancelDowngrade" } == (restarted == 3 ? 0 : 1))
        #expect(play.actionNames.count { $0 == "Restart" } == restarted)
        #expect(play.model.agreements.allSatisfy { $0.downgrade == nil })
        #expect(Self.versions(play) == Array(repeating: EtcdLevel(3, 6), count: 4))
    }

    @Test("Who turns back before every member runs the later release needs no downgrade", arguments: 1...2)
    func halfway(_ restarted: Int) {
        var play = Self.play(.native, "3.5")
        play.cluster.spec.engine.version = "3.6"
        #expect(play.run { play in play.model.nodes.count { $0.release.hasPrefix("3.6.") } == restarted })
        play.actions = []
        play.cluster.spec.engine.version = "3.5"
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved && play.actionNames.count { $0 == "Restart" } == restarted)
        #expect(!play.actionNames.contains("EnableDowngrade"))
    }

    @Test(
        "A leap is refused, and changes nothing",
        arguments: [
            (EngineType.etcd, "3.5.30", "3.7", "UpgradeRefused", "set 3.6 first"),
            (.etcd, "3.7", "3.5", "DowngradeRefused", "set 3.6 first"),
            (.etcd, "3.5.1", "3.6", "UpgradeRefused", "requires 3.5.26 or later"),
        ])
    func leap(_ kind: EngineType, _ old: String, _ new: String, _ reason: String, _ message: String) throws {
        var play = Self.play(kind, old)
        play.cluster.spec.engine.version = new
        for _ in 0..<20 { play.step() }
        #expect(play.actions.isEmpty)
        let condition = try #require(play.status.conditions.first { $0.type == "AllMembersUpdated" })
        #expect(condition.status == .false && condition.reason.rawValue == reason && condition.message.contains(message))
    }

    @Test("A member that is added while the cluster has not gone back yet is as the others are")
    func added() {
        var play = Self.play(.native, "3.6")
        (play.cluster.spec.engine.version, play.cluster.spec.replicas) = ("3.5", 4)
        let isMoved = play.run(until: Self.isMoved)
        #expect(isMoved)
        let starts = play.actions.compactMap { action in
            if case .start(let members) = action { members.map(\.engine.version) } else { nil }
        }
        #expect(starts == [["3.6"]])
        #expect(play.actionNames.count { $0 == "Restart" } == 4)
    }
}
