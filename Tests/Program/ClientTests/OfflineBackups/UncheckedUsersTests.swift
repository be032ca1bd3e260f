import Resources
import Testing

@testable import Backups
@testable import Client
@testable import ClusterState
@testable import PlanningTestSupport

@Suite("check on a store")
struct UncheckedUsersTests {
    @Test("It says that it has not checked an external cluster's users, and does not fail for that", arguments: [[], ["root"]])
    func users(names: [String]) {
        var play = Play(replicas: 1) { $0.backup = BackupSpec() }
        #expect(play.run { !$0.model.snapshots.isEmpty })
        var snapshot = play.model.snapshots.last
        snapshot?.labels.users = UserFingerprint(users: names)
        var check = BackupCheck(now: play.now, maxAge: nil, maxVerificationAge: nil)
        check.addUncheckedUsers(after: snapshot, "orders")
        #expect(check.lines.count { $0.contains("users and roles were not checked") } == names.count && !check.hasFailed)
    }
}
