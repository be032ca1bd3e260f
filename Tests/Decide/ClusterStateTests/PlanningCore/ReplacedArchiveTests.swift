import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite struct ReplacedArchiveTests {
    @Test("A restore logs no ArchiveFailed, unless the archiver never finds the new WAL")
    func restore() throws {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        play.model.walBytes = 0
        #expect(play.run { $0.isSettled && $0.model.snapshots.count == 1 })
        play.step(for: .seconds(60))
        var failed = try #require(play.input.observed.archive)
        failed.failure = "/data/orders-1/member/wal: opendir: No such file or directory"
        var restore = EtcdRestore(metadata: ObjectMeta(name: "back"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.approved = true
        play.requests.restores = [restore]
        #expect(play.run { $0.status.clusterID == nil })

        func reportsFailure() -> Bool {
            var input = play.input
            input.observed.archive = failed
            let decision = decide(input)
            return (decision.events.map(\.reason) + decision.status.conditions.map(\.reason.rawValue)).contains("ArchiveFailed")
        }
        let end = play.now + .seconds(20)
        while play.now < end {
            #expect(!reportsFailure())
            play.step()
        }
        #expect(play.isSettled && play.status.clusterID != failed.clusterID)
        play.step(for: .seconds(20))
        #expect(reportsFailure())
    }
}
