import Backups
import Platform
import Resources
import Testing

@Suite("The users of an external cluster")
struct ChangedUsersTests {
    private static func users(_ names: String..., revision: UInt64? = nil) -> UserFingerprint {
        UserFingerprint(users: names, roles: ["root"], status: revision.map { .init(revision: $0, isEnabled: true) })
    }

    /// A cluster with a WAL archive and no schedule, whose snapshots were taken before users were recorded.
    private static func play() -> ExternalPlay {
        var play = ExternalPlay()
        play.cluster.spec.backup?.schedule = "0 0 1 1 *"
        play.cluster.spec.backup?.retention = Retention(keepLast: 1000)
        play.cluster.spec.backup?.archive = ArchiveSpec()
        play.run()
        return play
    }

    @Test("Each change takes one snapshot, which retention does not treat as a checkpoint")
    func snapshotAfterChange() {
        var play = Self.play()
        let steps = [
            (UserFingerprint(users: []), 0), (Self.users("root", "former", revision: 5), 1),
            (Self.users("root", revision: 6), 1),
            (Self.users("root", revision: 7), 1), (Self.users("root"), 0), (Self.users("root", "new"), 1),
        ]
        for (users, added) in steps {
            let count = play.snapshots.count
            play.users = users
            play.run(for: .seconds(300))
            #expect(play.snapshots.count == count + added && users.isIncluded(in: play.snapshots.last?.labels.users))
        }
        #expect(!play.snapshots.contains { $0.labels.isCheckpoint })
    }

    @Test("In a cluster that is older than such snapshots, they push no scheduled one out", arguments: [true, false])
    func retention(isOld: Bool) {
        var play = Self.play()
        if isOld { play.cluster.status.defaults = [] }
        play.users = Self.users("root", revision: 5)
        play.run(for: .seconds(300))
        let kept = Retention(keepLast: 1).verdicts(on: play.snapshots).filter(\.isKept)
        #expect(play.snapshots.count > 1 && kept.count == (isOld ? 2 : 1))
    }

    @Test("Users that change all the time cost few snapshots")
    func backoff() {
        var play = Self.play()
        let count = play.snapshots.count
        for revision in 1...120 as ClosedRange<UInt64> {
            play.users = Self.users("root", revision: revision)
            play.run(for: .seconds(30))
        }
        #expect((5...9).contains(play.snapshots.count - count))
    }
}
