import Platform
import Resources
import Runtimes
import StateStore
import Testing

@testable import ClusterState
@testable import Controller
@testable import Planning
@testable import PlanningTestSupport

@Suite("Events of members")
struct MemberEventTests {
    /// What is decided where the second of three members has ended, and this is known of it.
    private static func decideAfterEnd(_ play: Play, _ ending: MemberEnding?, _ message: String?) -> Decision {
        var input = play.input
        for index in input.observed.processes.indices where input.observed.processes[index].place.name == "orders-2" {
            (input.observed.processes[index].ending, input.observed.processes[index].lastOutput) = (ending, message)
        }
        return decide(input)
    }

    @Test("A process that ended by itself is told of once, with how it ended and how long it ran; and that the member is back")
    func ended() throws {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        #expect(!play.events.contains { $0.reason == "MemberStarted" || $0.reason == "MemberEnded" }, "it only began")
        play.events = []
        play.model.change("orders-2") { $0.pid = nil }
        play.model.converge()
        // It is gone, and not reaped yet.
        let first = Self.decideAfterEnd(play, nil, nil)
        #expect(first.events.isEmpty)
        (play.cluster.status, play.memory) = (first.status, first.memory)
        let killed = MemberEnding(how: "killed by signal 9 (SIGKILL)", ranFor: .seconds(7300))
        let second = Self.decideAfterEnd(play, killed, "killed by signal 9 (SIGKILL); disk full")
        let event = try #require(second.events.first)
        #expect(second.events.count == 1 && event.reason == "MemberEnded" && event.type == .warning)
        #expect(
            event.message
                == "The process of orders-2 exited: killed by signal 9 (SIGKILL); disk full. It had run for 2h.")
        (play.cluster.status, play.memory) = (second.status, second.memory)
        #expect(Self.decideAfterEnd(play, killed, nil).events.isEmpty)
        #expect(play.run { $0.isSettled })
        #expect(play.events.map(\.message) == ["orders-2 is running again."])
    }

    @Test("Of what the controller stops itself, and of members that left, nothing of the kind is told")
    func stopped() {
        var play = Play(replicas: 3)
        #expect(play.run { $0.isSettled })
        play.events = []
        play.cluster.spec.replicas = 1
        #expect(play.run { $0.isSettled })
        play.cluster.spec.replicas = 3
        #expect(play.run { $0.isSettled })
        #expect(!play.events.contains { $0.reason == "MemberStarted" || $0.reason == "MemberEnded" }, "\(play.events)")
    }
}
