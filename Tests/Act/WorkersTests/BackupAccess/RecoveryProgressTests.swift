import Backups
import Platform
import Recovery
import Resources
import Testing

@testable import ClusterState
@testable internal import Workers

@Suite struct RecoveryProgressTests {
    @Test("What is not counted in bytes is shown in its own unit, and leaves the byte fields of the status empty")
    func units() {
        var job = Job(.discardStagedData, startedAt: Timestamp(seconds: 0))
        let progress = RecoveryProgress(.reading, "archive", done: 114, total: 176, unit: .segments)
        job.sample = ProgressSample(ActionProgress(progress), elapsed: .seconds(57))
        let status = job.status(as: .restore)
        #expect(status.message.hasPrefix("Reading the WAL: 64 % (114 of 176 segments), 2 segments/s, about 3"))
        #expect(status.doneBytes == nil && status.totalBytes == nil && status.bytesPerSecond == nil)
    }
}
