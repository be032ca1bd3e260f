import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Operations without progress")
struct StalledOperationTests {
    private static func scalingUp(_ fault: (inout Play) -> Void) -> Play {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        fault(&play)
        play.cluster.spec.replicas = 4
        return play
    }

    /// Takes a turn every five seconds, and returns the condition `Stalled` at the end.
    private static func pass(seconds: Int, _ play: inout Play, each: (inout Play) -> Void = { _ in }) -> Condition? {
        let end = play.now + .seconds(seconds)
        while play.now < end {
            let next = play.now + .seconds(5)
            each(&play)
            play.step()
            play.now = max(play.now, next)
        }
        return play.status.conditions.first { $0.type == "Stalled" }
    }

    @Test(
        "A step that keeps failing is Stalled after ten minutes with its error, and goes on once it can",
        arguments: [ActionID.Kind.provision, .addLearner, .start, .promote])
    func failingStep(kind: ActionID.Kind) {
        var play = Self.scalingUp { $0.failing = [kind] }
        #expect(Self.pass(seconds: 500, &play) == nil)
        let stalled = Self.pass(seconds: 200, &play)
        #expect(stalled?.reason == "ProgressDeadlineExceeded" && stalled?.message.contains("injected") == true)
        play.failing = []
        #expect(Self.pass(seconds: 400, &play) == nil && play.isSettled)
    }

    @Test("A learner that refuses the controller is Stalled after a minute")
    func refusingLearner() {
        var play = Self.scalingUp { $0.withoutLogin = ["orders-4"] }
        #expect(Self.pass(seconds: 40, &play) == nil)
        #expect(Self.pass(seconds: 60, &play)?.message.contains("orders-4: ") == true)
        // It is replaced once the spec has other options.
        play.cluster.spec.options.maxTxnOps = 500
        #expect(play.run { $0.actionNames.contains("RemoveMember") })
        play.withoutLogin = []
        #expect(Self.pass(seconds: 400, &play) == nil && play.isSettled)
    }

    @Test("Giving up one silent learner after another is no progress")
    func silentLearners() {
        var play = Self.scalingUp { $0.cluster.spec.recovery.memberLossReplaceAfter = .seconds(100) }
        let stalled = Self.pass(seconds: 680, &play) { $0.model.change("orders-4") { $0.isHung = $0.pid != nil } }
        #expect(play.memory.abandonedLearners > 1 && stalled?.reason == "ProgressDeadlineExceeded")
    }

    @Test("Time in which the cluster was not observed does not count")
    func suspendedController() {
        var play = Self.scalingUp { $0.failing = [.addLearner] }
        #expect(Self.pass(seconds: 30, &play) == nil)
        play.now = play.now + .seconds(3600)
        #expect(Self.pass(seconds: 30, &play) == nil)
    }

    @Test("The time between two operations does not count")
    func laterOperation() {
        var play = Self.scalingUp { $0.cluster.spec.recovery.memberLossReplaceAfter = .seconds(100) }
        _ = Self.pass(seconds: 200, &play) { $0.model.change("orders-4") { $0.isHung = $0.pid != nil } }
        play.cluster.spec.replicas = 3
        #expect(Self.pass(seconds: 900, &play) == nil && play.memory.abandonedLearners > 0)
        play.cluster.spec.replicas = 4
        #expect(Self.pass(seconds: 10, &play) == nil)
    }
}
