import Backups
import Platform
import Resources
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("The backups of a member whose data differs")
struct DivergenceTests {
    /// A cluster with one snapshot, after which its members were seen to agree.
    private static func backedUp() throws -> Play {
        var play = Play { $0.backup = BackupSpec.onRequest }
        play.differing = []
        #expect(play.run { $0.isSettled })
        play.requestSnapshot("early")
        #expect(play.run { $0.status.backup.lastSnapshot != nil })
        play.step(for: .seconds(30))
        try #require(play.status.backup.lastAgreement != nil)
        return play
    }

    @Test("Only its snapshots since the last agreement are distrusted, also after a restart", arguments: [false, true])
    func distrusted(restarts: Bool) throws {
        var play = try Self.backedUp()
        play.obstacle = "a member does not respond"
        play.requestSnapshot("late")
        #expect(play.run { $0.model.snapshots.count == 2 })
        let member = play.model.snapshots[1].labels.member
        try #require(play.model.snapshots[0].labels.member == member)
        if restarts { play.memory = ClusterMemory() }
        (play.obstacle, play.differing) = (nil, [member])
        #expect(play.run { !$0.status.backup.divergences.isEmpty })
        #expect(play.status.conditions.first { $0.type == "BackupReady" }?.reason == "SourceDiffers")

        #expect(play.run { $0.isSettled && $0.status.backup.divergences.isEmpty && $0.model[memberNamed: member] == nil })
        let snapshots = play.model.snapshots
        let divergence = try #require(snapshots.last?.labels.divergences.first)
        #expect(snapshots.map { divergence.affects($0.labels) } == [false, true, false])
        #expect(snapshots.last?.labels.member != member && !divergence.affectsArchive)

        play.requestSnapshot("next")
        #expect(play.run { $0.model.snapshots.count == 4 })
        #expect(play.model.snapshots.last?.labels.divergences == [divergence])
    }

    @Test("No snapshot is taken if none came from it since the last agreement")
    func unaffected() throws {
        var play = try Self.backedUp()
        let member = play.model.snapshots[0].labels.member
        play.differing = [member]
        #expect(play.run { $0.isSettled && $0.model[memberNamed: member] == nil })
        #expect(play.model.snapshots.count == 1 && play.status.backup.divergences.isEmpty)
    }

    @Test("The final snapshot of a deleted cluster is not taken from it, although it leads")
    func finalSnapshot() throws {
        var play = try Self.backedUp()
        play.cluster.spec.deletionPolicy = .snapshotThenDelete
        let leader = try #require(ClusterView(play.input).leader)
        play.failing = [.moveLeader, .removeMember]
        play.differing = [leader]
        #expect(play.run { !DecisionBuilder($0.input).differing.isEmpty })
        try #require(ClusterView(play.input).leader == leader)
        play.actions = []
        play.cluster.metadata.deletionTimestamp = play.now
        #expect(play.run { $0.actions.last == .forget }, "\(play.status.blocked)")
        let sources = play.actions.compactMap { if case .takeSnapshot(_, let labels, _) = $0 { labels.member } else { nil } }
        #expect(sources.count == 1 && !sources.contains(leader), "\(sources)")
    }

    @Test("An archive may be from any member until this controller continued it")
    func sources() {
        let (early, late) = (Timestamp(seconds: 100), Timestamp(seconds: 200))
        var sources = ArchiveSources(knownSince: nil)
        sources.lastReads = [1: early]
        #expect(sources.mayInclude(1, since: nil) && sources.mayInclude(1, since: early) && !sources.mayInclude(1, since: late))
        #expect(!sources.mayInclude(2, since: nil))
        sources.knownSince = late
        #expect(sources.mayInclude(2, since: early) && !sources.mayInclude(2, since: late + .seconds(1)))
    }
}
