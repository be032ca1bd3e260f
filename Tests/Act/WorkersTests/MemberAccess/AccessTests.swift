import EtcdWire
import Platform
import Resources
import Runtimes
import Synchronization
import Testing

@testable import ClusterState
@testable internal import Controller
@testable internal import ExecutorFixtures
@testable import Planning
@testable import PlanningTestSupport
@testable import WALArchive

@Suite("A refusal is an answer")
struct AccessTests {
    private static func settled(_ change: (inout EtcdClusterSpec) -> Void = { _ in }) -> Play {
        var play = Play(replicas: 3) { spec in
            spec.engine.type = .etcd
            spec.recovery.quorumLossMode = .automatic
            spec.recovery.quorumLossWaitFor = .seconds(5)
            spec.recovery.memberLossReplaceAfter = .seconds(5)
            change(&spec)
        }
        #expect(play.run { $0.isSettled })
        play.actions = []
        return play
    }

    private static func condition(_ type: String, _ play: Play) -> Condition? {
        play.status.conditions.first { $0.type == type }
    }

    @Test("etcd with users that tells the controller nothing is neither restarted, nor changed, nor restored")
    func nothingTold() {
        var play = Self.settled()
        let voters = play.voters
        play.model.agreements[0].users = .forAll
        play.cluster.spec.replicas = 5
        for _ in 0..<300 {
            let decision = play.step()
            #expect(decision.restores.isEmpty && decision.action == nil, "\(decision.why)")
        }
        let isWritten = play.model.put()
        #expect(isWritten && play.voters == voters)
        #expect(play.status.readyReplicas == 3 && play.status.phase != .quorumLost)
        #expect(Self.condition("AuthenticationRequired", play)?.status == .true)
        #expect(Self.condition("AuthenticationRequired", play)?.message.contains("spec.auth") == true)
        // A refused read takes a quorum too.
        #expect(Self.condition("Quorate", play)?.status == .true && Self.condition("Available", play)?.status == .true)
        #expect(Planner.plan(play.input).steps.isEmpty)

        // What ended is started on its own data, whoever is let in.
        play.model.change("orders-2") { $0.pid = nil }
        #expect(play.run { $0.model[memberNamed: "orders-2"]?.pid != nil })
        #expect(play.actionNames == ["Start"])

        play.model.agreements[0].users = .off
        #expect(play.run { $0.isSettled })
        #expect(Self.condition("AuthenticationRequired", play)?.status == .false)
    }

