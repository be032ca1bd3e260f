import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable internal import Controller
@testable import Planning
@testable import PlanningTestSupport

@Suite("Old and new members must have the same data")
struct MigrationTests {
    private static let differ = MigrationResult.differ(revision: 7, groups: [["orders-1"], ["orders-2", "orders-3"]])

    /// A cluster on its way from etcd to the native engine, with the first member restarted.
    private static func halfway() throws -> Play {
        var play = Play { $0.engine.type = .etcd }
        let isSettled = play.run { $0.isSettled }
        play.cluster.spec.engine.type = .native
        let hasBegun = play.run { $0.actionNames.contains("Restart") }
        try #require(isSettled && hasBegun)
        play.actions = []
        return play
    }

    @Test("An engine change waits until the data is known to match", arguments: [.pending, .failed("no answer"), Self.differ])
    func engineChange(result: MigrationResult) throws {
        var play = try Self.halfway()
        play.migration = result
        play.step(for: .seconds(20))
        #expect(play.actions.isEmpty && play.status.blocked.count == 1)
        #expect(play.events.count { $0.reason == "MigrationHalted" } == (result == Self.differ ? 1 : 0))
        play.migration = .same
        let isDone = play.run { $0.model.nodes.allSatisfy { $0.engine == .native } }
        #expect(isDone)
    }

    @Test("After a mismatch, a requested restart is the way back")
    func wayBack() throws {
        var play = try Self.halfway()
        play.migration = Self.differ
        play.cluster.spec.engine.type = .etcd
        play.step(for: .seconds(20))
        #expect(play.actions.isEmpty)
        play.cluster.metadata.annotations[RestartRequest.annotation] = "\(play.now)"
        let isBack = play.run { $0.model.nodes.allSatisfy { $0.engine == .etcd } }
        #expect(isBack)
    }

    @Test("An adoption removes no old member while the data differs")
    func adoption() throws {
        var play = Play(replicas: 1)
        play.model.runForeign(["old"])
        var adopt = AdoptSpec()
        adopt.endpoints = play.model.nodes.map(\.place.clientURL)
        adopt.clusterID = String(try #require(play.model.agreements.first?.id), radix: 16)
        play.cluster.spec.bootstrap = BootstrapSpec()
        play.cluster.spec.bootstrap?.adopt = adopt
        play.migration = Self.differ
        play.step(for: .seconds(60))
        #expect(play.voters.count == 2 && !play.actionNames.contains("RemoveMember"))
        #expect(play.status.conditions.first { $0.type == "AllMembersUpdated" }?.status == .false)
        #expect(play.status.conditions.first { $0.type == "Progressing" }?.reason == "Blocked")
        play.migration = .same
        let isDone = play.run { $0.status.adoption?.completedAt != nil }
        #expect(isDone)
    }

    @Test("A write that only one member carried out is found even if it is the last")
    func lastWrite() async {
        let voters = [
            VoterHashes.Voter(name: "old", id: 1, endpoint: "", revision: 7),
            .init(name: "new", id: 2, endpoint: "", revision: 8),
        ]
        let hashes = VoterHashes(
            hash: { voter, revision in
                revision > voter.revision ? nil : HashKVResponse(header: ResponseHeader(memberID: voter.id), hash: 5)
            }, hasKeys: { _, _ in true })
        #expect(await MigrationWatch.compare(voters, hashes) == .failed("old returned no hash for revision 8"))
    }

    @Test("A plan shows that the new engine cannot take over the data")
    func plan() {
        var play = Play { $0.engine.type = .native }
        _ = play.run { $0.isSettled }
        play.cluster.spec.engine.type = .etcd
        play.cluster.spec.engine.version = "3.6"
        var input = play.input
        input.observed.engineRefusal = "the data has keys of the v2 API"
        let plan = Planner.plan(input)
        #expect(plan.steps.isEmpty && plan.blocked.map(\.reason) == ["the data has keys of the v2 API"])
    }

    @Test("The plan of a new cluster shows a restore from a file, and says if the engine is not installed")
    func planOfNewCluster() {
        var play = Play(replicas: 1)
        play.cluster.spec.bootstrap = BootstrapSpec()
        play.cluster.spec.bootstrap?.restore = RestoreSource(from: "/elsewhere/a.snapshot", target: .latest)
        var input = play.input
        let plan = Planner.plan(input)
        #expect(plan.steps.last?.action == "Start orders-1" && plan.summary.contains("quorate verify /elsewhere/a.snapshot"))
        input.observed.engineRefusal = "etcd is not installed"
        #expect(Planner.plan(input).summary.contains("Start orders-1 is expected to fail: etcd is not installed"))
    }

    @Test("A cluster with spec.auth is not created without a password, and not available before authentication is enabled")
    func authentication() {
        var play = Play { $0.auth = AuthSpec(rootPasswordFile: "/password") }
        var input = play.input
        input.observed.root = RootObservation()
        input.observed.root?.failure = "/password is empty"
        let held = decide(input)
        #expect(held.action == nil && held.status.blocked.map(\.reason) == ["/password is empty"])
        let isEnabled = play.run { $0.actionNames.contains("EnableAuthentication") }
        #expect(isEnabled && play.status.conditions.first { $0.type == "Available" }?.reason == "AuthenticationPending")
        play.step()
        #expect(play.status.conditions.first { $0.type == "Available" }?.status == .true)
    }
}
