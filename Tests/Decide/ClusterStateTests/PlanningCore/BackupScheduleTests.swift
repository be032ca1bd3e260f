import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Spreading backup schedules")
struct BackupScheduleTests {
    @Test(
        "Delays differ between clusters, within the bound",
        arguments: [("@daily", 300), ("*/30 * * * *", 180), ("0,30,59 * * * *", 6)])
    func bound(text: String, seconds: Int) {
        let delays = Set((0..<100).compactMap { BackupSchedule(text, spreadBy: "tenant-\($0)/etcd")?.delay })
        #expect(delays.count >= min(seconds, 50) && delays.allSatisfy { $0 < .seconds(seconds) })
    }

    @Test("A snapshot is requested at the time that the status announces, and no run counts as missed")
    func due() throws {
        var play = Play { $0.backup = BackupSpec.onRequest }
        play.cluster.spec.backup?.schedule = "17 3 * * *"
        #expect(play.run { $0.isSettled && $0.status.backup.nextScheduledTime != nil })
        let cronTime = try #require(play.status.backup.nextScheduledTime)
        var input = play.input.spreadingSchedules()
        input.now = cronTime
        let early = decide(input)
        input.now = try #require(early.status.backup.nextScheduledTime)
        #expect(early.snapshots.isEmpty && input.now > cronTime && input.now < cronTime + .seconds(300))
        let due = decide(input)
        #expect(
            due.snapshots.count == 1 && due.status.backup.lastScheduledTime == cronTime && due.status.backup.missedRuns == 0)
    }
}
