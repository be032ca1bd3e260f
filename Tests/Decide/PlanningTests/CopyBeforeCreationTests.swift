import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("A copy that has an earlier cluster's backups")
struct CopyBeforeCreationTests {
    @Test("Only a created cluster is advised to supersede them, because a new one would start empty", arguments: [false, true])
    func adviceToSupersede(isCreated: Bool) throws {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        if isCreated { #expect(play.run { $0.isSettled }) }
        var input = play.input
        input.cluster.spec.backup?.copies = [BackupCopySpec(name: "offsite")]
        input.observed.copies = [CopyObservation(name: "offsite")]
        input.observed.copies[0].snapshots = SnapshotListing(snapshots: [], damaged: [:])
        input.observed.copies[0].snapshots?.conflict = .otherCluster(uid: "lost")
        let copy = try #require(decide(input).status.backup.copies.first)
        #expect(copy.reason == (isCreated ? "StoreNotOwned" : "CatchingUp"))
        #expect(copy.message.contains("supersedes") == isCreated)
    }

    @Test("A listing from before the takeover is no failure, and hides none", arguments: [false, true])
    func pendingTakeover(isFailing: Bool) throws {
        var play = Play(replicas: 1) { $0.backup = BackupSpec.onRequest }
        #expect(play.run { $0.isSettled })
        var input = play.input
        input.cluster.spec.backup?.copies = [BackupCopySpec(name: "offsite")]
        var observed = CopyObservation(name: "offsite")
        observed.snapshots = SnapshotListing(snapshots: [], damaged: [:])
        observed.snapshots?.conflict = .otherCluster(uid: "deleted")
        observed.isTakeoverPending = true
        if isFailing {
            observed.failure = BackupStoreProblem(BackupError(.unavailable, "it timed out"), since: input.now - .seconds(60))
        }
        input.observed.copies = [observed]
        let copy = try #require(decide(input).status.backup.copies.first)
        #expect(copy.reason == (isFailing ? "CopyFailed" : "CatchingUp"))
        #expect(copy.ready == (isFailing ? Condition.Status.false : .unknown))
        #expect(!copy.message.contains("supersedes"))
    }
}
