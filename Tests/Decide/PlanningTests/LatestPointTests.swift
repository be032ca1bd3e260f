import Backups
import Platform
import Resources
import Runtimes
import Testing

@testable import ClusterState
@testable import Planning
@testable import PlanningTestSupport

@Suite("Restoring a serving cluster without a target, or to its latest point")
struct LatestPointTests {
    /// A cluster with a snapshot at revision 10.
    private static func play(at revision: Int64 = 20, replicas: Int = 1, hasArchive: Bool = true) -> Play {
        var play = Play(replicas: replicas) {
            $0.backup = BackupSpec.onRequest
            $0.backup?.archive = hasArchive ? ArchiveSpec() : nil
        }
        #expect(play.run { $0.isSettled })
        play.step(for: .seconds(5))
        while play.model.agreements[0].revision < 10 { play.model.put() }
        play.requestSnapshot("s10")
        #expect(play.run { $0.requests.snapshots.isEmpty })
        while play.model.agreements[0].revision < revision { play.model.put() }
        play.actions = []
        return play
    }

    private static func request(
        in play: inout Play, isApproved: Bool = true, _ change: (inout EtcdRestoreSpec) -> Void = { _ in }
    ) {
        var restore = EtcdRestore(metadata: ObjectMeta(name: "r"), spec: EtcdRestoreSpec(clusterRef: "orders"))
        restore.spec.approved = isApproved
        change(&restore.spec)
        play.requests.restores = [restore]
    }

    private static func ending(_ play: inout Play) -> EtcdRestoreStatus? {
        for _ in 0..<200 {
            if let restore = play.step().restores.first(where: \.isOver) { return restore.status }
        }
        return nil
    }

    @Test("Without a target, it is refused with both commands if the snapshot lacks archived writes", arguments: [false, true])
    func refused(isApproved: Bool) throws {
        var play = Self.play()
        Self.request(in: &play, isApproved: isApproved)
        let status = try #require(Self.ending(&play))
        let uri = try #require(play.model.snapshots.last?.uri)
        #expect(status.reason == "TargetRequired" && !play.actionNames.contains("ResolveTarget"))
        #expect(status.message.contains("quorate restore orders --to-end"))
        #expect(status.message.contains("quorate restore orders --from \(uri)"))

        Self.request(in: &play) { $0.source.from = uri }
        #expect(Self.ending(&play)?.phase == .succeeded && play.model.agreements.last?.revision == 10)
    }

    @Test("The latest point has the writes that were made after its plan", arguments: [false, true], [false, true])
    func latest(isEndOfArchive: Bool, hasArchive: Bool) throws {
        var play = Self.play(replicas: 3, hasArchive: hasArchive)
        Self.request(in: &play, isApproved: false) {
            ($0.source.isEndOfArchive, $0.namesLatest) = (isEndOfArchive, !isEndOfArchive)
        }
        #expect(play.run { $0.requests.restores.first?.isPlan == true })
        let plan = try #require(play.requests.restores.first?.status.report)
        #expect(plan.keepsAllWrites && plan.possiblyLost == nil && plan.summary.contains("no acknowledged write is lost"))
        play.model.put()
        play.requests.restores[0].spec.approved = true
        #expect(Self.ending(&play)?.phase == .succeeded && play.model.agreements.last?.revision == 21)
    }

    @Test("A write during a restore without a target is kept, if the snapshot had all earlier ones")
    func lateWrite() {
        var play = Self.play(at: 10)
        Self.request(in: &play)
        #expect(play.run { $0.status.operation?.details["keepsAllWrites"] == "true" })
        play.model.put()
        #expect(Self.ending(&play)?.phase == .succeeded && play.model.agreements.last?.revision == 11)
    }

    @Test("While the stopped members' WALs cannot be read, it names the way back")
    func unreadableLastWrites() throws {
        var play = Self.play()
        play.failing = [.restore]
        Self.request(in: &play) { $0.namesLatest = true }
        #expect(play.run { $0.actionNames.contains("Restore") })
        play.memory.record(
            ActionError(action: "Restore", reason: .lastWritesUnreadable, message: "unreadable"),
            of: try #require(play.actions.last { $0.id.kind == .restore }), at: play.now)
        let status = decide(play.input).status
        #expect(status.blocked.contains { $0.unblockedWhen.contains("quorate restore orders") })
        #expect(status.conditions[.progressing]?.reason == "Blocked")
    }

    @Test("The latest point is refused if the backups are only those from before the last restore")
    func earlierTimeline() {
        var play = Self.play()
        play.failing = [.takeSnapshot]
        for index in play.model.snapshots.indices { play.model.snapshots[index].labels.clusterID = "beef" }
        Self.request(in: &play) { $0.namesLatest = true }
        #expect(Self.ending(&play)?.message.contains("no intact snapshot since its last restore") == true)
        #expect(!play.actionNames.contains("Stop"))
    }

    @Test("Adding the target latest to a request makes its plan stale, and keeps its fingerprint")
    func edited() throws {
        var play = Self.play(hasArchive: false)
        Self.request(in: &play, isApproved: false)
        #expect(play.run { $0.requests.restores.first?.isPlan == true })
        let before = try #require(play.requests.restores.first)
        var after = before
        after.spec.namesLatest = true
        #expect(!before.hasStalePlan && after.hasStalePlan && after.spec.source == before.spec.source)
    }

    @Test("bootstrap.restore without a source replays the WAL archive")
    func bootstrap() {
        let old = Self.play()
        var play = Play(replicas: 1) { ($0.backup, $0.bootstrap) = (old.cluster.spec.backup, BootstrapSpec()) }
        play.cluster.spec.bootstrap?.restore = RestoreSource()
        play.model.snapshots = old.model.snapshots
        #expect(play.run { $0.isSettled })
        let queries = play.actions.compactMap { if case .resolveTarget(let query) = $0 { query } else { nil } }
        #expect(queries.map(\.replaysArchive) == [true])
    }
}
