import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Automatic restores need proof")
struct AutomaticRestoreTests {
    private static let names = ["orders-1", "orders-2", "orders-3"]

    /// Plays a cluster whose members answer, or do not, as `isHung` says before each turn.
    /// - Returns: How long it took until a restore was asked for; nil when none was.
    private static func play(for duration: Duration, _ play: inout Play, isHung: (Int, Int) -> Bool) -> Duration? {
        let start = play.now
        var turn = 0
        while play.now - start < duration {
            for (number, name) in self.names.enumerated() {
                play.model.change(name) { $0.isHung = $0.pid != nil && isHung(turn, number) }
            }
            if !play.step().restores.isEmpty { return play.now - start }
            turn += 1
        }
        return nil
    }

    private static func cluster() -> Play {
        var play = Play(replicas: 3) { spec in
            spec.recovery.quorumLossMode = .automatic
            spec.recovery.quorumLossWaitFor = .seconds(10)
        }
        #expect(play.run { $0.isSettled })
        play.actions = []
        return play
    }

    @Test("Members that answer now and then are only slow: they are neither restarted nor rebuilt")
    func slow() {
        var play = Self.cluster()
        let duration = Self.play(for: .seconds(100), &play) { turn, number in turn % 3 != number }
        #expect(duration == nil && play.actions.isEmpty && play.status.phase == .quorumLost)
        #expect(play.status.blocked.contains { $0.action == "Restore" })
    }

    @Test("Members that hang are restarted, and that is all when it helps")
    func hung() {
        var play = Self.cluster()
        for name in Self.names { play.model.change(name) { $0.isHung = true } }
        #expect(play.run { !$0.actions.isEmpty && $0.status.leader != nil })
        #expect(play.actionNames == ["Restart", "Restart"] && play.requests.restores.isEmpty)
    }

    @Test("Members that stay silent after a restart are given up")
    func silent() {
        var play = Self.cluster()
        let duration = Self.play(for: .seconds(100), &play) { _, number in number > 0 }
        #expect(duration.map { $0 >= .seconds(20) && $0 < .seconds(30) } == true)
        #expect(play.actionNames == ["Restart", "Restart"])
    }

    @Test("Without automatic restores hung members are restarted too, but not while all are silent", arguments: [false, true])
    func hungWithoutAutomatic(areAll: Bool) {
        var play = Play(replicas: 3) { spec in
            spec.recovery.quorumLossMode = .manual
            spec.recovery.quorumLossWaitFor = .seconds(10)
        }
        #expect(play.run { $0.isSettled })
        play.actions = []
        for name in Self.names where areAll || name != "orders-3" { play.model.change(name) { $0.isHung = true } }
        let isBack = play.run { !$0.actions.isEmpty && $0.status.leader != nil }
        #expect(isBack == !areAll)
        #expect(Set(play.actionNames) == (areAll ? [] : ["Restart"]), "\(play.actionNames)")
        #expect(play.requests.restores.isEmpty)
    }
}
