import Backups
import ClusterState
import Platform
import Resources
import Testing

@testable import Planning
@testable import PlanningTestSupport

@Suite("The snapshot after a pause of archiving")
struct SpoolPauseSnapshotTests {
    @Test("It is requested only once the spool has been uploaded", arguments: [false, true])
    func afterUpload(isUploaded: Bool) {
        var play = Play(replicas: 1) { spec in
            spec.backup = BackupSpec.onRequest
            spec.backup?.archive = ArchiveSpec()
        }
        #expect(play.run { $0.isSettled && $0.status.backup.lastSnapshot != nil && $0.requests.snapshots.isEmpty })
        play.now = play.now + .seconds(600)
        var input = play.input
        let (id, end) = (play.status.clusterID ?? "", LogPosition(index: 900, term: 1))
        var archive = ArchiveObservation(
            base: LogPosition(index: 0, term: 1), position: isUploaded ? end : LogPosition(index: 500, term: 1), clusterID: id,
            openedAt: input.now)
        archive.spool = SpooledLog(clusterID: id, position: end, completeUntil: nil)
        archive.pausedAt = input.now - .seconds(60)
        archive.isSpoolFull = true
        input.observed.archive = archive
        let status = decide(input).status
        #expect((status.backup.lastScheduledTime == input.now) == isUploaded)
        #expect(status.conditions.first { $0.type == "BackupReady" }?.reason == "SpoolFull")
    }
}
