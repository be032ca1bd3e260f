import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Edits that would discard more history")
struct DelayedSettingTests {
    private static let long: [CompactionSpec] = [.revision(retention: 10_000), .periodic(retention: .seconds(7 * 86_400))]
    private static let short: [CompactionSpec] = [.revision(retention: 10), .periodic(retention: .seconds(60))]

    private static func play(_ rule: CompactionSpec) -> Play {
        var play = Play(replicas: 1) { $0.maintenance.compaction = rule }
        #expect(play.run { $0.isSettled })
        Self.pass(hours: 2, &play)
        play.actions = []
        return play
    }

    /// With 20 writes an hour.
    private static func pass(hours: Int, _ play: inout Play) {
        for _ in 0..<hours {
            for _ in 0..<20 { play.model.put() }
            play.step()
            play.now = play.now + .seconds(3600)
        }
    }

    @Test("A shorter retention is announced, and applies after a day, also with a new controller", arguments: long, short)
    func shorter(old: CompactionSpec, new: CompactionSpec) {
        var play = Self.play(old)
        play.cluster.spec.maintenance.compaction = new
        let plan = Planner.plan(play.input)
        #expect(plan.steps.isEmpty && plan.summary.contains("unless it is reverted"))
        Self.pass(hours: 12, &play)
        play.memory = ClusterMemory()
        Self.pass(hours: 12, &play)
        #expect(
            play.actions.isEmpty && play.events.count { $0.reason == "ChangeDelayed" } == 1 && play.cluster.troubles.isEmpty)
        #expect(play.holds("FieldsDeferred"))
        Self.pass(hours: 1, &play)
        #expect(play.actionNames == ["Compact"] && !play.status.conditions.contains { $0.type == "FieldsDeferred" })
    }

    @Test("Each edit starts the delay again, also after a revert or a missing field")
    func edits() {
        var play = Self.play(Self.long[0])
        for rule in [Self.short[0], Self.long[0], Self.short[0], nil, Self.short[0], Self.short[1], Self.long[0]] {
            play.cluster.spec.maintenance.compaction = rule
            Self.pass(hours: 20, &play)
        }
        #expect(play.actions.isEmpty && play.status.maintenance.compaction == DelayedSetting(Self.long[0]))
    }

    @Test("A longer retention protects the history at once", arguments: short, long)
    func longer(old: CompactionSpec, new: CompactionSpec) {
        var play = Self.play(old)
        play.cluster.spec.maintenance.compaction = new
        Self.pass(hours: 30, &play)
        #expect(play.actions.isEmpty)
    }

    @Test("The old retention keeps compacting meanwhile, and a nearly full database ends the delay")
    func meanwhile() {
        var play = Self.play(.revision(retention: 100))
        play.cluster.spec.maintenance.compaction = .revision(retention: 10)
        Self.pass(hours: 10, &play)
        #expect(play.model.agreements[0].compacted == play.status.revision - 100)
        play.model.change("orders-1") { ($0.dbSize, $0.dbSizeInUse) = (1700 << 20, 1700 << 20) }
        Self.pass(hours: 1, &play)
        #expect(play.model.agreements[0].compacted == play.status.revision - 10)
    }
}