    @Test("Without a quorum behind it, a refusing member is left to a person")
    func quorumLost() {
        var play = Self.settled()
        play.model.agreements[0].users = .forAll
        for name in ["orders-2", "orders-3"] { play.model.change(name) { ($0.pid, $0.data) = (nil, .lost) } }
        for _ in 0..<200 {
            let decision = play.step()
            #expect(decision.restores.isEmpty && decision.action == nil, "\(decision.why)")
        }
        #expect(play.status.phase == .quorumLost && Self.condition("Quorate", play)?.status == .false)
        #expect(
            play.status.blocked.contains { $0.action == "Restore" && $0.reason.contains("orders-1 is running, but refuses") })
    }

    @Test("A login that fails for lack of a quorum does not blame the password, and hung members are restarted")
    func loginWithoutQuorum() {
        var play = Self.settled { $0.recovery.quorumLossMode = .approve }
        play.model.agreements[0].users = .forAll
        for name in ["orders-2", "orders-3"] { play.model.change(name) { $0.isHung = true } }
        #expect(play.run { $0.status.phase == .quorumLost })
        #expect(Self.condition("AuthenticationRequired", play)?.status == .unknown)
        #expect(play.run { Self.condition("Quorate", $0)?.status == .true })
        #expect(Set(play.actionNames) == ["Restart"], "\(play.actionNames)")
    }

    @Test("A voter that is cut off from its peers is replaced, although it refuses the login")
    func isolatedVoter() {
        var play = Self.settled()
        play.withoutLogin = ["orders-3"]
        play.step()
        #expect(Self.condition("AuthenticationRequired", play)?.status == .false)
        let id = play.model[memberNamed: "orders-3"]?.memberID
        #expect(play.run { !$0.voters.contains { $0.id == id } })
    }

    @Test("A hung member is restarted while the other two cannot check a login")
    func majorityWithoutLogin() {
        var play = Self.settled()
        play.withoutLogin = ["orders-1", "orders-2"]
        for number in 1...3 { play.model.change("orders-\(number)") { $0.isHung = true } }
        #expect(play.run { !$0.actions.isEmpty })
        for _ in 0..<200 { play.step() }
        #expect(play.actionNames == ["Restart"] && play.model[memberNamed: "orders-3"]?.isHung == false)
    }

    @Test("A member that hangs again and again is restarted every time that the quorum depends on it")
    func repeatedHang() {
        var play = Self.settled()
        play.cluster.spec.recovery.quorumLossWaitFor = .seconds(10)
        for round in 1...5 {
            for number in 2...3 { play.model.change("orders-\(number)") { $0.isHung = true } }
            #expect(play.run { $0.actions.count == round }, "\(play.status.blocked)")
            for number in 2...3 { play.model.change("orders-\(number)") { $0.isHung = false } }
            #expect(play.run { $0.isSettled })
        }
        #expect(play.actionNames == Array(repeating: "Restart", count: 5) && Set(play.actions.map(\.retryID)).count == 1)
        #expect(!play.events.contains { $0.reason == "ActionSuspended" })
    }

    @Test("A login that succeeds after the first call timed out is not reported as a refusal")
    func slowLogin() async {
        let isLoggedIn = Mutex(false)
        let connector = FakeConnector(
            status: { _ throws(EtcdError) in
                guard isLoggedIn.withLock({ $0 }) else { throw EtcdError(.invalidArgument, "etcdserver: user name is empty") }
                return StatusResponse()
            },
            range: { _ throws(EtcdError) in
                isLoggedIn.withLock { $0 = true }
                return RangeResponse()
            })
        let probes = await Self.observe(connector).probes
        #expect(probes.map { $0.status != nil && !$0.isRefusal && !$0.rejectsCredentials } == [true])
    }

    @Test("One failed login restarts no member")
    func oneFailedLogin() {
        var play = Self.settled { $0.recovery.quorumLossMode = .approve }
        for number in 1...3 { play.model.change("orders-\(number)") { $0.isHung = true } }
        for _ in 0..<100 { play.step() }
        play.withoutLogin = ["orders-1"]
        play.step()
        #expect(Self.condition("Quorate", play)?.status == .unknown && play.actions.isEmpty, "\(play.actionNames)")
        #expect(play.run { $0.actionNames == ["Restart"] })
    }

    @Test("Where etcd refuses changes alone, none of members is begun, and the rest goes on")
    func changesRefused() {
        var play = Self.settled { $0.maintenance.compaction = .periodic(retention: .seconds(60)) }
        play.model.agreements[0].users = .forChanges
        for _ in 0..<100 {
            play.step()
            play.model.put()
        }
        #expect(play.status.phase == .running && play.status.readyReplicas == 3)
        #expect(play.status.blocked.isEmpty, "\(play.status.blocked)")
        #expect(Set(play.actionNames) == ["Compact"])
        #expect(Self.condition("AuthenticationRequired", play)?.status == .true)

        play.cluster.spec.replicas = 5
        play.model.change("orders-3") { $0.isHung = true }
        for _ in 0..<100 { play.step() }
        #expect(Set(play.actionNames) == ["Compact"], "\(play.actionNames)")
        #expect(play.status.operation == nil)
        #expect(play.status.blocked.contains { $0.action == "Change members" && $0.reason.contains("user name is empty") })

        play.model.change("orders-3") { $0.isHung = false }
        play.model.agreements[0].users = .off
        #expect(play.run { $0.isSettled })
    }

    @Test("Another cluster's answer at a member's port does not make that member a lost or a former one")
    func stranger() {
        var play = Self.settled()
        let (voters, id) = (play.voters, play.model[memberNamed: "orders-2"]?.memberID)
        play.model.change("orders-2") { $0.stranger = 0xbad }
        for _ in 0..<200 { play.step() }
        #expect(play.actions.isEmpty, "\(play.actionNames)")
        #expect(play.voters == voters && play.model.movedAside.isEmpty)
        #expect(Self.condition("ClusterIDMismatch", play)?.status == .true)
        #expect(play.status.members[1].errors.first?.contains("another cluster (bad) responds") == true)
        // Not even when all of them are out of sight.
        for name in ["orders-1", "orders-3"] { play.model.change(name) { $0.stranger = 0xbad } }
        for _ in 0..<200 {
            let decision = play.step()
            #expect(decision.restores.isEmpty && decision.action == nil, "\(decision.why)")
        }
        for name in ["orders-1", "orders-2", "orders-3"] { play.model.change(name) { $0.stranger = nil } }
        #expect(play.run { $0.isSettled })
        #expect(play.model[memberNamed: "orders-2"]?.memberID == id && play.actions.isEmpty)
    }

    @Test("Who is refused as a user is told from who is not reached, or shows a wrong certificate")
    func errors() {
        for error in [
            EtcdError(.invalidArgument, "etcdserver: user name is empty"), EtcdError(.unknown, "auth: user name is empty"),
            EtcdError(.unknown, "auth: user not found"), EtcdError(.permissionDenied, "etcdserver: permission denied"),
            EtcdError(.unauthenticated, "etcdserver: invalid auth token"),
        ] {
            #expect(error.needsUser && !error.mayHaveHappened && error.reason == .refused, "\(error)")
            #expect(error.explanation.contains("authentication is enabled"))
        }
        for error in [
            EtcdError(.unauthenticated, "the server is not trusted", isUnsent: true), EtcdError(.unavailable, "no answer"),
            EtcdError(.unavailable, "connect: permission denied", isUnsent: true), EtcdError(.unknown, "user name is empty"),
        ] {
            #expect(!error.needsUser, "\(error)")
        }
    }

    @Test(
        "The executor tells a refusing member from a silent one, and finds out whether it has a quorum",
        arguments: [false, true])
    func observed(hasQuorum: Bool) async {
        let refusal = EtcdError(.invalidArgument, "etcdserver: user name is empty")
        let connector = FakeConnector(
            status: { _ throws(EtcdError) in throw refusal },
            range: { request throws(EtcdError) in
                // etcd asks its quorum first, unless the reader does without.
                throw hasQuorum || request.serializable ? refusal : EtcdError(.deadlineExceeded, "no answer")
            })
        let observed = await Self.observe(connector)
        #expect(observed.probes.map(\.isRefusal) == [true] && observed.probes.map(\.needsUser) == [true])
        #expect(observed.probes.map(\.reachesQuorum) == [hasQuorum])
        #expect(observed.probes.map { $0.failure?.contains("a voter with a quorum") } == [!hasQuorum])
        #expect(observed.membership == nil)
    }

    @Test("A rejected password that the client remembers is no evidence of a quorum", arguments: [false, true])
    func rememberedRejection(hasQuorum: Bool) async {
        let rejection = EtcdError(
            .invalidArgument, "etcdserver: authentication failed, invalid user ID or password", isUnsent: true)
        let connector = FakeConnector(
            status: { _ throws(EtcdError) in throw rejection },
            rangeAs: { user throws(EtcdError) in
                if user != nil { throw rejection }
                throw hasQuorum
                    ? EtcdError(.invalidArgument, "etcdserver: user name is empty") : EtcdError(.deadlineExceeded, "timeout")
            })
        let credentials = ClientCredentials(
            certificate: nil, key: nil, authorities: nil, user: UserLogin(name: "root", password: "wrong"))
        let url = "http://127.0.0.1:1"
        let probe = await MemberReader(connector, to: [url], timeout: .seconds(1), as: credentials).probe("orders-1", at: url)
        #expect(probe.needsUser && probe.reachesQuorum == hasQuorum)
    }

    @Test("Users are noticed where etcd tells everybody how it is")
    func observedChanges() async {
        let refusal = EtcdError(.invalidArgument, "etcdserver: user name is empty")
        for isOn in [false, true] {
            let connector = FakeConnector(
                status: { _ throws(EtcdError) in
                    var status = StatusResponse()
                    (status.header.memberID, status.leader, status.header.clusterID) = (7, 7, 9)
                    return status
                },
                range: { _ throws(EtcdError) in
                    if isOn { throw refusal }
                    return RangeResponse()
                })
            let observed = await Self.observe(connector)
            #expect(observed.probes.first?.status != nil)
            #expect(observed.userRefusal == (isOn ? refusal.message : nil))
        }
    }

    @Test(
        "Members are asked whether authentication is enabled where the spec has auth", arguments: [false, true])
    func observedAuthentication(isEnabled: Bool) async {
        let connector = FakeConnector(
            status: { _ throws(EtcdError) in
                var status = StatusResponse()
                (status.header.memberID, status.leader, status.header.clusterID) = (7, 7, 9)
                return status
            },
            range: { _ throws(EtcdError) in RangeResponse() }, authStatus: { _ throws(EtcdError) in isEnabled })
        let observed = await Self.observe(connector, AuthSpec(rootPasswordFile: "/password"))
        #expect(observed.userRefusal == nil && observed.isAuthEnabled == isEnabled)
        #expect(await Self.observe(connector).isAuthEnabled == nil)
    }

    private static func observe(_ connector: FakeConnector, _ auth: AuthSpec? = nil) async -> ObservedCluster {
        var spec = EtcdClusterSpec()
        spec.auth = auth
        let (disk, clock) = (SimulatedDisk(seed: 1), SystemClock())
        let executor = LiveSupervisors(
            runtime: OneMember(), connector: connector, archives: LogArchives(disk: disk, clock: clock), clock: clock,
            disk: disk)
        return await executor.observe(EtcdCluster(metadata: ObjectMeta(name: "orders"), spec: spec))
    }
}
