import EtcdWire
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Failures")
struct FailureTests {
    private static let unhealthy = EtcdError(.unavailable, "etcdserver: unhealthy cluster", isUnsent: true)

    /// A cluster of three that is to be five, at the step that adds the first learner.
    private static func growing() -> (play: Play, action: Action?) {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.cluster.spec.replicas = 5
        for _ in 0..<20 {
            let decision = decide(play.input)
            if let action = decision.action, action.name == "AddLearner" {
                play.cluster.status = decision.status
                return (play, action)
            }
            play.step()
        }
        return (play, nil)
    }

    @Test("What etcd does not take yet is asked for again twice a second, without growing pauses and without alarm")
    func tooEarly() throws {
        #expect(Self.unhealthy.reason == .tooEarly)
        #expect(EtcdError(.unknown, "etcdserver: no leader").reason != .tooEarly)
        // The cluster's version follows that of its members.
        let target = EtcdError(.invalidArgument, "etcdserver: invalid downgrade target version")
        #expect(target.reason == .tooEarly)
        var (play, maybe) = Self.growing()
        let action = try #require(maybe)
        var tries = 0
        let start = play.now
        while play.now - start < .seconds(8) {
            let decision = decide(play.input)
            play.memory = decision.memory
            play.cluster.status = decision.status
            #expect(decision.events.isEmpty)
            let degraded = decision.status.conditions.first { $0.type == "Degraded" }
            #expect(degraded?.reason == "TooFewMembers")
            if tries > 0 {
                let block = try #require(decision.blocked.first { $0.action == action.retryKey })
                #expect(!block.reason.contains("unhealthy") && block.reason.contains("5 s"))
                #expect(block.since == play.memory.failures[action.retryID]?.first)
            }
            guard let next = decision.action else {
                #expect(decision.requeueAfter <= .milliseconds(500))
                play.now = play.now + decision.requeueAfter
                continue
            }
            #expect(next == action)
            tries += 1
            play.memory.record(
                ActionError(action: action.description, reason: Self.unhealthy.reason, message: Self.unhealthy.explanation),
                of: action, at: play.now)
        }
        #expect((16...17).contains(tries))
        // Then it is taken, and nothing of the wait stays.
        play.memory.failures[action.retryID] = nil
        #expect(play.run { $0.isSettled })
        #expect(play.status.blocked.isEmpty)
    }

    @Test("What is too early for half a minute is a failure like any other")
    func tooEarlyForLong() throws {
        var (play, maybe) = Self.growing()
        let action = try #require(maybe)
        let error = ActionError(
            action: action.description, reason: .tooEarly, message: "etcdserver: unhealthy cluster")
        for _ in 0..<70 {
            play.memory.record(error, of: action, at: play.now)
            play.now = play.now + .milliseconds(500)
        }
        let decision = decide(play.input)
        #expect(
            decision.status.conditions.first { $0.type == "Degraded" }?.reason.rawValue == ActionError.Reason.tooEarly.rawValue)
        #expect(decision.requeueAfter > .seconds(1))
    }

    @Test("A failure is shown with its words from the first time on, also when something else takes the turn")
    func shownAtOnce() throws {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        let action = Action.defragment(member: "orders-2", endpoint: "")
        let error = ActionError(action: action.description, reason: .unreachable, message: "no answer within 600 seconds")
        for count in 1...3 {
            play.memory.record(error, of: action, at: play.now)
            let decision = decide(play.input)
            let block = try #require(decision.blocked.first { $0.action == "Defragment orders-2" })
            #expect(block.reason == "no answer within 600 seconds")
            let degraded = try #require(decision.status.conditions.first { $0.type == "Degraded" })
            #expect(degraded.status == (count < 3 ? .false : .true))
            if count == 3 { #expect(degraded.message == error.message) }
        }
    }

    @Test("A restart without effect is suspended after three attempts, and resumes when the spec changes")
    func withoutEffect() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.cluster.spec.options.heartbeatInterval = .milliseconds(200)
        var tries = 0
        let start = play.now
        while play.now - start < .seconds(20) {
            let decision = decide(play.input)
            (play.memory, play.cluster.status) = (decision.memory, decision.status)
            if let action = decision.action {
                #expect(action.name == "Restart")
                tries += 1
                play.memory.record(.done, of: action, at: play.now)
            }
            play.now = play.now + max(decision.requeueAfter, .milliseconds(1))
        }
        #expect(tries == 3)
        #expect(play.status.blocked.contains { $0.reason == "3 attempts did not help" && !$0.goesOnByItself })
        play.cluster.metadata.generation += 1
        #expect(
            play.run { play in
                play.isSettled && play.model.nodes.allSatisfy { $0.tuning?.heartbeatInterval == .milliseconds(200) }
            })
        play.step()
        #expect(play.status.blocked.isEmpty)
    }

    @Test("A restart that is undone after each attempt is suspended too, although other steps come between")
    func restartLoop() {
        var play = Play(replicas: 1)
        #expect(play.run { $0.isSettled })
        let old = play.model.nodes[0].tuning
        play.cluster.spec.options.heartbeatInterval = .milliseconds(200)
        for _ in 0..<20 {
            play.step(for: .seconds(10))
            play.model.change("orders-1") { $0.tuning = old }
        }
        #expect(play.actionNames.count { $0 == "Restart" } == 3)
    }

    @Test("A snapshot that a user requests does not wait for the backoff of automatic ones")
    func requestedSnapshot() {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        let labels = DecisionBuilder(play.input).snapshotLabels(member: "orders-1")
        let error = ActionError(action: "TakeSnapshot", reason: .storeFull, message: "the bucket is full")
        for number in 0..<20 {
            play.memory.record(error, of: .takeSnapshot(name: "s\(number)", labels: labels, endpoint: ""), at: play.now)
        }
        play.step()
        play.requestSnapshot("now")
        #expect(play.step().action?.id == ActionID(.takeSnapshot, ["now"]))
    }

    @Test("A compaction that fails pauses longer each time, though its revision is another each time")
    func compaction() {
        var play = Play(replicas: 1) { $0.maintenance.compaction = .revision(retention: 10) }
        #expect(play.run { $0.isSettled })
        var tries = 0
        let start = play.now
        while play.now - start < .seconds(20) {
            for _ in 0..<50 { play.model.put() }
            let decision = decide(play.input)
            play.memory = decision.memory
            if let action = decision.action, action.name == "Compact" {
                tries += 1
                play.memory.record(
                    ActionError(action: action.description, reason: .refused, message: "no"), of: action, at: play.now)
            }
            play.now = play.now + .milliseconds(100)
        }
        #expect((3...9).contains(tries))
    }
}
