import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("An adoption begins with a snapshot")
struct AdoptionSnapshotTests {
    @Test("No member changes while the snapshot runs, also without a schedule", arguments: [false, true])
    func first(isSuspended: Bool) {
        var play = Play.adopting(3) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.suspend = isSuspended
        }
        play.slowJobs = [.snapshot]
        play.step(for: .seconds(60))
        #expect(play.actionNames == ["TakeSnapshot"] && play.status.conditions[.adopting]?.status == .true)
        play.finishJob(.snapshot)
        #expect(play.run { Play.isAdopted($0) })
        #expect(play.model.snapshots.count == 1)
    }

    @Test("A store that takes no snapshot stops the adoption with the cause, until it takes one")
    func failing() {
        var play = Play.adopting(1) { $0.backup = BackupSpec() }
        play.failing = [.takeSnapshot]
        play.step(for: .seconds(120))
        #expect(Set(play.actionNames) == ["TakeSnapshot"])
        #expect(play.status.conditions[.adopting]?.message.contains("injected") == true)
        play.failing = []
        #expect(play.run { Play.isAdopted($0) })
    }

    @Test("The snapshot of an adoption that was withdrawn a week ago does not count")
    func outdated() {
        var play = Play.adopting(3) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.model.snapshots.count == 1 })
        let bootstrap = play.cluster.spec.bootstrap
        play.cluster.spec.bootstrap = nil
        #expect(play.run { $0.status.adoption?.withdrawnAt != nil })
        play.now = play.now + .seconds(7 * 86_400)
        play.cluster.spec.bootstrap = bootstrap
        play.actions = []
        #expect(play.run { Play.isAdopted($0) })
        #expect(play.actionNames.first == "TakeSnapshot")
    }

    @Test("The plan begins with the snapshot, or says that there is none")
    func plan() {
        let plan = Planner.plan(Play.adopting(3) { $0.backup = BackupSpec() }.input)
        #expect(plan.steps.first?.action.hasPrefix("TakeSnapshot") == true && plan.steps.count > 10)
        #expect(Planner.plan(Play.adopting(3).input).summary.contains("No snapshot is taken first"))
    }
}
