import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("etcd's users, decided")
struct UsersTests {
    private static func settled(
        _ kind: EngineType = .native, auth: AuthSpec? = AuthSpec(rootPasswordFile: "/password")
    ) -> Play {
        var play = Play(replicas: 3) { ($0.engine.type, $0.auth) = (kind, auth) }
        #expect(play.run { $0.isSettled && (auth == nil || $0.model.agreements[0].users == .butRoot) })
        play.actions = []
        return play
    }

    @Test("A new cluster asks for a user before anything else is done to it; plan tells so", arguments: EngineType.allCases)
    func enabled(_ kind: EngineType) throws {
        var play = Play(replicas: 3) { ($0.engine.type, $0.auth) = (kind, AuthSpec(rootPasswordFile: "/password")) }
        let step = try #require(Planner.plan(play.input).steps.first { $0.action == "EnableAuthentication" })
        #expect(step.why.contains("/password") && step.risk == .none)
        #expect(play.run { $0.isSettled && $0.model.agreements[0].users == .butRoot })
        #expect(play.actionNames.count { $0 == "EnableAuthentication" } == 1, "\(play.actionNames)")
        #expect(play.status.conditions.first { $0.type == "AuthenticationRequired" }?.status == .false)
    }

    @Test("Without spec.auth, users are left to people, be there some or none", arguments: [ModelCluster.Users.off, .butRoot])
    func leftAlone(_ users: ModelCluster.Users) {
        var play = Self.settled(auth: nil)
        play.model.agreements[0].users = users
        for _ in 0..<50 { play.step() }
        #expect(play.actions.isEmpty && play.model.agreements[0].users == users)
    }

    @Test("Root gets the password that the spec names, once, and the cluster is looked after meanwhile")
    func changed() {
        var play = Self.settled()
        play.model.agreements[0].hasOtherPassword = true
        #expect(Planner.plan(play.input).steps.map(\.action) == ["ChangeRootPassword"])
        for _ in 0..<50 { play.step() }
        #expect(play.actionNames == ["ChangeRootPassword"] && !play.model.agreements[0].hasOtherPassword)
    }

    @Test("With a wrong password members run on, and are neither changed nor restored")
    func wrongPassword() {
        var play = Self.settled(.etcd)
        play.cluster.spec.recovery.quorumLossMode = .automatic
        play.model.agreements[0].users = .forAll
        play.cluster.spec.replicas = 5
        for _ in 0..<200 { #expect(play.step().restores.isEmpty) }
        #expect(play.actions.isEmpty && play.status.phase != .quorumLost, "\(play.actionNames)")
        let condition = play.status.conditions.first { $0.type == "AuthenticationRequired" }
        #expect(condition?.status == .true && condition?.message.contains("/password holds the root password") == true)
        play.model.agreements[0].users = .butRoot
        #expect(play.run { $0.isSettled })
    }

    @Test("A password that cannot be read is told, and enables nothing")
    func unreadable() {
        var play = Self.settled()
        play.model.agreements[0].users = .off
        play.model.passwordFailure = "/password is empty"
        let plan = Planner.plan(play.input)
        #expect(plan.steps.isEmpty && plan.blocked.contains { $0.reason == "/password is empty" }, "\(plan)")
        play.model.passwordFailure = nil
        // Somebody disabled authentication: the spec says otherwise.
        #expect(play.run { $0.model.agreements[0].users == .butRoot })
    }

    @Test("Native members whose program may have no users are restarted before authentication is enabled")
    func olderProgram() {
        var play = Self.settled(auth: nil)
        for node in play.model.nodes { play.model.change(node.place.name) { $0.isProgramReplaced = true } }
        play.cluster.spec.auth = AuthSpec(rootPasswordFile: "/password")
        for _ in 0..<20 { play.step() }
        #expect(play.actions.isEmpty && play.model.agreements[0].users == .off)
        #expect(play.status.blocked.contains { $0.action == "Enable authentication" })
    }

    @Test("Members move between engines with their users", arguments: EngineType.allCases)
    func engineChange(_ kind: EngineType) {
        for auth in [nil, AuthSpec(rootPasswordFile: "/password")] {
            var play = Self.settled(kind, auth: auth)
            play.model.agreements[0].users = .butRoot
            play.cluster.spec.engine.type = kind == .native ? .etcd : .native
            let wanted: EngineType = kind == .native ? .etcd : .native
            let isMoved = play.run { $0.isSettled && $0.model.nodes.allSatisfy { $0.engine == wanted } }
            #expect(isMoved && play.model.agreements[0].users == .butRoot)
        }
    }

    @Test("A snapshot with users is restored by either engine, and the preview names them", arguments: EngineType.allCases)
    func restore(_ kind: EngineType) throws {
        for auth in [nil, AuthSpec(rootPasswordFile: "/password")] {
            var play = Self.settled(kind, auth: auth)
            play.model.agreements[0].users = .butRoot
            let labels = SnapshotLabels(cluster: "orders", clusterID: "", member: "orders-1", takenAt: play.now)
            _ = try play.model.perform(.takeSnapshot(name: "s", labels: labels, endpoint: ""), now: play.now)
            play.requests.restores = [
                EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
            ]
            var last: EtcdRestoreStatus?
            for _ in 0..<30 where last?.phase != .awaitingApproval {
                for written in play.step().restores { last = written.status }
            }
            let summary = last?.report?.summary ?? ""
            #expect(
                last?.phase == .awaitingApproval && summary.contains("Authentication is enabled in this data"), "\(summary)")
            #expect(summary.contains("until spec.auth provides") == (auth == nil))
        }
    }
}
